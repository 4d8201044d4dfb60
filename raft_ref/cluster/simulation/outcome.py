"""The outcome of a simulated run."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.tracing import beginning, header, lines_of
from raft_ref.config import Config
from raft_ref.types import NodeId, NodeState, PersistentState


@dataclass(frozen=True, slots=True)
class Metrics:
    """How often each event happened in a run."""

    steps: int
    frames: int
    lost: int
    repeated: int
    writes: int
    """To all disks."""
    crashes: int
    partitions: int
    pauses: int


@dataclass(frozen=True, slots=True)
class Recording:
    """The steps of one server, and the persistent state at each restart."""

    config: Config
    steps: tuple[ServerStep | PersistentState, ...]

    def lines(self) -> bytes:
        """The trace, as a live server writes it."""
        lines = [header(self.config), beginning(self.config.id, NodeState(), is_restart=False)]
        for each in self.steps:
            match each:
                case ServerStep():
                    lines.append(lines_of(self.config.id, (each,)))
                case PersistentState():
                    lines.append(beginning(self.config.id, NodeState(each), is_restart=True))
        return b"".join(lines)


@dataclass(frozen=True, slots=True)
class SimulationOutcome:
    """The results of a run, which ends with some time without faults."""

    history: tuple[RecordedOperation, ...]
    """In the order in which the operations ended."""
    recordings: tuple[Recording, ...]
    """One for each server."""
    states: Mapping[NodeId, NodeState]
    stores: Mapping[NodeId, Mapping[bytes, bytes]]
    errors: Mapping[NodeId, str]
    """By server: the traceback of the first error that has stopped it. There should be none."""
    metrics: Metrics

    @property
    def traces(self) -> Mapping[NodeId, bytes]:
        """The traces. They are encoded only on demand, since that takes as long as the run."""
        return {each.config.id: each.lines() for each in self.recordings}
