"""Reads a user's checkout of a Raft library into memory, and copies it into a build directory.

Builds use the copy. So no tool can write to the checkout, and an edit during a build cannot be
cached under the digest of the earlier contents.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TypeAlias

from model_check.targets.cache import cache_directory
from model_check.targets.errors import TargetError

Files: TypeAlias = Mapping[str, bytes]
"""The contents of files by their relative paths."""

LARGEST_FILE = 8 << 20
"""The size in bytes above which a file is taken for a program or data, and is not copied."""
LARGEST_CHECKOUT = 512 << 20
"""The total size in bytes above which a checkout is refused."""
_OUTPUT_MARKERS = ("CACHEDIR.TAG", ".rustc_info.json", "pyvenv.cfg")
"""Files that mark their directory as a tool's output, such as Cargo's ``target``."""
_SAVED_RUN = re.compile(r"\d\d+(?:\.\d+)?-([\w-]+)\.txt|limit-[\w-]+\.txt")
"""The names that ``--save-schedule DIR/`` gives its files. The group is the run's violation."""


@dataclass(frozen=True)
class Checkout:
    """The files of a checkout that a build may need."""

    files: Files
    package: Path
    """The directory of the library's package, relative to the root of `files`."""


def directories(root: Path, depth: int = 64, ancestors: tuple[Path, ...] = ()) -> Iterator[Path]:
    """Yield ``root`` and its subdirectories down to ``depth``, except hidden and generated ones.

    Symbolic links are followed, but not back to one of the ``ancestors``, nor to the build cache.
    """
    yield root
    ancestors = (*(ancestors or (cache_directory(), *root.resolve().parents)), root.resolve())
    for child in sorted(root.iterdir()) if depth else ():
        is_readable = os.path.isdir(child) and os.access(child, os.R_OK | os.X_OK)
        if is_readable and not _is_generated(child) and child.resolve() not in ancestors:
            yield from directories(child, depth - 1, ancestors)


def _is_generated(directory: Path) -> bool:
    return directory.name.startswith(".") or is_tool_output(directory)


def is_tool_output(directory: Path) -> bool:
    """Return whether ``directory`` has a tool's outputs, caches or installed packages."""
    is_named = directory.name in ("node_modules", "__pycache__")
    return is_named or any((directory / marker).exists() for marker in _OUTPUT_MARKERS)


def read_files(root: Path) -> dict[str, bytes]:
    """Return the files in the `directories` of ``root``, except hidden and large files.

    Raises:
        TargetError: if they are too many for a library.
    """
    files, total = {}, 0
    for path in (child for directory in directories(root) for child in directory.iterdir()):
        if path.is_file() and not path.name.startswith(".") and path.stat().st_size <= LARGEST_FILE:
            files[path.relative_to(root).as_posix()] = content = path.read_bytes()
            total += len(content)
        if total > LARGEST_CHECKOUT:
            raise TargetError(
                f"{root} has over {LARGEST_CHECKOUT >> 20} MiB of files: use a clean checkout"
            )
    return files


def without_saved_runs(files: Files) -> Files:
    """Return ``files`` without the runs that a check has saved, so that a replay needs no build."""

    def is_saved_run(path: Path, content: bytes) -> bool:
        if not (name := _SAVED_RUN.fullmatch(path.name)):
            return False
        if name[1]:
            return content.startswith(f"# {name[1]}".encode())
        return path.parent.name == "limits" and b"\nheal " in content

    return {name: text for name, text in files.items() if not is_saved_run(Path(name), text)}


def mirror(files: Files, target: Path) -> None:
    """Make ``files`` the contents of the directory ``target``, deleting all other files there.

    Unchanged files keep their modification time, from which Cargo decides what to compile.
    """
    for path in sorted(target.rglob("*"), reverse=True):
        if path.is_dir() and not path.is_symlink():
            if not any(path.iterdir()):
                path.rmdir()
        elif path.relative_to(target).as_posix() not in files:
            path.unlink()
    for name, content in files.items():
        path = target / name
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            path.chmod(0o755 if content.startswith(b"#!/") else 0o644)
