"""The actions on an implementation for each action of a run of the core.

An implementation does not send the same messages as the core: it may batch entries, send heartbeats
at other times, or begin a term with an entry of its own. So the delivery of a message becomes the
delivery of the most similar message that the implementation has in flight. If there is none, the
delivery is skipped.

An implementation may also send messages of kinds that Figure 2 does not have, and send the wanted
message only after these have arrived. With pre-votes, for example, a server asks for votes only
after its question whether it would win has been answered. So messages of unknown kinds are
delivered first where the wanted message may depend on them:

- If a message to be delivered is not in flight, those between its sender and its receiver, until it
  is in flight.
- After an election timeout, those between that server and all others, until it asks for votes.
  Otherwise its term would not rise as it does in the run of the core.
- After a command or read at a non-leader, the messages that it has caused: it may be forwarded.

In a run of Figure 2, pre-votes count among these messages. And a server with a leader would ignore
the candidates of such a run, so its timers end that contact first. A run of a core that has these
features itself is played *literally*, without either.

A snapshot may take other steps than in the core, too; see `catch_up`. Before a server times out,
the leases expire that depend on it.

Runs of the core say nothing about asynchronous disks. A *fast* disk completes its writes after each
action, so that the servers follow the core most closely. A *slow* one completes them only when a
message is wanted that has not left yet, so that writes pile up, and crashes lose them. A
thread that applies is as fast as the disk; a slow one takes its turns only at the end of the run.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.oracle.adapter.schedule import ForeignAction, local_event
from model_check.oracle.play.catch_up import catch_up
from model_check.oracle.play.live_run import LiveRun
from model_check.oracle.play.similarity import Similarity, most_similar, shifted
from model_check.oracle.play.terms import TermMap
from model_check.oracle.wire.messages import (
    FIGURE_2_KINDS,
    MESSAGE_TYPES,
    ForeignMessage,
    understood,
)
from model_check.raft.system import RaftAction
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    Follower,
    HeartbeatTimeout,
    InstallSnapshot,
    Leader,
    LeaseExpired,
    Message,
    NodeId,
    PreVote,
    QuorumCheck,
    ReadIndex,
    ReadIndexReply,
    ReadRequest,
    Receive,
    RequestVote,
    Term,
)
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.tracing import kind_name

MOST_UNKNOWN = 4
"""How many messages of unknown kinds are delivered at most to get the wanted one, times the number
of servers: a request to every other server and its answer, twice."""
MOST_REFUSALS = 8
"""How many refusals by a follower a leader is made to answer at most, until the follower
acknowledges its entries."""


class Translation:
    """Translates the actions of a run of the core for one run on an implementation.

    Each method yields actions that depend on the effects of those before, so each action must be
    taken before the next one is asked for.
    """

    def __init__(
        self, run: LiveRun, first_term: Term, *, slow_disks: bool = False, is_literal: bool = False
    ) -> None:
        """``first_term`` is the term in which the implementation starts; the core starts in 0."""
        self._run = run
        self._first_term = first_term
        self._first_index = run.servers.initial(1).log.last_index
        self._terms = TermMap()
        self._slow_disks = slow_disks
        self._is_literal = is_literal

    def actions_for(self, action: RaftAction) -> Iterator[ForeignAction]:
        """The actions that correspond to ``action``, each followed by the writes that are due."""
        if isinstance(action, Deliver):
            self._terms.note_delivery(action.message)
        if not isinstance(action, Occur):
            action = type(action)(self._terms.translated(action.message))
        if self._first_index and not isinstance(action, Occur):
            action = type(action)(shifted(action.message, self._first_index))
        for each in self._events_for(action):
            yield from self._run.expiries(each)
            yield each
            happened = local_event(each)
            if happened is not None:
                yield from self._run.writes(happened[0], partial(self._may_wait, happened[0]))
                if not self._slow_disks:
                    yield from self._run.apply_turns(happened[0])

    def _may_wait(self, node: NodeId) -> bool:
        """Whether the writes of a server can be left until one of its messages is wanted."""
        waiting = self._run.nodes[node - 1].waiting
        return self._slow_disks and all(each.kind in FIGURE_2_KINDS for each in waiting)

    def _until_released(self, wanted: Message) -> Iterator[ForeignAction]:
        """Writes of the sender, until no better message than those in flight can wait for them."""

        def has_left() -> bool:
            found = self._most_similar(wanted)
            waiting = self._run.nodes[wanted.source - 1].waiting
            held = most_similar(wanted, waiting, self._first_term)
            if found is None or not _has_same_effect(found):
                return False
            return held is None or held[1] < found[1]

        return self._run.writes(wanted.source, has_left)

    def _events_for(self, action: RaftAction) -> Iterator[ForeignAction]:
        match action:
            case Occur(node, event):
                assert not isinstance(event, Receive), "a message arrives by a delivery"
                unsupported = self._run.servers.unsupported(event)
                if unsupported is not None:
                    self._run.coverage.unsupported[unsupported] += 1
                    return
                yield from self._occurrences(node, event)
            case Deliver(InstallSnapshot() as snapshot):
                self._run.coverage.deliveries += 1
                start = len(self._run.moments)
                yield from self._until_released(snapshot)
                yield from catch_up(self._run, snapshot, self._first_term)
                if len(self._run.moments) == start:
                    self._skip(snapshot)
            case Deliver(ReadIndex() | ReadIndexReply() as wanted) if self._has_own_kinds(wanted):
                link = wanted.source, wanted.destination
                yield from self._unknown_until(
                    lambda: False,
                    lambda each, _: (
                        (each.source, each.destination) == link and not understood(each)
                    ),
                )
            case Deliver(message):
                yield from self._deliveries(message)
            case Lose(message):
                found = self._most_similar(message)
                if found is not None:
                    yield Lose(found[0])
                else:
                    self._run.coverage.left_out += 1

    def _occurrences(self, node: NodeId, event: EnvironmentEvent) -> Iterator[ForeignAction]:
        """The event with the numbers of the implementation, and what must follow it."""
        start, before = len(self._run.moments), self._run.nodes[node - 1]
        match event:
            case Compact(index):
                yield from self._compaction(node, index)
            case ReadRequest():
                yield Occur(node, ReadRequest(before.reads.free_id()))
                if not self._leads(node):
                    yield from self._unknown_until(
                        lambda: False, lambda each, sent: sent > start and not understood(each)
                    )
            case LeaseExpired(number):
                yield Occur(node, LeaseExpired(min(number, before.reads.round)))
            case _:
                yield Occur(node, event)
        if isinstance(event, ElectionTimeout):
            states = before, self._run.nodes[node - 1]
            self._terms.note_timeout(node, *(it.current_term - self._first_term for it in states))
            yield from self._until_votes_requested(node, start)
        if isinstance(event, ClientRequest) and not self._leads(node):
            yield from self._unknown_until(lambda: False, lambda _, sent: sent == start + 1)

    def _has_own_kinds(self, wanted: Message) -> bool:
        """Whether the implementation has sent nothing of this kind, but may have kinds for it."""
        sent = self._run.coverage.sent
        return kind_name(type(wanted)) not in sent and not sent.keys() <= MESSAGE_TYPES.keys()

    def _compaction(self, node: NodeId, index: int) -> Iterator[ForeignAction]:
        """A compaction up to the core's ``index``, counted from the initial log."""
        log = self._run.nodes[node - 1].log
        index = min(index + self._first_index, log.last_index)
        yield Occur(node, Compact(index))

    def _skip(self, wanted: Message) -> None:
        coverage = self._run.coverage
        coverage.left_out += 1
        coverage.deliveries_left_out += 1
        was_sent = most_similar(wanted, self._run.sent, self._first_term) is not None
        coverage.deliveries_gone += was_sent

    def _deliveries(self, wanted: Message) -> Iterator[ForeignAction]:
        """The delivery of the most similar message, after what may cause its sender to send it."""
        self._run.coverage.deliveries += 1
        yield from self._until_released(wanted)
        found = self._most_similar(wanted)
        if not _has_same_effect(found):
            if isinstance(wanted, AppendEntries):
                yield Occur(wanted.source, HeartbeatTimeout())
                yield from self._until_released(wanted)
            ends = {wanted.source, wanted.destination}
            yield from self._unknown_until(
                lambda: _has_same_effect(self._most_similar(wanted)),
                lambda message, _: {message.source, message.destination} == ends,
            )
            if isinstance(wanted, AppendEntriesReply) and wanted.match_index:
                yield from self._until_acknowledged(wanted)
            found = self._most_similar(wanted)
        if found is not None:
            yield from self._delivery(found[0])
        else:
            self._skip(wanted)

    def _delivery(self, message: ForeignMessage) -> Iterator[ForeignAction]:
        yield from self._run.before_delivery(message)
        request = understood(message)
        if isinstance(request, RequestVote | PreVote) and not self._is_literal:
            yield from self._end_contact(request.destination, request.term)
        yield Deliver(message)

    def _end_contact(self, node: NodeId, term: Term) -> Iterator[ForeignAction]:
        """The timers after which a server listens to a candidate for ``term``, if it has them."""
        state, supported = self._run.nodes[node - 1], self._run.servers.supported
        if state.current_term >= term:
            return
        if isinstance(state.role, Follower):
            yield from (Occur(node, each) for each in supported([ContactLost()]))
        for check in supported([QuorumCheck()] * 2):  # the first may still find a quorum
            if self._leads(node):
                yield Occur(node, check)

    def _leads(self, node: NodeId) -> bool:
        return isinstance(self._run.nodes[node - 1].role, Leader)

    def _until_acknowledged(self, wanted: AppendEntriesReply) -> Iterator[ForeignAction]:
        """The delivery of refusals and of the leader's next attempts, until entries are
        acknowledged.

        A leader that begins its term with an entry of its own is refused once more than the core's.
        """
        refusal = replace(wanted, success=False, match_index=0)
        for _ in range(MOST_REFUSALS):
            found = self._most_similar(refusal)
            if (
                found is None
                or not _has_same_effect(found)
                or _has_same_effect(self._most_similar(wanted))
            ):
                return
            yield from self._run.before_delivery(found[0])
            start = len(self._run.moments)
            yield Deliver(found[0])
            yield from self._run.writes(wanted.destination)
            requests = [
                each
                for each in self._run.sent_since(start)
                if (each.kind, each.destination) == ("AppendEntries", wanted.source)
            ]
            if not requests or requests[-1] not in self._run.in_flight(wanted.destination):
                return
            yield from self._delivery(requests[-1])
            yield from self._until_released(wanted)

    def _until_votes_requested(self, candidate: NodeId, start: int) -> Iterator[ForeignAction]:
        """The delivery of messages that an election timeout caused, until the server asks for
        votes.

        There are none if it asks for votes at once. ``start`` actions came before the timeout.
        """

        def has_requested() -> bool:
            return any(
                message.kind == "RequestVote" and message.source == candidate
                for message in self._run.sent_since(start)
            )

        return self._unknown_until(
            has_requested,
            lambda message, sent: (
                sent > start and candidate in (message.source, message.destination)
            ),
        )

    def _unknown_until(
        self, is_done: Callable[[], bool], is_wanted: Callable[[ForeignMessage, int], bool]
    ) -> Iterator[ForeignAction]:
        """The delivery of messages of unknown kinds that ``is_wanted`` selects, until ``is_done``.

        The oldest comes first, and each is delivered at most once. ``is_wanted`` also gets the
        number of actions before the message was sent. Servers may answer each other for ever, so
        the number of deliveries is limited.
        """
        unknown = self._run.unknown
        for _ in range(MOST_UNKNOWN * self._run.servers.count):
            if not unknown or is_done():
                return
            message = next(
                (
                    each
                    for each, sent in unknown.items()
                    if is_wanted(each, sent)
                    and each in self._run.in_flight(each.source)
                    and not (self._is_literal and understood(each))
                ),
                None,
            )
            if message is None:
                return
            yield from self._delivery(message)
            unknown.pop(message, None)

    def _most_similar(self, wanted: Message) -> tuple[ForeignMessage, Similarity] | None:
        return most_similar(wanted, self._run.in_flight(wanted.source), self._first_term)


def _has_same_effect(found: tuple[ForeignMessage, Similarity] | None) -> bool:
    """Whether a message was found that grants, refuses or carries entries like the wanted one."""
    return found is not None and found[1][0]
