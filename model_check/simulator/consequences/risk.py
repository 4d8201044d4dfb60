"""Estimates how close the state of a Raft cluster is to violating a safety property.

The search for the consequences of a bug uses this to choose the states that it explores further.
For example, a state is close to losing a commit if a server that lacks a committed entry could get
a majority of votes. `RiskEstimator` answers such questions, and sums them up as `RiskScores`.
"""

from collections.abc import Iterable
from itertools import combinations
from typing import NamedTuple, cast

from model_check.simulator.consequences.monitor import ConsequenceChecker, Vote
from model_check.simulator.goals import holds
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage
from raft_ref import (
    AppendEntriesReply,
    Follower,
    Index,
    Leader,
    Log,
    Members,
    NodeId,
    NodeState,
    PersistentState,
    Receive,
    RequestVoteReply,
)
from spec.observation.extensions.disk import disk_of, reported_members

MAX_MISSING_VOTES = 3
"""The cap on the number of missing votes: greater numbers score the same."""


class RiskScores(NamedTuple):
    """Scores for the warning signs in a state. 0 means absent; greater is closer to a violation."""

    breaches: int
    """Steps that showed the bug under study. 1: one step; 2: several."""
    electability: int
    """`MAX_MISSING_VOTES` minus the fewest votes that a server lacking a commit is short of."""
    conflict: int
    """1: two logs conflict; 2: a log conflicts with a committed entry; 3: and has a later term."""
    competing_leaders: int
    """1: two servers are leaders or candidates; 2: an old leader has missed a newer leader's
    commit; 3: two servers lead the same term."""
    forgotten_votes: int
    """1: a server would forget its vote in a crash; 2: a server has forgotten its vote; 3: and that
    vote was for the leader of its term."""
    configurations: int
    """1: servers use two configurations; 2: more than two; 3: two have disjoint quorums."""
    unwritten: int
    """1: a crash would lose something; 2: a committed entry."""
    acknowledgements: int
    """1: an uncommitted entry's acknowledgement is in flight; 2: its sender lacks the entry."""
    snapshots: int
    """1: some server has a snapshot."""
    violations: int
    """1: the run has already violated a less severe property."""

    @property
    def closeness(self) -> int:
        """The sum of the scores, with bonuses if the bug has shown and if data loss is imminent."""
        is_imminent = self.electability == MAX_MISSING_VOTES or self.competing_leaders == 3
        return sum(self) + (2 if self.breaches else 0) + (4 if is_imminent else 0)


def durable(state: NodeState) -> PersistentState:
    """The state that a crash would leave."""
    disk = disk_of(state)
    return state.persistent if disk is None else disk.durable


def _conflicts(log: Log, other: Log, until: Index) -> bool:
    """Whether two logs have different terms at their last common index up to ``until``."""
    index = min(log.last_index, other.last_index, until)
    is_shown = index >= max(log.snapshot_index, other.snapshot_index)
    return is_shown and log.term_at(index) != other.term_at(index)


def _last_term_and_index(log: Log) -> tuple[int, int]:
    return log.last_term, log.last_index


class RiskEstimator[MessageT: RoutedMessage]:
    """Answers what could happen next in ``run``, if its servers behaved correctly from now on."""

    def __init__(self, run: Run[MessageT]) -> None:
        self._run: Run[MessageT] = run
        self.history = cast(ConsequenceChecker, run.checker)
        """The commits, leaders, votes and violations of the run so far."""
        self._everyone = Members.all_voting(run.nodes)
        self._is_on_apply = "members_on_apply" in run.servers.checks.checker.features

    def state(self, node: NodeId) -> NodeState:
        """The state of a server."""
        return self._run.states[node - 1]

    def members(self, node: NodeId) -> Members:
        """Return the configuration by which a server counts quorums."""
        state = self.state(node)
        index = state.commit_index if self._is_on_apply else state.log.last_index
        return reported_members(state) or state.log.members_at(index) or self._everyone

    def leaders(self) -> list[NodeId]:
        """Return the servers that believe they lead, by ascending term."""
        leading = (node for node in self._run.nodes if isinstance(self.state(node).role, Leader))
        return sorted(leading, key=lambda node: self.state(node).current_term)

    def candidates(self) -> list[NodeId]:
        """Return the candidates and pre-candidates."""
        roles = ((node, self.state(node).role) for node in self._run.nodes)
        return [node for node, role in roles if not isinstance(role, Leader | Follower)]

    def forgotten_votes(self, *, after_crash: bool) -> list[Vote]:
        """Return the granted votes whose voters could vote again in the same term: now, or with
        ``after_crash``, once they have lost what is not on disk."""
        forgotten = []
        for vote in sorted(self.history.votes):
            state = self.state(vote.voter)
            kept = durable(state) if after_crash else state.persistent
            is_unset = kept.current_term == vote.term and kept.voted_for is None
            if is_unset or kept.current_term < vote.term:
                forgotten.append(vote)
        return forgotten

    def lacks_commit(self, log: Log) -> bool:
        """Whether ``log`` lacks a committed entry."""
        committed = self.history.committed
        return not holds(log, committed.log, committed.last)

    def would_vote(self, voter: NodeId, log: Log) -> bool:
        """Whether a candidate with ``log`` is up to date for ``voter``, perhaps after a crash."""
        state = self.state(voter)
        return _last_term_and_index(log) >= min(
            _last_term_and_index(state.log), _last_term_and_index(durable(state).log)
        )

    def votes_needed_to_lose_commit(self) -> dict[NodeId, int]:
        """For each server that lacks a committed entry, or would after a crash, return how many
        votes it would be short of in an election. With 0, it can win and overwrite the entry."""
        missing = {}
        for node in self._run.nodes:
            state = self.state(node)
            log = state.log if self.lacks_commit(state.log) else durable(state).log
            if self.lacks_commit(log):
                willing = {voter for voter in self._run.nodes if self.would_vote(voter, log)}
                missing[node] = _votes_short_of_quorum(
                    self.members(node), {node, *willing, *self._votes_in_flight(node)}
                )
        return missing

    def _votes_in_flight(self, node: NodeId) -> Iterable[NodeId]:
        """Yield the voters whose votes for ``node`` are in flight, in a term it could still win."""
        term = max(durable(self.state(node)).current_term - 1, self.history.committed.term)
        for sent in self._run.pending:
            reply = sent.arrival.message if isinstance(sent.arrival, Receive) else None
            is_vote = isinstance(reply, RequestVoteReply) and reply.vote_granted
            if is_vote and reply and reply.destination == node and reply.term > term:
                yield reply.source

    def risk_scores(self) -> RiskScores:
        """Return the scores of the current state."""
        states = self._run.states
        return RiskScores(
            breaches=min(self.history.breaches, 2),
            electability=MAX_MISSING_VOTES
            - min([MAX_MISSING_VOTES, *self.votes_needed_to_lose_commit().values()]),
            conflict=self._conflict_score(),
            competing_leaders=self._competing_leaders_score(),
            forgotten_votes=self._forgotten_votes_score(),
            configurations=self._configurations_score(),
            unwritten=max(map(self._unwritten_score, states)),
            acknowledgements=self._acknowledgements_score(),
            snapshots=any(state.log.snapshot_index for state in states),
            violations=min(self.history.violations, 1),
        )

    def _conflict_score(self) -> int:
        logs = [state.log for state in self._run.states]
        (last, committed, _) = self.history.committed
        if wrong := [log for log in logs if _conflicts(log, committed, last)]:
            committed_term = committed.term_at(last) or 0
            return 3 if any(log.last_term > committed_term for log in wrong) else 2
        pairs = combinations(logs, 2)
        return int(any(_conflicts(log, other, log.last_index) for log, other in pairs))

    def _competing_leaders_score(self) -> int:
        terms = [self.state(leader).current_term for leader in self.leaders()]
        if len({*terms}) < len(terms):
            return 3
        if len(terms) > 1 and self.history.committed.term > terms[0]:
            return 2
        return len(terms) + len(self.candidates()) > 1

    def _forgotten_votes_score(self) -> int:
        if forgotten := self.forgotten_votes(after_crash=False):
            leaders = self.history.leaders
            return 3 if any(leaders.get(vote.term) == vote.candidate for vote in forgotten) else 2
        return bool(self.forgotten_votes(after_crash=True))

    def _configurations_score(self) -> int:
        in_use = map(self.members, self._run.nodes)
        distinct = {members.halves: members for members in in_use}.values()
        if any(_are_disjoint(*pair) for pair in combinations(distinct, 2)):
            return 3
        return min(len(distinct), 3) - 1

    def _unwritten_score(self, state: NodeState) -> int:
        disk = disk_of(state)
        if disk is None or not disk.writes:
            return 0
        return 2 if self.lacks_commit(disk.durable.log) and not self.lacks_commit(state.log) else 1

    def _acknowledgements_score(self) -> int:
        score = 0
        for sent in self._run.pending:
            answer = sent.arrival.message if isinstance(sent.arrival, Receive) else None
            if isinstance(answer, AppendEntriesReply) and answer.success:
                leader = self.state(answer.destination)
                log = self.state(answer.source).log
                if isinstance(leader.role, Leader) and answer.match_index > leader.commit_index:
                    score = max(score, 1 if holds(log, leader.log, answer.match_index) else 2)
        return score


def _votes_short_of_quorum(members: Members, willing: set[NodeId]) -> int:
    """Return how many votes ``willing`` is short of; in a joint configuration, in the worse
    half."""
    halves = filter(None, members.halves)
    return max(
        0,
        max(
            (len(half) // 2 + 1 - len(half & willing) for half in halves), default=MAX_MISSING_VOTES
        ),
    )


def _are_disjoint(first: Members, second: Members) -> bool:
    """Whether the two configurations have quorums without a common server."""
    servers = first.voters | first.outgoing
    sizes = range(1, len(servers) + 1)
    quorums = (frozenset(subset) for size in sizes for subset in combinations(servers, size))
    return any(
        second.is_quorum(second.servers - quorum) and first.is_quorum(quorum) for quorum in quorums
    )
