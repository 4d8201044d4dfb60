"""What a simulated run of the key-value cluster leaves behind, for `model_check.cluster` to check.

That is the clients' history, for linearizability; each server's steps, its *trace*, for the rules
of Raft; and the final states and stores, which must agree.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.containers import KeyContent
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
    power_cuts: int = 0
    """Crashes that have also damaged what was not synced of snapshots."""
    stops: int = 0
    """Servers that were asked to stop."""
    snapshots: int = 0
    """Snapshots that servers have taken."""
    installs: int = 0
    """Snapshots that servers have received."""
    changes: int = 0
    """Configurations that leaders have appended."""
    changes_during_snapshots: int = 0
    transfers: int = 0


@dataclass(frozen=True, slots=True)
class Recording:
    """The steps of one server, and the persistent state at each restart."""

    config: Config
    steps: tuple[ServerStep | PersistentState, ...]
    founders: tuple[NodeId, ...] = ()
    joining: tuple[NodeId, ...] = ()
    """All other servers of the run."""

    def lines(self) -> bytes:
        """The trace, as a live server writes it."""
        first = header(self.config, self.founders, self.joining)
        lines = [first, beginning(self.config.id, PersistentState(), is_restart=False)]
        for each in self.steps:
            match each:
                case ServerStep():
                    lines.append(lines_of(self.config.id, (each,)))
                case PersistentState():
                    lines.append(beginning(self.config.id, each, is_restart=True))
        return b"".join(lines)


@dataclass(frozen=True, slots=True)
class SimulationOutcome:
    """The results of a run, which ends with some time without faults."""

    history: tuple[RecordedOperation, ...]
    """In the order in which the operations ended."""
    recordings: tuple[Recording, ...]
    """One for each server; none without traces."""
    states: Mapping[NodeId, NodeState]
    """Those of the servers that are members at the end."""
    stores: Mapping[NodeId, Mapping[bytes, KeyContent]]
    errors: Mapping[NodeId, str]
    """By server: the traceback of the first error that has stopped it. There should be none."""
    metrics: Metrics
    digests: Mapping[NodeId, int] = field(default_factory=dict)
    """By member: a checksum of all commands that it has applied, and of their replies."""

    @property
    def traces(self) -> Mapping[NodeId, bytes]:
        """The traces. They are encoded only on demand, since that takes as long as the run."""
        return {each.config.id: each.lines() for each in self.recordings}
