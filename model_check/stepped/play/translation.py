"""Translates each action of a run of the core, raft-ref's own Raft, into actions on another Raft.

An implementation does not send the same messages as the core: it may batch entries, send heartbeats
at other times, or begin a term with an entry of its own. So `Translation.take` turns the delivery
of the core's *wanted* message into that of the most similar message in flight (`_deliveries`). If
none has the same effect, it first prompts the sender, as with a heartbeat. If there is still no
message of that kind, the delivery is skipped.

An implementation may also send messages of kinds that Figure 2 does not have, and send the wanted
message only after these have arrived. With pre-votes, for example, a server asks for votes only
after a majority has granted its pre-vote. So messages of unknown kinds are
delivered first where the wanted message may depend on them:

- If the wanted message is not in flight: the messages between its sender and its receiver.
- After an election timeout: the messages between that server and all others, until it asks for
  votes. Otherwise its term would not rise as it does in the run of the core.
- After a command or read at a non-leader: the messages that it has caused, which may forward it.

In a run of Figure 2, pre-votes count among these messages. And a server with a leader would ignore
the candidates of such a run, so its timers end that contact first. A run of a core that has these
features itself is played *literally*, without either.

A snapshot may take other steps than in the core, too: a leader may need more refusals before it
sends one, or send it in chunks. Before a server times out, the leases expire that depend on it.

If followers pull, a leader sends entries only after a fetch; see
`model_check.stepped.play.pulling`.

Runs of the core say nothing about asynchronous disks. A *fast* disk completes its writes after each
action, so that the servers follow the core most closely. A *slow* one completes them only when a
message is wanted that has not left yet, so that writes pile up, and crashes lose them. A
thread that applies is as fast as the disk; a slow one takes its turns only at the end of the run.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from operator import attrgetter

from model_check.encoding.messages import ADAPTER_TYPES, AdapterMessage, understood
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.raft.system import RaftAction
from model_check.simulator.run import delivery_of
from model_check.simulator.stabilize import never, take_moves
from model_check.stepped.play.pulling import fetch_until_sent, has_pulled
from model_check.stepped.play.recording import SCRIPTED_KINDS, AdapterMove, RecordingDriver
from model_check.stepped.play.similarity import Similarity, most_similar, shifted
from model_check.stepped.play.terms import TermMap
from model_check.stepped.protocol.observed import ObservedState
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    InstallSnapshot,
    Log,
    Message,
    NodeId,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    ReadRequest,
    Receive,
    RequestTimeout,
    RequestVote,
)
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.tracing import kind_name
from spec.observation.extensions.disk import holds_base

MOST_UNKNOWN = 4
"""The most messages of unknown kinds to deliver per server, to get the wanted message: a request
and its reply, twice."""
MOST_TURNS = 16
"""The most rounds of messages between a leader and a follower; the snapshot may never come."""
MOST_REFUSALS = 8
"""The most refusals to deliver to a leader, until the follower acknowledges its entries."""


class Translation:
    """Takes the actions of a run of the core in one run of an implementation."""

    def __init__(self, driver: RecordingDriver, *, is_literal: bool = False) -> None:
        self._driver = driver
        self._first_term = max(state.current_term for state in driver.run.states)
        self._first_index = driver.state(1).log.last_index
        """With `_first_term`, the offsets from the core's indexes and terms, which start at 0."""
        self._terms = TermMap()
        self._is_literal = is_literal

    def take(self, action: RaftAction) -> None:
        """Take the moves that correspond to ``action``."""
        if isinstance(action, Deliver):
            self._terms.note_delivery(action.message)
        if not isinstance(action, Occur):
            action = type(action)(self._terms.translated(action.message))
        if self._first_index and not isinstance(action, Occur):
            action = type(action)(shifted(action.message, self._first_index))
        self._take_renumbered(action)

    def _until_released(self, wanted: Message) -> None:
        """Complete the sender's writes, while they may hold back a message more like ``wanted``."""

        def has_left(state: ObservedState) -> bool:
            found = self._most_similar(wanted)
            # Each is a message and its similarity: one that has left, and one that waits for a
            # write.
            held = most_similar(wanted, state.waiting, self._first_term)
            if found is None or not _has_same_effect(found):
                return False
            return may_wait(state) and (held is None or held[1] < found[1])

        self._driver.complete_writes(wanted.source, has_left)

    def _take_renumbered(self, action: RaftAction) -> None:
        match action:
            case Occur(node, event):
                assert not isinstance(event, Receive), "a message arrives by a delivery"
                unsupported = self._driver.unsupported(event)
                if unsupported is not None:
                    self._driver.coverage.unsupported[unsupported] += 1
                    return
                self._occurrences(node, event)
            case Deliver(InstallSnapshot() as snapshot):
                self._driver.coverage.deliveries += 1
                start = self._driver.now
                self._until_released(snapshot)
                self._until_fetched(snapshot)
                self._snapshot(snapshot)
                if self._driver.now == start:
                    self._skip(snapshot)
            # The implementation forwards reads in messages of its own, so deliver those instead.
            case Deliver(ReadIndex() | ReadIndexReply() as wanted) if self._has_own_kinds(wanted):
                link = wanted.source, wanted.destination
                self._unknown_until(
                    never,
                    lambda message, _: (
                        (message.source, message.destination) == link and not understood(message)
                    ),
                )
            case Deliver(message):
                self._deliveries(message)
            case Lose(message):
                found = self._most_similar(message)
                if found is None:
                    self._driver.coverage.left_out += 1
                elif loss := self._driver.move_of(Lose(found[0])):
                    self._driver.take(loss)

    def _occurrences(self, node: NodeId, event: EnvironmentEvent) -> None:
        """Cause ``event`` with the implementation's indexes, and deliver what must follow it."""
        start = self._driver.now
        before = self._driver.state(node)
        if isinstance(event, Compact):
            event = Compact(event.index + self._first_index)
        self._driver.occur(node, event)
        # A non-leader may forward a read or a command. ``sent`` is the number of the move that has
        # sent a message, and `understood` is None for a kind that the rules cannot read.
        if isinstance(event, ReadRequest) and not self._driver.leads(node):
            self._unknown_until(
                never, lambda message, sent: sent > start and not understood(message)
            )
        if isinstance(event, ElectionTimeout):
            self._until_votes_requested(node, start)
            states = before, self._driver.state(node)
            self._terms.note_timeout(
                node, *(state.current_term - self._first_term for state in states)
            )
        if isinstance(event, ClientRequest) and not self._driver.leads(node):
            self._unknown_until(never, lambda _, sent: sent == start + 1)

    def _has_own_kinds(self, wanted: Message) -> bool:
        """Whether the implementation has never sent this kind, but has sent kinds of its own."""
        sent = self._driver.coverage.sent
        return kind_name(type(wanted)) not in sent and not sent.keys() <= ADAPTER_TYPES.keys()

    def _snapshot(self, wanted: InstallSnapshot) -> None:
        """Deliver messages between two servers, until the follower has the snapshot. The last reply
        stays in flight: the run of the core decides whether it arrives."""
        driver = self._driver
        leader = wanted.source
        follower = wanted.destination
        found = self._most_similar(wanted)
        log = driver.state(leader).log
        snapshot = understood(found[0]) if found else None
        # All chunks of that snapshot; if there is none, the messages that may be one.
        requests = [
            message
            for message in dict.fromkeys(driver.sent_since(0))
            if understood(message) == snapshot
        ]
        if isinstance(snapshot, InstallSnapshot):
            log = Log((), snapshot.last_included_index, snapshot.last_included_term)
        for _ in range(MOST_TURNS):
            start = driver.now
            self._on_link(requests, leader, follower)
            term = driver.state(leader).current_term
            receiver = driver.state(follower)
            leads = driver.leads(leader) and term == wanted.term + self._first_term
            if not leads or receiver.current_term > term or holds_base(receiver.log, log):
                return
            driver.complete_writes(follower)
            self._on_link([*driver.sent_since(start)], follower, leader)
            if not any(message.destination == follower for message in driver.sent_since(start)):
                driver.occur(leader, HeartbeatTimeout())
            driver.complete_writes(leader)
            requests = [*driver.sent_since(start)]

    def _on_link(self, messages: Iterable[AdapterMessage], *link: NodeId) -> None:
        for sent_message in map(self._driver.sent_copy_of, messages):
            if sent_message is not None and sent_message.link == link:
                self._driver.deliver(sent_message)

    def _skip(self, wanted: Message) -> None:
        coverage = self._driver.coverage
        coverage.left_out += 1
        coverage.deliveries_left_out += 1
        was_sent = most_similar(wanted, self._driver.sent_since(0), self._first_term) is not None
        coverage.deliveries_gone += was_sent

    def _deliveries(self, wanted: Message) -> None:
        """Deliver the most similar message. If there is none, first make its sender send it."""
        self._driver.coverage.deliveries += 1
        had_pulled = has_pulled(self._driver)
        self._until_released(wanted)
        self._until_fetched(wanted)
        found = self._most_similar(wanted)
        if not _has_same_effect(found):
            if isinstance(wanted, AppendEntries):
                self._driver.occur(wanted.source, HeartbeatTimeout())
                self._until_released(wanted)
            ends = {wanted.source, wanted.destination}
            self._unknown_until(
                lambda: _has_same_effect(self._most_similar(wanted)),
                lambda message, _: {message.source, message.destination} == ends,
            )
            if isinstance(wanted, AppendEntriesReply) and wanted.match_index:
                self._until_acknowledged(wanted)
            found = self._most_similar(wanted) or self._after_request_timeout(wanted)
        if found is None:
            self._skip(wanted)
            return
        self._delivery(found[0])
        if isinstance(wanted, AppendEntries) and not had_pulled and has_pulled(self._driver):
            # That was only the leader's announcement, which has caused the first fetch of the run.
            self._until_fetched(wanted)
            if (reply := self._most_similar(wanted)) and reply[0] != found[0]:
                self._delivery(reply[0])

    def _after_request_timeout(self, wanted: Message) -> tuple[AdapterMessage, Similarity] | None:
        """Fire the request timer that ``wanted`` may wait for, and return the most similar message.
        A leader that does not announce itself waits for the follower's timer."""
        if RequestTimeout not in self._driver.servers.events:
            return None
        if not isinstance(wanted, AppendEntries):
            self._driver.occur(wanted.source, RequestTimeout())
        elif not has_pulled(self._driver):
            self._driver.occur(wanted.destination, RequestTimeout())
            self._until_fetched(wanted)
        return self._most_similar(wanted)

    def _until_fetched(self, wanted: Message) -> None:
        """If followers pull, cause the fetches and timers that ``wanted`` needs."""
        if not has_pulled(self._driver):
            return
        if isinstance(wanted, AppendEntries | InstallSnapshot):
            fetch_until_sent(self._driver, wanted, wanted.term + self._first_term)
        elif isinstance(wanted, AppendEntriesReply) and not _has_same_effect(
            self._most_similar(wanted)
        ):
            self._driver.occur(wanted.source, RequestTimeout())

    def _delivery(self, message: AdapterMessage) -> None:
        driver = self._driver
        request = understood(message)
        node = message.destination
        is_ballot = isinstance(request, RequestVote | PreVote) and (
            driver.state(node).current_term < request.term
        )
        # A server in contact with a leader would ignore this request, while the core's grants it.
        if is_ballot and not self._is_literal:
            driver.end_contact(node)
        self._on_link([message], message.source, node)

    def _until_acknowledged(self, wanted: AppendEntriesReply) -> None:
        """Deliver refusals and the leader's next attempts, until entries are acknowledged.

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
            start = self._driver.now
            self._delivery(found[0])
            self._driver.complete_writes(wanted.destination)
            requests = [
                message
                for message in self._driver.sent_since(start)
                if (message.kind, message.destination) == ("AppendEntries", wanted.source)
            ]
            if not requests or not self._driver.sent_copy_of(requests[-1]):
                return
            self._delivery(requests[-1])
            self._until_released(wanted)

    def _until_votes_requested(self, candidate: NodeId, start: int) -> None:
        """Deliver the messages that an election timeout caused, until the server asks for votes.

        There are none if it asks for votes at once. ``start`` actions came before the timeout.
        """

        def has_requested() -> bool:
            return any(
                message.kind == "RequestVote" and message.source == candidate
                for message in self._driver.sent_since(start)
            )

        def is_caused(message: AdapterMessage, sent: int) -> bool:
            return sent > start and candidate in (message.source, message.destination)

        # Refusals come last: one that names a leader or a later term may end the attempt.
        self._unknown_until(
            has_requested,
            lambda message, sent: is_caused(message, sent) and not _refuses_pre_vote(message),
        )
        if any(map(_refuses_pre_vote, self._driver.sent_since(start))):
            self._unknown_until(has_requested, is_caused)

    def _unknown_until(
        self, is_done: Callable[[], bool], is_wanted: Callable[[AdapterMessage, int], bool]
    ) -> None:
        """Deliver the messages of unknown kinds that ``is_wanted`` selects, until ``is_done``.

        The oldest comes first, and each is delivered at most once. ``is_wanted`` also gets the
        number of actions before the message was sent. Servers may answer each other for ever, so
        the number of deliveries is limited.
        """
        driver = self._driver

        def oldest_delivery() -> AdapterMove | None:
            for message, sent_at in driver.unknown.items():
                if (
                    is_wanted(message, sent_at)
                    and (sent := driver.sent_copy_of(message))
                    and not (self._is_literal and understood(message))
                ):
                    return delivery_of(sent)
            return None

        def take(move: AdapterMove) -> None:
            assert move.sent_message is not None
            self._delivery(move.sent_message.message)

        limit = MOST_UNKNOWN * len(driver.run.nodes)
        take_moves(driver.run, iter(oldest_delivery, None), limit=limit, until=is_done, take=take)

    def _most_similar(self, wanted: Message) -> tuple[AdapterMessage, Similarity] | None:
        run = self._driver.run
        link = (wanted.source, wanted.destination)
        in_flight = [sent.message for sent in (*run.delivered, *run.pending) if sent.link == link]
        if run.network != "fifo":  # a tie must not depend on what was delivered before
            in_flight.sort(key=attrgetter("fields", "payload"))
        return most_similar(wanted, in_flight, self._first_term)


def may_wait(state: ObservedState) -> bool:
    """Whether the writes of a server can be left until one of its messages is wanted."""
    return all(message.kind in SCRIPTED_KINDS for message in state.waiting)


def _refuses_pre_vote(message: AdapterMessage) -> bool:
    reply = understood(message)
    return isinstance(reply, PreVoteReply) and not reply.vote_granted


def _has_same_effect(found: tuple[AdapterMessage, Similarity] | None) -> bool:
    """Whether a message was found that grants, refuses or carries entries like the wanted one."""
    if found is None:
        return False
    _, (has_same_effect, _) = found
    return has_same_effect
