"""Detects that a Raft server's SQLite database has lost its latest transactions.

Such a server may have forgotten a vote or an entry, and must not start. The file
``raft.db-watermark`` gives a lower bound on what the database beside it must hold.

A database whose write-ahead log is missing, cut or older is still consistent, and SQLite opens it
without its latest transactions. So transactions are numbered, and each number is written to this
file *after* its transaction is durable. The file may lag, but is never ahead. So it needs no sync,
and a database that is behind it has lost data, whenever the power has failed.

The file has two slots. The first is written durably at a start. The second is overwritten after
each transaction, and is ignored if a power cut has torn it.
"""

import os
from pathlib import Path
from struct import Struct
from typing import NamedTuple
from zlib import crc32

from raft_ref.cluster.io.durable import write_durably

SUFFIX = "-watermark"

_FIELDS = Struct(">3Q")
_SLOT_SIZE = _FIELDS.size + 4


class Watermark(NamedTuple):
    """The content of a slot."""

    serial: int
    """The number of a transaction that is durable."""
    token: int
    """The token of the latest `rows.ServerRun`; 0 before the first. After a restore, numbers of
    transactions repeat, but tokens do not."""
    size: int
    """The least size of the database's main file."""


def read_watermark(path: Path) -> Watermark | None:
    """The latest watermark in a file; None if the file is damaged. Raises `OSError`."""
    if path.stat().st_size != 2 * _SLOT_SIZE:
        return None
    content = path.read_bytes()
    first = _decoded(content[:_SLOT_SIZE])
    return first and (_decoded(content[_SLOT_SIZE:]) or first)


def reset_watermark(path: Path, mark: Watermark) -> None:
    """Replace the file, durably. Raises `OSError`."""
    write_durably(path, 2 * _encoded(mark))


def raise_watermark(handle: int, mark: Watermark) -> None:
    """Overwrite the second slot of an open file. Raises `OSError`."""
    os.pwrite(handle, _encoded(mark), _SLOT_SIZE)


def _encoded(mark: Watermark) -> bytes:
    fields = _FIELDS.pack(*mark)
    return fields + crc32(fields).to_bytes(4, "big")


def _decoded(slot: bytes) -> Watermark | None:
    mark = Watermark(*_FIELDS.unpack_from(slot))
    return mark if _encoded(mark) == slot else None
