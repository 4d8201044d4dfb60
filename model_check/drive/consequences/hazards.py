"""How near the state of a cluster is to a violated property."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import combinations
from typing import Generic, NamedTuple, cast

from model_check.drive.consequences.monitor import ConsequenceChecker, Vote
from model_check.drive.goals import holds
from model_check.drive.run import Run
from model_check.drive.servers import M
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
from spec.extensions.disk.evidence import disk_of, reported_members

FAR = 3
"""Greater numbers of missing votes are not told apart."""


class Hazards(NamedTuple):
    """An abstraction of a state. In each field, a greater number is nearer to a violation."""

    breaches: int
    """0: no step has broken the rule yet; 1: one has; 2: several have."""
    usurpation: int
    """`FAR` less the votes that a server still needs which lacks a committed entry."""
    conflict: int
    """1: two logs conflict; 2: one conflicts with a committed entry; 3: and has a later term."""
    rivalry: int
    """1: two servers lead or stand; 2: one leader has missed a commit; 3: two lead one term."""
    loose_votes: int
    """1: a crash would free a server of its vote; 2: one is free of it; 3: and has made a leader.
    """
    configurations: int
    """1: servers count by two configurations; 2: by more; 3: two of them have disjoint quorums."""
    unwritten: int
    """1: a crash would lose something; 2: a committed entry."""
    acknowledgements: int
    """1: an acknowledgement is under way; 2: its sender lacks the entry."""
    snapshots: int
    violations: int
    """1: a lesser property is violated already."""

    @property
    def nearness(self) -> int:
        """One number for all."""
        return (
            sum(self) + 2 * bool(self.breaches) + 4 * (self.usurpation == FAR or self.rivalry == 3)
        )


def durable(state: NodeState) -> PersistentState:
    """The state that a crash would leave."""
    disk = disk_of(state)
    return state.persistent if disk is None else disk.durable


def _conflicts(log: Log, other: Log, until: Index) -> bool:
    index = min(log.last_index, other.last_index, until)
    is_shown = index >= max(log.snapshot_index, other.snapshot_index)
    return is_shown and log.term_at(index) != other.term_at(index)


def _position(log: Log) -> tuple[int, int]:
    return log.last_term, log.last_index


class Outlook(Generic[M]):
    """The possible next moves of the servers of ``run``, if they obeyed the rules from now on."""

    def __init__(self, run: Run[M]) -> None:
        self._run: Run[M] = run
        self.judge = cast(ConsequenceChecker, run.judge)
        self._everyone = Members.all_voting(run.nodes)
        self._is_on_apply = "members_on_apply" in run.servers.checks.checker.features

    def state(self, node: NodeId) -> NodeState:
        """The state of a server."""
        return self._run.states[node - 1]

    def members(self, node: NodeId) -> Members:
        """The members by which a server counts."""
        state = self.state(node)
        index = state.commit_index if self._is_on_apply else state.log.last_index
        return reported_members(state) or state.log.members_at(index) or self._everyone

    def leaders(self) -> list[NodeId]:
        """The servers that believe that they lead, the one of the latest term last."""
        leading = (each for each in self._run.nodes if isinstance(self.state(each).role, Leader))
        return sorted(leading, key=lambda each: self.state(each).current_term)

    def candidates(self) -> list[NodeId]:
        """The servers that stand for election."""
        roles = ((each, self.state(each).role) for each in self._run.nodes)
        return [each for each, role in roles if not isinstance(role, Leader | Follower)]

    def loose_votes(self, *, after_crash: bool) -> list[Vote]:
        """The votes whose voters could vote again in the same term."""
        loose = []
        for vote in sorted(self.judge.votes):
            state = self.state(vote.voter)
            kept = durable(state) if after_crash else state.persistent
            if (kept.current_term, kept.voted_for is not None) <= (vote.term, False):
                loose.append(vote)
        return loose

    def lacks(self, log: Log) -> bool:
        """Whether ``log`` lacks a committed entry."""
        committed = self.judge.committed
        return not holds(log, committed.log, committed.last)

    def would_vote(self, voter: NodeId, log: Log) -> bool:
        """Whether a candidate with ``log`` is up to date for ``voter``, perhaps after a crash."""
        state = self.state(voter)
        return _position(log) >= min(_position(state.log), _position(durable(state).log))

    def usurpers(self) -> dict[NodeId, int]:
        """The servers that lack a committed entry, at least after a crash, each with the number of
        votes that it could not get. Votes that are under way count."""
        missing = {}
        for node in self._run.nodes:
            state = self.state(node)
            log = state.log if self.lacks(state.log) else durable(state).log
            if self.lacks(log):
                willing = {each for each in self._run.nodes if self.would_vote(each, log)}
                missing[node] = _missing(self.members(node), {node, *willing, *self._granted(node)})
        return missing

    def _granted(self, node: NodeId) -> Iterable[NodeId]:
        """The voters whose votes are under way, for a term in which ``node`` could still stand."""
        term = max(durable(self.state(node)).current_term - 1, self.judge.committed.term)
        for each in self._run.pending:
            reply = each.arrival.message if isinstance(each.arrival, Receive) else None
            is_vote = isinstance(reply, RequestVoteReply) and reply.vote_granted
            if is_vote and reply and reply.destination == node and reply.term > term:
                yield reply.source

    def hazards(self) -> Hazards:
        """The abstraction of the state."""
        states = self._run.states
        return Hazards(
            breaches=min(self.judge.breaches, 2),
            usurpation=FAR - min([FAR, *self.usurpers().values()]),
            conflict=self._conflict(),
            rivalry=self._rivalry(),
            loose_votes=self._loose_votes(),
            configurations=self._configurations(),
            unwritten=max(map(self._unwritten, states)),
            acknowledgements=self._acknowledgements(),
            snapshots=any(each.log.snapshot_index for each in states),
            violations=min(self.judge.violations, 1),
        )

    def _conflict(self) -> int:
        logs, (last, committed, _) = [each.log for each in self._run.states], self.judge.committed
        if wrong := [each for each in logs if _conflicts(each, committed, last)]:
            return 2 + any(each.last_term > (committed.term_at(last) or 0) for each in wrong)
        return any(_conflicts(one, two, one.last_index) for one, two in combinations(logs, 2))

    def _rivalry(self) -> int:
        terms = [self.state(each).current_term for each in self.leaders()]
        if len({*terms}) < len(terms):
            return 3
        if len(terms) > 1 and self.judge.committed.term > terms[0]:
            return 2
        return len(terms) + len(self.candidates()) > 1

    def _loose_votes(self) -> int:
        if loose := self.loose_votes(after_crash=False):
            return 2 + any(self.judge.leaders.get(it.term) == it.candidate for it in loose)
        return bool(self.loose_votes(after_crash=True))

    def _configurations(self) -> int:
        distinct = {(it := self.members(node)).halves: it for node in self._run.nodes}.values()
        if any(_are_disjoint(*pair) for pair in combinations(distinct, 2)):
            return 3
        return min(len(distinct), 3) - 1

    def _unwritten(self, state: NodeState) -> int:
        disk = disk_of(state)
        if disk is None or not disk.writes:
            return 0
        return 1 + (self.lacks(disk.durable.log) and not self.lacks(state.log))

    def _acknowledgements(self) -> int:
        found = 0
        for each in self._run.pending:
            answer = each.arrival.message if isinstance(each.arrival, Receive) else None
            if isinstance(answer, AppendEntriesReply) and answer.success:
                leader, log = self.state(answer.destination), self.state(answer.source).log
                if isinstance(leader.role, Leader) and answer.match_index > leader.commit_index:
                    found = max(found, 2 - holds(log, leader.log, answer.match_index))
        return found


def _missing(members: Members, willing: set[NodeId]) -> int:
    """How many more servers a quorum needs."""
    halves = filter(None, members.halves)
    return max(0, max((len(it) // 2 + 1 - len(it & willing) for it in halves), default=FAR))


def _are_disjoint(one: Members, other: Members) -> bool:
    """Whether some quorum of ``one`` leaves a quorum of ``other``."""
    servers = one.voters | one.outgoing
    sizes = range(1, len(servers) + 1)
    quorums = (frozenset(some) for size in sizes for some in combinations(servers, size))
    return any(other.is_quorum(other.servers - each) and one.is_quorum(each) for each in quorums)
