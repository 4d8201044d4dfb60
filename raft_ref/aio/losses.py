"""The unsynced changes of a server's files that a simulated power loss may undo.

The modules that track files and databases describe each such change as a `Loss`, with a function
that undoes it. At a restart, `machine` passes them to `lose`. The checker chooses, by two small
numbers, which kinds are at risk (`PowerLoss`) and which of the newest changes survive anyway.
"""

import os
from collections.abc import Callable, Iterable, Iterator
from enum import IntEnum
from itertools import count
from pathlib import Path
from typing import NamedTuple

CHOICE_BITS = 3
"""The number of bits by which a crash chooses the changes that survive."""
_changes = count()


class PowerLoss(IntEnum):
    """How much a power loss takes of all that is unsynced. It is the argument of that event."""

    WRITES = 0
    """Plain writes, and new files. A file that has replaced another has the old content."""
    DATA = 1
    """All data, also that of databases and mappings. Every change of a name survives."""
    LAST_NAME = 2
    """All data, and the latest change of a name."""
    NAMES = 3
    """All data, and all changes of names but the removal by which SQLite commits."""
    ALL = 4
    """That removal, too. Saved runs name these numbers, so a further loss needs a new one."""


class Loss(NamedTuple):
    """An unsynced change, which a crash may lose."""

    number: int
    """It grows with the time of the change. Later changes are undone first."""
    note: str
    undo: Callable[[], None]


def lose(losses: Iterable[Loss], kept: int | None) -> Iterator[str]:
    """Undo changes, and yield a note on each. The bits of ``kept`` choose those that survive, from
    the newest on; None keeps all."""
    for position, loss in enumerate(sorted(losses, key=lambda each: -each.number)):
        if kept is not None and not kept >> position % CHOICE_BITS & 1:
            loss.undo()
            yield loss.note


def next_change() -> int:
    """Return a `Loss.number`."""
    return next(_changes)


def overwrite(path: str, content: bytes) -> None:
    """Replace the content of a file, even of one that its mode protects."""
    mode = os.stat(path).st_mode
    os.chmod(path, 0o600)
    Path(path).write_bytes(content)
    os.chmod(path, mode)
