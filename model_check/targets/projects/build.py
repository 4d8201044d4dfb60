"""Runs a project's build: in the user's work tree, or in a copy with other files.

A copy stays in the cache. If its files are the same next time, the build finds its outputs there.
Otherwise it begins clean, but for the dependencies that Cargo has compiled. The build of a copy
is confined to it.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import MappingProxyType

from msgspec import structs

from model_check.adapters.kits import install_kits
from model_check.targets.cache import reserved_directory, writing_to_cache
from model_check.targets.checkout import Tree, write_tree
from model_check.targets.confinement import Confinement, require_no_denial
from model_check.targets.errors import TargetError
from model_check.targets.git import outside_hooks
from model_check.targets.processes import run_tool
from model_check.targets.projects.file import Project, as_argument
from model_check.targets.projects.go_modules import lend_vendored_modules
from model_check.targets.projects.installs import redirected_installs, refuse_installs
from model_check.targets.projects.relocation import Relocation
from raft_ref.files.text import abridged, printable

_SHOWN_LINES = 40
"""The number of lines of a failed build's output that are shown."""
_MAY_BUILD = re.compile(
    r"(?<![\w.-])(?:c?make|go|cargo|mvnw?|gradlew?|npm|cp|install|sh|bash)\s|\.sh\b"
)
"""Matches an adapter's command that may build or install before it starts the adapter."""


def build_project(
    project: Project, say: Callable[[str], None], confinement: Confinement | None = None
) -> None:
    """Install the kits, and run the build. ``say`` gets the output of a build that fails.

    Raises:
        TargetError: if it fails, or leaves no adapter.
    """
    build, program = project.table.build, project.program
    environment = {**outside_hooks(), **dict(project.environment)}
    try:
        install_kits(project.directory)
        lend_vendored_modules(project)
    except OSError as error:
        raise TargetError(f"cannot write {error.filename}: {error.strerror}") from None
    if build:
        _run_build(project, environment, say, confinement)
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


def _run_build(
    project: Project,
    environment: Mapping[str, str],
    say: Callable[[str], None],
    confinement: Confinement | None,
) -> None:
    build = project.table.build or ""
    command, writable = ["/bin/sh", "-ec", as_argument(build)], None
    if confinement:
        environment, writable = confinement.build_environment(environment), confinement.writable
    exit_code, output = run_tool(command, project.directory, environment, writable=writable)
    if exit_code:
        failure = _failure(project, exit_code, output, say)
        if confinement:
            require_no_denial(f"the build `{abridged(build.strip())}`", output)
        raise failure


def _failure(
    project: Project, exit_code: int, output: str, say: Callable[[str], None]
) -> TargetError:
    lines = [abridged(printable(line.expandtabs())) for line in output.splitlines() if line.strip()]
    first = next((line for line in lines if re.search(r"(?i)\berror\b|\.go:\d+", line)), None)
    if len(lines) > _SHOWN_LINES:
        say(f"  ({len(lines) - _SHOWN_LINES:,} earlier lines)")
    for line in lines[-_SHOWN_LINES:]:
        say(f"  {line}")
    ending = f"exit code {exit_code}" if exit_code > 0 else f"signal {-exit_code}"
    cause = f"the build `{abridged((project.table.build or '').strip())}` failed with {ending}"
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
        TargetError: if it cannot be built.
    """
    refuse_installs(project, tree)
    owner = hashlib.sha256(os.fsencode(project.path)).hexdigest()[:12]
    contents = _digest(tree, (project.table.build, sorted(environment.items())))
    with writing_to_cache():
        place = reserved_directory(f"{owner}-{purpose}")
        move, stamp = Relocation(project.root, place / "tree"), place / "built"
        is_current = stamp.exists() and stamp.read_text("utf-8") == contents
        stamp.unlink(missing_ok=True)  # a build that is killed may leave broken outputs
        if not is_current:
            _write_copy(tree, move)
        (move.python_folder / "sitecustomize.py").write_text(move.sitecustomize(), "utf-8")
        copy = _moved(project, move, redirected_installs(move, tree, move.environment(environment)))
        confinement = Confinement(place, {Path(name).name for name in tree}, project.root)
        copy.directory.mkdir(parents=True, exist_ok=True)
        build_project(copy, say, confinement)
        stamp.write_text(contents, "utf-8")
    # Any other adapter does only what the user's own does, and a denial would look like a crash.
    may_build = _MAY_BUILD.search(project.table.adapter or "")
    return replace(copy, launcher=confinement.launcher()) if may_build else copy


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
        tuple(environment.items()),
        move.copy,
    )


def _write_copy(tree: Tree, move: Relocation) -> None:
    """Write ``tree`` afresh, with the original's dependencies that Git does not have."""
    for folder in (move.python_folder, move.install_folder, move.copy):
        folder.mkdir(exist_ok=True)
        _clean(folder)
    write_tree(move.tree(tree), move.copy, {*move.copy.rglob("*")})
    for name, file in tree.items():
        if file.is_binary:  # it may be a stale output, which make must not take for up to date
            yesterday = (move.copy / name).stat().st_mtime - 86_400
            os.utime(move.copy / name, (yesterday, yesterday))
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
