"""Strategies that steer a buggy Raft cluster into states in which its bug may have a consequence.

A *strategy* is a short, randomized sequence of events and deliveries, such as "elect another
leader" or "replicate to one follower". The search for the consequences of a bug plays them after it
has seen a server break a rule. Most strategies build up state that could be lost. Others trigger
the bug again, by a step like the step that broke the rule.

They act through a `GoalDriver`, which silently gives up a goal that is out of reach.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from random import Random

from model_check.raft.situations import situation_of
from model_check.simulator.choosers.requests import KINDS, random_event
from model_check.simulator.configurations import change_towards, last_members
from model_check.simulator.consequences.guides import Guide
from model_check.simulator.consequences.risk import RiskEstimator
from model_check.simulator.goals import ELECTION_MESSAGES, GoalDriver
from model_check.simulator.run import RunMove, SentMessage
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.situation_observer import state_class_at
from raft_ref import (
    AppendEntriesReply,
    ChangeRequest,
    ClientRequest,
    Compact,
    HeartbeatTimeout,
    Members,
    NodeId,
    ReadRequest,
    RequestTimeout,
    Restart,
    Term,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.observation.extensions.disk import disk_of
from spec.rule_forms import RuleGroup
from spec.rules import RULES_BY_ID

RECENT = 40
"""How many of the latest delivered messages, and of those in flight, strategies choose from."""
_EVENT_OF_RULE_GROUP: dict[RuleGroup, type] = {
    "disk": Restart,
    "restart": Restart,
    "snapshot": Compact,
    "read": ReadRequest,
    "membership": ChangeRequest,
    "transfer": TransferRequest,
}
"""For a group of rules, the kind of event that exercises them."""


class Strategies[MessageT: RoutedMessage]:
    """Plays strategies on the run of ``driver``.

    ``triggers`` has the classes of the steps that have broken the rule (`trigger_of`), each with
    its event, or None for a delivery. ``stressed`` says what is relevant to the bug
    (`stressed_by`).
    """

    def __init__(
        self,
        driver: GoalDriver[MessageT],
        chance: Random,
        triggers: dict[Hashable, EnvironmentEvent | None],
        stressed: Collection[object],
    ) -> None:
        self._driver: GoalDriver[MessageT] = driver
        self._run = driver.run
        self._estimator = RiskEstimator(driver.run)
        self._state = driver.state
        self._chance = chance
        self._triggers = triggers
        self._stressed = stressed
        self._features = driver.run.servers.checks.checker.features

    def prepare(self) -> None:
        """Play one strategy, drawn by weight."""
        weights, strategies = zip(*self._preparations(), strict=True)
        self._chance.choices(strategies, weights)[0]()

    def _preparations(self) -> Iterator[tuple[float, Callable[[], None]]]:
        """Yield each strategy that is possible in the current state, after its weight."""
        has_leader = bool(self._estimator.leaders())
        yield 3 if has_leader else 12, self._change_leader
        yield 1, self._start_election
        if self._estimator.candidates():
            yield 3, self._finish_election
        if has_leader:
            yield 3, self.request
            yield 3, self._commit
            yield 3, self._replicate
            yield 1, self._announce_commit
        yield 3, self._trigger_bug
        yield 1, self._repeat_message
        yield 2 * self._weight(Restart), self._restart
        yield 2 * self._weight(Compact), self._compact
        if has_leader:
            yield 4 * self._weight(ChangeRequest), self._change_members
            yield 2 * self._weight(ChangeRequest), self._shrink_cluster
            yield self._weight(TransferRequest), self._transfer
            yield self._weight(ReadRequest), self._begin_read
        yield 0.3, self._fire_timer

    def _weight(self, kind: type) -> float:
        """Return the weight factor for strategies that need this kind of event. For example,
        compactions are about eight times as likely if the broken rule is about snapshots."""
        if kind not in self._run.servers.events:
            return 0
        return 1 if kind in self._stressed else 0.12

    # --- choices -------------------------------------------------------------------------------

    def _happens(self, probability: float) -> bool:
        return self._chance.random() < probability

    def _draw_leader(self) -> NodeId | None:
        """Draw a server that believes it leads, mostly the latest; None if there is no leader."""
        leaders = self._estimator.leaders()
        if not leaders:
            return None
        return leaders[-1] if self._happens(0.75) else self._chance.choice(leaders)

    def order(self, node: NodeId) -> list[NodeId]:
        """Return the peers of ``node`` in the order in which it is to contact them.

        The order is random, but mostly helps ``node``: voters come first, a candidate begins with
        the peers that would vote for it, and a leader skips peers whose later term would depose it.
        """
        estimator = self._estimator
        state = self._state(node)
        others = self._driver.others(node)
        self._chance.shuffle(others)
        members = estimator.members(node)
        leaders = estimator.leaders()
        if self._happens(0.15):
            return others
        if self._driver.leads(node):
            term = state.current_term
            willing = [peer for peer in others if self._state(peer).current_term <= term]
            return sorted(willing, key=lambda peer: (not members.is_voter(peer), peer in leaders))
        return sorted(
            others,
            key=lambda peer: (
                not members.is_voter(peer),
                not estimator.would_vote(peer, state.log),
                peer in leaders,
            ),
        )

    def _next_term(self) -> Term:
        return max(state.current_term for state in self._run.states) + 1

    def _elect(
        self,
        node: NodeId,
        term: Term,
        *,
        without: NodeId | None = None,
        delivers_votes: bool = True,
    ) -> None:
        """Try to elect ``node`` in ``term`` or later, without asking the server ``without``. Unless
        ``delivers_votes``, the votes stay in flight."""
        driver = self._driver
        if driver.leads(node):
            self._depose(node)
        voters = [peer for peer in self.order(node) if peer != without]
        is_patient = self._voters_time_out()
        driver.start_election(node, voters, term, is_patient=is_patient)
        if delivers_votes:
            driver.ask(node, voters, is_patient=is_patient)
        else:
            driver.canvass(node, voters[: len(self._run.nodes) // 2])

    def _voters_time_out(self) -> bool:
        """Draw whether voters time out on their leader before they are asked to vote. That is rarer
        with leases, since it also ends the lease that a stale read needs."""
        return self._happens(0.4 if "lease_reads" in self._features else 0.95)

    def _depose(self, leader: NodeId) -> None:
        """Make ``leader`` step down: by a later term, a failed quorum check, or else a restart."""
        driver = self._driver
        term = self._state(leader).current_term
        later = [node for node in self._run.nodes if self._state(node).current_term > term]
        if later and self._happens(0.6):
            driver.talk(leader, self._chance.choice(later), lambda: False)
        if driver.leads(leader):
            driver.end_contact(leader)
        if driver.leads(leader):
            driver.occur(leader, Restart())

    def _cause_event(self, node: NodeId, kind: type) -> None:
        """Give ``node`` an event of this kind with random arguments, if the servers support it."""
        if kind in self._run.servers.events:
            state = self._state(node)
            nodes = self._run.nodes
            event = random_event(kind, state, nodes, self._features, self._chance)
            if event != TransferRequest(node):
                self._driver.occur(node, event)

    # --- building up state ---------------------------------------------------------------------

    def _change_leader(self) -> None:
        """Try to elect another server than the latest leader, and mostly give it a new entry."""
        estimator = self._estimator
        nodes = [node for node in self._run.nodes if node not in estimator.leaders()[-1:]]
        drawn = self._chance.choices(nodes or self._run.nodes, k=self._chance.choice((1, 2, 2)))
        node = max(drawn, key=self._could_win)
        # With term 0, the first candidacy will do, even if other servers are in later terms.
        term = self._next_term() if self._happens(0.9) else 0
        self._elect(node, term, delivers_votes=self._happens(0.85))
        if self._driver.leads(node) and self._happens(0.7):
            if self._happens(0.5 * self._weight(ChangeRequest)):
                self._change_members(node)
            else:
                self._cause_event(node, ClientRequest)

    def _could_win(self, node: NodeId) -> bool:
        """Whether the log of ``node`` is up to date for a majority of all servers."""
        log = self._state(node).log
        nodes = self._run.nodes
        return sum(self._estimator.would_vote(voter, log) for voter in nodes) > len(nodes) // 2

    def _start_election(self) -> None:
        """Start an election at a random server, and leave its vote requests in flight."""
        node = self._chance.choice(self._run.nodes)
        self._driver.start_election(
            node, self.order(node), self._chance.choice((0, self._next_term()))
        )

    def _finish_election(self) -> None:
        node = self._chance.choice(self._estimator.candidates())
        self._driver.ask(node, self.order(node), is_patient=self._voters_time_out())

    def request(self) -> None:
        """Submit a client command to a leader, if there is a leader."""
        if (leader := self._draw_leader()) is not None:
            self._cause_event(leader, ClientRequest)

    def _commit(self, leader: NodeId | None = None, without: NodeId | None = None) -> None:
        """Let a leader commit its whole log, with a new command if needed, while the server
        ``without`` hears nothing."""
        if (leader := leader or self._draw_leader()) is None:
            return
        state = self._state(leader)
        # An old last entry mostly gets a new one after it (§5.4.2). The other 3 times in 10 test
        # whether the leader wrongly commits the old entry alone.
        is_old = state.log.last_term < state.current_term
        if state.commit_index >= state.log.last_index or (is_old and self._happens(0.7)):
            self._cause_event(leader, ClientRequest)
        followers = [peer for peer in self.order(leader) if peer != without]
        self._driver.commit(leader, followers, self._state(leader).log.last_index)

    def _replicate(self) -> None:
        """Let a leader replicate to one follower: its whole log, or only a part."""
        if (leader := self._draw_leader()) is None or not (followers := self.order(leader)):
            return
        driver = self._driver
        follower = self._chance.choice(followers)
        last = self._state(leader).log.last_index
        if self._happens(0.5):
            driver.replicate(leader, follower, last - 1 if self._happens(0.25) else last)
        else:
            end = driver.now + self._chance.randint(1, 6)
            driver.talk(leader, follower, lambda: driver.now >= end)

    def _announce_commit(self) -> None:
        """Let a leader tell one follower its commit index."""
        if (leader := self._draw_leader()) is not None and (followers := self.order(leader)):
            index = self._state(leader).commit_index
            self._driver.inform(leader, self._chance.choice(followers), index)

    def _draw_server(self) -> NodeId:
        """Draw a server, with a bias towards the server that last broke the rule."""
        faulty = self._estimator.history.last_violator
        return faulty if faulty and self._happens(0.4) else self._chance.choice(self._run.nodes)

    def _restart(self) -> None:
        node = self._draw_server()
        if node in self._driver.slow and self._happens(0.3):
            self._driver.write(node)
        self._driver.occur(node, Restart())

    def _compact(self) -> None:
        leader = self._draw_leader() if self._happens(0.5) else None
        self._cause_event(leader or self._draw_server(), Compact)

    def _change_members(self, leader: NodeId | None = None, removed: NodeId | None = None) -> None:
        """Ask a leader for a membership change: often to remove ``removed``, or a random voter."""
        if (leader := leader or self._draw_leader()) is None:
            return
        members = last_members(self._state(leader).log)
        others = sorted(members.voters - {leader})
        if others and self._happens(0.8 if removed else 0.5):
            goal = Members(members.voters - {removed or self._chance.choice(others)})
            self._driver.occur(leader, self._change_towards(leader, goal))
        else:
            self._cause_event(leader, ChangeRequest)

    def _change_towards(self, leader: NodeId, goal: Members) -> ChangeRequest:
        return change_towards(goal, self._state(leader).log, self._features)

    def _shrink_cluster(self) -> None:
        """Shrink the voters step by step towards the leader and at most one peer. As few servers as
        possible learn of each change, so the others may still form a quorum of their own."""
        if (leader := self._draw_leader()) is None:
            return
        # A server with an asynchronous disk is not made the sole voter.
        min_peers = 0 if disk_of(self._state(leader)) is None else 1
        order = self.order(leader)
        goal = Members(frozenset({leader, *order[: self._chance.randint(min_peers, 1)]}))
        for _ in range(self._chance.randint(1, 4)):
            if not self._driver.leads(leader) or last_members(self._state(leader).log) == goal:
                return
            self._driver.occur(leader, self._change_towards(leader, goal))
            if self._happens(0.8):
                self._driver.commit(leader, order, self._state(leader).log.last_index)

    def _transfer(self, target: NodeId | None = None) -> None:
        """Transfer leadership to ``target``, or to a random server."""
        driver = self._driver
        if (leader := self._draw_leader()) is None or not (others := driver.others(leader)):
            return
        successor = target if target and target in others else self._chance.choice(others)
        driver.occur(leader, TransferRequest(successor))
        term = self._state(leader).current_term
        driver.talk(leader, successor, lambda: self._state(successor).current_term > term)
        if self._happens(0.8):
            driver.ask(successor, self.order(successor), is_patient=False)

    def _begin_read(self, leader: NodeId | None = None, without: NodeId | None = None) -> None:
        """Begin a read at a leader, and let some followers answer its heartbeats. Half of the time,
        their replies stay in flight."""
        driver = self._driver
        if (leader := leader or self._draw_leader()) is None:
            return
        start = driver.now
        is_late = self._happens(0.5)
        driver.occur(leader, ReadRequest(0))
        if self._happens(0.5):
            driver.occur(leader, HeartbeatTimeout())
        followers = [peer for peer in self.order(leader) if peer != without]
        undelivered = (*ELECTION_MESSAGES, AppendEntriesReply) if is_late else ELECTION_MESSAGES
        for follower in followers[: self._chance.randint(1, len(self._run.nodes))]:
            driver.exchange(leader, follower, start, without=undelivered)

    def _fire_timer(self) -> None:
        kinds = [*KINDS["timer"], *KINDS["timeout"]]
        if RequestTimeout not in self._run.servers.events:  # few implementations have this timer
            kinds.remove(RequestTimeout)
        self._cause_event(self._draw_server(), self._chance.choice(kinds))

    # --- triggering the bug again --------------------------------------------------------------

    def _recent_messages(self) -> list[SentMessage[MessageT]]:
        return [*self._run.pending[-RECENT:], *self._run.delivered[-RECENT:]]

    def _repeat_message(self) -> None:
        if recent := self._recent_messages():
            # A delivery goes to the message's receiver, so the move's server is not used.
            self._take_and_deliver(RunMove(0, None, self._chance.choice(recent)))

    def _trigger_bug(self) -> None:
        """Take a step of a class that has broken the rule before, if such a step is possible.

        For example, if a follower mishandled an AppendEntries of an older term, deliver any recent
        message that is such an AppendEntries for its receiver.
        """
        run = self._run
        events = filter(None, self._triggers.values())
        moves = [RunMove[MessageT](sent.link[1], None, sent) for sent in self._recent_messages()]
        moves += [RunMove(node, event) for event in dict.fromkeys(events) for node in run.nodes]
        self._chance.shuffle(moves)
        for move in moves:
            if trigger_of(self._driver, move) in self._triggers:
                self._take_and_deliver(move)
                return

    def _take_and_deliver(self, move: RunMove[MessageT]) -> None:
        """Take ``move``, an event or a delivery, and deliver up to three of the messages that
        follow from it."""
        driver = self._driver
        start = self._driver.now
        if move.sent_message is not None:
            driver.deliver(move.sent_message)
        elif move.event is not None:
            driver.occur(move.node, move.event)
        for _ in range(self._chance.choice((0, 1, 1, 2, 3))):
            if caused := [sent for sent in self._run.pending if sent.origin >= start]:
                driver.deliver(self._chance.choice(caused))


def stressed_by(rules: Iterable[str], guides: Iterable[Guide]) -> frozenset[object]:
    """Return what is relevant to a bug that breaks ``rules``: the event types that exercise these
    rules or occur in the example runs ``guides``, and the names of what those runs violate."""
    groups = (RULES_BY_ID[rule].group for rule in rules if rule in RULES_BY_ID)
    stressed: set[object] = {WriteCompleted, *map(_EVENT_OF_RULE_GROUP.get, groups)}
    for guide in guides:
        stressed |= {guide.violates, *(type(guide_step.event) for guide_step in guide.steps)}
    return frozenset(stressed)


def trigger_of[MessageT: RoutedMessage](
    driver: GoalDriver[MessageT], move: RunMove[MessageT]
) -> Hashable:
    """Return the class of the step that ``move`` would take: the server's role, the kind of event,
    and how the event's term and entry relate to the server's own."""
    event = move.event if move.sent_message is None else move.sent_message.arrival
    assert event is not None
    # The fifth field of a situation, the server's pending work, is left out.
    return situation_of(state_class_at(driver.run, move.node), driver.state(move.node), event)[:4]
