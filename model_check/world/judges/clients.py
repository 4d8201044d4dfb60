"""Checks what clients are told: reads are linearizable, and no acknowledged write is lost.

The input is one simulated run of a user's Raft, in which each write has a unique value.
`model_check.linearizability` has already judged its *history* of operations. `ClientJudge` names
the harm: a lost write, a repeated write or a stale read. A *life* is a server's process from a
start to a crash.

A lost write needs no read to show. A write that was acknowledged before another was submitted must
precede it in every log and state machine.
"""

from collections import Counter
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from math import inf
from operator import itemgetter
from typing import Any

from model_check.findings.consequence import CLIENT_ANSWERS
from model_check.linearizability.judging import JudgedHistory
from model_check.linearizability.stores.check import RefutedLines
from model_check.world.judges.effects import acknowledgement, loss, repetition
from model_check.world.judges.notes import (
    AcknowledgedNote,
    EventNote,
    ItemNote,
    Note,
    ServerNote,
    notes_of,
)
from model_check.world.sources import STALE_READ, Moment, RunFinding, observed_finding
from spec.properties.accounting import lost_values

_WRONG_COMPARISON = "wrong-comparison"

type ValueOrder = Sequence[tuple[str, ServerNote]]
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

    def wrong_answer(
        self, history: JudgedHistory, operations: Sequence[Mapping[str, Any]]
    ) -> RunFinding | None:
        """Return a finding if the history is not linearizable. ``operations`` are as noted. A read
        is not at fault if the write that it misses is lost, or if its value was committed twice."""
        if not isinstance(history.found, RefutedLines):
            return None
        # Find the operation whose result fits nowhere at the point where the search is stuck.
        responded = history.found.found.impasse.refusals[0].operation.responded
        read = next(it for it in operations if it.get("responded") == responded)
        shown = _answer(read)
        result = read.get("result")
        if read["operation"] != "get":
            last = shown._replace(text=f"{shown.text}, which fits no order")
            return observed_finding(CLIENT_ANSWERS, _WRONG_COMPARISON, last, judge="history")
        missed = _missed_write(read, operations)
        newer = missed["value"] if missed else None
        write = self._acknowledged.get(newer)
        if write and write.t > shown.time:
            write = None
        earlier = [acknowledgement(write)] if write else []
        if newer and (again := _repetition(self.orders, result, newer, shown.time)):
            return repetition(shown._replace(text=f"{shown.text} again"), *earlier, again)
        # After all members have caught up, a state machine lacks only what it has lost.
        finals = [it for it in operations if "source" in it and it["responded"] >= responded]
        lacking = {it["key"]: it for it in finals if _missed_write(it, operations)}
        if write and self._is_never_committed(write.value, shown.time):
            text = f"no server commits {newer}, and {shown.text}"
            return self._lost(write, len(lacking), shown._replace(text=text))
        if write and read["key"] in lacking:
            return self._lost(write, len(lacking), shown)
        why = f"although {newer} is newer and was confirmed before"
        if not newer:
            why = "although a delete was confirmed before" if missed else "which fits no order"
        last = shown._replace(text=f"{shown.text}, {why}")
        return observed_finding(STALE_READ, "wrong-value", *earlier, last, judge="history")

    @cached_property
    def _acknowledged(self) -> dict[str | None, AcknowledgedNote]:
        return {note.value: note for note in notes_of(AcknowledgedNote, self.notes)}

    def lost_writes(self) -> Iterator[RunFinding]:
        """Yield a finding for the first acknowledged write that is lost."""
        submitted = dict[str, int]()
        acknowledged = dict[str, int]()
        for position, note in enumerate(self.notes):
            if isinstance(note, AcknowledgedNote):
                acknowledged[note.value] = position
            elif isinstance(note, ItemNote | EventNote) and note.value:
                submitted.setdefault(note.value, position)
        found = []
        for order in self.gapless if acknowledged else ():
            # The order must have all writes that were acknowledged before its newest was submitted.
            latest = max((submitted.get(value, -1) for value, _ in order), default=-1)
            due = (value for value, position in acknowledged.items() if position < latest)
            if lost := lost_values((value for value, _ in order), due):
                later = (it for it in order if submitted.get(it[0], -1) > acknowledged[lost[0]])
                value, shown = min(later, key=lambda it: it[1].t)
                text = f"server {shown.server} commits the later write of {value} without {lost[0]}"
                proof = Moment(shown.t, shown.line, shown.server, text)
                found.append(self._lost(self._acknowledged[lost[0]], len(lost), proof))
        yield from sorted(found, key=lambda finding: finding.time)[:1]

    def _is_never_committed(self, value: str, since: float) -> bool:
        """Return whether no order has ``value``, although a gapless one goes on after a time."""
        goes_on = any(note.t >= since for order in self.gapless for _, note in order)
        return goes_on and all(other != value for order in self.orders for other, _ in order)

    def _lost(self, write: AcknowledgedNote, count: int, proof: Moment) -> RunFinding:
        fate = (moment for moment in self.fate_of(write.value) if moment.time <= proof.time)
        return loss(write, count, proof, fate)


def _answer(operation: Mapping[str, Any]) -> Moment:
    """Return the event at which a read or a compare-and-set returns."""
    server = int(str(operation["client"]).rpartition(" ")[2])
    key = operation["key"]
    result = operation.get("result")
    text = f"a read of {key} at server {server} returns {result or 'no value'}"
    if operation.get("source") == "local":
        text = f"in the end, all state machines have {result or 'no value'} for {key}"
    elif operation["operation"] != "get":
        expected = operation.get("expected") or "no value"
        does = "succeeds" if result else "fails"
        text = f"at server {server}, setting {key} from {expected} to {operation['value']} {does}"
    return Moment(operation.get("t", 0), int(operation["responded"]), server, text)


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


def _missed_write(
    read: Mapping[str, Any], operations: Sequence[Mapping[str, Any]]
) -> Mapping[str, Any] | None:
    """Return the last write or delete that a client was told of before ``read`` began, if it came
    after the write that ``read`` shows. A concurrent write is no evidence."""
    own = [it for it in operations if it["key"] == read["key"]]
    # A compare-and-set that has failed has the result False, which equals 0.
    writes = [it for it in own if it["operation"] != "get" and it.get("result") != 0]
    result = read.get("result")
    sources = [it.get("responded", inf) for it in writes if it["value"] == result]
    # A write that begins after this time is newer than the value that the read shows.
    replaced_at = max(sources, default=inf if result else -inf)
    if result:  # an earlier read shows that its write has taken effect by then
        replaced_at = min(
            [replaced_at, *(it["responded"] for it in own if it.get("result") == result)]
        )
    earlier = [it for it in own if it.get("responded", inf) < read["invoked"]]
    by_value = {it["value"]: it for it in writes if it["value"]}
    # The writes that clients knew of before the read: by a write's answer, or by reading it.
    told = (
        by_value.get(it["result"]) if it["operation"] == "get" else it if it in writes else None
        for it in sorted(earlier, key=itemgetter("responded"))
    )
    newer = [it for it in told if it and it["invoked"] > replaced_at]
    return newer[-1] if newer else None


def with_repetitions(
    operations: Sequence[Mapping[str, Any]], unrepeated: Container[str]
) -> list[Mapping[str, Any]]:
    """Return a history with a further write of unknown outcome for each time that a write may have
    taken effect again. The ``unrepeated`` values are known to have been applied once."""
    reads = Counter(it["result"] for it in operations if it["operation"] == "get")
    further = []
    for write in (it for it in operations if it["operation"] == "set"):
        if write["value"] not in unrepeated:
            open_write = {name: write[name] for name in write.keys() - {"responded", "result"}}
            further += [open_write] * reads[write["value"]]
    return [*operations, *further]
