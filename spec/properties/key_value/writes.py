"""The committed commands of a run, and the states to which their prefixes lead.

`history` uses these functions to check a key-value store on Raft: whatever a read returns, or a
state machine holds, must be the result of some prefix of the committed log.

A *position* is a number of committed commands. A command may be committed twice, if a client or the
network repeats it. A state machine may ignore such a *repetition*, and must do so if it promises
"exactly once".
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from typing import NamedTuple

from raft_ref.types import Command, Index


class CommittedWrite(NamedTuple):
    """A client's command in the committed log."""

    log_index: Index
    command: Command
    key: str | None
    value: Command | None
    """None if it deletes the key."""
    is_optional: bool
    """Whether a state machine may leave it out."""
    is_repetition: bool = False
    """Whether an earlier entry has had the same effect."""


type Writes = Sequence[CommittedWrite]


def position_at(writes: Writes, index: Index) -> int:
    """The position after the entries up to ``index``."""
    return bisect_right(writes, index, key=attrgetter("log_index"))


def possible_values(writes: Writes, key: str | None) -> set[Command | None]:
    """The values that ``key`` may have after ``writes``."""
    values: set[Command | None] = set()
    for write in reversed(writes):
        if write.key == key:
            values.add(write.value)
            if not write.is_optional:
                return values
    return values | {None}


def compared(writes: Writes, write: CommittedWrite, expected: Command) -> CommittedWrite:
    """The effect of a compare-and-set that follows ``writes``. If it fails, it has no key."""
    values = possible_values(writes, write.key)
    if expected not in values:
        return CommittedWrite(write.log_index, write.command, None, None, is_optional=True)
    return write._replace(is_optional=write.is_optional or len(values) > 1, is_repetition=False)


def without_repetitions(writes: Writes) -> Writes:
    """The same positions, with repetitions that have no effect."""
    return [it._replace(key=None, value=None) if it.is_repetition else it for it in writes]


def positions_after(writes: Writes, starts: Iterable[int], command: Command) -> frozenset[int]:
    """The positions of a state machine that was at one of ``starts``, and applies ``command``."""
    found = set()
    for start in starts:
        for position in range(start, len(writes)):
            if writes[position].command == command:
                found.add(position + 1)
            if not writes[position].is_optional:
                break
    return frozenset(found)


def positions_of_commands(writes: Writes, commands: Iterable[Command]) -> list[int]:
    """The positions of a state machine that has applied exactly ``commands``, in rising order."""
    position = 0
    for command in commands:
        if not (following := positions_after(writes, [position], command)):
            return []
        position = min(following)
    later = (it for it in range(position, len(writes)) if not writes[it].is_optional)
    return [*range(position, next(later, len(writes)) + 1)]


def positions_of_values(writes: Writes, values: Mapping[str, Command]) -> Iterator[int]:
    """The positions of a state machine that has exactly ``values``, in rising order."""
    wrong: set[str | None] = {*values}
    if not wrong:
        yield 0
    for position, write in enumerate(writes, start=1):
        if write.value == values.get(write.key or ""):
            wrong.discard(write.key)
        elif not write.is_optional:
            wrong.add(write.key)
        if not wrong:
            yield position
