"""Reorders a recording of Raft messages so that each server's start precedes its other records.

A server may send from its constructor, before the recorder has written the ``up`` record of that
life. So ``send, deliver, up`` becomes ``up, send, deliver``. Records keep their line numbers.
"""

from collections.abc import Iterable, Iterator

from model_check.wire.format import DeliverRecord, MalformedWire, UpRecord, WireRecord

_MOST_HELD = 1000
"""The maximum number of records that may wait for an ``up``."""


def after_starts(
    records: Iterable[tuple[int, WireRecord]], notes: list[str]
) -> Iterator[tuple[int, WireRecord]]:
    """Yield the records, holding each back until its life has started.

    Records that still wait at the end are dropped, and a note on them is added to ``notes``.

    Raises:
        MalformedWire: if a life that never starts has an effect on another.
    """
    lives: set[int | None] = {None}  # None is for the records that name no life
    held: list[tuple[int, WireRecord]] = []
    for numbered in records:
        record = numbered[1]
        if not held and getattr(record, "life", None) in lives:
            yield numbered
            continue
        waiting = [numbered]
        if type(record) is UpRecord:
            lives.add(record.life)
            yield numbered
            waiting, held = held, []
        for line, pending in waiting:
            if getattr(pending, "life", None) in lives and not _depends_on(pending, held):
                yield line, pending
            else:
                held.append((line, pending))
        if len(held) > _MOST_HELD:
            raise _never_starts(held)
    # Dropping the rest is safe only if some server has started, and no delivery is among it.
    if held and (len(lives) == 1 or any(type(pending) is DeliverRecord for _, pending in held)):
        raise _never_starts(held)
    if held:
        notes.append(f'{len(held):,} lines from {held[0][0]} on are left out: they lack an "up"')


def _depends_on(record: WireRecord, held: list[tuple[int, WireRecord]]) -> bool:
    """Return whether a record belongs to a request or a call that is being held back."""
    name = "id" if type(record) is DeliverRecord else "call"
    number = getattr(record, name, None)
    return number is not None and any(getattr(earlier, name, None) == number for _, earlier in held)


def _never_starts(held: list[tuple[int, WireRecord]]) -> MalformedWire:
    line, record = held[0]
    cause = f'life {getattr(record, "life", None)} has no line "up"'
    return MalformedWire(line, cause, "record the start of each server")
