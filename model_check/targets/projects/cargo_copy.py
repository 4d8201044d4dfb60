"""Sets Cargo up for the copy of a project, so that it compiles as little as possible.

A `CargoCopy` does three things for `model_check.targets.projects.copies`. It redirects output
folders that the user has configured, so that the copy never writes to them (`environment`). It
makes the project's own crates compile incrementally, and names the outputs to keep between builds
(`configure`, `intermediates`). And it reuses what the user's own build has compiled (`files`,
`copy_dependencies`). A *profile's folder* is one such as ``target/release``, and the *kit* is
raft-ref's crate for writing adapters.
"""

from __future__ import annotations

import json
import os
import re
import tomllib
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from model_check.adapters.kits import KITS, kit_files
from model_check.targets.cache import is_overgrown
from model_check.targets.checkout import Tree, read_files
from model_check.targets.projects.cargo_units import LOCK, copy_dependencies, profile_folders
from model_check.targets.projects.relocation import Relocation
from model_check.targets.protocol_code import is_adapter

_INTERMEDIATES = LOCK, ".fingerprint", "build", "deps", "incremental"
"""The contents of a profile's folder, without its finished programs."""
_KIT_PATH = re.compile(rf"""\bpath\s*=\s*(["'][^"'\n]*{KITS}/rust/?["'])""")
_FOLDER_VARIABLES = {
    "target-dir": ("CARGO_TARGET_DIR", "CARGO_BUILD_TARGET_DIR"),
    "build-dir": ("CARGO_BUILD_BUILD_DIR",),
}
"""Each key of Cargo's configuration for an output folder, and the variables that override it."""


def vendored_crates(tree: Tree) -> tuple[str, ...]:
    """Return the folders that ``cargo vendor`` has written, each with a final slash."""
    marker = ".cargo-checksum.json"
    return tuple(name.removesuffix(marker) for name in tree if name.endswith(f"/{marker}"))


@dataclass(frozen=True)
class CargoCopy:
    """Cargo's settings and outputs for the copy of ``tree``. Other languages have none."""

    tree: Tree
    move: Relocation

    @cached_property
    def _packages(self) -> dict[Path, str]:
        """The names of the project's own packages, by folder. A template has no valid name."""
        vendored = vendored_crates(self.tree)
        return {
            Path(name).parent: package
            for name, file in self.tree.items()
            if Path(name).name == "Cargo.toml" and not name.startswith(vendored)
            if re.fullmatch(
                r"(?a)[A-Za-z_][\w-]*", package := _setting(file.content, "package", "name")
            )
        }

    @cached_property
    def _adapters(self) -> dict[Path, str]:
        """The `_packages` that speak the adapter protocol."""
        nearest = (
            next((it for it in Path(name).parents if it in self._packages), None)
            for name, file in self.tree.items()
            if name.endswith(".rs") and is_adapter(file.content.decode("latin-1"))
        )
        return {folder: self._packages[folder] for folder in nearest if folder}

    @cached_property
    def _fixed_folders(self) -> dict[str, str]:
        """The user's output folders that would not move with the project, by their variables."""
        root, fixed = self.move.original, {}
        start = root / next(iter(self._adapters), "")
        home = Path(os.environ.get("CARGO_HOME") or os.path.expanduser("~/.cargo")).absolute()
        homes = *(folder / ".cargo" for folder in (start, *start.parents)), home
        files = [it / name for it in homes for name in ("config", "config.toml")]
        for key, variables in _FOLDER_VARIABLES.items():
            settings = [(root, os.environ.get(name, "")) for name in variables]
            for file in files:
                with suppress(OSError):
                    settings.append((file.parents[1], _setting(file.read_bytes(), "build", key)))
            # As in Cargo, a variable wins over the files, and a nearer file over a farther one.
            # Each setting comes with the folder to which its path is relative.
            folder, path = next((setting for setting in settings if setting[1]), (root, ""))
            path = path.replace("{cargo-cache-home}", str(home))
            is_fixed = os.path.isabs(path) or not folder.is_relative_to(root)
            if is_fixed and "{workspace-root}" not in path:
                fixed[variables[0]] = str(folder / path)
        return fixed

    @cached_property
    def environment(self) -> dict[str, str]:
        """The variables that keep Cargo's outputs inside the copy."""
        return {
            name: moved if (moved := self.move.text(path)) != path else f"{self.move.copy}/target"
            for name, path in self._fixed_folders.items()
        }

    def files(self) -> Tree:
        """Return the files of the copy. Its manifests point to the kit in the user's project, so
        that Cargo can reuse that kit's compiled output."""
        files = self.move.tree(self.tree)
        for name in (str(folder / "Cargo.toml") for folder in self._packages):
            text = os.fsdecode(files[name].content)
            for quoted in _KIT_PATH.findall(text):
                kit = Path(os.path.normpath((self.move.original / name).parent / quoted[1:-1]))
                if kit.is_relative_to(self.move.original) and _is_current_kit(kit):
                    text = text.replace(quoted, json.dumps(str(kit), ensure_ascii=False))
            files[name] = files[name]._replace(content=os.fsencode(text))
        return files

    def configure(self, settings: Sequence[str]) -> None:
        """Write Cargo's ``settings`` into the folder above the copy. They apply only to the
        project's own packages: for the whole profile, they would rebuild every dependency."""
        table = ", ".join(["incremental = true", *settings])
        names = sorted({*self._packages.values()})
        text = "[profile.release.package]\n" + "".join(f"{it} = {{{table}}}\n" for it in names)
        (folder := self.move.copy.parent / ".cargo").mkdir(exist_ok=True)
        (folder / "config.toml").write_text(text, "utf-8")

    def intermediates(self) -> set[Path]:
        """Return the paths in the copy that spare Cargo work, unless they have grown too large."""
        return {
            path
            for profile in profile_folders(self.move.copy)
            if (profile / LOCK).relative_to(self.move.copy).as_posix() not in self.tree
            if not is_overgrown(profile)
            for path in (profile.parent / "CACHEDIR.TAG", *map(profile.joinpath, _INTERMEDIATES))
        }

    def copy_dependencies(self) -> bool:
        """Give the copy the dependencies that the user's own build of the adapter has compiled,
        unless it has them. Return whether any were copied."""
        if not self._adapters:
            return False
        folders = {self.move.original: self.move.copy}
        for name, path in self._fixed_folders.items():
            if not Path(path).is_relative_to(self.move.original):
                found = Path("/").glob(path[1:].replace("{workspace-path-hash}", "*/*"))
                folders |= dict.fromkeys(found, Path(self.environment[name]))
        packages, project = self._adapters.values(), self.move.original
        return sum(copy_dependencies(*pair, packages, project) for pair in folders.items()) > 0


def _is_current_kit(folder: Path) -> bool:
    texts = {name: text.encode() for name, text in kit_files("rust").items()}
    return folder.is_dir() and texts.items() <= read_files(folder).items()


def _setting(toml: bytes, table: str, key: str) -> str:
    """Return a text in a file of Cargo; empty if it is missing. Cargo reports a malformed file."""
    with suppress(ValueError, LookupError, TypeError):
        return str(tomllib.loads(toml.decode("utf-8-sig"))[table][key])
    return ""
