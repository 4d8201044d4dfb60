"""Builds the *base* of ``--against``: a project as it was before a change.

A *project* is a user's own Raft with a ``raft-ref.toml``, and its *adapter* is the program through
which the checker drives it. The check runs both versions, to tell new bugs from old ones.

`choose_project_base` collects the files of a revision or of another directory. If these declare no
adapter, the adapter's files are *lent* from *today*, the user's work tree. `built_base` then builds
them in a copy.

A base that runs today's Raft would hide every new bug. So `built_base` also tries copies from which
the base's sources are removed, and refuses the base if its adapter starts all the same.
"""

import os
import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from msgspec import structs

from model_check.building.checkout import Tree, TreeFile, work_tree
from model_check.building.errors import TargetError, WriteDenied
from model_check.building.projects.adapter_files import adapter_files, lent_files, project_tree
from model_check.building.projects.copies import built_copy
from model_check.building.projects.dependencies import (
    IgnoredDependencies,
    with_dependencies_if_needed,
)
from model_check.building.projects.file import PROJECT_FILE, Project, read_project
from model_check.building.projects.omissions import Omissions, is_build_file
from model_check.building.projects.relocation import Relocation, sibling_paths
from model_check.building.revisions import find_base, revision_tree, unknown_base
from raft_ref.support.text import listed

_SHELL = re.compile(rb"#!.*\b(?:ba|da|z)?sh\b")


class ProjectBase(NamedTuple):
    """A base to build, and its name for the user."""

    name: str
    project: Project
    """The base's commands, as if its project file were in today's work tree."""
    tree: Tree
    lent: frozenset[str]
    """The paths in `tree` that come from the work tree, if the base has no adapter."""
    is_unchanged: bool
    """Whether it has the same sources as the work tree."""
    omitted: str = ""
    """The `Omissions.note` on `tree`."""
    revision: str = ""
    """Its commit, or its absolute directory."""


def choose_project_base(text: str, project: Project) -> ProjectBase:
    """Return the revision or the directory that ``text`` names.

    Raises:
        TargetError: if there is none, or its project file is not valid.
    """
    root = project.root
    if (found := find_base(text, root)) is None:
        raise unknown_base(text, root, "directory")
    omissions = Omissions(project)
    today = project_tree(project, omissions)
    if found.commit:
        tree = revision_tree(found.commit, root, omissions.is_wanted, omissions.kept)
    else:
        tree = _directory_tree(text, project, omissions)
    own = _own_project(project, tree, today, found.name)
    lent = set[str]()
    # The base has no usable project file, so it borrows today's adapter.
    if own is None:
        lent = lent_files(project, today, tree)
        tree |= {name: today[name] for name in lent}
    changed = {*tree.items()} ^ {*today.items()}
    # A binary file that only today has is taken for an output of the build.
    is_unchanged = all(file.is_binary and name not in tree for name, file in changed)
    revision = found.commit or os.path.abspath(text)
    return ProjectBase(
        found.name, own or project, tree, frozenset(lent), is_unchanged, omissions.note, revision
    )


def _directory_tree(text: str, project: Project, omissions: Omissions) -> Tree:
    """Return the files of another checkout, given its root or its project's directory."""
    other = Path(text).resolve()
    below = project.directory.relative_to(project.root)
    if other == project.directory:
        raise TargetError(
            f"--against {text} is the project itself: for its last commit, write HEAD"
        )
    # If the text names the project's folder in a whole checkout, read that checkout from its root.
    if below.parts and other.parts[-len(below.parts) :] == below.parts:
        other = other.parents[len(below.parts) - 1]
        below = Path()
    elif not (other / PROJECT_FILE).exists():
        below = Path()

    def chosen(sizes: Mapping[str, int]) -> list[str]:
        names = {(below / name).as_posix(): name for name in sizes}
        return [names[it] for it in omissions.kept({it: sizes[names[it]] for it in names})]

    tree = Relocation(other, project.root / below).tree(work_tree(other, chosen))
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
        except TargetError as error:
            problem = str(error).replace(os.path.relpath(copy), path)
            raise TargetError(f"in the base, {name}: {problem}") from None
    # A stepped adapter cannot be compared with an adapter with threads.
    is_alike = own and own.table.adapter and own.table.runs_in_world == project.table.runs_in_world
    return Project(project.root / path, own.table) if own and is_alike else None


def built_base(
    base: ProjectBase,
    starts: Callable[[tuple[str, ...]], bool],
    say: Callable[[str], None],
    purpose: str = "base",
) -> Project:
    """Return the built copy of ``base``. ``starts`` tries the command of an adapter.

    Raises:
        TargetError: if it cannot be built, or would not run the base's Raft.
    """

    def starts_with(project: Project, names: set[str], added: Tree) -> bool:
        """Return whether the adapter starts with only the base's files ``names``, and ``added``."""
        tree = added | {name: base.tree[name] for name in names}
        try:
            return starts(built_copy(project, tree, "no-sources", lambda _: None).command)
        except TargetError:
            return False

    def attempt(
        ignored: IgnoredDependencies, say: Callable[[str], None]
    ) -> tuple[Project, IgnoredDependencies]:
        place = f"{purpose}-with-ignored" if ignored.files else purpose
        copy = built_copy(project, ignored.files | base.tree, place, say)
        if not starts(copy.command):
            raise _DoesNotStart(copy, ignored)
        return copy, ignored

    project = base.project
    # First test: with only scripts and manifests, and no build, the adapter must not start.
    scripts = {name for name, file in base.tree.items() if _is_script(name, file)}
    unbuilt = replace(project, table=structs.replace(project.table, build=None))
    if starts_with(unbuilt, scripts, {}):
        raise TargetError(
            f"`{project.table.adapter}` starts even without the base's sources, so it would not "
            "run the base's Raft: build the adapter inside the repository, and start it from there"
        )
    lent = listed(sorted(name for name in base.lent if Path(name).name != PROJECT_FILE), 6)
    say(f"building the base, {base.name}" + (lent and f", with today's {lent}") + base.omitted)
    try:
        copy, ignored = with_dependencies_if_needed(project, base.tree, attempt, say)
    except _DoesNotStart as failed:
        copy, ignored = failed.args  # the caller's own start reports the adapter's reason
    except TargetError as error:
        hint = lent and "; if the adapter needs more of today's files, list all as adapter_files"
        hint = hint or "; if it needs a file that Git ignores, let the build make that file"
        raise error if isinstance(error, WriteDenied) else TargetError(f"{error}{hint}") from None
    # Second test, if the copy uses any of today's files: a build with the adapter's files, but
    # without the base's other sources, must not give an adapter that starts.
    shared = listed([*ignored.names, *_siblings(base)], 6)
    adapter = base.lent or adapter_files(project, base.tree)
    if (lent or shared) and starts_with(project, scripts | adapter, ignored.files):
        raise TargetError(
            f"the adapter needs no source of the base but its own, so its Raft may be today's, in "
            f"{shared}: keep the Raft in this repository, in files that are not adapter_files"
            if shared
            else f"{base.name} has no adapter, and today's ({lent}) works without the base's "
            "sources, so it would bring today's Raft: keep the Raft in files of its own, and list "
            "only the others as adapter_files"
        )
    if shared:
        say(f"warning: the base uses today's {shared}, so a bug there counts as old")
    return copy


class _DoesNotStart(TargetError):
    """A copy builds, but its adapter does not start. ``args`` are the copy and its dependencies."""


def _is_script(name: str, file: TreeFile) -> bool:
    """Return whether a file can lead to an adapter, but holds no Raft."""
    return is_build_file(name) or file.kind == "link" or bool(_SHELL.match(file.content))


def _siblings(base: ProjectBase) -> list[str]:
    """Return the paths in other checkouts that the base's commands and build files name."""
    project = base.project
    root = base.project.root
    commands = f"{project.table.build or ''} {project.table.adapter}"
    paths = {*sibling_paths(commands, root, project.directory).values()}
    for name in filter(is_build_file, base.tree):
        text = os.fsdecode(base.tree[name].content)
        file = root / name
        paths.update(sibling_paths(text, root, file.parent, file.name).values())
    return sorted(os.path.relpath(path) for path in paths if not Path(path).is_relative_to(root))
