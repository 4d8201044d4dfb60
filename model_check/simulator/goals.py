"""Steers a simulated cluster towards goals, such as "elect S2" or "commit index 3 with S1".

A fixed list of messages would fit only one implementation. `GoalDriver` instead fires timers, and
delivers whatever two servers send each other until the goal holds. All other messages stay in
flight, so a caller can build scenarios such as Figure 8 of the Raft paper.

Times such as ``since`` are positions in the list of moves.

An election is `start_election`, followed by `ask`, or by `canvass` to leave the votes in flight.
`replicate`, `commit` and `inform` are the goals for logs. All of them build on `exchange`.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import Any

from model_check.simulator.direction import ELECTION_MESSAGES as ELECTION_MESSAGES
from model_check.simulator.run import Run, RunMove, SentMessage, delivery_of, loss_of
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import Stabilized, background_work, never, take_moves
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
    PreVoteReply,
    QuorumCheck,
    Receive,
    RequestTimeout,
    RequestVoteReply,
    Term,
    TimeoutNow,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.observation.extensions.disk import disk_of

MOST_EXCHANGED = 24
"""The maximum number of moves in one exchange: servers may answer each other for ever."""
MOST_TIMEOUTS = 8
"""The maximum number of election timeouts by which a candidate tries to reach a term."""
MOST_HEARTBEATS = 2
"""The maximum number of heartbeats by which a leader tries to reach a goal with one follower."""

LOG_MESSAGES = AppendEntries, AppendEntriesReply, InstallSnapshot
"""The message types of log replication."""
_ELECTION_TRIGGERS = ElectionTimeout, TimeoutNow
"""The event and the message that make a server start an election."""


class RunEnded(Exception):
    """A run cannot go on. The function that takes the moves of a `GoalDriver` raises it."""


def content(sent: SentMessage[Any]) -> object:
    """The message as a `raft_ref` message; if its kind is unknown, the event of its arrival."""
    return sent.arrival.message if isinstance(sent.arrival, Receive) else sent.arrival


def holds(log: Log, other: Log, index: Index) -> bool:
    """Whether ``log`` has the entry of ``other`` at ``index``, as far as snapshots show it."""
    if index < max(log.snapshot_index, other.snapshot_index):
        return index <= log.snapshot_index or holds(log, other, other.snapshot_index)
    return log.term_at(index) == other.term_at(index)


class GoalDriver[MessageT: RoutedMessage]:
    """Takes moves on ``run`` through ``take``. A goal that is out of reach is given up silently.

    The ``slow`` servers complete a write, or apply an entry, only when a goal needs it.
    """

    def __init__(
        self,
        run: Run[MessageT],
        take: Callable[[RunMove[MessageT]], None],
        slow: Collection[NodeId] = (),
    ) -> None:
        self.run: Run[MessageT] = run
        self.slow = slow
        self._take: Callable[[RunMove[MessageT]], None] = take

    @property
    def now(self) -> int:
        """The position of the next move."""
        return len(self.run.moves)

    def state(self, node: NodeId) -> NodeState:
        """The state of a server."""
        return self.run.states[node - 1]

    def leads(self, node: NodeId) -> bool:
        """Whether a server believes that it leads."""
        return isinstance(self.state(node).role, Leader)

    def others(self, node: NodeId) -> list[NodeId]:
        """All servers except ``node``."""
        return [other for other in self.run.nodes if other != node]

    # --- single moves --------------------------------------------------------------------------

    def occur(self, node: NodeId, event: EnvironmentEvent) -> None:
        """Cause an event, if it is possible."""
        for move in self.run.moves_for(node, event):
            self._take(move)
        self._flush_unless_slow(node)

    def can_arrive(self, sent: SentMessage[MessageT]) -> bool:
        """Whether a message can arrive, perhaps again."""
        return self.run.links.is_pending(sent) or sent in self.run.delivered

    def deliver(self, sent: SentMessage[MessageT]) -> None:
        """Deliver a message. On a FIFO link, the messages ahead of it are lost first, or delivered
        if the network loses none."""
        run = self.run
        node = sent.link[1]
        while head := run.links.ahead_of(sent):
            self._take(RunMove(node, None, head, is_loss=run.servers.setup.loss))
        if self.can_arrive(sent):
            self._take(delivery_of(sent))
            self._flush_unless_slow(node)

    def write(self, node: NodeId) -> bool:
        """Complete a write, or else apply a waiting entry. Return whether either was pending."""
        if move := self._next_work(node):
            self._take(move)
        return move is not None

    def _next_work(self, node: NodeId) -> RunMove[MessageT] | None:
        """The next write or apply turn of a server; None if it is idle."""
        return next(self.run.work_left([node]), None)

    def flush(self, node: NodeId) -> Stabilized:
        """Complete a server's writes, and let it apply the entries that wait."""
        work = background_work(self.run, [node])
        return take_moves(self.run, work, limit=MOST_EXCHANGED, take=self._take)

    def _flush_unless_slow(self, node: NodeId) -> None:
        if node not in self.slow:
            self.flush(node)

    def make_room(self, node: NodeId, other: NodeId) -> None:
        """Empty the links between two servers, if they drop new messages when they are full."""
        if self.run.network == "fifo" and self.run.servers.setup.loss:
            for sent in [sent for sent in self.run.pending if {*sent.link} == {node, other}]:
                self._take(loss_of(sent))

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
        """Deliver the messages that two servers have sent each other from move ``since`` on, until
        the goal ``until`` holds. Messages of the types in ``without`` stay in flight.

        Writes stay outstanding as long as possible, so that a later crash can lose them. ``other``
        completes a write only if it owes an answer. Once no message is left, ``node`` completes its
        writes; if it ``is_hasty``, only while a message to ``other`` waits for them.
        """
        moves = self._exchange_moves(node, other, since, without, is_hasty=is_hasty)
        return take_moves(
            self.run, moves, limit=MOST_EXCHANGED, until=until, take=self._take_in_link_order
        )

    def _take_in_link_order(self, move: RunMove[MessageT]) -> None:
        """Take a move; before a delivery, clear the messages ahead of it on its link."""
        if move.sent_message is None:
            self._take(move)
        else:
            self.deliver(move.sent_message)

    def _exchange_moves(
        self, node: NodeId, other: NodeId, since: int, without: tuple[type, ...], *, is_hasty: bool
    ) -> Iterator[RunMove[MessageT]]:
        """Yield the moves of `exchange`."""
        # `asked` is the position of the last delivery if that went to `other`, and otherwise None.
        links = ((node, other), (other, node))
        asked = None
        while True:
            for sent in self.run.links.oldest_first():
                if (
                    sent.origin >= since
                    and sent.link in links
                    and not isinstance(content(sent), without)
                ):
                    asked = self.now if sent.link[1] == other else None
                    yield delivery_of(sent)
            answers = (sent for sent in self.run.pending if sent.link == (other, node))
            # An answer that is still in flight is of an excluded kind, so no write is owed for it.
            if asked is not None and any(sent.origin >= asked for sent in answers):
                return
            is_due = asked is not None or self._has_waiting(other, node)
            work = self._next_work(other) if is_due else None
            if work is None and (not is_hasty or self._has_waiting(node, other)):
                work = self._next_work(node)
            if work is None:
                return
            yield work

    def _has_waiting(self, node: NodeId, receiver: NodeId) -> bool:
        """Whether a message to ``receiver`` waits for a disk write of ``node``."""
        disk = disk_of(self.state(node))
        writes = () if disk is None else disk.writes
        return any(
            message.destination == receiver for write in writes for message in write.messages
        )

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
        """Let a candidate exchange election messages with each voter in turn, ``until`` a goal
        holds.

        With ``is_patient``, each voter first loses contact with its leader. With ``is_hasty``, the
        candidate asks all voters before its own disk write completes.
        """
        since = self._election_start(candidate)
        for turn in range(3):  # pre-votes, votes, and one more for other protocols
            start = self.now
            for voter in voters:
                if until():
                    return
                if is_patient and not turn:
                    self.end_contact(voter)
                self.exchange(candidate, voter, since, until, LOG_MESSAGES, is_hasty=is_hasty)
            if is_hasty and not until():
                self.flush(candidate)
            if self.now == start:
                return

    def start_election(
        self, candidate: NodeId, voters: Sequence[NodeId], term: Term, *, is_patient: bool = True
    ) -> None:
        """Let a server time out until it is a candidate in ``term`` or later. It gets the pre-votes
        that it needs from ``voters``; its requests for votes stay in flight."""

        def has_left(term: Term) -> bool:
            return self.state(candidate).current_term > term

        for _ in range(MOST_TIMEOUTS):
            if self.leads(candidate):
                return
            for voter in voters:
                self.make_room(candidate, voter)
            start = self.now
            before = self.state(candidate).current_term
            self.occur(candidate, ElectionTimeout())
            if not has_left(before):
                self._deliver_old_grants(candidate, PreVoteReply, start, before + 1)
                has_started_election = partial(has_left, before)
                self.gather(
                    candidate, voters, has_started_election, is_patient=is_patient, is_hasty=True
                )
            is_follower = isinstance(self.state(candidate).role, Follower)
            # Stop if the term did not rise, as after a lost pre-vote, or if the goal is reached.
            # From term 1, a candidacy in term 4 takes three timeouts.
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
        self._deliver_old_grants(
            candidate, RequestVoteReply, self._election_start(candidate), state.current_term
        )
        if self.now > start and not self.leads(candidate):
            # A candidate may count its own vote only once that vote is on disk.
            self.flush(candidate)
        self.gather(candidate, voters, partial(self.leads, candidate), is_patient=is_patient)

    def canvass(self, candidate: NodeId, voters: Sequence[NodeId]) -> None:
        """Let ``voters`` answer a candidate. Their votes stay in flight."""
        since = self._election_start(candidate)
        for voter in voters:
            self.end_contact(voter)
            self.exchange(candidate, voter, since, without=(*LOG_MESSAGES, RequestVoteReply))

    def _election_start(self, node: NodeId) -> int:
        """The position of the last move that may have made a server a candidate."""
        for position in reversed(range(self.now)):
            server, event, sent, _ = self.run.moves[position]
            if server == node and isinstance(content(sent) if sent else event, _ELECTION_TRIGGERS):
                return position
        return 0

    def _deliver_old_grants(
        self, node: NodeId, kind: type[RequestVoteReply | PreVoteReply], before: int, term: Term
    ) -> None:
        """Deliver to ``node`` the votes or pre-votes for ``term`` granted ``before`` that move."""
        for sent in [*self.run.pending, *self.run.delivered]:
            reply = content(sent)
            is_grant = isinstance(reply, kind) and reply.vote_granted and reply.term == term
            if is_grant and sent.origin < before and sent.link[1] == node and not self.leads(node):
                self.deliver(sent)

    # --- logs ----------------------------------------------------------------------------------

    def talk(self, leader: NodeId, follower: NodeId, until: Callable[[], bool]) -> None:
        """Let a leader replicate to a follower ``until`` a goal holds, with heartbeats and
        request timeouts if needed."""

        def is_over() -> bool:
            return until() or not self.leads(leader)

        term = self.state(leader).current_term
        current = (
            sent for sent in self.run.pending if getattr(content(sent), "term", None) == term
        )
        # Messages from before the oldest one of this term stay in flight.
        since = next((sent.origin for sent in current), self.now)
        self.exchange(leader, follower, since, is_over, ELECTION_MESSAGES)
        for _ in range(MOST_HEARTBEATS):
            before = self.state(follower)
            if is_over():
                return
            self.make_room(leader, follower)
            self.occur(leader, HeartbeatTimeout())
            self.exchange(leader, follower, since, is_over, ELECTION_MESSAGES)
            for node in (follower, leader) if RequestTimeout in self.run.servers.events else ():
                if not is_over():
                    self.occur(node, RequestTimeout())
                    self.exchange(leader, follower, since, is_over, ELECTION_MESSAGES)
            # Stop if the heartbeat has changed nothing.
            if self.state(follower).persistent == before.persistent:
                return

    def has(self, follower: NodeId, leader: NodeId, index: Index) -> bool:
        """Whether a follower holds the entry of a leader at ``index``."""
        return holds(self.state(follower).log, self.state(leader).log, index)

    def replicate(self, leader: NodeId, follower: NodeId, index: Index) -> None:
        """Let a follower store the entries up to ``index``. Its last answer stays in flight."""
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
