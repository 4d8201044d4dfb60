"""Reads the files of a work tree or of a Git revision into memory, and writes them elsewhere."""

from __future__ import annotations

import io
import os
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from typing import Literal, NamedTuple, TypeAlias

from model_check.libraries.cache import cache_directory
from model_check.libraries.catalogue import LibraryError
from model_check.libraries.checkout import LARGEST_CHECKOUT, LARGEST_FILE, is_tool_output
from model_check.libraries.git import GitFailed, commit_of, git

FileKind: TypeAlias = Literal["file", "program", "link"]
_KINDS: dict[bytes, FileKind] = {b"100755": "program", b"120000": "link"}
"""The kinds of files by Git's modes."""


class TreeFile(NamedTuple):
    """The contents of a file, or the destination of a symbolic link."""

    content: bytes
    kind: FileKind = "file"

    @property
    def is_binary(self) -> bool:
        """Whether it is no text, by Git's test."""
        return b"\0" in self.content[:8000]


Tree: TypeAlias = dict[str, TreeFile]
"""Files by their POSIX paths from a root."""


def work_tree(root: Path) -> Tree:
    """Return the files below ``root`` as they are now, with submodules and untracked files. Those
    that Git ignores are left out, unless it ignores all. So are the folders of tools.

    Raises:
        LibraryError: if they are too large, or cannot be read.
    """
    tree, total = Tree(), 0
    try:
        for path in _work_files(root):
            tree[path.relative_to(root).as_posix()] = file = read_file(path)
            if (total := total + len(file.content)) > LARGEST_CHECKOUT:
                raise LibraryError(
                    f"{root} has over {LARGEST_CHECKOUT >> 20} MiB of files: use a clean checkout"
                )
    except OSError as error:
        raise LibraryError(f"cannot read {error.filename}: {error.strerror}") from None
    return tree


def read_file(path: Path) -> TreeFile:
    """Return the file or the link at ``path``."""
    if path.is_symlink():
        return TreeFile(os.fsencode(path.readlink()), "link")
    return TreeFile(path.read_bytes(), "program" if path.stat().st_mode & 0o100 else "file")


def _work_files(root: Path) -> Iterator[Path]:
    def listed(*options: str) -> list[Path]:
        names = git(root, "ls-files", "-z", *options).split(b"\0")[:-1]
        return [root / os.fsdecode(name) for name in names if name != b"./"]

    @cache
    def is_skipped(folder: Path) -> bool:
        return folder != root and (
            folder.name in (".git", ".raft-ref")
            or is_skipped(folder.parent)
            or is_tool_output(folder)
            or folder == cache_directory().parent
        )

    try:
        tracked, others = listed("--cached"), listed("--others", "--exclude-standard")
    except GitFailed:
        tracked, others = [], []
    untracked = (
        path
        for path in (others if tracked or others else _walked(root, is_skipped))
        if not is_skipped(path.parent) and path.lstat().st_size <= LARGEST_FILE
    )
    for path in (*tracked, *untracked):
        if path.is_symlink() or path.is_file():
            yield path
        elif (path / ".git").exists():
            yield from _work_files(path)


def _walked(folder: Path, is_skipped: Callable[[Path], bool]) -> Iterator[Path]:
    for path in sorted(folder.iterdir()):
        if path.name != ".git" and (path.is_symlink() or path.is_file()):
            yield path
        elif path.is_dir() and not is_skipped(path):
            yield from _walked(path, is_skipped)


def revision_tree(
    commit: str, root: Path, is_wanted: Callable[[str, int], bool] = lambda _path, _size: True
) -> Tree:
    """Return the files that the directory ``root`` had at ``commit``, as far as their paths and
    sizes are wanted. Each submodule that is checked out has its own commit of that time.

    ``git archive`` would run filters, and leave out the files that are marked ``export-ignore``.

    Raises:
        LibraryError: if the repository lacks some of them, or they are too large.
    """
    tree, blobs = Tree(), list[tuple[str, bytes, int, bytes]]()
    try:
        for line in git(root, "ls-tree", "-r", "-l", "-z", commit).split(b"\0")[:-1]:
            details, _, name = line.partition(b"\t")
            path, (mode, kind, digest, size) = os.fsdecode(name), details.split()
            if not is_wanted(path, int(size) if size.isdigit() else 0):
                continue
            if kind == b"commit":
                inner = _submodule_tree(digest.decode(), root / path, is_wanted)
                tree |= {f"{path}/{below}": file for below, file in inner.items()}
            elif size.isdigit():
                blobs.append((path, digest, int(size), mode))
            else:
                raise GitFailed(f"{path} was not fetched")
        if sum(length for _, _, length, _ in blobs) > LARGEST_CHECKOUT:
            raise LibraryError(f"revision {commit[:10]} is too large to copy: name a directory")
        hashes = b"".join(digest + b"\n" for _, digest, _, _ in blobs)
        contents = io.BytesIO(git(root, "cat-file", "--batch", given=hashes))
    except GitFailed as failed:
        raise LibraryError(
            f"cannot read revision {commit[:10]} ({failed}): use a clone without --filter, or "
            "give --against a directory with the base"
        ) from None
    for path, _, length, mode in blobs:
        # Git prints a header line, the contents and a newline for each file.
        contents.readline()
        tree[path] = TreeFile(contents.read(length + 1)[:-1], _KINDS.get(mode, "file"))
    return tree


def _submodule_tree(commit: str, folder: Path, is_wanted: Callable[[str, int], bool]) -> Tree:
    if not (folder / ".git").exists():  # today's build does without it, too
        return {}
    if commit_of(commit, folder) is None:
        raise LibraryError(
            f"the submodule {folder} lacks the base's commit: run git fetch origin {commit} there"
        )
    return revision_tree(commit, folder, is_wanted)


def write_tree(tree: Tree, target: Path) -> None:
    """Write the files below ``target``, which must have none of them."""
    # Links are first written as plain files, so that no file is written through a link.
    for name, file in tree.items():
        path = target / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(file.content)
        path.chmod(0o755 if file.kind == "program" else 0o644)
        if file.is_binary:  # it may be a stale output, which make must not take for up to date
            yesterday = path.stat().st_mtime - 86_400
            os.utime(path, (yesterday, yesterday))
    for name, file in tree.items():
        if file.kind == "link":
            (target / name).unlink()
            (target / name).symlink_to(os.fsdecode(file.content))
