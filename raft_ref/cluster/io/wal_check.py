"""Detects a damaged write-ahead log of SQLite, and tells it from one that was cut off.

A live Raft server keeps its term, vote and log in SQLite, and must not start if it has lost any of
them. So `inspection` calls `find_damage` first.

SQLite assumes that the log ends at the first frame with a wrong checksum: a crash may have
interrupted the last write. But if that frame was damaged later, SQLite silently drops committed
transactions.

The two cases can be distinguished, since a transaction begins only when the previous one is on the
disk (``synchronous=EXTRA``). If a complete transaction follows the frame, in the same generation of
the log, the frame was damaged. Damage to the very last transaction looks the same as an interrupted
write.

The format is described at https://www.sqlite.org/fileformat2.html#walformat.
"""

from collections.abc import Iterator
from pathlib import Path
from struct import Struct, unpack
from typing import NamedTuple

_HEADER = Struct(">8I")
_FRAME = Struct(">6I")
_MAGIC = 0x377F0682
"""Plus one if checksums are computed from big-endian words."""

Checksum = tuple[int, int]


class _Frame(NamedTuple):
    """A page as a transaction has written it."""

    salt: tuple[int, int]
    """Identifies the generation of the log in which it was written."""
    ends_transaction: bool
    checksum: Checksum
    checked: bytes
    """The data that the checksum covers, in addition to all earlier frames."""


def find_damage(path: Path) -> str | None:
    """A description of the damage to a log; None if it is intact, or was only cut off."""
    content = path.read_bytes() if path.exists() else b""
    if len(content) <= _HEADER.size:
        return None
    magic, _, page_size, _, *salt, first, second = _HEADER.unpack_from(content)
    order = ">" if magic & 1 else "<"
    # The last eight bytes of the header are the checksum of those before them.
    checksum = _checksum((0, 0), content[: _HEADER.size - 8], order)
    if magic & ~1 != _MAGIC or checksum != (first, second):
        return f"the header of {path.name} is damaged"
    frames = list(_frames(content, page_size))
    for number, frame in enumerate(frames):
        checksum = _checksum(checksum, frame.checked, order)
        if frame.salt != tuple(salt) or checksum != frame.checksum:
            rest = [each for each in frames[number:] if each.salt == tuple(salt)]
            if any(each.ends_transaction for each in rest[:-1]):
                return f"frame {number + 1} of {path.name} is damaged"
            return None
    return None


def _frames(content: bytes, page_size: int) -> Iterator[_Frame]:
    size = _FRAME.size + page_size
    for start in range(_HEADER.size, len(content) - size + 1, size):
        # `pages`, the size of the database, is only set in the frame that commits a transaction.
        _, pages, salt, other_salt, *checksum = _FRAME.unpack_from(content, start)
        page = content[start + _FRAME.size : start + size]
        checked = content[start : start + 8] + page
        yield _Frame((salt, other_salt), pages > 0, (checksum[0], checksum[1]), checked)


def _checksum(before: Checksum, content: bytes, order: str) -> Checksum:
    words = unpack(f"{order}{len(content) // 4}I", content)
    first, second = before
    for one, other in zip(words[::2], words[1::2], strict=True):
        first = (first + one + second) & 0xFFFFFFFF
        second = (second + other + first) & 0xFFFFFFFF
    return first, second
