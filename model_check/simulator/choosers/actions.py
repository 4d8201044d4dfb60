"""The actions of a script: a test scenario that is written down instead of drawn at random.

A script names servers by their part in the scenario, so it fits a cluster of any size. This one
cuts off the leader, lets it append an entry that it cannot commit, and elects another server:

>>> script = (Do.ISOLATE(), Do.PROPOSE(), Do.ELECT(ScriptPart.HELPER))
>>> [action.server.name for action in script]
['LEADER', 'LEADER', 'HELPER']

`model_check.simulator.choosers.scripted` performs the actions. The scripts themselves are in
`model_check.simulator.choosers.loads`.
"""

from enum import Enum, auto
from typing import NamedTuple


class ScriptPart(Enum):
    """The name of a server in a script.

    The *first* server and its *helpers* are exactly a quorum. All other servers are *lagging*:
    scripts cut them off, so that they fall behind. Five voters have two helpers and two that lag.
    """

    FIRST = auto()
    """The server that is elected first."""
    HELPER = auto()
    """The last helper, or `FIRST` if there are no helpers."""
    LAGGING = auto()
    """The first lagging server, or `HELPER` if no server lags."""
    LEADER = auto()
    """The leader with the highest term as the action begins, or `FIRST` if no server leads."""
    RIVAL = auto()
    """`HELPER` while `FIRST` is the `LEADER`, otherwise `FIRST`: the two can lead in turn."""


class Do(Enum):
    """The kind of an action. Call a member to get the action, as in ``Do.RESTART(server)``.

    Events that the servers do not support are skipped.
    """

    # --- clients and operators ---
    PROPOSE = auto()
    """A client sends the server a new command."""
    ENQUEUE = auto()
    """Like `PROPOSE`, for long series: if the disk's queue is long, a write also completes."""
    BURST = auto()
    """The server is briefly isolated, and gets `ScriptedEnvironment.burst_size` commands."""
    READ = auto()
    """A client asks the server for a linearizable read."""
    COMPACT = auto()
    """The server replaces all committed entries with a snapshot."""
    COMPACT_FEW = auto()
    """The server compacts only its first few committed entries."""
    COMPACT_MOST = auto()
    """The server compacts all but its last few committed entries."""
    CHANGE = auto()
    """The server is asked to make the last lagging server a learner. If that is a learner already,
    it is promoted if it is reachable, and otherwise removed."""
    TRANSFER_TO = auto()
    """The leader is asked to transfer leadership to the server."""

    # --- timers and faults ---
    HEARTBEAT = auto()
    """The server's heartbeat timer fires."""
    TIME_OUT = auto()
    """The server's election timer fires."""
    CHECK_QUORUM = auto()
    """The server checks whether a quorum has answered it since its last check."""
    EXPIRE_LEASES = auto()
    """All leases of the server expire, so that its next read needs a quorum."""
    RESTART = auto()
    """The server crashes and restarts."""
    PAUSE = auto()
    """The server's disk and apply thread stop. Only one server is paused at a time."""
    RESUME = auto()
    """The paused disk and apply thread go on."""

    # --- goals, each given up after two attempts ---
    ELECT = auto()
    """Reachable servers lose contact with their leader, and the server campaigns until it leads."""
    REPLICATE = auto()
    """The server replicates its log until `ScriptPart.HELPER` has all of it, committed or not."""
    COMMIT = auto()
    """The server replicates its log until it has committed all of it."""
    SYNC = auto()
    """The server replicates its log until every reachable server has committed all of it."""

    # --- partitions, each of which replaces the previous partition ---
    CONNECT = auto()
    """All links work again. Messages that were held back stay held back."""
    ISOLATE = auto()
    """The server can neither send nor receive."""
    MUTE = auto()
    """The server can receive, but not send."""
    SPLIT_QUORUM = auto()
    """The first server and its helpers, exactly a quorum, are cut off from the others."""
    SPLIT_MINORITY = auto()
    """As `SPLIT_QUORUM`, but `ScriptPart.HELPER` changes sides: the first server is a vote short.
    """

    # --- late and duplicate messages, on networks that allow them ---
    RELEASE_OLDEST = auto()
    """On each working link from the server, the two oldest held-back messages arrive."""
    RELEASE_NEWEST = auto()
    """On each working link from the server, the newest held-back message arrives."""
    RELEASE_ALL = auto()
    """On each working link from the server, all held-back messages arrive in order."""
    REDELIVER = auto()
    """An evenly spaced sample of the messages delivered to or from the server arrives again."""

    def __call__(
        self, server: ScriptPart = ScriptPart.LEADER, *, stabilize: bool = True
    ) -> ScriptAction:
        """The action of this kind at ``server``."""
        return ScriptAction(self, server, stabilize)


class ScriptAction(NamedTuple):
    """One instruction of a script."""

    kind: Do
    server: ScriptPart
    stabilize: bool
    """Whether messages are then delivered until the cluster is quiet. If not, the next action meets
    them in flight."""


type ActionScript = tuple[ScriptAction, ...]
"""Actions that are performed in order."""


def interrupted_after(script: ActionScript, count: int) -> ActionScript:
    """The first ``count`` actions (at least one); the last leaves its messages in flight.

    >>> script = (Do.CONNECT(), Do.PROPOSE(), Do.SYNC())
    >>> interrupted_after(script, 2) == (Do.CONNECT(), Do.PROPOSE(stabilize=False))
    True
    """
    *earlier, last = script[:count]
    return (*earlier, last._replace(stabilize=False))
