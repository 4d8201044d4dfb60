"""Finds the dependencies that Git ignores, for a copy of a project that fails without them.

raft-ref builds an earlier revision, or an instrumented version, of a user's Raft in a copy. That
copy has only the files that Git sees, which may not be enough.

`with_dependencies_if_needed` first builds the copy without them, and adds them only if that fails.
Most ignored files are outputs, which hold the Raft of *today*, the user's work tree. So only known
kinds of inputs are taken: folders such as ``vendor``, Go's workspace and checksum files, jars
without the project's own classes, and scripts that forward to a virtual environment.
"""

import io
import os
import shlex
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import NamedTuple
from zipfile import BadZipFile, ZipFile

from model_check.building.checkout import Tree, TreeFile, read_file, reading_files, work_tree
from model_check.building.errors import TargetError
from model_check.building.git import GitFailed, git
from model_check.building.projects.file import Project
from model_check.building.projects.omissions import Omissions
from model_check.building.projects.relocation import is_virtual_environment

_FOLDERS = "vendor", "third_party", "third-party", "external", "deps"
_FILES = "go.work", "go.work.sum", "go.sum"
_OUTPUT_FOLDERS = "target", "build", "out", "dist"
_JVM_SOURCES = ".java", ".kt", ".scala", ".groovy"


class IgnoredDependencies(NamedTuple):
    """Files to add to a copy."""

    files: Tree
    names: list[str]
    """The folders and jars among them, which may hold code."""


def with_dependencies_if_needed[T](
    project: Project,
    tree: Tree,
    attempt: Callable[[IgnoredDependencies, Callable[[str], None]], T],
    say: Callable[[str], None],
) -> T:
    """Return the result of an ``attempt`` without ignored files, or else with the project's.
    A build that fetches its dependencies thus gets the versions that ``tree`` asks for.

    Raises:
        TargetError: if the last attempt fails. ``say`` gets only the output of that one.
    """
    output = list[str]()
    try:
        return attempt(IgnoredDependencies({}, []), output.append)
    except TargetError:
        if not (found := _ignored_dependencies(project, tree)).files:
            for line in output:
                say(line)
            raise
    return attempt(found, say)


def _ignored_dependencies(project: Project, tree: Tree) -> IgnoredDependencies:
    root = project.root
    omissions = Omissions(project)
    today = work_tree(root, omissions.kept)
    files = Tree()
    names = list[str]()
    classes = _class_names(today)
    with reading_files():
        for path in _candidates(root):
            name = path.relative_to(root).as_posix()
            if name in tree or any(other.startswith(f"{name}/") for other in tree):
                continue
            if not omissions.is_wanted(name, 0):
                continue
            if is_virtual_environment(path):
                files |= {f"{name}/bin/{it.name}": _forwarder(it) for it in path.glob("bin/*")}
                continue
            found = _vendored(path, name, today, tree) if path.is_dir() else {name: read_file(path)}
            found = {it: file for it, file in found.items() if not _is_own_jar(it, file, classes)}
            files |= found
            names += [name] if found and path.name not in _FILES else []
    return IgnoredDependencies(files, names)


def _candidates(root: Path) -> Iterator[Path]:
    """Yield the virtual environments, and the ignored paths with the names of dependencies."""
    paths = {marker.parent for marker in root.glob("*/pyvenv.cfg")}
    with suppress(GitFailed):  # without Git, nothing else is left out
        # The ignored paths, with a wholly ignored folder as one entry.
        listed = git(root, "ls-files", "-z", "-oi", "--exclude-standard", "--directory")
        paths |= {root / os.fsdecode(name) for name in listed.split(b"\0")[:-1]}
    for path in sorted(path for path in paths if paths.isdisjoint(path.parents)):
        if path.name in _FOLDERS + _FILES or path.suffix == ".jar" or is_virtual_environment(path):
            yield path
        elif path.name not in _OUTPUT_FOLDERS and not path.name.startswith("."):
            yield from sorted(path.rglob("*.jar"))


def _forwarder(program: Path) -> TreeFile:
    """Return a script that runs ``program``. Through a link, a build could replace the original."""
    quoted = shlex.quote(str(program))
    line = f". {quoted}" if program.name == "activate" else f'exec {quoted} "$@"'
    return TreeFile(os.fsencode(f"#!/bin/sh\n{line}\n"), "program")


def _vendored(folder: Path, name: str, today: Tree, tree: Tree) -> Tree:
    """Return the files of ``folder`` under the path ``name``. A copy of a file of ``today``, as
    ``go mod vendor`` makes of the Raft, is replaced by that file's version in ``tree``."""
    changed = {
        (PurePosixPath(path).name, file.content): tree.get(path)
        for path, file in today.items()
        if file.content and file != tree.get(path)
    }
    return {
        f"{name}/{path}": version
        for path, file in work_tree(folder).items()
        if (version := changed.get((PurePosixPath(path).name, file.content), file))
    }


def _class_names(tree: Tree) -> set[str]:
    """Return the paths that the classes of these sources may have in a jar."""
    sources = (PurePosixPath(name) for name in tree if name.endswith(_JVM_SOURCES))
    classes = [path.with_suffix(".class").parts for path in sources if path.stem != "module-info"]
    return {"/".join(parts[start:]) for parts in classes for start in range(len(parts))}


def _is_own_jar(name: str, file: TreeFile, classes: set[str]) -> bool:
    if name.endswith(".jar"):
        with suppress(BadZipFile), ZipFile(io.BytesIO(file.content)) as jar:
            return not classes.isdisjoint(jar.namelist())
    return False
