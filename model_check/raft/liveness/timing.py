"""The timing network: messages on working links arrive before any timer fires (§5.6).

So a run is a sequence of *steps* between *quiet* states, in which no message is in flight. A step
is one of these, with all the messages that follow from it:

``tick``
    The minimum election timeout passes. Leaders send heartbeats. Afterwards, each election timer
    that was not reset meanwhile has *expired*, and its server loses contact; and leaders check
    their quorum and abandon transfers.
``timeout``
    One expired election timer fires. Randomised timeouts are assumed to keep two apart.
``request``, ``transfer``
    A client or an operator asks a leader.
``change``
    The links change, once in a run.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple, TypeAlias, assert_never

from model_check.kernel.interning import Memo
from model_check.raft.liveness.assumptions import Assumptions
from model_check.raft.liveness.servers import OutsideModel, ServerInput, TimedServers
from model_check.raft.liveness.topology import DirectedLink
from raft_ref import (
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    NodeId,
    NodeState,
    QuorumCheck,
    TransferRequest,
    TransferTimeout,
)

StimulusKind: TypeAlias = Literal["tick", "timeout", "request", "transfer", "change"]

MOST_MESSAGES = 2_000
"""A step with more messages is taken to have no end."""
PROBE_HEARTBEATS = 3
"""The heartbeats within which a leader must commit a request."""

_REQUEST = ClientRequest("v1")
_ENDLESS = f"an exchange of more than {MOST_MESSAGES:,} messages without a pause"


class Stimulus(NamedTuple):
    """The cause of a step."""

    kind: StimulusKind
    server: NodeId | None = None
    target: NodeId | None = None


class QuietState(NamedTuple):
    """The state of a cluster, without its messages."""

    nodes: tuple[int, ...]
    """The number of each server's state."""
    expired: int
    """Bit ``i`` says whether the election timer of server ``i`` may fire."""
    has_changed: bool
    losses_left: int
    transfers_left: int


Trail: TypeAlias = Sequence[tuple[ServerInput, bool]]
"""The inputs of a step in order, each with whether it was lost."""


class TimingNetwork:
    """The runs of some servers under some assumptions.

    Its methods raise `OutsideModel` if a server fails, or if messages never end.
    """

    def __init__(self, servers: TimedServers, assumptions: Assumptions) -> None:
        self.servers = servers
        self.assumptions = assumptions
        self.topology = assumptions.topology
        self._dead = assumptions.topology_before.dead, self.topology.dead
        self.reliable = assumptions.reliable
        self._flaky = frozenset[DirectedLink](), self.reliable.dead - self.topology.dead
        self._all = sum(1 << server for server in self.topology.ids)
        self.leaders = Memo(self._leaders)
        """By `QuietState.nodes`: the servers that consider themselves leader."""
        self.terms = Memo(self._terms)
        """Likewise: the term of each server."""
        self.committing = Memo(self._committing)
        """Likewise: the leader that would commit a request over the reliable links, if any."""

    def initial(self) -> QuietState:
        """All servers have started, and their timers have expired."""
        states = map(self.servers.node.initial, self.topology.ids)
        limits = self.assumptions.max_losses, self.assumptions.max_transfers
        return QuietState(tuple(map(self.servers.states.number, states)), self._all, False, *limits)

    def states(self, nodes: tuple[int, ...]) -> tuple[NodeState, ...]:
        """The states with these numbers."""
        return tuple(map(self.servers.states.__getitem__, nodes))

    def stimuli(self, state: QuietState) -> Iterator[Stimulus]:
        """Everything that may happen next."""
        if not state.has_changed:
            yield Stimulus("change")
        yield Stimulus("tick")
        for server in self.topology.ids:
            if state.expired >> server & 1:
                yield Stimulus("timeout", server)
        for leader in self.leaders[state.nodes]:
            log = self.servers.states[state.nodes[leader - 1]].log
            if log.last_index < self.assumptions.max_log:
                yield Stimulus("request", leader)
            for target in self.topology.ids:
                is_wanted = state.transfers_left or target == self.assumptions.transfer_to
                if is_wanted and target != leader:
                    yield Stimulus("transfer", leader, target)

    def take(self, state: QuietState, stimulus: Stimulus) -> dict[QuietState, Trail]:
        """The states in which a step may end, each with one way to it."""
        event: ElectionTimeout | ClientRequest | TransferRequest
        match stimulus.kind:
            case "change":
                return {state._replace(has_changed=True, losses_left=0): ()}
            case "tick":
                return self._tick(state)
            case "timeout":
                event = ElectionTimeout()
            case "request":
                event = _REQUEST
            case "transfer":
                assert stimulus.target is not None
                event = TransferRequest(stimulus.target)
                if stimulus.target != self.assumptions.transfer_to:
                    state = state._replace(transfers_left=state.transfers_left - 1)
            case _:
                assert_never(stimulus.kind)
        assert stimulus.server is not None
        # A timer that fires has been used up, and a leader has none.
        state = state._replace(expired=state.expired & ~(1 << stimulus.server))
        return self._settle(state, [self.servers.events[stimulus.server, event]])

    def _tick(self, state: QuietState) -> dict[QuietState, Trail]:
        events, leaders = self.servers.events, self.leaders[state.nodes]
        aged = state._replace(expired=self._all - sum(1 << each for each in leaders))
        heard = self._settle(aged, [events[each, HeartbeatTimeout()] for each in leaders])
        return {
            after: (*first, *second)
            for middle, first in heard.items()
            for after, second in self._settle(middle, self._due(middle)).items()
        }

    def _due(self, state: QuietState) -> list[ServerInput]:
        """The timers of extensions that fire at the end of a tick."""
        expired = [each for each in self.topology.ids if state.expired >> each & 1]
        leaders = self.leaders[state.nodes]
        due = (ContactLost(), expired), (TransferTimeout(), leaders), (QuorumCheck(), leaders)
        return [
            self.servers.events[server, event]
            for timer, servers in due
            for server in servers
            if (event := self.servers.timer_event(server, state.nodes[server - 1], timer))
            is not None
        ]

    def _settle(self, state: QuietState, inputs: list[ServerInput]) -> dict[QuietState, Trail]:
        # In order first: messages that multiply are noticed here before they fill the memory.
        handled = list(inputs)
        after = self._in_order(state, handled, self._dead[state.has_changed])
        if self.assumptions.order == "any" or state.losses_left or self._flaky[state.has_changed]:
            return self._in_every_way(state, inputs)
        return {after: [(each, False) for each in handled]}

    def _in_order(
        self, state: QuietState, queue: list[ServerInput], dead: frozenset[DirectedLink]
    ) -> QuietState:
        """Handle the inputs in ``queue``, and append those that they cause."""
        nodes, expired, steps = list(state.nodes), state.expired, self.servers.steps
        for _, server, action in queue:
            nodes[server - 1], caused, resets = steps[nodes[server - 1], action]
            expired &= ~(resets << server)
            if caused:
                queue += [each for each in caused if each[:2] not in dead]
                if len(queue) > MOST_MESSAGES:
                    raise OutsideModel(_ENDLESS)
        return QuietState(tuple(nodes), expired, *state[2:])

    def _in_every_way(
        self, start: QuietState, inputs: list[ServerInput]
    ) -> dict[QuietState, Trail]:
        """Breadth first. Levels are not compared, so a cycle of messages exceeds the limit."""
        is_ordered = self.assumptions.order == "sent"
        quiet: dict[QuietState, Trail] = {}
        level: dict[tuple[QuietState, tuple[ServerInput, ...]], Trail] = {(start, (*inputs,)): ()}
        for _ in range(MOST_MESSAGES):
            current, level = level, {}
            for (state, queue), trail in current.items():
                if not queue:
                    quiet.setdefault(state, trail)
                for position, each in enumerate(queue[:1] if is_ordered else queue):
                    rest = queue[:position] + queue[position + 1 :]
                    for after, caused, is_lost in self._fates(state, each):
                        waiting = (*rest, *caused)
                        key = after, waiting if is_ordered else tuple(sorted(waiting))
                        if key not in level:
                            level[key] = (*trail, (each, is_lost))
            if not level:
                return quiet
        raise OutsideModel(_ENDLESS)

    def _fates(
        self, state: QuietState, waiting: ServerInput
    ) -> Iterator[tuple[QuietState, list[ServerInput], bool]]:
        """An input is handled, or lost: the next state, the inputs caused, and which it is."""
        sender, server, action = waiting
        nodes, dead = list(state.nodes), self._dead[state.has_changed]
        nodes[server - 1], caused, resets = self.servers.steps[nodes[server - 1], action]
        after = QuietState(tuple(nodes), state.expired & ~(resets << server), *state[2:])
        yield after, [each for each in caused if each[:2] not in dead], False
        if (sender, server) in self._flaky[state.has_changed]:
            yield state, [], True
        elif state.losses_left and sender != server:
            yield state._replace(losses_left=state.losses_left - 1), [], True

    def _leaders(self, nodes: tuple[int, ...]) -> tuple[NodeId, ...]:
        states = enumerate(self.states(nodes), start=1)
        return tuple(server for server, state in states if isinstance(state.role, Leader))

    def _terms(self, nodes: tuple[int, ...]) -> tuple[int, ...]:
        return tuple(state.current_term for state in self.states(nodes))

    def _committing(self, nodes: tuple[int, ...]) -> NodeId | None:
        """Try a request on a copy of the cluster, so that the logs of the run do not grow."""
        for leader in self.leaders[nodes]:
            state = QuietState(nodes, 0, True, 0, 0)
            last_index = self.servers.states[nodes[leader - 1]].log.last_index
            for event in (_REQUEST, *[HeartbeatTimeout()] * PROBE_HEARTBEATS):
                state = self._in_order(
                    state, [self.servers.events[leader, event]], self.reliable.dead
                )
                after = self.servers.states[state.nodes[leader - 1]]
                if not isinstance(after.role, Leader):
                    break
                if after.commit_index > last_index:
                    return leader
        return None
