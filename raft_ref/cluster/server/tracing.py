"""Encodes a server's steps as the lines of its *trace*: a JSON log of each event and its result.

``raft-ref trace`` checks such logs against the rules of Raft. So the live cluster and the
simulation are tested by the same tool as other implementations.
"""

from collections.abc import Iterable, Iterator, Sequence

import msgspec

from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.storage import first_difference
from raft_ref.config import Config
from raft_ref.features import MEMBERSHIP, events_of, features_of
from raft_ref.node import restart
from raft_ref.tracing import EVENTS, TracePart, event_line, output_lines, start_line, state_part
from raft_ref.tracing import header as header_part
from raft_ref.types import NodeId, NodeState, PersistentState

_encoder = msgspec.json.Encoder()


def header(
    config: Config, founders: Iterable[NodeId] = (), joining: Iterable[NodeId] = ()
) -> bytes:
    """The first line of a trace. ``founders`` are the first members, by default all servers.

    It declares the trace complete: a server writes a line when it starts, and writes the lines of a
    step before it replies to a client.
    """
    features = features_of(config)
    complete = [*EVENTS, *events_of(features)]
    line = header_part([*founders] or config.servers, complete, features)
    others = [] if MEMBERSHIP.isdisjoint(features) else sorted(joining)
    return _line({**line, "joining": others} if others else line)


def beginning(server: NodeId, persistent: PersistentState, *, is_restart: bool) -> bytes:
    """The line with the state of a server when it starts or restarts."""
    state = state_part(restart(NodeState(persistent)), start=1)
    return _line(start_line(server, _without_first_members(state), is_restart=is_restart))


def _without_first_members(state: TracePart) -> TracePart:
    """The first line names them, and a trace that an earlier release has begun has no members."""
    if state.get("snapshot_index", 1):
        return state
    return {name: value for name, value in state.items() if not name.startswith("snapshot_")}


def lines_of(server: NodeId, steps: Sequence[ServerStep]) -> bytes:
    """The lines of some steps."""
    return b"".join(map(_line, _parts(server, steps)))


def _parts(server: NodeId, steps: Sequence[ServerStep]) -> Iterator[TracePart]:
    for step in steps:
        start = first_difference(step.before.log, step.after.log)
        state = _without_first_members(state_part(step.after, start=start))
        yield event_line(server, step.event, state)
        for output in step.outputs:
            yield from output_lines(server, output)


def _line(line: TracePart) -> bytes:
    return _encoder.encode(line) + b"\n"
