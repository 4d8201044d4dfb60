"""Copies the sources of a user's Raft: reads them into memory, and writes them out for a build.

Builds use that copy. So no tool can write to the user's checkout, and an edit during a build cannot
be cached under the digest of the earlier contents. A library is built from its `Files`, without
hidden ones. A project's own build may need anything, so it gets the `Tree` that Git sees.
"""

import hashlib
import os
import re
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Literal, NamedTuple

from model_check.building.cache import cache_directory
from model_check.building.errors import TargetError
from model_check.building.git import GitFailed, git
from raft_ref.support.limits import size

LARGEST_FILE = 8 << 20
"""The size in bytes above which a file is taken for a program or data, and is not copied."""
LARGEST_CHECKOUT = 512 << 20
"""The total size in bytes above which a checkout is refused."""
_OUTPUT_MARKERS = ("CACHEDIR.TAG", ".rustc_info.json", "pyvenv.cfg")
"""Files that mark their directory as a tool's output, such as Cargo's ``target``."""
_SAVED_RUN = re.compile(r"\d\d+(?:\.\d+)?-([\w-]+)\.txt|limit-[\w-]+\.txt")
"""The names that ``--save-schedule DIR/`` gives its files. The group is the run's violation."""


class TreeFile(NamedTuple):
    """The contents of a file, or the destination of a symbolic link."""

    content: bytes
    kind: Literal["file", "program", "link"] = "file"

    @property
    def is_binary(self) -> bool:
        """Whether it is no text, by Git's test."""
        return b"\0" in self.content[:8000]


type Files = Mapping[str, bytes]
"""The contents of files by their relative paths."""
Tree = dict[str, TreeFile]
"""Files by their POSIX paths from a root."""
type FileChoice = Callable[[Mapping[str, int]], Collection[str]]
"""Returns the paths to read, given the size of each file."""


@dataclass(frozen=True)
class Checkout:
    """The files of a checkout that a build may need."""

    files: Files
    package: Path
    """The directory of the library's package, relative to the root of `files`."""


@contextmanager
def reading_files() -> Iterator[None]:
    """Turn a failure to read one of the user's files into a `TargetError`."""
    try:
        yield
    except OSError as error:
        raise TargetError(f"cannot read {error.filename}: {error.strerror}") from None


def within_limit(sizes: Mapping[str, int], place: object, choose: FileChoice) -> Collection[str]:
    """Return the files that ``choose`` picks, given each file's size. Errors name ``place``.

    Raises:
        TargetError: if they are too large to copy.
    """
    names = choose(sizes)
    if sum(sizes[name] for name in names) > LARGEST_CHECKOUT:
        raise TargetError(
            f"{place} has over {size(LARGEST_CHECKOUT)} of files: use a clean checkout"
        )
    return names


def directories(root: Path, depth: int = 64, ancestors: tuple[Path, ...] = ()) -> Iterator[Path]:
    """Yield ``root`` and its subdirectories down to ``depth``, except hidden and generated ones.

    Symbolic links are followed, but not back to one of the ``ancestors``, nor to the build cache.
    """
    yield root
    ancestors = (*(ancestors or (cache_directory(), *root.resolve().parents)), root.resolve())
    for child in sorted(root.iterdir()) if depth else ():
        is_readable = os.path.isdir(child) and os.access(child, os.R_OK | os.X_OK)
        is_skipped = not is_readable or child.name.startswith(".") or is_tool_output(child)
        if not is_skipped and child.resolve() not in ancestors:
            yield from directories(child, depth - 1, ancestors)


def is_tool_output(directory: Path) -> bool:
    """Return whether ``directory`` has a tool's outputs, caches or installed packages."""
    is_named = directory.name in ("node_modules", "__pycache__")
    return is_named or any((directory / marker).exists() for marker in _OUTPUT_MARKERS)


def read_files(root: Path) -> dict[str, bytes]:
    """Return the files in the `directories` of ``root``, except hidden and large files."""
    sizes = {
        path.relative_to(root).as_posix(): length
        for directory in directories(root)
        for path in directory.glob("[!.]*")
        if path.is_file() and (length := path.stat().st_size) <= LARGEST_FILE
    }
    return {name: (root / name).read_bytes() for name in within_limit(sizes, root, list)}


def without_saved_runs(files: Files) -> Files:
    """Return ``files`` without the runs that a check has saved, so that a replay needs no build."""

    def is_saved_run(path: Path, content: bytes) -> bool:
        if not (name := _SAVED_RUN.fullmatch(path.name)):
            return False
        if name[1]:
            return content.startswith(f"# {name[1]}".encode())
        # The run of an availability limit, which ends with a fault-free phase.
        return path.parent.name == "limits" and b"\nheal " in content

    return {name: text for name, text in files.items() if not is_saved_run(Path(name), text)}


def work_tree(root: Path, choose: FileChoice = list) -> Tree:
    """Return the files below ``root`` as they are now, with submodules and untracked files.

    Tools' output folders are left out. So are files that Git ignores, unless it ignores every file.

    Raises:
        TargetError: if the chosen files are too large, or cannot be read.
    """
    with reading_files():
        sizes = {it.relative_to(root).as_posix(): it.lstat().st_size for it in _work_files(root)}
        return {name: read_file(root / name) for name in within_limit(sizes, root, choose)}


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
        tracked = []
        others = []
    untracked = (
        path
        # If Git lists nothing, this is no repository, or it ignores everything.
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


def digest_of(recipe: object, *folders: Files) -> str:
    """Return a digest of the representation of ``recipe``, and of some sets of files."""
    digest = hashlib.sha256(ascii(recipe).encode())
    for number, files in enumerate(folders):
        for name, content in sorted(files.items()):
            digest.update(ascii((number, name, len(content))).encode() + content)
    return digest.hexdigest()[:24]


def mirror(files: Files, target: Path) -> None:
    """Make ``files`` the only contents of the directory ``target``. Scripts become executable."""
    tree = {
        name: TreeFile(content, "program" if content.startswith(b"#!/") else "file")
        for name, content in files.items()
    }
    write_tree(tree, target)


def write_tree(tree: Tree, target: Path, kept: Collection[Path] = ()) -> None:
    """Make ``tree`` the contents of the directory ``target``, apart from the ``kept`` paths.

    Unchanged files keep their modification time, from which Cargo decides what to compile.
    """

    def prune(folder: Path) -> None:
        folder.chmod(folder.stat().st_mode | 0o700)  # a build may have left it read-only
        for path in (path for path in folder.iterdir() if path not in kept):
            file = tree.get(path.relative_to(target).as_posix())
            if path.is_dir() and not path.is_symlink():
                prune(path)
                with suppress(OSError):  # it is not empty
                    path.rmdir()
            elif not file or file.kind == "link" or read_file(path) != file:
                path.unlink()

    target.mkdir(parents=True, exist_ok=True)
    prune(target)
    # Links are first written as plain files, so that no file is written through a link.
    for name, file in tree.items():
        if not (path := target / name).exists():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(file.content)
            path.chmod(0o755 if file.kind == "program" else 0o644)
    for name, file in tree.items():
        if file.kind == "link":
            (target / name).unlink()
            (target / name).symlink_to(os.fsdecode(file.content))
