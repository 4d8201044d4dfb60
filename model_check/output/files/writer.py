"""Writes a file whole or not at all, and only in the place of an earlier output of its kind."""

import errno
import os
import re
import shutil
import stat
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from secrets import token_hex

from model_check.output.files.edits import is_unedited, with_checksum
from model_check.output.files.kinds import OutputKind
from raft_ref.support.checksums import CHECKSUMS, record

_RECOGNIZED_BYTES = 1 << 20
_STANDARD = {"/dev/stdout": 1, "/dev/stderr": 2}
_MODES: dict[Path, int] = {}
"""The permissions of the files that `remove_earlier` has removed, for their successors."""


def _foreign_file(path: Path, kind: OutputKind) -> FileExistsError:
    """Return the error for a file in the place of an output that is no earlier output."""
    cause = f"it exists, and is no {kind.name} of raft-ref"
    return FileExistsError(errno.EEXIST, cause, str(path))


def is_stream(path: Path) -> bool:
    """Return whether ``path`` is a pipe, a device or an open descriptor, which keeps no file."""
    return _descriptor(path) is not None or path.is_fifo() or path.is_char_device()


def _descriptor(path: Path) -> int | None:
    """Return the descriptor that ``path`` names. The shell may have opened a file there, which
    must be written on from where it stands."""
    found = re.fullmatch(r"(?:/dev|/proc/self)/fd/(\d{1,9})", str(path))
    return int(found[1]) if found else _STANDARD.get(str(path))


def require_writable(path: Path, kind: OutputKind) -> None:
    """Check that `write` would succeed now, and change nothing.

    Raises:
        OSError: if it would not, as when another file is in its place.
    """
    if (descriptor := _descriptor(path)) is not None:
        os.write(descriptor, b"")
    elif not is_stream(path):
        _require_replaceable(path, kind)
        require_room(Path(os.path.realpath(path)).parent)


def require_room(directory: Path) -> None:
    """Check that a file can be created in ``directory``, and change nothing.

    Raises:
        OSError: if it cannot.
    """
    with drafted(directory, b""):
        pass


def _require_replaceable(path: Path, kind: OutputKind) -> None:
    try:
        status = path.stat()
    except FileNotFoundError:
        return
    if not stat.S_ISREG(status.st_mode):
        raise _foreign_file(path, kind)
    with path.open("rb") as file:
        text = file.read(_RECOGNIZED_BYTES).decode(errors="replace")
    if not (kind.begins(text) if text else _is_placeholder(path, kind)):
        raise _foreign_file(path, kind)
    if text and kind.is_editable and not is_unedited(path.read_bytes()):
        cause = f"it is a {kind.name} that was edited, or that an earlier release wrote"
        raise FileExistsError(errno.EEXIST, cause, str(path))
    if not os.access(path, os.W_OK):  # a rename would ignore that
        raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))


def _is_placeholder(path: Path, kind: OutputKind) -> bool:
    """Return whether an empty file was made for the output, as by mktemp or touch. Others, such as
    ``__init__.py``, have a meaning although they are empty."""
    real = Path(os.path.realpath(path))
    is_plain = not real.suffix and not real.name.startswith(".")
    return is_plain or real.suffix in kind.suffixes or real.name.startswith("tmp")


def remove_earlier(path: Path, kind: OutputKind) -> None:
    """Remove the earlier output at ``path``, or at the target of that link.

    Raises:
        OSError: if there is none, or `write` would not replace it.
    """
    real = Path(os.path.realpath(path))
    if not is_stream(path) and (status := real.stat()).st_size:
        _require_replaceable(path, kind)
        real.unlink()
        _MODES[real] = stat.S_IMODE(status.st_mode)


def write(path: Path, kind: OutputKind, content: str | bytes) -> None:
    """Write ``content`` to ``path``, or to the target of that link.

    Raises:
        OSError: if that fails, or the file is no earlier output. It is then unchanged.
    """
    # A command line or a server's message may be of any bytes, and none is a reason to fail.
    data = content if isinstance(content, bytes) else content.encode(errors="backslashreplace")
    if is_stream(path):
        descriptor = _descriptor(path)
        with open(path if descriptor is None else os.dup(descriptor), "wb") as stream:
            stream.write(data)
        return
    real = Path(os.path.realpath(path))
    with drafted(real.parent, with_checksum(data) if kind.is_editable else data) as draft:
        _require_replaceable(path, kind)  # again, since a check may take hours
        if real.exists():
            shutil.copymode(real, draft)
        elif real in _MODES:
            draft.chmod(_MODES.pop(real))
        draft.replace(real)


def write_new(path: Path, content: bytes) -> Path:
    """Write a file that has no recognizable kind, such as the output of a server, and return its
    path. It replaces nothing: if another file has the name, it gets a number.

    Raises:
        OSError: if that fails.
    """
    for free in _numbered(path):
        if not os.path.lexists(free):
            with drafted(free.parent, content) as draft:
                draft.rename(free)
            if (free.parent / CHECKSUMS).exists():  # in the cache, from which it may be removed
                record(free)
        if free.is_file() and free.read_bytes() == content:
            break
    return free


def new_directory(path: Path) -> Path:
    """Create a directory, and return its path. If the name is taken, it gets a number.

    Raises:
        OSError: if that fails.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    free = next(each for each in _numbered(path) if not os.path.lexists(each))
    free.mkdir()
    return free


def _numbered(path: Path) -> Iterator[Path]:
    """Yield ``path``, such as ``run.txt``, and then ``run-2.txt`` and so on."""
    yield path
    stem, dot, suffixes = path.name.partition(".")
    yield from (path.with_name(f"{stem}-{number}{dot}{suffixes}") for number in count(2))


@contextmanager
def drafted(directory: Path, data: bytes) -> Iterator[Path]:
    """Provide a new file in ``directory`` with ``data`` on the disk; remove it unless renamed."""
    draft = directory / f".raft-ref-{token_hex(8)}"
    file = draft.open("xb")
    try:
        with file:
            file.write(data)
            if data:
                file.flush()
                os.fsync(file.fileno())
        yield draft
    finally:
        draft.unlink(missing_ok=True)
