"""A server may act before its recorder has learnt that it runs, as in a constructor."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from model_check.wiretap.format import DeliverRecord, MalformedWire, UpRecord, WireRecord

_MOST_HELD = 1000


def after_starts(
    records: Iterable[tuple[int, WireRecord]], notes: list[str]
) -> Iterator[tuple[int, WireRecord]]:
    """The records, with those of a life moved behind its line ``up``. ``notes`` names any that are
    left out.

    Raises:
        MalformedWire: if a life that never starts has an effect on another.
    """
    lives: set[int | None] = {None}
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
        for each in waiting:
            if getattr(each[1], "life", None) in lives and not _depends(each[1], held):
                yield each
            else:
                held.append(each)
        if len(held) > _MOST_HELD:
            raise _never_starts(held)
    if held and (len(lives) == 1 or any(type(each) is DeliverRecord for _, each in held)):
        raise _never_starts(held)
    if held:
        notes.append(f'{len(held):,} lines from {held[0][0]} on are left out: they lack an "up"')


def _depends(record: WireRecord, held: list[tuple[int, WireRecord]]) -> bool:
    name = "id" if type(record) is DeliverRecord else "call"
    own = getattr(record, name, None)
    return own is not None and any(getattr(each, name, None) == own for _, each in held)


def _never_starts(held: list[tuple[int, WireRecord]]) -> MalformedWire:
    line, record = held[0]
    cause = f'life {getattr(record, "life", None)} has no line "up"'
    return MalformedWire(line, cause, "record the start of each server")
