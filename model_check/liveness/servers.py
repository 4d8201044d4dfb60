"""The Raft servers of a liveness check, as a cached table from a state and an input to the next
state.

The check explores many networks (*topologies*) with the same servers. A server's step does not
depend on the network, so `TimedServers` computes each once, and numbers the states. It also says
how the servers use their timers, which `timing` needs to decide what may fire. `TimedCore` is the
subclass for raft-ref's own Raft, and `adapter` has that for other implementations.
"""

from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterable
from typing import Any, NamedTuple

from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.contracts import attempt
from model_check.kernel.counterexample import Moment, Replay
from model_check.kernel.interning import Memo, Numbering
from model_check.kernel.node import Node
from model_check.liveness.assumptions import Assumptions
from model_check.raft.bounds import Bounds
from model_check.raft.feature_bounds import settings_for
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.mutants.node import MutantNode
from model_check.raft.system import RaftNode
from raft_ref import (
    ContactLost,
    Members,
    NodeId,
    NodeState,
    QuorumCheck,
    RequestTimeout,
    ResetElectionTimer,
    TransferTimeout,
)
from raft_ref.features import all_events_of, features_on
from raft_ref.members import members

# The core and other implementations have different events and messages; none is inspected here.
type TimedMoment = Moment[Any, Any, Any, Any]
type TimedReplay = Replay[Any, Any, Any, Any]
type ExtensionTimer = ContactLost | QuorumCheck | TransferTimeout | RequestTimeout

TIMERS: dict[str, ExtensionTimer] = {
    "contact_lost": ContactLost(),
    "quorum_check": QuorumCheck(),
    "transfer_timeout": TransferTimeout(),
    "request_timeout": RequestTimeout(),
}
"""The timers of extensions that the timing network fires, by the names of their events."""

ELECTION_FEATURES = (*features_on("elections"), *features_on("log"))
"""Those of elections, and no-ops. Each is a field of `Bounds`."""
TIMED_FEATURES = (
    *ELECTION_FEATURES,
    "snapshots",
    "read_index",
    "follower_reads",
    "pipelining",
    "conflict_hints",
)
"""The features that may be turned on, besides those of membership. Leases are not among them: each
heartbeat begins a round, so no state would recur."""
WINDOW = 2
"""With pipelining, the entries that a leader may send ahead."""


class OutsideModel(Exception):
    """Servers did something that the timing network cannot represent, as in "stopped by ..."."""


class ServerInput(NamedTuple):
    """An event at a server, or the arrival of a message there."""

    sender: NodeId
    """For an event, the server itself."""
    server: NodeId
    number: int
    """The number of the action in `TimedServers.actions`."""


class TimedServers(ABC):
    """Deterministic servers, and the way in which they use timers."""

    features: frozenset[str] = frozenset()
    """Those of a core. Other servers are never asked for a change, a snapshot or a read."""

    def __init__(
        self,
        node: Node[Any, Any, Any, Any],
        timers: Iterable[ExtensionTimer],
        *,
        has_term_quotient: bool,
    ) -> None:
        self.node = node
        self.timers = frozenset(timers)
        """Their timers, besides those for elections and heartbeats."""
        self.has_term_quotient = has_term_quotient
        """Whether the terms in their states can be renumbered, and only clients make logs grow."""
        self.states: Numbering[NodeState] = Numbering()
        self.actions: Numbering[Occur[Any] | Deliver[Any]] = Numbering()
        self.events = Memo(self._event)
        """By server and event: the input."""
        self.steps = Memo(self._step)
        """By the numbers of a state and an action: the next state, the inputs that the step causes,
        and whether it resets the election timer."""

    @abstractmethod
    def resets_timer(self, moment: TimedMoment) -> bool:
        """Whether a step resets the election timer of its server."""

    def members(self, server: NodeId, state: NodeState) -> Members:
        """The members in force at a server."""
        return Members.all_voting(range(1, self.node.count + 1))

    def timer_event(self, server: NodeId, state: int, timer: ExtensionTimer) -> Hashable | None:
        """The event by which ``timer`` fires at a server; None if it has no such timer."""
        return timer if timer in self.timers else None

    def require(self, assumptions: Assumptions) -> None:  # noqa: B027 - the core lacks nothing
        """Raise `OutsideModel` if the servers lack something that the check needs."""

    def prompt_events(self, moment: TimedMoment) -> Iterable[Hashable]:
        """The events at the same server that follow a step before any timer fires."""
        return ()

    def confirm(self, run: TimedReplay) -> None:  # noqa: B027 - the core needs no confirmation
        """Raise an exception unless the real servers take ``run``."""

    def moment(self, state: NodeState, action: Occur[Any] | Deliver[Any]) -> TimedMoment:
        """Take a step without the table.

        Raises:
            OutsideModel: if the server fails.
        """
        if isinstance(action, Occur):
            server = action.node
            event = action.event
        else:
            server, event = self.node.arrival(action.message)
        (outcome,) = attempt(self.node, server, state, event)
        if outcome.failure is not None:
            raise OutsideModel(f"a failed step of S{server}: {outcome.failure}")
        return Moment(action, server, state, outcome)

    def _event(self, key: tuple[NodeId, Hashable]) -> ServerInput:
        server, event = key
        return ServerInput(server, server, self.actions.number(Occur(server, event)))

    def _step(self, key: tuple[int, int]) -> tuple[int, tuple[ServerInput, ...], bool]:
        moment = self.moment(self.states[key[0]], self.actions[key[1]])
        server = moment.node
        outcome = moment.outcome
        assert server is not None
        assert outcome is not None
        caused = [self.events[server, each] for each in self.prompt_events(moment)]
        caused += [
            ServerInput(server, self.node.arrival(each)[0], self.actions.number(Deliver(each)))
            for each in outcome.messages
        ]
        return self.states.number(outcome.state), tuple(caused), self.resets_timer(moment)


def bounds_with(servers: int, features: Iterable[str]) -> Bounds:
    """Bounds that configure the core with these features."""
    on = {*features}
    return Bounds(
        servers=servers, window=WINDOW if "pipelining" in on else None, **settings_for(on)
    )


class TimedCore(TimedServers):
    """The core with some of `TIMED_FEATURES` and of membership, or a mutant of it."""

    def __init__(self, servers: int, features: Iterable[str], mutant: Mutant | None = None) -> None:
        bounds = bounds_with(servers, features)
        timers = [TIMERS[name] for name in all_events_of(bounds.features) if name in TIMERS]
        node = RaftNode(bounds) if mutant is None else MutantNode(bounds, mutant)
        # A mutant with a state of its own may keep terms where the quotient does not look.
        is_plain = type(node.initial(1)) is NodeState
        super().__init__(node, timers, has_term_quotient=is_plain and not bounds.noop)
        self.features = bounds.features
        self._configs = Memo(bounds.config)

    def members(self, server: NodeId, state: NodeState) -> Members:
        """By its log."""
        return members(self._configs[server], state)

    def resets_timer(self, moment: TimedMoment) -> bool:
        """The core says so by an output."""
        return moment.outcome is not None and ResetElectionTimer() in moment.outcome.outputs
