"""Pursuing goals on the servers of a run, with whatever messages they send."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import Any, Generic

from model_check.drive.run import Run, RunMove, SentMessage
from model_check.drive.servers import M
from model_check.drive.stabilize import Stabilized, background_work, never, take_moves
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ContactLost,
    ElectionTimeout,
    Follower,
    HeartbeatTimeout,
    Index,
    InstallSnapshot,
    Leader,
    Log,
    NodeId,
    NodeState,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    Receive,
    RequestVote,
    RequestVoteReply,
    Term,
    TimeoutNow,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.disk.evidence import disk_of

MOST_EXCHANGED = 24
"""The most steps of one exchange: servers may answer each other for ever."""
MOST_TIMEOUTS = 8
MOST_HEARTBEATS = 2

OF_ELECTIONS = RequestVote, RequestVoteReply, PreVote, PreVoteReply
OF_LOGS = AppendEntries, AppendEntriesReply, InstallSnapshot
_STARTS = ElectionTimeout, TimeoutNow


class RunEnded(Exception):
    """A run cannot go on. The function that takes the moves of a `GoalDriver` raises it."""


def content(sending: SentMessage[Any]) -> object:
    """A message in the types of the core; of an unknown kind, its arrival."""
    return sending.arrival.message if isinstance(sending.arrival, Receive) else sending.arrival


def holds(log: Log, other: Log, index: Index) -> bool:
    """Whether ``log`` has the entry of ``other`` at ``index``, as far as snapshots show it."""
    if index < max(log.snapshot_index, other.snapshot_index):
        return index <= log.snapshot_index or holds(log, other, other.snapshot_index)
    return log.term_at(index) == other.term_at(index)


class GoalDriver(Generic[M]):
    """Takes moves on ``run`` through ``take``. A goal that is out of reach is given up silently.

    The ``slow`` servers complete a write, or apply an entry, only when a goal needs it.
    """

    def __init__(
        self, run: Run[M], take: Callable[[RunMove[M]], None], slow: Collection[NodeId] = ()
    ) -> None:
        self.run: Run[M] = run
        self.slow = slow
        self._take: Callable[[RunMove[M]], None] = take

    @property
    def now(self) -> int:
        """The place of the next move."""
        return len(self.run.moves)

    def state(self, node: NodeId) -> NodeState:
        """The state of a server."""
        return self.run.states[node - 1]

    def leads(self, node: NodeId) -> bool:
        """Whether a server believes that it leads."""
        return isinstance(self.state(node).role, Leader)

    def others(self, node: NodeId) -> list[NodeId]:
        """All servers but one."""
        return [each for each in self.run.nodes if each != node]

    # --- single moves --------------------------------------------------------------------------

    def occur(self, node: NodeId, event: EnvironmentEvent) -> None:
        """Cause an event, if it is possible."""
        for move in self.run.moves_for(node, event):
            self._take(move)
        self._flush_unless_slow(node)

    def is_under_way(self, sending: SentMessage[M]) -> bool:
        """Whether a message can arrive, perhaps again."""
        return self.run.links.is_pending(sending) or sending in self.run.delivered

    def deliver(self, sending: SentMessage[M]) -> None:
        """Deliver a message. On a link that keeps the order, those before it are lost, or else
        delivered."""
        run, node = self.run, sending.link[1]
        while head := run.links.ahead_of(sending):
            self._take(RunMove(node, None, head, is_loss=run.servers.setup.loss))
        if self.is_under_way(sending):
            self._take(RunMove(node, None, sending))
            self._flush_unless_slow(node)

    def write(self, node: NodeId) -> bool:
        """Complete a write, or else apply an entry that waits. Returns whether there was one."""
        if move := self._work(node):
            self._take(move)
        return move is not None

    def _work(self, node: NodeId) -> RunMove[M] | None:
        return next(self.run.work_left([node]), None)

    def flush(self, node: NodeId) -> Stabilized:
        """Complete all writes."""
        work = background_work(self.run, [node])
        return take_moves(self.run, work, limit=MOST_EXCHANGED, take=self._take)

    def _flush_unless_slow(self, node: NodeId) -> None:
        if node not in self.slow:
            self.flush(node)

    def make_room(self, node: NodeId, other: NodeId) -> None:
        """Empty the links between two servers, if they drop new messages when they are full."""
        if self.run.network == "fifo" and self.run.servers.setup.loss:
            for each in [it for it in self.run.pending if {*it.link} == {node, other}]:
                self._take(RunMove(each.link[1], None, each, is_loss=True))

    def exchange(
        self,
        node: NodeId,
        other: NodeId,
        since: int,
        until: Callable[[], bool] = never,
        without: tuple[type, ...] = (),
        *,
        is_hasty: bool = False,
    ) -> Stabilized:
        """Deliver what two servers have sent each other ``since`` that move, ``until`` a goal is
        reached, ``without`` the messages of some kinds.

        A write is completed only if a message waits for it, or else if ``node`` has had all answers
        and is not ``hasty``.
        """
        moves = self._exchanged(node, other, since, without, is_hasty=is_hasty)
        return take_moves(self.run, moves, limit=MOST_EXCHANGED, until=until, take=self._force)

    def _force(self, move: RunMove[M]) -> None:
        if move.sending is None:
            self._take(move)
        else:
            self.deliver(move.sending)

    def _exchanged(
        self, node: NodeId, other: NodeId, since: int, without: tuple[type, ...], *, is_hasty: bool
    ) -> Iterator[RunMove[M]]:
        links, asked = ((node, other), (other, node)), None
        while True:
            for it in self.run.links.oldest_first():
                if it.origin >= since and it.link in links and not isinstance(content(it), without):
                    asked = self.now if it.link[1] == other else None
                    yield RunMove(it.link[1], None, it)
            answers = (it for it in self.run.pending if it.link == (other, node))
            if asked is not None and any(each.origin >= asked for each in answers):
                return
            is_due = asked is not None or self._has_waiting(other, node)
            work = self._work(other) if is_due else None
            if work is None and (not is_hasty or self._has_waiting(node, other)):
                work = self._work(node)
            if work is None:
                return
            yield work

    def _has_waiting(self, node: NodeId, receiver: NodeId) -> bool:
        disk = disk_of(self.state(node))
        writes = () if disk is None else disk.writes
        return any(each.destination == receiver for write in writes for each in write.messages)

    # --- elections -----------------------------------------------------------------------------

    def end_contact(self, node: NodeId) -> None:
        """Fire the timers after which a server listens to candidates."""
        if isinstance(self.state(node).role, Follower):
            self.occur(node, ContactLost())
        for _ in range(2):  # the first check may still find a quorum
            if self.leads(node):
                self.occur(node, QuorumCheck())

    def gather(
        self,
        candidate: NodeId,
        voters: Sequence[NodeId],
        until: Callable[[], bool],
        *,
        is_patient: bool = True,
        is_hasty: bool = False,
    ) -> None:
        """Let a candidate ask one voter after the other. If it ``is_patient``, they have lost
        their leader by then. If it ``is_hasty``, it asks all before it waits for its disk."""
        since = self._stood(candidate)
        for turn in range(3):  # pre-votes, votes, and one more for other protocols
            start = self.now
            for voter in voters:
                if until():
                    return
                if is_patient and not turn:
                    self.end_contact(voter)
                self.exchange(candidate, voter, since, until, OF_LOGS, is_hasty=is_hasty)
            if is_hasty and not until():
                self.flush(candidate)
            if self.now == start:
                return

    def stand(
        self, candidate: NodeId, voters: Sequence[NodeId], term: Term, *, is_patient: bool = True
    ) -> None:
        """Let a server time out until it stands in ``term`` or a later one. It gets the pre-votes
        that it needs from ``voters``; its requests for votes stay under way."""

        def has_left(term: Term) -> bool:
            return self.state(candidate).current_term > term

        for _ in range(MOST_TIMEOUTS):
            if self.leads(candidate):
                return
            for voter in voters:
                self.make_room(candidate, voter)
            start, before = self.now, self.state(candidate).current_term
            self.occur(candidate, ElectionTimeout())
            if not has_left(before):
                self._count_old(candidate, PreVoteReply, start, before + 1)
                is_standing = partial(has_left, before)
                self.gather(candidate, voters, is_standing, is_patient=is_patient, is_hasty=True)
            is_follower = isinstance(self.state(candidate).role, Follower)
            if not has_left(before) or (has_left(term - 1) and not is_follower):
                return

    def ask(
        self,
        candidate: NodeId,
        voters: Sequence[NodeId],
        *,
        is_patient: bool = True,
    ) -> None:
        """Let a candidate ask ``voters`` until it leads. It also gets the votes of an earlier
        candidacy in the same term."""
        state = self.state(candidate)
        if isinstance(state.role, Follower):
            return
        start = self.now
        self._count_old(candidate, RequestVoteReply, self._stood(candidate), state.current_term)
        if self.now > start and not self.leads(candidate):
            self.flush(candidate)  # its own vote may count only then
        self.gather(candidate, voters, partial(self.leads, candidate), is_patient=is_patient)

    def canvass(self, candidate: NodeId, voters: Sequence[NodeId]) -> None:
        """Let ``voters`` answer a candidate. Their votes stay under way."""
        since = self._stood(candidate)
        for voter in voters:
            self.end_contact(voter)
            self.exchange(candidate, voter, since, without=(*OF_LOGS, RequestVoteReply))

    def _stood(self, node: NodeId) -> int:
        """The place of the last move that may have made a server a candidate."""
        for place in reversed(range(self.now)):
            at, event, sending, _ = self.run.moves[place]
            if at == node and isinstance(content(sending) if sending else event, _STARTS):
                return place
        return 0

    def _count_old(
        self, node: NodeId, kind: type[RequestVoteReply | PreVoteReply], before: int, term: Term
    ) -> None:
        """Deliver the grants for ``term`` that were sent ``before`` that move."""
        for each in [*self.run.pending, *self.run.delivered]:
            reply = content(each)
            is_grant = isinstance(reply, kind) and reply.vote_granted and reply.term == term
            if is_grant and each.origin < before and each.link[1] == node and not self.leads(node):
                self.deliver(each)

    # --- logs ----------------------------------------------------------------------------------

    def talk(self, leader: NodeId, follower: NodeId, until: Callable[[], bool]) -> None:
        """Let a leader and a follower exchange messages, with heartbeats if need be."""

        def is_over() -> bool:
            return until() or not self.leads(leader)

        term = self.state(leader).current_term
        current = (it for it in self.run.pending if getattr(content(it), "term", None) == term)
        since = next((each.origin for each in current), self.now)
        self.exchange(leader, follower, since, is_over, OF_ELECTIONS)
        for _ in range(MOST_HEARTBEATS):
            before = self.state(follower)
            if is_over():
                return
            self.make_room(leader, follower)
            self.occur(leader, HeartbeatTimeout())
            self.exchange(leader, follower, since, is_over, OF_ELECTIONS)
            if self.state(follower).persistent == before.persistent:
                return

    def has(self, follower: NodeId, leader: NodeId, index: Index) -> bool:
        """Whether a follower holds the entry of a leader at ``index``."""
        return holds(self.state(follower).log, self.state(leader).log, index)

    def replicate(self, leader: NodeId, follower: NodeId, index: Index) -> None:
        """Let a follower store the entries up to ``index``. Its last answer stays under way."""
        self.talk(leader, follower, lambda: self.has(follower, leader, index))

    def commit(self, leader: NodeId, followers: Sequence[NodeId], index: Index) -> None:
        """Let a leader turn to one follower after the other, until it has committed ``index``."""

        def is_committed() -> bool:
            return self.state(leader).commit_index >= index

        for follower in followers:
            if is_committed() or not self.leads(leader):
                return
            self.talk(leader, follower, is_committed)

    def inform(self, leader: NodeId, follower: NodeId, index: Index) -> None:
        """Let a follower learn that the entries up to ``index`` are committed."""
        self.talk(leader, follower, lambda: self.state(follower).commit_index >= index)
