"""Builds a variant of a user's Raft project in a copy, which stays in raft-ref's cache.

The variant is an earlier revision to compare with, or has sources that are instrumented for
coverage. Neither may touch the user's own files.

`built_copy` writes the files with their paths redirected to the copy, and runs the project's build,
which is confined to the copy. A `_Stamp` of the previous build decides how much is reused:

- If no file differs, all outputs stay.
- If only the text of Rust sources differs, Cargo's intermediate files stay, and the unchanged files
  keep their modification times.
- If another file differs, the intermediate files stay, but all sources are written anew.
- If a vendored crate differs, Cargo's intermediate files go too.
"""

import os
import re
import shutil
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from msgspec import structs

from model_check.building.cache import reserved_directory, writing_to_cache
from model_check.building.checkout import Tree, digest_of, read_file, write_tree
from model_check.building.confinement import Confinement
from model_check.building.errors import WriteDenied
from model_check.building.projects.build import build_project
from model_check.building.projects.cargo_outputs import (
    intermediate_files,
    output_variables,
    vendored_crates,
    write_settings,
)
from model_check.building.projects.file import Project
from model_check.building.projects.installs import redirected_installs, refuse_installs
from model_check.building.projects.relocation import Relocation

_MAY_BUILD = re.compile(
    r"(?<![\w.-])(?:c?make|go|cargo|mvnw?|gradlew?|npm|cp|install|sh|bash)\s|\.sh\b"
)
"""Matches an adapter's command that may build or install before it starts the adapter."""


class _Stamp(NamedTuple):
    """Digests of the files from which a copy was built. An empty digest matches nothing."""

    vendored: str = ""
    """Covers the vendored crates, in which Cargo would overlook an edit."""
    layout: str = ""
    """Covers all but the text of Rust sources, the only inputs that Cargo surely tracks."""
    contents: str = ""

    @classmethod
    def pop(cls, file: Path) -> _Stamp:
        """Read a stamp, and delete its file. A stamp with a time in the future is ignored: the
        clock has gone back, so an edited file could look older than its output."""
        is_valid = file.exists() and file.stat().st_mtime < time.time()
        digests = file.read_text("latin-1").split(" ")[:3] if is_valid else ()
        file.unlink(missing_ok=True)
        return cls(*digests)

    @classmethod
    def of(cls, tree: Tree, build: str | None) -> _Stamp:
        files = {name: it.content for name, it in tree.items()}
        crates = vendored_crates(tree)
        recipe = build, sorted((name, file.kind) for name, file in tree.items())
        rust = {it for it in tree if it.endswith(".rs") and tree[it].kind != "link"}
        return cls(
            digest_of("", {name: files[name] for name in files if name.startswith(crates)}),
            digest_of(recipe, {name: files[name] for name in files.keys() - rust}),
            digest_of(recipe, files),
        )


def built_copy(
    project: Project,
    tree: Tree,
    purpose: str,
    say: Callable[[str], None],
    cargo_settings: Sequence[str] = (),
    *,
    adds_only_probes: bool = False,
) -> Project:
    """Return ``project`` as built from the files of ``tree``. The copy is valid until this process
    ends, and is kept for the next one with the same ``purpose``. The ``cargo_settings``, such as
    ``debug = 1``, apply to the project's own crates in a release build. If ``tree``
    ``adds_only_probes``, the project itself must be built already.

    Raises:
        TargetError: if it cannot be built.
    """
    refuse_installs(project, tree)
    with writing_to_cache():
        place = reserved_directory(f"{digest_of(str(project.path))}-{purpose}")
        move = Relocation(project.root, place / "tree")
        stamp_file = place / "stamp"
        stamp = _update_sources(tree, move, project.table.build, _Stamp.pop(stamp_file))
        stamp_file.write_text(stamp.vendored, "utf-8")  # the rest holds only after a good build
        (move.python_folder / "sitecustomize.py").write_text(move.sitecustomize(), "utf-8")
        write_settings(tree, move.copy, cargo_settings)
        variables = move.environment() | output_variables(tree, move)
        copy = _moved(project, move, redirected_installs(move, tree, variables))
        copy.directory.mkdir(parents=True, exist_ok=True)
        confinement = Confinement(place, {Path(name).name for name in tree}, project.root)
        try:
            build_project(copy, say, confinement, project if adds_only_probes else None)
        except WriteDenied as denied:
            line = copy.line_of("build") or project.line_of("build")
            raise WriteDenied(f"{project}, line {line}: {denied}") from None
        stamp_file.write_text(" ".join(stamp), "utf-8")
        # Confine only an adapter that may build: in any other, a denied write looks like a crash.
        table = project.table
        may_build = _MAY_BUILD.search(table.adapter or "") and not table.runs_in_world
        return replace(copy, launcher=confinement.launcher()) if may_build else copy


def _update_sources(tree: Tree, move: Relocation, build: str | None, old: _Stamp) -> _Stamp:
    """Give the copy the files of ``tree``, and return their stamp. ``old`` is that of the copy's
    last build, and ``build`` is the command that will build it."""
    files = move.tree(tree)
    new = _Stamp.of(files, build)
    if old.contents == new.contents:
        return new
    for folder in (move.python_folder, move.install_folder):
        write_tree({}, folder)
    kept = intermediate_files(tree, move.copy) if old.vendored == new.vendored else set()
    # If the last build changed a source, the restored file could pass for a fresh output.
    is_intact = old.layout == new.layout and old == _Stamp.of(_read_back(files, move.copy), build)
    _write_copy(files, move, kept, keeps_times=is_intact)
    return new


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


def _write_copy(tree: Tree, move: Relocation, kept: set[Path], *, keeps_times: bool) -> None:
    """Write ``tree``, with the original's dependencies that Git does not have, and remove all else
    but the ``kept`` paths. Unless it ``keeps_times``, all files become new."""
    if not keeps_times:
        write_tree({}, move.copy, kept)
    write_tree(tree, move.copy, kept)
    yesterday = time.time() - 86_400
    for name, file in () if keeps_times else tree.items():
        if file.is_binary:  # it may be a stale output, which make must not take for up to date
            os.utime(move.copy / name, (yesterday, yesterday))
    for manifest in map(Path, tree):
        if own := {"Cargo.toml": "Cargo.lock", "package.json": "node_modules"}.get(manifest.name):
            source, target = (root / manifest.parent / own for root in (move.original, move.copy))
            if source.is_dir() and not os.path.lexists(target):
                shutil.copytree(source, target, symlinks=True)
            elif source.is_file() and not os.path.lexists(target):
                shutil.copy(source, target)


def _read_back(tree: Tree, copy: Path) -> Tree:
    """Return the files of ``tree`` as they now are in ``copy``. Cargo may update its lock files."""
    names = (name for name in tree if (copy / name).is_file() or (copy / name).is_symlink())
    return {it: tree[it] if it.endswith("Cargo.lock") else read_file(copy / it) for it in names}
