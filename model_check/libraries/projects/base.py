"""Builds a project as it was before a change: with the adapter of that time, or else with today's.

A base that runs today's Raft would hide every new bug. So its adapter is first tried without the
base's sources, and the base is refused if the adapter starts all the same.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from msgspec import structs

from model_check.libraries.catalogue import LibraryError
from model_check.libraries.projects.adapter_files import is_build_file, lent_files, project_tree
from model_check.libraries.projects.build import built_copy
from model_check.libraries.projects.file import PROJECT_FILE, Project, read_project
from model_check.libraries.projects.relocation import Relocation
from model_check.libraries.projects.trees import Tree, revision_tree, work_tree
from model_check.libraries.revisions import find_base, unknown_base
from raft_ref.files.text import listed


class ProjectBase(NamedTuple):
    """A base to build, and its name for the user."""

    name: str
    project: Project
    """The base's commands, as if its project file were in today's work tree."""
    tree: Tree
    lent: frozenset[str]
    """The paths in `tree` of today's files."""
    is_unchanged: bool
    """Whether it has the same sources as the work tree."""


def choose_project_base(text: str, project: Project) -> ProjectBase:
    """Return the revision or the directory that ``text`` names.

    Raises:
        LibraryError: if there is none, or its project file is not valid.
    """
    root = project.root
    if (found := find_base(text, root)) is None:
        raise unknown_base(text, root, "directory")
    today = project_tree(project)
    tree = revision_tree(found.commit, root) if found.commit else _directory_tree(text, project)
    own, lent = _own_project(project, tree, today, found.name), set[str]()
    if own is None:
        lent = lent_files(project, today, tree)
        tree |= {name: today[name] for name in lent}
    changed = {*tree.items()} ^ {*today.items()}
    is_unchanged = all(file.is_binary and name not in tree for name, file in changed)
    return ProjectBase(found.name, own or project, tree, frozenset(lent), is_unchanged)


def _directory_tree(text: str, project: Project) -> Tree:
    """Return the files of another checkout, given its root or its project's directory."""
    other, below = Path(text).resolve(), project.directory.relative_to(project.root)
    if other == project.directory:
        raise LibraryError(
            f"--against {text} is the project itself: for its last commit, write HEAD"
        )
    if below.parts and other.parts[-len(below.parts) :] == below.parts:
        other, below = other.parents[len(below.parts) - 1], Path()
    elif not (other / PROJECT_FILE).exists():
        below = Path()
    tree = Relocation(other, project.root / below).tree(work_tree(other))
    return {(below / name).as_posix(): file for name, file in tree.items()}


def _own_project(project: Project, tree: Tree, today: Tree, name: str) -> Project | None:
    """Return the project that the base's file declares, which may have been moved since."""
    path = project.path.relative_to(project.root).as_posix()
    if path not in tree:
        moved = [old for old in tree.keys() - today.keys() if Path(old).name == PROJECT_FILE]
        if len(moved) != 1:
            return None
        (path,) = moved
    file = tree[path]
    if file.kind == "link":
        file = tree.get(os.path.normpath(Path(path).parent / os.fsdecode(file.content)), file)
    with TemporaryDirectory() as directory:
        (copy := Path(directory, PROJECT_FILE)).write_bytes(file.content)
        try:
            own = read_project(copy)
        except LibraryError as error:
            problem = str(error).replace(os.path.relpath(copy), path)
            raise LibraryError(f"in the base, {name}: {problem}") from None
    return Project(project.root / path, own.table) if own and own.table.adapter else None


def built_base(
    base: ProjectBase,
    starts: Callable[[tuple[str, ...]], bool],
    say: Callable[[str], None],
    purpose: str = "base",
) -> Project:
    """Return the built copy of ``base``. ``starts`` tries the command of an adapter.

    Raises:
        LibraryError: if it cannot be built, or would not run the base's Raft.
    """

    def starts_with(project: Project, names: set[str]) -> bool:
        tree = {name: base.tree[name] for name in names}
        try:
            return starts(built_copy(project, tree, "no-sources", lambda _: None).command)
        except LibraryError:
            return False

    project, scripts = base.project, {*filter(is_build_file, base.tree)}
    if starts_with(replace(project, table=structs.replace(project.table, build=None)), scripts):
        raise LibraryError(
            f"`{project.table.adapter}` starts even without the base's sources, so it would not "
            "run the base's Raft: build the adapter inside the repository, and start it from there"
        )
    lent = listed(sorted(name for name in base.lent if Path(name).name != PROJECT_FILE), 6)
    if lent and starts_with(project, scripts | base.lent):
        raise LibraryError(
            f"{base.name} has no adapter, and today's ({lent}) works without the base's sources, "
            "so it would bring today's Raft: keep the Raft in files of its own, and list only the "
            "others as adapter_files"
        )
    say(f"building the base, {base.name}" + (lent and f", with today's {lent}"))
    try:
        return built_copy(project, base.tree, purpose, say)
    except LibraryError as error:
        hint = lent and "; if the adapter needs more of today's files, list all as adapter_files"
        hint = hint or "; a base has only the repository's files, and none that Git ignores"
        raise LibraryError(f"{error}{hint}") from None
