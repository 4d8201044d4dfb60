"""The inputs and the outputs of one server of the key-value cluster, as plain values.

The server performs no I/O, so that the same code runs live and in simulation. It takes `Input`
values, such as a *frame* from another server or a client's command. It returns a `Batch` with all
that must be saved, sent and answered, which `driver` carries out.
"""

from dataclasses import dataclass, field

from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.commands import Words
from raft_ref.cluster.server.frames import Frame
from raft_ref.cluster.server.jobs import FileJob, JobDone
from raft_ref.cluster.server.orders import AdminAnswer, AdminOrder
from raft_ref.cluster.server.replies import Reply
from raft_ref.cluster.server.requests import RequestId
from raft_ref.cluster.server.storage import Change
from raft_ref.types import Command, NodeId


@dataclass(slots=True)
class FrameArrived:
    """A frame has arrived from another server. It was validated, and its source authenticated."""

    source: NodeId
    frame: Frame


@dataclass(slots=True)
class CommandRequested:
    """A client of this server has sent a command. No earlier request had this number."""

    request: RequestId
    command: Command


@dataclass(slots=True)
class QueryRequested:
    """A client of this server has sent a command that only reads. It need not wait for earlier
    commands that have no reply yet, nor need later ones wait for it."""

    request: RequestId
    words: Words


@dataclass(frozen=True, slots=True)
class OrderGiven:
    """An authenticated operator has given this server an order."""

    request: RequestId
    order: AdminOrder


@dataclass(frozen=True, slots=True)
class StopRequested:
    """The server is to stop, as soon as `server.Server.may_stop`."""


type Input = FrameArrived | CommandRequested | QueryRequested | OrderGiven | JobDone | StopRequested


@dataclass(frozen=True, slots=True)
class Batch:
    """The effects of some inputs, in the order in which a `Driver` carries them out."""

    steps: tuple[ServerStep, ...] = ()
    change: Change | None = None
    """The change of the persistent state, to be saved before anything is sent."""
    sends: tuple[tuple[NodeId, Frame], ...] = ()
    replies: tuple[tuple[RequestId, Reply], ...] = ()
    answers: tuple[tuple[RequestId, AdminAnswer], ...] = ()
    jobs: tuple[FileJob, ...] = ()
    may_send_first: bool = False
    """Whether the change has only a leader's new entries, which nothing in the batch counts on.
    Then they may travel while the leader writes them (dissertation §10.2.1)."""


@dataclass(slots=True)
class PendingEffects:
    """The effects that the parts of a server have collected for its next batch."""

    frames: list[tuple[NodeId, Frame]] = field(default_factory=list)
    replies: list[tuple[RequestId, Reply]] = field(default_factory=list)
    answers: list[tuple[RequestId, AdminAnswer]] = field(default_factory=list)
    jobs: list[FileJob] = field(default_factory=list)

    def clear(self) -> None:
        """Forget them."""
        self.frames = []
        self.replies = []
        self.answers = []
        self.jobs = []
