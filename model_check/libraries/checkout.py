"""Reading a checkout, and copying it.

Builds use a copy. So no tool can write to the checkout, and an edit during a build cannot end up
under the key of the earlier contents.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TypeAlias

from model_check.libraries.cache import cache_directory
from model_check.libraries.catalogue import LibraryError

Files: TypeAlias = Mapping[str, bytes]
"""Contents by relative path."""

LARGEST_FILE = 8 << 20
"""Bytes. Larger files are programs or data; a build that needs one fails."""
LARGEST_CHECKOUT = 512 << 20
_SIGNS_OF_OUTPUT = ("CACHEDIR.TAG", ".rustc_info.json", "pyvenv.cfg")


@dataclass(frozen=True)
class Checkout:
    """The files that a build may need."""

    files: Files
    package: Path
    """The directory of the library's package among them."""


def directories(root: Path, depth: int = 64, above: tuple[Path, ...] = ()) -> Iterator[Path]:
    """``root`` and the directories below it, except hidden ones and those that tools generate."""
    yield root
    above = (*(above or (cache_directory(), *root.resolve().parents)), root.resolve())
    for each in sorted(root.iterdir()) if depth else ():
        is_open = os.path.isdir(each) and os.access(each, os.R_OK | os.X_OK)
        if is_open and not _is_generated(each) and each.resolve() not in above:
            yield from directories(each, depth - 1, above)


def _is_generated(directory: Path) -> bool:
    is_named = directory.name.startswith(".") or directory.name in ("node_modules", "__pycache__")
    return is_named or any((directory / sign).exists() for sign in _SIGNS_OF_OUTPUT)


def read_files(root: Path) -> dict[str, bytes]:
    """The files in the `directories` of ``root``, except hidden and large ones.

    Raises:
        LibraryError: if they are too many for a library.
    """
    files, total = {}, 0
    for path in (each for directory in directories(root) for each in directory.iterdir()):
        if path.is_file() and not path.name.startswith(".") and path.stat().st_size <= LARGEST_FILE:
            files[path.relative_to(root).as_posix()] = content = path.read_bytes()
            total += len(content)
        if total > LARGEST_CHECKOUT:
            raise LibraryError(
                f"{root} has over {LARGEST_CHECKOUT >> 20} MiB of files: use a clean checkout"
            )
    return files


def mirror(files: Files, target: Path) -> None:
    """Make ``files`` the contents of ``target``. Exactly those that differ get a new time of
    modification, from which Cargo decides what to compile."""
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
