"""Keeps Cargo's outputs inside the copy of a project, from one check to the next.

`copies.built_copy` builds a project in a copy that stays in raft-ref's cache. The first build there
compiles all dependencies, and shares nothing with the user's own build. Later ones are quick:

- `output_variables` keeps the copy from writing to an output folder that the user has configured.
- `write_settings` makes the project's own crates compile incrementally.
- `intermediate_files` names the outputs that may stay when the copy's sources are written anew.
"""

import os
import re
import tomllib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from model_check.building.cache import is_overgrown
from model_check.building.checkout import Tree
from model_check.building.projects.relocation import Relocation

_LOCK = ".cargo-lock"
"""The file that marks the folder with the outputs of one profile, such as ``target/release``."""
_INTERMEDIATES = _LOCK, ".fingerprint", "build", "deps", "incremental"
"""The contents of such a folder, without its finished programs."""
_OUTPUT_SETTINGS = {
    "target-dir": ("CARGO_TARGET_DIR", "CARGO_BUILD_TARGET_DIR"),
    "build-dir": ("CARGO_BUILD_BUILD_DIR",),
}
"""Each key of Cargo's configuration for an output folder, and the variables that override it."""
_PACKAGE_NAME = re.compile(r"[A-Za-z_][\w-]*", re.ASCII)


def vendored_crates(tree: Tree) -> tuple[str, ...]:
    """Return the folders that ``cargo vendor`` has written, each with a final slash."""
    marker = ".cargo-checksum.json"
    return tuple(name.removesuffix(marker) for name in tree if name.endswith(f"/{marker}"))


def output_variables(tree: Tree, move: Relocation) -> dict[str, str]:
    """Return the environment variables that keep Cargo's outputs inside the copy of ``tree``.

    By default there are none: ``target`` lies beside the manifest, where the command that starts
    the adapter expects it. But ``target-dir = "/tmp/out"`` in the user's configuration would make
    the copy overwrite the user's programs.
    """
    variables = {}
    for package in _own_packages(tree) or [Path()]:
        for key, (variable, *_) in _OUTPUT_SETTINGS.items():
            base, folder = next(_settings(key, move.original / package), (move.original, ""))
            is_relative = not folder.startswith(("/", "{cargo-cache-home}"))
            # A relative folder that the project itself sets moves with the copy by itself.
            if not (is_relative and base.is_relative_to(move.original)):
                original = str(base / folder) if is_relative else folder
                moved = move.text(original)
                variables[variable] = moved if moved != original else str(move.copy / "target")
    return variables


def write_settings(tree: Tree, copy: Path, settings: Sequence[str]) -> None:
    """Write a configuration above the folder ``copy``, in which ``settings`` such as ``debug = 1``
    apply to the project's own packages. For the whole profile, they would slow every dependency."""
    table = ", ".join(["incremental = true", *settings])
    names = sorted(set(_own_packages(tree).values()))
    text = "[profile.release.package]\n" + "".join(f"{name} = {{{table}}}\n" for name in names)
    folder = copy.parent / ".cargo"
    folder.mkdir(exist_ok=True)
    (folder / "config.toml").write_text(text, "utf-8")


def intermediate_files(tree: Tree, copy: Path) -> set[Path]:
    """Return the paths in ``copy`` that spare Cargo work, unless they have grown too large.

    Finished programs are not among them, so that a build that fails leaves no stale adapter.
    """
    kept = set[Path]()
    for folder, subfolders, names in os.walk(copy):
        if _LOCK not in names:
            continue
        subfolders.clear()
        profile = Path(folder)
        is_committed = (profile / _LOCK).relative_to(copy).as_posix() in tree
        if not is_committed and not is_overgrown(profile):
            kept.add(profile.parent / "CACHEDIR.TAG")
            kept.update(profile / name for name in _INTERMEDIATES)
    return kept


def _own_packages(tree: Tree) -> dict[Path, str]:
    """Return the names of the project's own packages, by folder. A template has no valid name."""
    vendored = vendored_crates(tree)
    names = {
        Path(path).parent: _text_in(file.content, "package", "name")
        for path, file in tree.items()
        if Path(path).name == "Cargo.toml" and not path.startswith(vendored)
    }
    return {folder: name for folder, name in names.items() if _PACKAGE_NAME.fullmatch(name)}


def _settings(key: str, package: Path) -> Iterator[tuple[Path, str]]:
    """Yield the user's values of ``build.KEY`` for the package in a folder, in Cargo's order of
    precedence. Each comes after the folder to which it is relative.

    ``cargo metadata`` would tell the first, but may make rustup install a toolchain.
    """
    for variable in _OUTPUT_SETTINGS[key]:
        if os.environ.get(variable):
            yield package, os.environ[variable]
    home = Path(os.environ.get("CARGO_HOME") or os.path.expanduser("~/.cargo")).absolute()
    for folder in *(each / ".cargo" for each in (package, *package.parents)), home:
        for file in folder / "config", folder / "config.toml":
            value = ""
            with suppress(OSError):
                value = _text_in(file.read_bytes(), "build", key)
            if value:
                # Cargo puts the root of the workspace, and so of the copy, in for the placeholder.
                yield package if value.startswith("{workspace-root}") else folder.parent, value


def _text_in(toml: bytes, table: str, key: str) -> str:
    """Return a text in a file of Cargo; empty if it is missing. Cargo reports a malformed file."""
    with suppress(ValueError, LookupError, TypeError):
        return str(tomllib.loads(toml.decode("utf-8-sig"))[table][key])
    return ""
