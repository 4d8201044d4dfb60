"""Runs a project's build: in the user's work tree, or in a copy with other files.

A copy stays in the cache. If its files are the same next time, the build finds its outputs there.
Otherwise it begins clean, but for the dependencies that Cargo has compiled.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from types import MappingProxyType

from msgspec import structs

from model_check.libraries.cache import cache_directory, reserved_directory
from model_check.libraries.catalogue import LibraryError
from model_check.libraries.git import outside_hooks
from model_check.libraries.processes import run_tool
from model_check.libraries.projects.file import Project
from model_check.libraries.projects.go_modules import lend_vendored_modules
from model_check.libraries.projects.relocation import Relocation
from model_check.libraries.projects.trees import Tree, write_tree
from model_check.oracle.kits import install_kits
from raft_ref.files.text import abridged, printable

_SHOWN_LINES = 40
"""The number of lines of a failed build's output that are shown."""
_INSTALLS = re.compile(
    r"\bmvnw?\b[^;&|\n]*\sinstall\b|publishToMavenLocal|setup\.py (?:develop|install)"
    r"|uv pip [^;&|\n]*--system|sudo make install"
)
"""Matches a build step whose result a copy would share with the original."""


def build_project(project: Project, say: Callable[[str], None]) -> None:
    """Install the kits, and run the build. ``say`` gets the output of a build that fails.

    Raises:
        LibraryError: if it fails, or leaves no adapter.
    """
    build, program = project.table.build, project.program
    environment = {**outside_hooks(), **dict(project.environment)}
    try:
        install_kits(project.directory)
        lend_vendored_modules(project)
    except OSError as error:
        raise LibraryError(f"cannot write {error.filename}: {error.strerror}") from None
    if build:
        exit_code, output = run_tool(["/bin/sh", "-ec", build], project.directory, environment)
        if exit_code:
            raise _failure(project, exit_code, output, say)
    if program is None:
        return
    path = os.path.join(project.directory, program) if "/" in program else program
    if shutil.which(path, path=environment.get("PATH")):
        return
    if not (project.directory / program).is_file():
        remedy = "make the build write it" if build else 'add build = "COMMAND" to build it'
        cause = f"there is no program {program}" + (
            " after the build" if build else ", and no build"
        )
        raise project.error("adapter", cause, f"correct the name, or {remedy}")
    if "/" not in program:
        raise project.error("adapter", f"{program} is not on the PATH", f"write ./{program}")
    raise project.error("adapter", f"{program} is not executable", "name its interpreter first")


def _failure(
    project: Project, exit_code: int, output: str, say: Callable[[str], None]
) -> LibraryError:
    lines = [abridged(printable(line.expandtabs())) for line in output.splitlines() if line.strip()]
    first = next((line for line in lines if re.search(r"(?i)\berror\b|\.go:\d+", line)), None)
    if len(lines) > _SHOWN_LINES:
        say(f"  ({len(lines) - _SHOWN_LINES:,} earlier lines)")
    for line in lines[-_SHOWN_LINES:]:
        say(f"  {line}")
    ending = f"exit code {exit_code}" if exit_code > 0 else f"signal {-exit_code}"
    cause = f"the build `{project.table.build}` failed with {ending}"
    cause += f" ({first or lines[-1]})" if lines else ""
    return project.error("build", cause, f"make that command succeed in {project.directory}")


def built_copy(
    project: Project,
    tree: Tree,
    purpose: str,
    say: Callable[[str], None],
    environment: Mapping[str, str] = MappingProxyType({}),
) -> Project:
    """Return ``project`` as built from the files of ``tree``, with further variables. The copy is
    valid until this process ends, and is kept for the next one with the same ``purpose``.

    Raises:
        LibraryError: if it cannot be built.
    """
    if found := _INSTALLS.search(project.table.build or ""):
        raise LibraryError(
            f"`{found[0]}` in a copy would replace what your own build has installed: let the "
            "build write only below the project"
        )
    owner = hashlib.sha256(os.fsencode(project.path)).hexdigest()[:12]
    contents = _digest(tree, (project.table.build, sorted(environment.items())))
    try:
        place = reserved_directory(f"{owner}-{purpose}")
        move, stamp = Relocation(project.root, place / "tree"), place / "built"
        is_current = stamp.exists() and stamp.read_text("utf-8") == contents
        stamp.unlink(missing_ok=True)  # a build that is killed may leave broken outputs
        if not is_current:
            _write_copy(tree, move)
        (move.python_folder / "sitecustomize.py").write_text(move.sitecustomize(), "utf-8")
        copy = _moved(project, move, environment)
        copy.directory.mkdir(parents=True, exist_ok=True)
        build_project(copy, say)
        stamp.write_text(contents, "utf-8")
    except OSError as error:
        raise LibraryError(
            f"cannot build in {cache_directory()}: {error}; set XDG_CACHE_HOME to a writable "
            "directory with free space"
        ) from None
    return copy


def _digest(tree: Tree, recipe: object) -> str:
    digest = hashlib.sha256(ascii(recipe).encode())
    for name, file in sorted(tree.items()):
        digest.update(ascii((name, file.kind, len(file.content))).encode() + file.content)
    return digest.hexdigest()


def _moved(project: Project, move: Relocation, environment: Mapping[str, str]) -> Project:
    build, adapter = (
        text and move.command(text, project.directory)
        for text in (project.table.build, project.table.adapter)
    )
    return Project(
        move.copy / project.path.relative_to(project.root),
        structs.replace(project.table, build=build, adapter=adapter),
        tuple(move.environment(environment).items()),
        move.copy,
    )


def _write_copy(tree: Tree, move: Relocation) -> None:
    """Write ``tree`` afresh, with the original's dependencies that Git does not have."""
    for folder in (move.python_folder, move.copy):
        folder.mkdir(exist_ok=True)
        _clean(folder)
    write_tree(move.tree(tree), move.copy)
    for manifest in map(Path, tree):
        if name := {"Cargo.toml": "Cargo.lock", "package.json": "node_modules"}.get(manifest.name):
            source, target = (root / manifest.parent / name for root in (move.original, move.copy))
            if source.is_dir() and not os.path.lexists(target):
                shutil.copytree(source, target, symlinks=True)
            elif source.is_file() and not os.path.lexists(target):
                shutil.copy(source, target)


def _clean(folder: Path) -> None:
    """Empty ``folder``, except for Cargo's intermediate files. Cargo compiles the project's own
    crates again, since all their sources are then newer."""
    folder.chmod(0o755)
    is_of_cargo = (folder / ".cargo-lock").exists()
    for path in folder.iterdir():
        if is_of_cargo and path.name in (".cargo-lock", ".fingerprint", "build", "deps"):
            continue
        if path.is_dir() and not path.is_symlink():
            _clean(path)
            with suppress(OSError):  # it still has Cargo's files
                path.rmdir()
        elif path.name != "CACHEDIR.TAG" or not any(folder.glob("*/.cargo-lock")):
            path.unlink()
