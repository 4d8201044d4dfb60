"""The lines of a trace of the core, as JSON data; see ``spec/formats/trace_format.md``.

Each step is a line with the state after it. Then follows a line for each message that is sent, each
entry that is applied, each leader that is named to a client, and each read that ends.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import assert_never

from raft_ref.codec import encode
from raft_ref.event_kinds import kind_of
from raft_ref.events import (
    Appended,
    Apply,
    ChangeRefused,
    Compact,
    Event,
    NotLeader,
    Output,
    ReadLost,
    ReadReady,
    Receive,
    ResetElectionTimer,
    Restore,
    Send,
)
from raft_ref.messages import BasicMessage, Message
from raft_ref.types import Index, NodeId, NodeState, role_name

TracePart = Mapping[str, object]
"""A line of a trace, or a part of one, as JSON data."""

_ENVELOPE = ("type", "source", "destination")


EVENTS = ("start", "election_timeout", "heartbeat_timeout", "propose", "receive", "send", "apply")
"""The events of which a trace may claim that no line is missing; ``start`` stands for restarts,
too."""


def header(
    servers: Iterable[NodeId],
    complete: Iterable[str] = EVENTS,
    features: Iterable[str] = (),
) -> TracePart:
    """The first line of a trace whose lines show whole steps.

    ``complete`` names the events of which no line is missing, ``features`` the features that the
    servers use (`raft_ref.features`).
    """
    named = list(features)
    return {
        "format": "raft-ref",
        "version": 1,
        "servers": sorted(servers),
        "complete": list(complete),
        "synchronous": True,
        **({"features": named} if named else {}),
    }


def start_line(server: NodeId, state: TracePart, *, is_restart: bool = False) -> TracePart:
    """The line of a server that starts, or restarts, in this state."""
    return {"event": "restart" if is_restart else "start", "server": server, "state": state}


def event_line(server: NodeId, event: Event, state: TracePart) -> TracePart:
    """The line of an event at a server; ``state`` is the state after it."""
    if isinstance(event, Receive):
        return receive_line(server, message_part(event.message), state)
    kind = kind_of(event)
    line = {"event": kind.name, "server": server, "state": state}
    # The index of a compaction is the base of the log in the state.
    if kind.argument is not None and not isinstance(event, Compact):
        value = kind.argument_of(event)
        line[kind.argument_name] = value if isinstance(value, int | str) else encode(value)
    return line


def receive_line(server: NodeId, message: TracePart, state: TracePart) -> TracePart:
    """The line of a message that arrives at a server; ``state`` is the state after it."""
    return {"event": "receive", "server": server, "state": state, "message": message}


def output_lines(server: NodeId, output: Output) -> Iterator[TracePart]:
    """The line of an output, if it has one."""
    match output:
        case Send(message):
            yield send_line(server, message_part(message))
        case Apply(index, entry):
            yield {"event": "apply", "server": server, "index": index, "entry": encode(entry)}
        case NotLeader(leader):
            if leader is not None:
                yield {"event": "redirect", "server": server, "leader": leader}
        case ReadReady(read, index):
            yield {"event": "read_ready", "server": server, "read": read, "index": index}
        case ReadLost(read):
            yield {"event": "read_lost", "server": server, "read": read}
        case Restore():
            pass  # the new base of the log shows it
        case Appended() | ChangeRefused() | ResetElectionTimer():
            pass  # no rule refers to them
        case _:
            assert_never(output)


def send_line(server: NodeId, message: TracePart) -> TracePart:
    """The line of a message that a server sends."""
    return {"event": "send", "server": server, "message": message}


def state_part(state: NodeState, *, start: Index, has_base: bool = False) -> TracePart:
    """A state after a step, with the entries of its log from index ``start`` on.

    Before ``start``, the log has not changed. The base is shown if there is a snapshot, if it
    names members, or with ``has_base``.
    """
    log = state.log
    start = max(start, log.snapshot_index + 1)
    base = {"snapshot_index": log.snapshot_index, "snapshot_term": log.snapshot_term}
    named = {"snapshot_members": encode(log.snapshot_members)} if log.snapshot_members else {}
    return {
        "current_term": state.current_term,
        "voted_for": state.voted_for,
        "role": role_name(state.role),
        "commit_index": state.commit_index,
        "log": {
            "from": start,
            "entries": [encode(each) for each in log.between(start - 1, log.last_index)],
        },
        **(base if has_base or log.snapshot_index or named else {}),
        **named,
    }


def kind_name(message_type: type) -> str:
    """The ``kind`` that traces and adapters give to messages of this type.

    A message of an extension has a prefix, as in ``raft.PreVote``, so that it is never confused
    with a kind that an implementation has named itself.
    """
    name = message_type.__name__
    return name if issubclass(message_type, BasicMessage) else f"raft.{name}"


def message_part(message: Message) -> TracePart:
    """A message, with its fields by name."""
    fields = encode(message)
    assert isinstance(fields, dict)
    return {
        "from": message.source,
        "to": message.destination,
        "kind": kind_name(type(message)),
        "fields": {name: value for name, value in fields.items() if name not in _ENVELOPE},
    }
