"""Checks what clients are told: reads are linearizable, and no acknowledged write is lost.

A lost write needs no read to show. A write that was acknowledged before another was submitted must
precede it in every log and state machine.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import inf
from operator import itemgetter
from typing import Any, TypeAlias

from model_check.findings.consequence import CLIENT_ANSWERS
from model_check.linearizability.judging import JudgedHistory
from model_check.linearizability.stores.check import RefutedLines
from model_check.recorded.threaded.sources import STALE_READ, Moment, RunFinding, observed_finding
from model_check.recorded.threaded.world.notes import (
    AcknowledgedNote,
    EventNote,
    ItemNote,
    Note,
    ServerNote,
)

REPEATED_WRITE = "repeated-write"
"""The key of a wrong read whose value is in the log twice."""

ValueOrder: TypeAlias = Sequence[tuple[str, Note]]
"""The clients' values in the order of the log, each with the note that shows it."""


def wrong_reads(
    history: JudgedHistory,
    operations: Sequence[Mapping[str, Any]],
    notes: Iterable[Note],
    orders: Iterable[ValueOrder],
) -> Iterator[RunFinding]:
    """Yield a finding if the history is not linearizable. ``operations`` are as noted. ``orders``
    show whether a write has taken effect twice, as after a retry without a session."""
    if not isinstance(history.found, RefutedLines):
        return
    refusal = history.found.found.impasse.refusals[0]
    responded = refusal.operation.responded
    read = next(it for it in operations if it.get("responded") == responded)
    server, key = int(str(read["client"]).rpartition(" ")[2]), read["key"]
    newer = _missed_value(read, [it for it in operations if it["key"] == key])
    why = f"although {newer} is newer and was confirmed before" if newer else "which fits no order"
    result = read.get("result")
    text = f"a read of {key} at server {server} returns {result or 'no value'}, {why}"
    earlier = [
        _acknowledgement(note)
        for note in notes
        if isinstance(note, AcknowledgedNote) and note.value == newer and note.t <= read.get("t", 0)
    ]
    last, kind = Moment(read.get("t", 0), int(responded), server, text), "wrong-value"
    if newer and (again := _repetition(orders, result, newer, last.time)):
        earlier.append(again)
        last, kind = last._replace(text=f"{text}; {result} is committed twice"), REPEATED_WRITE
    yield observed_finding(STALE_READ, kind, *earlier, last, judge="history")


def _repetition(
    orders: Iterable[ValueOrder], value: str | None, newer: str, until: float
) -> Moment | None:
    """Return the first event up to a time at which ``value`` comes again, after ``newer``."""
    moments = []
    for order in orders:
        own = [pair for pair in order if pair[0] in (value, newer) and pair[1].t <= until]
        if [it for it, _ in own[-3:]] == [value, newer, value]:
            note = own[-1][1]
            assert isinstance(note, ServerNote)
            text = f"server {note.server} commits {value} a second time, after {newer}"
            moments.append(Moment(note.t, note.line, note.server, text))
    return min(moments, default=None)


def _missed_value(read: Mapping[str, Any], operations: Sequence[Mapping[str, Any]]) -> str | None:
    """Return the last value that a client was told of before ``read`` began, if it was written
    after the value that ``read`` returns. A concurrent write is no evidence."""
    writes = {it["value"]: it for it in operations if it["operation"] == "set"}
    result = read.get("result")
    replaced_at = writes.get(result, {}).get("responded", inf) if result else -inf
    earlier = [it for it in operations if it.get("responded", inf) < read["invoked"]]
    told = (it.get("value", it["result"]) for it in sorted(earlier, key=itemgetter("responded")))
    newer = [value for value in told if value in writes and writes[value]["invoked"] > replaced_at]
    return newer[-1] if newer else None


def lost_writes(
    notes: Sequence[Note], whole: Iterable[ValueOrder], applied: ValueOrder
) -> Iterator[RunFinding]:
    """Yield a finding for the first acknowledged write that is lost.

    Each order in ``whole`` begins with the log, and has no gap. ``applied`` has all that any life
    has applied: even a snapshot has only values that some state machine has applied.
    """
    submitted, acknowledged = dict[str, int](), list[tuple[int, AcknowledgedNote]]()
    for position, note in enumerate(notes):
        if isinstance(note, AcknowledgedNote):
            acknowledged.append((position, note))
        elif isinstance(note, ItemNote | EventNote) and note.value:
            submitted.setdefault(note.value, position)
    found = []
    for order in (*whole, applied) if acknowledged else ():
        values = {value for value, _ in order}
        if missing := next((it for it in acknowledged if it[1].value not in values), None):
            position, write = missing
            later = (it for it in order if submitted.get(it[0], -1) > position)
            if successor := min(later, key=lambda it: it[1].t, default=None):
                found.append(_lost(write, *successor))
    yield from sorted(found, key=lambda finding: finding.time)[:1]


def _lost(write: AcknowledgedNote, successor: str, note: Note) -> RunFinding:
    assert isinstance(note, ServerNote)
    text = (
        f"the acknowledged write {write.key}={write.value} is lost: server {note.server} commits "
        f"the later write of {successor} without it"
    )
    last = Moment(note.t, note.line, note.server, text)
    return observed_finding(CLIENT_ANSWERS, "lost-write", _acknowledgement(write), last)


def _acknowledgement(note: AcknowledgedNote) -> Moment:
    text = f"server {note.server} acknowledges {note.key}={note.value}"
    return Moment(note.t, note.line, note.server, text)
