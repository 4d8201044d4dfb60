"""Short random faults for a cluster that has just recovered, of the kinds that leave it stuck.

Most runs of a search end in an election, and a new leader forgets much of what may block an old
leader. So a recovered cluster is disturbed in one of these ways, and then healed again:

- Requests overlap, and a server may restart.
- A membership change takes effect while the messages of later requests are lost.
- A server is cut off while the others change its membership, write, and compact their logs.
- The leader fails, and leaves survivors with unequal logs, terms and roles.

An *exchange* delivers messages and completes writes among some servers until they are quiet. If
followers pull entries, as in Kafka, it also fires the `RequestTimeout` by which a server repeats a
lost request.
"""

from collections.abc import Collection, Iterator
from itertools import islice
from random import Random

from model_check.simulator.choosers.requests import random_event
from model_check.simulator.configurations import change_towards, last_members
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.run import NEW_COMMAND, Run, RunMove, delivery_of
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import background_work, retrying, stabilizing
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Members,
    NodeId,
    ReadRequest,
    RequestTimeout,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent

MOVES_PER_SERVER = 15
"""The limit on the moves of an exchange, per server: servers might answer each other for ever."""

_REQUESTS = (
    *(ClientRequest, HeartbeatTimeout, ReadRequest, Compact, TransferRequest),
    *(ChangeRequest, ChangeRequest),
)
"""The kinds of random requests. A change is drawn twice as often."""


class Disturbance[MessageT: RoutedMessage]:
    """Chooses the moves of one short random fault in ``run``, whose leader is ``leader``."""

    def __init__(self, run: Run[MessageT], leader: NodeId, chance: Random) -> None:
        self._run: Run[MessageT] = run
        self._leader = leader
        self._chance = chance
        self._features = run.servers.checks.checker.features
        self.failed: NodeId | None = None
        """The server that should stay down afterwards, if the others are a quorum."""

    def moves(self) -> Iterator[RunMove[MessageT]]:
        """Yield the moves of a random kind of disturbance."""
        run = self._run
        kinds = [self._random_requests]
        if len(run.nodes) > 1:
            kinds += [self._lagging_server] * 2
            # This kind is added only if the servers support changes.
            kinds += [self._request_during_change] * (ChangeRequest in run.servers.events)
        if RunningCluster(run, frozenset({self._leader})).has_quorums():
            kinds += [self._failing_leader] * 2
        return self._chance.choice(kinds)()

    def _random_requests(self) -> Iterator[RunMove[MessageT]]:
        """Yield up to three requests, mostly to the leader, each followed by a few deliveries and
        disk writes; and then perhaps a restart."""
        run = self._run
        chance = self._chance
        leader = self._leader
        kinds = [kind for kind in _REQUESTS if kind in run.servers.events]
        for kind in chance.choices(kinds, k=chance.randint(1, 3)):
            is_anywhere = kind in (ReadRequest, Compact) and chance.random() < 0.4
            node = chance.choice(run.nodes) if is_anywhere else leader
            event = random_event(kind, run.states[node - 1], run.nodes, self._features, chance)
            if event != TransferRequest(leader):
                yield from run.moves_for(node, event)
            for _ in range(chance.choice((0, 1, 2, 4)) * len(run.nodes) // 2):
                if possible := [*run.work_left(run.nodes), *map(delivery_of, run.deliverable())]:
                    yield chance.choice(possible)
        if chance.random() < 0.4:
            yield from run.moves_for(chance.choice((leader, chance.choice(run.nodes))), Restart())

    def _request_during_change(self) -> Iterator[RunMove[MessageT]]:
        """Yield moves by which a membership change takes effect while a later request, whose
        messages are lost, still waits for the old quorum."""
        run = self._run
        chance = self._chance
        leader = self._leader
        node = chance.choice(self._others() if chance.random() < 0.8 else run.nodes)
        yield from run.moves_for(leader, self._change_of(node))
        yield from background_work(run, [leader])
        earlier = {*run.pending}
        transfer = TransferRequest(chance.choice(self._others()))
        shares: dict[EnvironmentEvent, float] = {
            NEW_COMMAND: 0.5,
            ReadRequest(0): 0.7,
            transfer: 0.2,
        }
        for request, share in shares.items():
            if chance.random() < share:
                yield from run.moves_for(leader, request)
        yield from background_work(run, [leader])
        if run.network != "fifo":
            run.links.discard(sent for sent in run.pending if sent not in earlier)
        yield from self._exchange(run.nodes)
        self.failed = node if chance.random() < 0.5 else None

    def _lagging_server(self) -> Iterator[RunMove[MessageT]]:
        """Yield moves by which a cut-off server falls behind. Its first attempt to catch up may
        break off."""
        run = self._run
        chance = self._chance
        leader = self._leader
        node = chance.choice(self._others())
        rest = [server for server in run.nodes if server != node]
        if chance.random() < 0.2:
            yield from self._event(leader, TransferRequest(node), rest)
            yield from self._event(leader, TransferTimeout(), rest)
        changes = chance.choice((0, 1, 1, 2)) if ChangeRequest in run.servers.events else 0
        for _ in range(changes):
            changed = node if chance.random() < 0.8 else chance.choice(self._others())
            yield from self._event(leader, self._change_of(changed), rest)
        for _ in range(chance.choice((0, 0, 1) if changes else (1, 2, 4))):
            yield from self._event(leader, NEW_COMMAND, rest)
        if chance.random() < 0.7:
            yield from self._event(leader, Compact(run.states[leader - 1].commit_index), rest)
        for _ in range(chance.choice((0, 0, 0, 0, 1, 3))):
            yield from self._event(node, ElectionTimeout(), [node])
        if chance.random() < 0.5:
            yield from self._broken_catch_up(node)

    def _broken_catch_up(self, node: NodeId) -> Iterator[RunMove[MessageT]]:
        """Yield a few moves between the leader and ``node``, which may crash before it writes."""
        run = self._run
        chance = self._chance
        crashes = self._chance.random() < 0.5
        yield from self._event(self._leader, HeartbeatTimeout(), ())
        yield from run.moves_for(node, RequestTimeout())
        moves = stabilizing(
            run, (self._leader, node), only_work=lambda move: not crashes or move.node != node
        )
        yield from islice(moves, chance.randint(1, 9))
        if crashes:
            yield from run.moves_for(node, Restart())

    def _failing_leader(self) -> Iterator[RunMove[MessageT]]:
        """Yield moves by which the leader's last entries reach few servers. Then elections begin
        and break off, and the leader or a candidate fails."""
        run = self._run
        chance = self._chance
        others = self._others()
        self.failed = leader = self._leader
        reached = [leader, *chance.sample(others, chance.randrange(len(others)))]
        if chance.random() < 0.3:
            yield from self._event(leader, self._change_of(chance.choice(run.nodes)), reached)
        for _ in range(chance.choice((0, 1, 3))):
            yield from self._event(leader, NEW_COMMAND, reached)
        if chance.random() < 0.5:
            for node in others:
                yield from run.moves_for(node, ContactLost())
            candidate = chance.choice(others)
            for _ in range(chance.choice((1, 1, 2))):
                election = self._event(candidate, ElectionTimeout(), others)
                yield from islice(election, chance.randint(2, 8 * len(others)))
            if chance.random() < 0.5:
                yield from self._event(candidate, NEW_COMMAND, others)
            self.failed = chance.choice((leader, candidate, *others))
        share = chance.choice((0, 0.5, 1))
        for node in others:
            if chance.random() < share:
                event = Restart() if chance.random() < 0.15 else ElectionTimeout()
                yield from self._event(node, event, [node])

    def _others(self) -> list[NodeId]:
        return [node for node in self._run.nodes if node != self._leader]

    def _change_of(self, node: NodeId) -> ChangeRequest:
        """Return the next change that adds, removes, promotes or demotes ``node``."""
        log = self._run.states[self._leader - 1].log
        old = last_members(log)
        voters = old.voters - {node}
        learners = old.learners - {node}
        goals = (
            Members(voters | {node}, learners=learners),
            Members(voters, learners=learners | {node}),
            Members(voters, learners=learners),
        )
        goal = self._chance.choice([members for members in goals if members != old])
        return change_towards(goal, log, self._features)

    def _event(
        self, node: NodeId, event: EnvironmentEvent, among: Collection[NodeId]
    ) -> Iterator[RunMove[MessageT]]:
        """Yield ``event`` at ``node``, and the resulting exchange ``among`` some servers. Earlier
        messages are lost, except on FIFO links."""
        run = self._run
        if run.network != "fifo":
            run.links.discard(run.pending)
        yield from run.moves_for(node, event)
        yield from self._exchange(among)

    def _exchange(self, among: Collection[NodeId]) -> Iterator[RunMove[MessageT]]:
        return islice(retrying(self._run, among), MOVES_PER_SERVER * len(among))
