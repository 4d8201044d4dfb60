"""Encodes the steps of a server as lines of its trace, which ``raft-ref trace`` judges."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import msgspec

from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.storage import first_difference
from raft_ref.config import Config
from raft_ref.features import features_of
from raft_ref.tracing import TracePart, event_line, output_lines, start_line, state_part
from raft_ref.tracing import header as header_part
from raft_ref.types import NodeId, NodeState

_encoder = msgspec.json.Encoder()


def header(config: Config) -> bytes:
    """The first line of a trace.

    It declares the trace complete: a server writes a line when it starts, and writes the lines of a
    step before it replies to a client.
    """
    return _line(header_part(config.servers, features=features_of(config)))


def beginning(server: NodeId, state: NodeState, *, is_restart: bool) -> bytes:
    """The line with the state of a server when it starts or restarts."""
    return _line(start_line(server, state_part(state, start=1), is_restart=is_restart))


def lines_of(server: NodeId, steps: Sequence[ServerStep]) -> bytes:
    """The lines of some steps."""
    return b"".join(map(_line, _parts(server, steps)))


def _parts(server: NodeId, steps: Sequence[ServerStep]) -> Iterator[TracePart]:
    for step in steps:
        start = first_difference(step.before.log, step.after.log)
        yield event_line(server, step.event, state_part(step.after, start=start))
        for output in step.outputs:
            yield from output_lines(server, output)


def _line(line: TracePart) -> bytes:
    return _encoder.encode(line) + b"\n"
