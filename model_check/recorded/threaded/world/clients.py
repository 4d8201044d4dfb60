"""Checks what clients are told: reads are linearizable, and no acknowledged write is lost.

A lost write needs no read to show. A write that was acknowledged before another was submitted must
precede it in every log and state machine.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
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
    notes_of,
)

LOST_WRITE = "lost-write"
REPEATED_WRITE = "repeated-write"
"""The key of a wrong read whose value is in the log twice."""

ValueOrder: TypeAlias = Sequence[tuple[str, ServerNote]]
"""The clients' values in the order of the log, each with the note that shows it."""


@dataclass(frozen=True, kw_only=True)
class ClientJudge:
    """Checks the clients' answers against what the servers have committed and applied."""

    notes: Sequence[Note]
    orders: Sequence[ValueOrder]
    """All orders in which lives have applied or committed values."""
    gapless: Sequence[ValueOrder]
    """The orders that lack no value before their last one. That of all applied values is one: even
    a snapshot has only values that some state machine has applied."""
    fate_of: Callable[[str], Iterable[Moment]]
    """Returns the events at which a value enters a log, and another entry takes its place."""

    def wrong_reads(
        self, history: JudgedHistory, operations: Sequence[Mapping[str, Any]]
    ) -> Iterator[RunFinding]:
        """Yield a finding if the history is not linearizable. ``operations`` are as noted. A read
        is not at fault if the write that it misses is lost, or if its value was committed twice."""
        if not isinstance(history.found, RefutedLines):
            return
        responded = history.found.found.impasse.refusals[0].operation.responded
        read = next(it for it in operations if it.get("responded") == responded)
        server, key = int(str(read["client"]).rpartition(" ")[2]), read["key"]
        result, time = read.get("result"), read.get("t", 0)
        does = f"a read of {key} at server {server} returns {result or 'no value'}"
        newer = _missed_value(read, [it for it in operations if it["key"] == key])
        why = f"although {newer} is newer and was confirmed before"
        last = Moment(
            time, int(responded), server, f"{does}, {why if newer else 'which fits no order'}"
        )
        writes = (it for it in notes_of(AcknowledgedNote, self.notes) if it.value == newer)
        write = next((it for it in writes if it.t <= time), None)
        if write and self._is_never_committed(write.value, time):
            yield self._lost(write, last._replace(text=f"no server commits it, and {does}"))
            return
        earlier, kind = [_acknowledgement(write)] if write else [], "wrong-value"
        if newer and (again := _repetition(self.orders, result, newer, time)):
            earlier, kind = [*earlier, again], REPEATED_WRITE
            last = last._replace(text=f"{last.text}; {result} is committed twice")
        yield observed_finding(STALE_READ, kind, *earlier, last, judge="history")

    def lost_writes(self) -> Iterator[RunFinding]:
        """Yield a finding for the first acknowledged write that is lost."""
        submitted, acknowledged = dict[str, int](), list[tuple[int, AcknowledgedNote]]()
        for position, note in enumerate(self.notes):
            if isinstance(note, AcknowledgedNote):
                acknowledged.append((position, note))
            elif isinstance(note, ItemNote | EventNote) and note.value:
                submitted.setdefault(note.value, position)
        found = []
        for order in self.gapless if acknowledged else ():
            values = {value for value, _ in order}
            if missing := next((it for it in acknowledged if it[1].value not in values), None):
                position, write = missing
                later = (it for it in order if submitted.get(it[0], -1) > position)
                if successor := min(later, key=lambda it: it[1].t, default=None):
                    value, shown = successor
                    text = f"server {shown.server} commits the later write of {value} without it"
                    found.append((write, Moment(shown.t, shown.line, shown.server, text)))
        if found:
            yield self._lost(*min(found, key=lambda pair: pair[1].time))

    def _is_never_committed(self, value: str, since: float) -> bool:
        """Return whether no order has ``value``, although a gapless one goes on after a time."""
        goes_on = any(note.t >= since for order in self.gapless for _, note in order)
        return goes_on and all(other != value for order in self.orders for other, _ in order)

    def _lost(self, write: AcknowledgedNote, proof: Moment) -> RunFinding:
        fate = (moment for moment in self.fate_of(write.value) if moment.time <= proof.time)
        text = f"the acknowledged write {write.key}={write.value} is lost: {proof.text}"
        moments = *fate, _acknowledgement(write), proof._replace(text=text)
        return observed_finding(CLIENT_ANSWERS, LOST_WRITE, *moments)


def _repetition(
    orders: Iterable[ValueOrder], value: str | None, newer: str, until: float
) -> Moment | None:
    """Return the first event up to a time at which ``value`` comes again, after ``newer``."""
    moments = []
    for order in orders:
        own = [pair for pair in order if pair[0] in (value, newer) and pair[1].t <= until]
        if [it for it, _ in own[-3:]] == [value, newer, value]:
            note = own[-1][1]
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


def _acknowledgement(note: AcknowledgedNote) -> Moment:
    text = f"server {note.server} acknowledges {note.key}={note.value}"
    return Moment(note.t, note.line, note.server, text)
