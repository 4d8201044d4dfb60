"""Checks that each acknowledged write takes effect at every server, and only once.

The input is the notes of one simulated run of a user's Raft, in which each write has a unique
value. A `Moment` is an event of that run which helps to prove a finding.

`spec.properties.accounting` has the rule. The evidence is what the state machines apply, or all
that they hold in the end. `clients` finds the same harm in the answers to reads.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from model_check.findings.consequence import CLIENT_ANSWERS
from model_check.support.advice import Advice
from model_check.world.judges.notes import (
    AcknowledgedNote,
    AppliedNote,
    HeldNote,
    ItemNote,
    Note,
    ReadNote,
    notes_of,
    values_in,
)
from model_check.world.kits import Kit
from model_check.world.sources import Moment, RunFinding, observed_finding
from spec.properties.accounting import lost_values, repeated_values

LOST_WRITE = "lost-write"
REPEATED_WRITE = "repeated-write"


def acknowledgement(note: AcknowledgedNote) -> Moment:
    """Return the event at which a client hears that its write is committed."""
    text = f"server {note.server} acknowledges {note.key}={note.value}"
    return Moment(note.t, note.line, note.server, text)


def loss(
    write: AcknowledgedNote, count: int, proof: Moment, fate: Iterable[Moment] = ()
) -> RunFinding:
    """Return the finding that ``count`` writes are lost, of which ``proof`` shows the first."""
    harm = f"{count} acknowledged writes are lost" if count > 1 else "an acknowledged write is lost"
    last = proof._replace(text=f"{harm}: {proof.text}")
    finding = observed_finding(CLIENT_ANSWERS, LOST_WRITE, *fate, acknowledgement(write), last)
    return replace(finding, client_harm=harm)


def repetition(proof: Moment, *earlier: Moment) -> RunFinding:
    """Return the finding that a write takes effect twice."""
    harm = "a write takes effect twice"
    last = proof._replace(text=f"{harm}: {proof.text}")
    finding = observed_finding(CLIENT_ANSWERS, REPEATED_WRITE, *earlier, last)
    return replace(finding, client_harm=harm)


def with_advice(finding: RunFinding, kit: Kit) -> RunFinding:
    """Return ``finding``; if a write takes effect twice, with what the user can do about that."""
    if finding.signature.key != REPEATED_WRITE:
        return finding
    *earlier, last = finding.moments
    advice = kit.worded(Advice("skip-repetitions"))
    summary = f"{finding.summary} ({advice})"
    return replace(finding, summary=summary, moments=(*earlier, last._replace(text=summary)))


def held_findings(notes: Sequence[Note]) -> Iterator[RunFinding]:
    """Yield the writes that a state machine lacks in the end, or holds twice."""
    for note in notes_of(HeldNote, notes):
        held = values_in(note.values)
        holder = f"server {note.server} holds"
        writes = {it.value: it for it in notes_of(AcknowledgedNote, notes) if it.t < note.until}
        if lost := lost_values(held, writes):
            text = f"in the end, {holder} later writes, but not {lost[0]}"
            yield loss(writes[lost[0]], len(lost), Moment(note.t, note.line, note.server, text))
        for value in repeated_values(held)[:1]:
            text = f"in the end, {holder} {value} {held.count(value)} times"
            yield repetition(Moment(note.t, note.line, note.server, text))


def skips_repetitions(
    pairs: Iterable[tuple[str, AppliedNote, AppliedNote]],
    applied: Iterable[tuple[str, AppliedNote]],
    operations: Sequence[Mapping[str, Any]],
) -> bool:
    """Return whether a repeated value has had no effect: it is the last that was applied to its
    key, and yet the key has another value in the end."""
    keys = {it["value"]: it["key"] for it in operations if it["operation"] == "set"}
    last = {keys.get(value): value for value, _ in sorted(applied, key=lambda it: it[1].t)}
    # The entry of a compare-and-set may show the value that it expects.
    repeated = {value for value, _, _ in pairs} - {it.get("expected") for it in operations}
    # Operations with a source are the final looks into the state machines.
    finals = (it for it in operations if "source" in it and it["result"])
    return any(last.get(it["key"]) in repeated - {it["result"]} for it in finals)


def repeated_applications(
    pairs: Iterable[tuple[str, AppliedNote, AppliedNote]], notes: Sequence[Note]
) -> Iterator[RunFinding]:
    """Yield a finding for each value that two entries apply, unless a read can explain the second.

    The entry of a read may get its result, and that of a compare-and-set has the expected value.
    """
    keys = {it.value: it.key for it in notes if isinstance(it, ItemNote | AcknowledgedNote)}
    for value, first, second in pairs:
        read_keys = {it.key for it in notes_of(ReadNote, notes) if it.t <= second.t}
        if not (keys[value] in read_keys if value in keys else read_keys):
            places = [f" at index {it.index}" if it.index else "" for it in (first, second)]
            text = f"server {second.server} applies {value} again{places[1]}"
            earlier = f"server {first.server} applies {value}{places[0]}"
            yield repetition(
                Moment(second.t, second.line, second.server, text),
                Moment(first.t, first.line, first.server, earlier),
            )
