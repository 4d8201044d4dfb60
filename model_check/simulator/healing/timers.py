"""Chooses the timeouts of a healing phase.

Time passes in *periods*, each of which stands for one election timeout. The methods of
`PhaseTimers` yield the timeouts of a period, and the caller fires them: `heartbeats` at leaders,
`requests` in every role, and at the end `next_election`. `retries`, `repeated` and `uncertain` give
a stalled cluster further chances.

An election timer fires in two stages. First, all servers that have heard from no leader in this
period get `ContactLost`: the minimum election timeout has passed, so they may vote again. Then one
of them gets `ElectionTimeout`. They take turns, the most up-to-date log first. A pre-candidate gets
`ContactLost` only just before its own timeout. Getting it earlier would hide a bug in which each
timeout renews a server's trust in its old leader.

A candidate that ignores three AppendEntries of its own term within a period, and then deposes their
sender, is reported as a stall, although its election may succeed.
"""

from collections import Counter
from collections.abc import Hashable, Iterator
from itertools import filterfalse

from model_check.simulator.healing.contacts import LeaderContacts
from model_check.simulator.healing.goals import Goals
from model_check.simulator.healing.unmet import GoalMissed, UnmetGoal
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage
from raft_ref import (
    Candidate,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    NodeId,
    PreCandidate,
    QuorumCheck,
    RequestTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.run import MonitoredStep

LAST_HEARTBEATS = 3
"""The number of heartbeats that a leader sends after its removal is committed."""
MOST_IGNORED = 2
"""The number of its leader's requests that a candidate may drop in one period, as a link may."""
IN_A_ROW = 4
"""The number of consecutive election timeouts that each server gets in `PhaseTimers.repeated`."""

Timeout = tuple[NodeId, EnvironmentEvent]


def request_timeouts[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId
) -> Iterator[EnvironmentEvent]:
    """Yield the request timeout of a server, and then the adapter's own events of that kind."""
    servers = run.servers
    if RequestTimeout not in servers.events:
        return
    yield RequestTimeout()
    kinds = (kind for kind in servers.custom_events.values() if not kind.listed_only)
    plain = [(kind, None) for kind in kinds if kind.argument is None]
    for kind, argument in (*plain, *servers.offered(run.states[node - 1])):
        if kind.like == "request_timeout":
            yield kind.event(argument)


class PhaseTimers[MessageT: RoutedMessage]:
    """The timers of the ``linked`` servers, which are those that are not down. Each timeout that a
    method yields must be taken, with all messages that follow from it, before the next is asked
    for. The ``pulling`` servers are assumed to fetch their entries."""

    def __init__(
        self,
        run: Run[MessageT],
        goals: Goals[MessageT],
        linked: frozenset[NodeId],
        pulling: frozenset[NodeId],
    ) -> None:
        self._run: Run[MessageT] = run
        self._goals: Goals[MessageT] = goals
        logs = {node: run.states[node - 1].log for node in sorted(linked)}
        self.turns = sorted(logs, key=lambda node: (-logs[node].last_term, -logs[node].last_index))
        """The servers in the order of their next election timeouts."""
        self._pulling = pulling
        self._contacts = LeaderContacts(run, pulling)
        self._in_contact = set(logs)
        """The servers that may have heard from a leader since their last `ContactLost`."""
        self._last_heartbeats = Counter[tuple[NodeId, int]]()
        """For each removed leader and its term, the heartbeats that it has sent since its removal.
        """

    @property
    def state(self) -> Hashable:
        """The part of the timers' state that outlasts a period."""
        return (*self.turns,), frozenset(self._in_contact), self._last_heartbeats.total()

    def begin_period(self) -> None:
        """Forget who has heard from a leader."""
        self._contacts = LeaderContacts(self._run, self._pulling)

    def notice(self, move: RunMove[MessageT], step: MonitoredStep) -> None:
        """Record the leader contact that a server has had in a step."""
        if move.sent_message is not None:
            self._in_contact.add(move.node)
        self._contacts.notice(move, step)

    def requests(self, *, only_silent: bool = False) -> Iterator[Timeout]:
        """Yield each running server's request timeout, on which it resends, and the adapter's own
        events of that kind. With ``only_silent``, leave out leaders and the servers that they have
        surely reached in this period."""
        servers = self._run.servers
        goals = self._goals
        if RequestTimeout not in servers.events or (only_silent and not goals.leaders()):
            return
        spared = self._contacts.certain.union(goals.leaders()) if only_silent else set()
        for node in filterfalse(self.is_stopped, sorted(goals.up - spared)):
            for event in request_timeouts(self._run, node):
                yield node, event

    def retries(self) -> Iterator[Timeout]:
        """Yield enough request timeouts and heartbeats for a server to try each peer in turn, with
        a backoff after each. An adapter does not say how many fit into an election timeout."""
        for _ in range(2 * len(self._run.nodes)):
            yield from self.requests()
            yield from self.heartbeats()

    def uncertain(self) -> list[NodeId]:
        """Return the servers whose election timer `next_election` holds back, although the timer
        might fire in a real cluster: a library's adapter does not report its timers. If the adapter
        has no event for quorum checks, a leader may check its quorum or resend on that timer."""
        run = self._run
        leader = self._goals.leader()
        if run.servers.is_white_box:
            return []
        nodes = self._contacts.heard - self._contacts.certain
        if leader is not None and QuorumCheck not in run.servers.events:
            nodes.add(leader)
        # If followers may pull, a non-member may use its timer to look for the leader.
        if leader is not None and not run.requests.direction.pushes:
            nodes |= self._goals.up - self._goals.members(leader).servers - self._contacts.heard
        return sorted(nodes & self._goals.up)

    def heartbeats(self) -> Iterator[Timeout]:
        """Yield a heartbeat for each leader that the operator has not stopped."""
        for leader in self._goals.leaders():
            if self.is_stopped(leader):
                continue
            if self._goals.is_removed(leader):
                self._last_heartbeats[leader, self._goals.term(leader)] += 1
            yield leader, HeartbeatTimeout()

    def is_stopped(self, node: NodeId) -> bool:
        """Whether ``node`` is a removed leader that has sent its last heartbeats."""
        goals = self._goals
        is_over = self._last_heartbeats[node, goals.term(node)] == LAST_HEARTBEATS
        return is_over and node in goals.leaders() and goals.is_removed(node)

    def repeated(self) -> Iterator[Timeout]:
        """Yield several election timeouts in a row for each server, until there is a leader."""
        goals = self._goals
        if not goals.leaders():  # the leases of a deposed leader's followers run out meanwhile
            self.begin_period()
        silent = goals.up - self._contacts.heard
        for node in filter(silent.__contains__, self.turns):
            # A voter may ignore requests of lower terms, so timeouts that only reach its term do
            # not count. No correct server is ahead by more terms than the run has moves.
            highest = min(max(map(goals.term, silent)), goals.term(node) + len(self._run.moves))
            tries = 0
            while tries < IN_A_ROW:
                # Contact ends on each try: the last try may have elected a short-lived leader.
                term = goals.term(node)
                yield from self._end_contact(silent)
                yield from self._fire_election_timer(node)
                # A backoff may hold up the candidate's vote requests until a request timeout.
                if RequestTimeout in self._run.servers.events:
                    yield node, RequestTimeout()
                if goals.leader() is not None or (
                    node in goals.leaders() and goals.term(node) > term
                ):
                    return
                is_catching_up = term < goals.term(node) <= highest
                tries += not is_catching_up

    def next_election(self) -> Iterator[Timeout]:
        """Yield the end of leader contact for the servers that have heard nothing, and the election
        timeout of the next of them."""
        goals = self._goals
        leader = goals.leader()
        leaders = goals.leaders()
        silent = goals.up - self._contacts.heard - {leader}
        if leader is not None:  # Non-members stay quiet: they were removed, or are yet to be added.
            silent &= goals.members(leader).servers | self._observers()
        # Without an event for quorum checks, an old leader may check on its election timer instead.
        if QuorumCheck in self._run.servers.events:
            silent = silent.difference(leaders)
        yield from self._end_contact(silent)
        if (late := next(filter(silent.__contains__, self.turns), None)) is not None:
            self.turns.append(self.turns.pop(self.turns.index(late)))
            is_candidate = isinstance(goals.state(late).role, Candidate)
            has_ignored = (
                leader and is_candidate and self._contacts.ignored[leader, late] > MOST_IGNORED
            )
            yield from self._fire_election_timer(late)
            if has_ignored and leader not in goals.leaders():
                words = f"the candidate S{late} ignores the leader S{leader}, and deposes it"
                raise GoalMissed(UnmetGoal("leader-ignored", words))

    def _observers(self) -> set[NodeId]:
        """Return the servers that fetch without a vote. On a timeout, they look for the leader."""
        goals = self._goals
        pulls = self._run.requests.direction.pulls
        return {node for node in goals.up if pulls and not goals.members(node).is_voter(node)}

    def _end_contact(self, nodes: frozenset[NodeId]) -> Iterator[Timeout]:
        for node in sorted(nodes):
            if not isinstance(self._goals.state(node).role, PreCandidate):
                yield from self._lose_contact(node)

    def _fire_election_timer(self, node: NodeId) -> Iterator[Timeout]:
        """Yield a server's minimum election timeout, and then its whole timeout."""
        yield from self._lose_contact(node)
        yield node, ElectionTimeout()

    def _lose_contact(self, node: NodeId) -> Iterator[Timeout]:
        if node in self._in_contact and not isinstance(self._goals.state(node).role, Leader):
            self._in_contact.remove(node)
            yield node, ContactLost()
