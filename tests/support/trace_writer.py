"""Writes runs as traces in the format of raft-ref; see ``spec/formats/trace_format.md``."""

from collections.abc import Iterable, Iterator, Sequence

import msgspec

from model_check.encoding.messages import AdapterMessage
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutput,
    AdapterSend,
    Arrival,
    ObservedState,
)
from raft_ref import Event, Index, Log, NodeId, NodeState, Output
from raft_ref.codec import encode
from raft_ref.disk import WriteCompleted
from raft_ref.features import events_of
from raft_ref.tracing import (
    EVENTS,
    TracePart,
    event_line,
    header,
    output_lines,
    receive_line,
    send_line,
    start_line,
    state_part,
)
from spec.observation.answers import ClientAnswer
from spec.observation.extensions.disk import Acknowledged, reported_members
from spec.observation.shared_log import differences
from spec.property_forms import Step

type AnyStep = Step[NodeState, Event, Output] | Step[ObservedState, AdapterEvent, AdapterOutput]


def recorded(
    initial: Sequence[NodeState],
    steps: Iterable[AnyStep],
    unobservable: frozenset[str] = frozenset(),
    features: Sequence[str] = (),
) -> Iterator[bytes]:
    """The lines of the trace of a run that began in the ``initial`` states.

    ``unobservable`` names fields to leave out. Unless it names ``applied``, the trace claims to
    have a line for every applied entry.
    """
    encoder = msgspec.json.Encoder()
    for line in _lines(initial, steps, unobservable, features):
        yield encoder.encode(line) + b"\n"


def _lines(
    initial: Sequence[NodeState],
    steps: Iterable[AnyStep],
    unobservable: frozenset[str],
    features: Sequence[str],
) -> Iterator[TracePart]:
    claims = (name for name in EVENTS if name != "apply" or "applied" not in unobservable)
    first = header(range(1, len(initial) + 1), (*claims, *events_of(features)), features)
    yield {**first, "chronological": True} if "read" in events_of(features) else first
    for server, state in enumerate(initial, start=1):
        start = _first_change(Log(), state.log)
        shown = state_part(state, start=start)
        yield start_line(server, _without(shown, unobservable))
    for step in steps:
        start = _first_change(step.before.log, step.after.log)
        shown = state_part(step.after, start=start, has_base=step.before.log.snapshot_index > 0)
        if (reported := reported_members(step.after)) is not None:
            shown = {**shown, "members": encode(reported)}
        yield _event_line(step.node, step.event, _without(shown, unobservable))
        for output in step.outputs:
            if isinstance(output, AdapterSend):
                yield send_line(step.node, _message_part(output.message))
            elif not isinstance(output, ClientAnswer | Acknowledged):  # no server logs these
                yield from output_lines(step.node, output)


def _event_line(server: NodeId, event: Event | AdapterEvent, state: TracePart) -> TracePart:
    if isinstance(event, Arrival):
        return receive_line(server, _message_part(event.message), state)
    assert not isinstance(event, WriteCompleted), "these traces claim synchronous steps"
    return event_line(server, event, state)


def _without(part: TracePart, names: frozenset[str]) -> TracePart:
    return {name: value for name, value in part.items() if name not in names}


def _first_change(before: Log, after: Log) -> Index:
    """The first index at which a log has changed; the index after its end if none has."""
    if before.base != after.base:
        return after.snapshot_index + 1
    if after.entries[: len(before.entries)] == before.entries:  # the usual case, and faster
        return max(before.last_index, after.snapshot_index) + 1
    changed = next(differences(before, after))
    return max(min(changed, after.last_index + 1), after.snapshot_index + 1)


def _message_part(message: AdapterMessage) -> TracePart:
    return {
        "from": message.source,
        "to": message.destination,
        "kind": message.kind,
        "fields": msgspec.Raw(message.fields.encode()),
    }
