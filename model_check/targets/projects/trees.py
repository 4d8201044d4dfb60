"""Reads the files of a work tree or of a Git revision into memory, and writes them elsewhere."""

from __future__ import annotations

import io
import os
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Literal, NamedTuple, TypeAlias

from model_check.targets.cache import cache_directory
from model_check.targets.checkout import LARGEST_CHECKOUT, LARGEST_FILE, is_tool_output
from model_check.targets.errors import TargetError
from model_check.targets.git import GitFailed, commit_of, git
from raft_ref.files.limits import size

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
FileChoice: TypeAlias = Callable[[Mapping[str, int]], Collection[str]]
"""Returns the paths to read, given the size of each file."""


def work_tree(root: Path, choose: FileChoice = list) -> Tree:
    """Return the files below ``root`` as they are now, with submodules and untracked files. Those
    that Git ignores are left out, unless it ignores all. So are the folders of tools.

    Raises:
        TargetError: if the chosen files are too large, or cannot be read.
    """
    try:
        sizes = {it.relative_to(root).as_posix(): it.lstat().st_size for it in _work_files(root)}
        return {name: read_file(root / name) for name in _chosen(sizes, choose, str(root))}
    except OSError as error:
        raise TargetError(f"cannot read {error.filename}: {error.strerror}") from None


def _chosen(sizes: Mapping[str, int], choose: FileChoice, place: str) -> Collection[str]:
    names = choose(sizes)
    if sum(sizes[name] for name in names) > LARGEST_CHECKOUT:
        raise TargetError(f"{place} has over {size(LARGEST_CHECKOUT)} of files, too many to copy")
    return names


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


class _Blob(NamedTuple):
    """A file of a revision, in the Git ``repository`` at this path."""

    repository: Path
    digest: bytes
    size: int | None
    """None if a partial clone lacks the file."""
    mode: bytes


def revision_tree(
    commit: str,
    root: Path,
    is_wanted: Callable[[str, int], bool] = lambda _path, _size: True,
    choose: FileChoice = list,
) -> Tree:
    """Return the files that the directory ``root`` had at ``commit``, as far as their paths and
    sizes are wanted and chosen. Each submodule that is checked out has its own commit of that time.

    ``git archive`` would run filters, and leave out the files that are marked ``export-ignore``.

    Raises:
        TargetError: if the repository lacks some of them, or they are too large.
    """
    try:
        blobs = dict(_blobs(commit, root, "", is_wanted))
        sizes = {path: blob.size or 0 for path, blob in blobs.items()}
        chosen = {path: blobs[path] for path in _chosen(sizes, choose, f"revision {commit[:10]}")}
        return dict(_contents(chosen))
    except GitFailed as failed:
        raise TargetError(
            f"cannot read revision {commit[:10]} ({failed}): use a clone without --filter, or "
            "give --against a directory with the base"
        ) from None


def _blobs(
    commit: str, folder: Path, prefix: str, is_wanted: Callable[[str, int], bool]
) -> Iterator[tuple[str, _Blob]]:
    for line in git(folder, "ls-tree", "-r", "-l", "-z", commit).split(b"\0")[:-1]:
        details, _, raw_name = line.partition(b"\t")
        name, (mode, kind, digest, length) = os.fsdecode(raw_name), details.split()
        blob = _Blob(folder, digest, int(length) if length.isdigit() else None, mode)
        if not is_wanted(prefix + name, blob.size or 0):
            continue
        if kind != b"commit":
            yield prefix + name, blob
        elif (folder / name / ".git").exists():  # else today's build does without it, too
            if commit_of(digest.decode(), folder / name) is None:
                raise TargetError(
                    f"the submodule {folder / name} lacks the base's commit: run git fetch origin "
                    f"{digest.decode()} there, or give actions/checkout the input fetch-depth: 0"
                )
            yield from _blobs(digest.decode(), folder / name, f"{prefix}{name}/", is_wanted)


def _contents(blobs: Mapping[str, _Blob]) -> Iterator[tuple[str, TreeFile]]:
    for repository in dict.fromkeys(blob.repository for blob in blobs.values()):
        own = {path: blob for path, blob in blobs.items() if blob.repository == repository}
        for path in (path for path, blob in own.items() if blob.size is None):
            raise GitFailed(f"{path} was not fetched")
        hashes = b"".join(blob.digest + b"\n" for blob in own.values())
        contents = io.BytesIO(git(repository, "cat-file", "--batch", given=hashes))
        for path, blob in own.items():
            # Git prints a header line, the contents and a newline for each file.
            contents.readline()
            content = contents.read((blob.size or 0) + 1)[:-1]
            yield path, TreeFile(content, _KINDS.get(blob.mode, "file"))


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
