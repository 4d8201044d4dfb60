"""The timing network: messages on working links arrive before any timer fires (§5.6).

So a run is a sequence of *steps* between *quiet* states, in which no message is in flight. A step
is one of these, with all the messages that follow from it:

``tick``
    The minimum election timeout passes. Leaders send heartbeats. Afterwards, each election timer
    that was not reset meanwhile has *expired*, and its server loses contact; and leaders check
    their quorum and abandon transfers.
``timeout``
    One expired election timer fires. Randomised timeouts are assumed to keep two apart.
``request``, ``read``, ``transfer``, ``reconfigure``
    A client or an operator asks a leader. With ``follower_reads``, followers get reads, too.
``compact``
    A server takes a snapshot.
``change``
    The links change, once in a run.

A leader gets one read a term, and a follower one a run.

Whether a leader *would commit* is tried on a copy of the cluster. The copy gets a request and up to
three heartbeats. It delivers in order, and its flaky links lose everything. With snapshots or
pipelining, the request must reach every member.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple, assert_never

from model_check.kernel.interning import Memo
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.reconfigurations import Reconfigurations, is_joint
from model_check.liveness.servers import OutsideModel, ServerInput, TimedServers
from model_check.liveness.topology import DirectedLink
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    Follower,
    HeartbeatTimeout,
    Leader,
    NodeId,
    NodeState,
    QuorumCheck,
    ReadRequest,
    RequestTimeout,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.types import Reads

type StimulusKind = Literal[
    "tick", "timeout", "request", "read", "transfer", "reconfigure", "compact", "change"
]
type _AtServer = Literal["timeout", "request", "read", "transfer", "reconfigure", "compact"]

MOST_MESSAGES = 2_000
"""A step with more messages is taken to have no end."""
PROBE_HEARTBEATS = 3
"""The heartbeats within which a leader must commit a request."""

_REQUEST = ClientRequest("v1")
_NO_READS = Reads()
_ENDLESS = f"an exchange of more than {MOST_MESSAGES:,} messages without a pause"


class Stimulus(NamedTuple):
    """The cause of a step."""

    kind: StimulusKind
    server: NodeId | None = None
    target: int | None = None
    """The server that is to take over, or the number of a change of the members."""


class QuietState(NamedTuple):
    """The state of a cluster, without its messages."""

    nodes: tuple[int, ...]
    """The number of each server's state."""
    expired: int
    """Bit ``i`` says whether the election timer of server ``i`` may fire."""
    has_changed: bool
    """Whether the links have changed, which they do once."""
    losses_left: int
    transfers_left: int


type Trail = Sequence[tuple[ServerInput, bool]]
"""The inputs of a step in order, each with whether it was lost."""


class TimingNetwork:
    """The runs of some servers under some assumptions.

    Its methods raise `OutsideModel` if a server fails, or if messages never end.
    """

    def __init__(self, servers: TimedServers, assumptions: Assumptions) -> None:
        self.servers = servers
        self.assumptions = assumptions
        self.topology = assumptions.topology
        # `_dead` and `_flaky` have the links before and after the change: index by `has_changed`.
        self._dead = assumptions.topology_before.dead, self.topology.dead
        self.reliable = assumptions.reliable
        self._flaky = frozenset[DirectedLink](), self.reliable.dead - self.topology.dead
        self._all = sum(1 << server for server in self.topology.ids)  # `expired` for all servers
        self.leaders = Memo(self._leaders)
        """By `QuietState.nodes`: the servers that consider themselves leader."""
        self.terms = Memo(self._terms)
        """Likewise: the term of each server."""
        self.committing = Memo(self._committing)
        """Likewise: the leader that would commit a request over the reliable links, if any."""
        self.operator = Reconfigurations(assumptions.configurations, servers.features)
        self.is_stuck = Memo(self._is_stuck)
        """Likewise: whether that leader would not complete the next change of the members, although
        it reaches all the new members."""
        self.is_lagging = Memo(self._is_lagging)
        """Likewise: whether heartbeats alone would not commit its log at each member it reaches;
        with snapshots or pipelining, also after a request."""
        self.is_unread = Memo(self._is_unread)
        """Likewise: whether it, or a follower that it reaches, would not answer a read."""

    def initial(self) -> QuietState:
        """All servers have started, and their timers have expired."""
        states = [*map(self.servers.node.initial, self.topology.ids)]
        for first in self.operator.configurations[:1]:
            states = [
                state.with_log(replace(state.log, snapshot_members=first)) for state in states
            ]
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
            own = self.servers.states[state.nodes[server - 1]]
            if "snapshots" in self.servers.features and own.commit_index > own.log.snapshot_index:
                yield Stimulus("compact", server)
            if self._forwards(own) and own.forwarding is None:
                yield Stimulus("read", server)  # one in a run, since their numbers rise
        for leader in self.leaders[state.nodes]:
            yield from self._requests(state, leader)

    def _forwards(self, own: NodeState) -> bool:
        """Whether a server would ask its leader for the index of a read."""
        is_led = isinstance(own.role, Follower) and own.role.leader is not None
        return is_led and "follower_reads" in self.servers.features

    def _requests(self, state: QuietState, leader: NodeId) -> Iterator[Stimulus]:
        own = self.servers.states[state.nodes[leader - 1]]
        assert isinstance(own.role, Leader)
        log = own.log
        if "read_index" in self.servers.features and own.role.reads == _NO_READS:
            yield Stimulus("read", leader)  # one for each term, so that rounds stay bounded
        # Configurations do not count towards `max_log`.
        changes = self.operator.count and sum(entry.members is not None for entry in log.entries)
        if log.last_index - changes < self.assumptions.max_log:
            yield Stimulus("request", leader)
        for number in self.operator.askable(log):
            yield Stimulus("reconfigure", leader, number)
        for target in self.topology.ids:
            is_wanted = state.transfers_left or target == self.assumptions.transfer_to
            if is_wanted and target != leader:
                yield Stimulus("transfer", leader, target)

    def take(self, state: QuietState, stimulus: Stimulus) -> dict[QuietState, Trail]:
        """The states in which a step may end, each with one way to it."""
        kind, server, target = stimulus
        if kind == "change":
            return {state._replace(has_changed=True, losses_left=0): ()}
        if kind == "tick":
            return self._tick(state)
        assert server is not None
        event = self._event(kind, target or 0, self.servers.states[state.nodes[server - 1]])
        if kind == "transfer" and target != self.assumptions.transfer_to:
            state = state._replace(transfers_left=state.transfers_left - 1)
        # A timer that fires has been used up, and a leader has none.
        if kind not in ("compact", "read"):
            state = state._replace(expired=state.expired & ~(1 << server))
        return self._settle(state, [self.servers.events[server, event]])

    def _event(self, kind: _AtServer, target: int, own: NodeState) -> EnvironmentEvent:
        match kind:
            case "timeout":
                return ElectionTimeout()
            case "request":
                return _REQUEST
            case "read":
                return ReadRequest(1)
            case "compact":
                return Compact(own.commit_index)
            case "transfer":
                return TransferRequest(target)
            case "reconfigure":
                is_repeated = target == self.operator.done(own.log, own.log.last_index)
                return self.operator.request(target, is_repeated=is_repeated or is_joint(own.log))
            case _:
                assert_never(kind)

    def _tick(self, state: QuietState) -> dict[QuietState, Trail]:
        events = self.servers.events
        leaders = self.leaders[state.nodes]
        aged = state._replace(expired=self._all - sum(1 << leader for leader in leaders))
        heard = self._settle(aged, [events[leader, HeartbeatTimeout()] for leader in leaders])
        return {
            after: (*first, *second)
            for middle, first in heard.items()
            for after, second in self._settle(middle, self._due(middle)).items()
        }

    def _retries(self) -> list[ServerInput]:
        """The request timeouts of all servers, if they have that timer."""
        ids = self.topology.ids if RequestTimeout() in self.servers.timers else ()
        return [self.servers.events[node, RequestTimeout()] for node in ids]

    def _due(self, state: QuietState) -> list[ServerInput]:
        """The timers of extensions that fire at the end of a tick."""
        expired = [node for node in self.topology.ids if state.expired >> node & 1]
        leaders = self.leaders[state.nodes]
        due = (ContactLost(), expired), (TransferTimeout(), leaders), (QuorumCheck(), leaders)
        return self._retries() + [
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
        return {after: [(server_input, False) for server_input in handled]}

    def _in_order(
        self, state: QuietState, queue: list[ServerInput], dead: frozenset[DirectedLink]
    ) -> QuietState:
        """Handle the inputs in ``queue``, and append those that they cause."""
        nodes = list(state.nodes)
        expired = state.expired
        steps = self.servers.steps
        for _, server, action in queue:
            nodes[server - 1], caused, resets = steps[nodes[server - 1], action]
            expired &= ~(resets << server)
            if caused:
                # The first two fields of an input are its link.
                queue += [effect for effect in caused if effect[:2] not in dead]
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
                for position, server_input in enumerate(queue[:1] if is_ordered else queue):
                    rest = queue[:position] + queue[position + 1 :]
                    for after, caused, is_lost in self._fates(state, server_input):
                        waiting = (*rest, *caused)
                        key = after, waiting if is_ordered else tuple(sorted(waiting))
                        if key not in level:
                            level[key] = (*trail, (server_input, is_lost))
            if not level:
                return quiet
        raise OutsideModel(_ENDLESS)

    def _fates(
        self, state: QuietState, waiting: ServerInput
    ) -> Iterator[tuple[QuietState, list[ServerInput], bool]]:
        """An input is handled, or lost: the next state, the inputs caused, and which it is."""
        sender, server, action = waiting
        nodes = list(state.nodes)
        dead = self._dead[state.has_changed]
        nodes[server - 1], caused, resets = self.servers.steps[nodes[server - 1], action]
        after = QuietState(tuple(nodes), state.expired & ~(resets << server), *state[2:])
        yield after, [effect for effect in caused if effect[:2] not in dead], False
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
        for leader in self.leaders[nodes]:
            before = self.servers.states[nodes[leader - 1]]
            for after in self._probe(nodes, leader, _REQUEST):
                # It may commit its own removal with the request, and step down in its term.
                is_own = isinstance(after.role, Leader) or after.current_term == before.current_term
                if is_own and after.commit_index > before.log.last_index:
                    return leader
        return None

    def _is_stuck(self, nodes: tuple[int, ...]) -> bool:
        leader = self.committing[nodes]
        operator = self.operator
        if leader is None or not operator.count:
            return False
        before = self.servers.states[nodes[leader - 1]]
        number = operator.done(before.log, before.commit_index) + 1
        reached = self.reliable.neighbours(leader)
        if number > operator.count or not operator.configurations[number].servers <= reached:
            return False
        # A request first: the leader may need a commit in its term.
        requests: list[ClientRequest | ChangeRequest] = [_REQUEST, operator.request(number)]
        if "auto_leave" not in operator.features:
            requests += {operator.request(number, is_repeated=True)} - {requests[1]}
        for after in self._probe(nodes, leader, *requests):
            if (
                not isinstance(after.role, Leader)
                or operator.done(after.log, after.commit_index) >= number
            ):
                return False
        return True

    def _is_lagging(self, nodes: tuple[int, ...]) -> bool:
        leader = self.committing[nodes]
        if leader is None:
            return False
        state = QuietState(nodes, 0, True, 0, 0)
        if self._leaves_behind(state, leader):
            return True
        if self.servers.features.isdisjoint({"snapshots", "pipelining"}):
            return False
        # A member may have everything, but a leader that waits for its answer sends it no more.
        request = self.servers.events[leader, _REQUEST]
        return self._leaves_behind(self._in_order(state, [request], self.reliable.dead), leader)

    def _leaves_behind(self, state: QuietState, leader: NodeId) -> bool:
        own = self.servers.states[state.nodes[leader - 1]]
        if own.log.last_term != own.current_term:  # then only a request leads to a commit
            return False
        # It may go back and then forward by one entry for each heartbeat.
        for _ in range(1 + PROBE_HEARTBEATS + 2 * own.log.last_index):
            states = self.states(state.nodes)
            members = self.servers.members(leader, states[leader - 1]).servers | {leader}
            reached = (states[node - 1] for node in members & self.reliable.neighbours(leader))
            if leader not in self.leaders[state.nodes] or all(
                server.commit_index >= own.log.last_index for server in reached
            ):
                return False
            heartbeat = self.servers.events[leader, HeartbeatTimeout()]
            state = self._in_order(state, [heartbeat, *self._retries()], self.reliable.dead)
        return True

    def _is_unread(self, nodes: tuple[int, ...]) -> bool:
        leader = self.committing[nodes]
        if leader is None or "read_index" not in self.servers.features:
            return False
        # A request first: the leader needs a commit in its term. A new read would begin a round,
        # and so hide that a lost one is never repeated.
        for requests in ((_REQUEST,), (_REQUEST, ReadRequest(2))):
            *_, last = self._probe(nodes, leader, *requests)
            if isinstance(last.role, Leader) and last.role.reads.waiting:
                return True
        return "follower_reads" in self.servers.features and self._is_unread_at_follower(
            nodes, leader
        )

    def _is_unread_at_follower(self, nodes: tuple[int, ...], leader: NodeId) -> bool:
        state = QuietState(nodes, 0, True, 0, 0)
        last_index = self.servers.states[nodes[leader - 1]].log.last_index
        # The follower may have to catch up first; see `_is_lagging`.
        for event in (_REQUEST, *[HeartbeatTimeout()] * (PROBE_HEARTBEATS + 2 * last_index)):
            state = self._in_order(state, [self.servers.events[leader, event]], self.reliable.dead)
        states = self.states(state.nodes)
        members = self.servers.members(leader, states[leader - 1]).servers
        reached = (states[node - 1] for node in members & self.reliable.neighbours(leader))
        is_waiting = any(server.forwarding and server.forwarding.waiting for server in reached)
        return is_waiting and leader in self.leaders[state.nodes]

    def _probe(
        self,
        nodes: tuple[int, ...],
        leader: NodeId,
        *requests: ClientRequest | ChangeRequest | ReadRequest,
    ) -> Iterator[NodeState]:
        """Try requests, each followed by heartbeats, on a copy of the cluster, so that the logs of
        the run do not grow. Yields the leader's states, up to the one in which it steps down."""
        state = QuietState(nodes, 0, True, 0, 0)
        for request in requests:
            for event in (request, *[HeartbeatTimeout()] * PROBE_HEARTBEATS):
                inputs = [self.servers.events[leader, event], *self._retries()]
                state = self._in_order(state, inputs, self.reliable.dead)
                after = self.servers.states[state.nodes[leader - 1]]
                yield after
                if not isinstance(after.role, Leader):
                    return
