"""Tells the files of a project's adapter from those of its Raft.

A *project* is a user's own Raft with a ``raft-ref.toml``, and its *adapter* is the program through
which the checker drives it. ``conform --against`` compares it with a *base*, an earlier revision.

A base from before the adapter was written must borrow the adapter from *today*, the user's work
tree, but must not get today's Raft with it. `adapter_files` guesses the adapter's sources by their
names and texts, unless the project lists them. `lent_files` chooses what the base borrows: the
adapter's new files and folders, new build files, and those that have begun to mention the adapter.
"""

import os
import re
from pathlib import PurePosixPath

from model_check.building.checkout import Tree, read_file, work_tree
from model_check.building.errors import TargetError
from model_check.building.projects.file import Project
from model_check.building.projects.omissions import Omissions, from_root, is_build_file, matches

_SPEAKS_PROTOCOL = re.compile(
    rb"""["']unobservable\b|raft_ref\.(?:adapter|aio)|raftref/(?:kit|goroutines)|raft[_-]ref[_-]kit"""
)
_ADAPTER_NAME = re.compile(r"(?i)adapter|raft[_-]?(ref|check)")
_PROTOCOL_FILE = re.compile(r"(?i)(protocol|simulation\w*)\.(go|rs|java)")


def project_tree(project: Project, omissions: Omissions | None = None) -> Tree:
    """Return the project's `work_tree` without its ``omissions``, but with the project file and the
    adapter even if Git ignores them."""
    root = project.root
    omissions = omissions or Omissions(project)
    tree = work_tree(root, omissions.kept)
    for name in from_root(project, ".", project.path.name, *project.table.adapter_files or ()):
        if name.startswith("..") or any(matches(path, name) for path in tree):
            continue
        if (root / name).is_dir():
            tree |= {f"{name}/{path}": file for path, file in work_tree(root / name).items()}
        elif (root / name).is_file():
            tree[name] = read_file(root / name)
    return tree


def adapter_files(project: Project, tree: Tree) -> set[str]:
    """Return the paths in ``tree`` of the adapter's sources: those that the project declares, or
    else those that speak the protocol, are named as adapters, or are in the adapter's command."""
    texts = {name: file.content for name, file in tree.items() if not file.is_binary}
    if project.table.adapter_files is not None:
        patterns = from_root(project, *project.table.adapter_files)
        return {name for name in texts if any(matches(name, pattern) for pattern in patterns)}
    named = from_root(project, *re.findall(r"[\w./-]+", project.table.adapter or ""))
    speaking = {name for name, text in texts.items() if _SPEAKS_PROTOCOL.search(text)}
    adapter_folders = {PurePosixPath(name).parent for name in speaking}
    return speaking | {
        str(path)
        for path in map(PurePosixPath, texts)
        if str(path) in named
        or _ADAPTER_NAME.match(path.name)
        or (path.parent in adapter_folders and _PROTOCOL_FILE.fullmatch(path.name))
    }


def lent_files(project: Project, today: Tree, base: Tree) -> set[str]:
    """Return the paths of the current files that a ``base`` without a project file must borrow.

    ``today`` is the user's work tree. Unless the project declares its ``adapter_files``, no source
    file of the base is replaced, since it may hold the Raft.

    Raises:
        TargetError: if the declaration names no file, or the Raft may be among the files.
    """
    own = adapter_files(project, today)
    if (declared := project.table.adapter_files) is not None:
        for written, pattern in zip(declared, from_root(project, *declared), strict=True):
            if not any(matches(name, pattern) for name in own):
                raise project.error("adapter_files", f"{written} names no text file", "correct it")
        return own
    new = {name for name, file in today.items() if name not in base and not file.is_binary}
    old_folders = {folder for name in base for folder in PurePosixPath(name).parents}
    adapter_folders = {PurePosixPath(name).parent for name in own & new} - old_folders
    lent = {
        name
        for name in new
        if name in own
        or is_build_file(name)
        or not adapter_folders.isdisjoint(PurePosixPath(name).parents)
    }
    _refuse_moved(lent, today, base)
    # An old build file is lent too if it has begun to mention the adapter or its folder.
    words = {b"adapter", *(os.fsencode(home.parts[0]) for home in adapter_folders)}
    return lent | {
        name
        for name in filter(is_build_file, today.keys() & base.keys())
        if any(word in today[name].content and word not in base[name].content for word in words)
    }


def _refuse_moved(lent: set[str], today: Tree, base: Tree) -> None:
    """Refuse to lend a file that has most lines of a deleted file: it may be the Raft, renamed."""
    for deleted in sorted(name for name in base.keys() - today.keys() if not is_build_file(name)):
        lines = {*filter(None, base[deleted].content.splitlines())}
        for name in sorted(lent):
            if 2 * len(lines.intersection(today[name].content.splitlines())) > len(lines):
                raise TargetError(
                    f"{name} was {deleted} in the base, so it may be part of the Raft: list the "
                    f"adapter's own files as adapter_files in the project file"
                )
