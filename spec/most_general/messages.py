"""Generates every message that Raft's rules allow a server to send in a given state.

This is a part of the *most general server* (`server`), which does anything that the rules allow, so
that a search of it shows whether they suffice. Its ``guards`` are the rules in force, and its
``scope`` bounds terms and logs. A message *subsumes* another if it allows the receiver at least as
much; only the stronger one is sent.

Where a rule determines a field of a message, only the values that it allows are tried; without that
rule, all values. The rules are checked all the same.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cache
from itertools import product
from typing import assert_never

from raft_ref.events import HeartbeatTimeout, Receive, Send
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    CommitClaim,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
)
from raft_ref.types import Leader, NodeId, Term
from spec.most_general.scope import Scope
from spec.observation.evidence import Evidence
from spec.observation.extensions.reads import LeaseEvidence, ReadEvidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Rule


class AllowedMessages:
    """The messages of a server that obeys ``guards``, within a ``scope``."""

    def __init__(self, scope: Scope, guards: Iterable[Rule]) -> None:
        self._scope = scope
        self._guards = [rule for rule in guards if "outputs" in rule.observes]
        self._rules = frozenset(rule.id for rule in self._guards)
        self._indexes = range(scope.max_log + 1)
        self._positions = scope.positions
        self._strongest = cache(self._find_strongest)

    def messages(self, after: MonitorState) -> tuple[Message, ...]:
        """All messages that a server in this state may send, without those that another one
        subsumes."""
        known = after.evidence
        is_writing = after.durable != after.state.persistent
        # Keep only the evidence that rules on messages read, so that more states share a result.
        relevant = Evidence(
            confirmed_index=known.confirmed_index,
            leader_commit=known.leader_commit if is_writing else 0,
            reported_commit=known.reported_commit,
            highest_applied=known.highest_applied if self._scope.snapshots else 0,
            reads=known.reads and ReadEvidence(received=known.reads.received),
            lease=known.lease and LeaseEvidence(is_transferee=known.lease.is_transferee),
        )
        return self._strongest(replace(after, evidence=relevant))

    def replies(self, after: MonitorState, arrival: Receive) -> Iterator[Message]:
        """The replies that only the arrival of a request allows."""
        request = arrival.message
        peer = arrival.message.source
        is_request = isinstance(request, RequestVote | AppendEntries | InstallSnapshot)
        if self._scope.direct_replies and is_request:
            replies = self._grants if isinstance(request, RequestVote) else self._answers
            for source in self._sources(after, peer):
                for each in replies(after, source, peer):
                    if self._is_allowed(after, each, arrival) and not self._is_allowed(after, each):
                        yield each

    def _find_strongest(self, after: MonitorState) -> tuple[Message, ...]:
        allowed = [
            message
            for peer in after.default_members.peers(after.id)
            for source in self._sources(after, peer)
            for message in self._candidates(after, source, peer)
            if self._is_allowed(after, message)
        ]
        return tuple(
            message
            for message in allowed
            if not any(_is_subsumed_by(message, other) for other in allowed)
        )

    def _is_allowed(
        self, after: MonitorState, message: Message, arrival: Receive | None = None
    ) -> bool:
        """Whether a server in this state may send a message, however it reached the state."""
        step = ObservedStep(after, arrival or HeartbeatTimeout(), after, (Send(message),))
        return all(rule.predicate(step) is None for rule in self._guards)

    # --- candidates --------------------------------------------------------------------------

    def _candidates(self, after: MonitorState, source: NodeId, peer: NodeId) -> Iterator[Message]:
        yield from self._vote_requests(after, source, peer)
        yield from self._grants(after, source, peer)
        yield from self._acknowledgements(after, source, peer)
        yield from self._appends(after, source, peer)
        if self._scope.election_extensions:
            yield from self._of_extensions(source, peer)
        if self._scope.commit_claims:
            yield from self._claims(source, peer)
        if self._scope.snapshots:
            yield from self._snapshots(after, source, peer)
        yield from self._answered_rounds(after, source, peer)
        if self._scope.transfers:
            requests = self._vote_requests(after, source, peer)
            yield from (replace(each, by_transfer=True) for each in requests)

    def _snapshots(
        self, after: MonitorState, source: NodeId, peer: NodeId
    ) -> Iterator[InstallSnapshot]:
        for term in self._terms("SNAPSHOT-TRUTHFUL", after):
            for index, last_term in self._positions[1:]:
                yield InstallSnapshot(
                    source=source,
                    destination=peer,
                    term=term,
                    last_included_index=index,
                    last_included_term=last_term,
                    members=after.state.log.members_at(index),
                )

    def _answers(
        self, after: MonitorState, source: NodeId, peer: NodeId
    ) -> Iterator[AppendEntriesReply]:
        yield from self._acknowledgements(after, source, peer)
        yield from self._answered_rounds(after, source, peer)

    def _answered_rounds(
        self, after: MonitorState, source: NodeId, peer: NodeId
    ) -> Iterator[AppendEntriesReply]:
        """The replies that answer a round, a numbered heartbeat for reads. They are rejections, so
        that they acknowledge no entry.
        """
        for number in range(1, (self._scope.rounds or 0) + 1):
            for term in self._terms("READ-ROUND", after):
                if self._scope.may_start_election(peer, term):
                    yield AppendEntriesReply(
                        source=source,
                        destination=peer,
                        term=term,
                        success=False,
                        match_index=0,
                        round=number,
                    )

    def _claims(self, source: NodeId, peer: NodeId) -> Iterator[RequestVoteReply]:
        """Every claim, in a refusal of any term: no rule restricts those. Another vote message with
        a claim allows no more than that message without it, followed by such a refusal."""
        for term, position in product(self._scope.terms[1:], self._positions[1:]):
            claim = CommitClaim(*position)
            yield RequestVoteReply(
                source=source, destination=peer, term=term, vote_granted=False, committed=claim
            )

    def _of_extensions(self, source: NodeId, peer: NodeId) -> Iterator[Message]:
        """The messages of extensions, with any term and log: no rule of safety restricts them."""
        for term in self._scope.terms[1:]:
            for index, last_term in self._positions:
                yield PreVote(
                    source=source,
                    destination=peer,
                    term=term,
                    last_log_index=index,
                    last_log_term=last_term,
                )
            yield PreVoteReply(source=source, destination=peer, term=term, vote_granted=True)
            yield TimeoutNow(source=source, destination=peer, term=term)

    def _sources(self, after: MonitorState, peer: NodeId) -> Iterable[NodeId]:
        """The servers that it may name as the sender."""
        if "MESSAGE-WELL-FORMED" in self._rules:
            return (after.id,)
        return sorted(after.default_members.voters - {peer})

    def _terms(self, rule: str, after: MonitorState) -> Iterable[Term]:
        """The terms to try in messages that ``rule`` requires to be of the sender's current
        term."""
        return (after.state.current_term,) if rule in self._rules else self._scope.terms[1:]

    def _vote_requests(
        self, after: MonitorState, source: NodeId, peer: NodeId
    ) -> Iterator[RequestVote]:
        for term in self._terms("VOTE-REQUEST-TRUTHFUL", after):
            if self._scope.may_start_election(after.id, term):
                for index, last_term in self._positions:
                    yield RequestVote(
                        source=source,
                        destination=peer,
                        term=term,
                        last_log_index=index,
                        last_log_term=last_term,
                    )

    def _grants(
        self, after: MonitorState, source: NodeId, peer: NodeId
    ) -> Iterator[RequestVoteReply]:
        for term in self._terms("VOTE-GRANT-TERM", after):
            yield RequestVoteReply(source=source, destination=peer, term=term, vote_granted=True)

    def _acknowledgements(
        self, after: MonitorState, source: NodeId, peer: NodeId
    ) -> Iterator[AppendEntriesReply]:
        for term in self._terms("ACK-TERM", after):
            for index in self._indexes[1:]:
                yield AppendEntriesReply(
                    source=source, destination=peer, term=term, success=True, match_index=index
                )

    def _appends(
        self, after: MonitorState, source: NodeId, peer: NodeId
    ) -> Iterator[AppendEntries]:
        """With one entry, or none."""
        if "APPEND-LEADER" in self._rules and not isinstance(after.state.role, Leader):
            return
        if "APPEND-TRUTHFUL" in self._rules:
            log = after.state.log
            places = tuple((index, log.term_at(index) or 0) for index in range(log.last_index + 1))
            entries = log.entries
        else:
            places = self._positions
            entries = self._scope.entries
        pieces = ((), *((entry,) for entry in entries))
        for term in self._terms("APPEND-LEADER", after):
            for (index, prev_term), piece, commit in product(places, pieces, self._indexes):
                yield AppendEntries(
                    source=source,
                    destination=peer,
                    term=term,
                    prev_log_index=index,
                    prev_log_term=prev_term,
                    entries=piece,
                    leader_commit=commit,
                )


def _is_subsumed_by(message: Message, other: Message) -> bool:
    """Whether ``other``, another message to the same receiver, allows the receiver everything that
    ``message`` allows it."""
    way = (message.source, message.destination)
    other_way = (other.source, other.destination)
    if message == other or way != other_way or message.term != other.term:
        return False
    match message:
        case RequestVote() | PreVote():
            last = message.last_log_term, message.last_log_index
            return isinstance(other, type(message)) and last < (
                other.last_log_term,
                other.last_log_index,
            )
        case RequestVoteReply() | PreVoteReply() | TimeoutNow() | InstallSnapshot():
            return False  # none says more than another of its kind
        case ReadIndex() | ReadIndexReply():
            return False  # each is a step of its own
        case AppendEntries():
            return (
                isinstance(other, AppendEntries)
                and message.leader_commit < other.leader_commit
                and replace(message, leader_commit=other.leader_commit) == other
            )
        case AppendEntriesReply():
            return (
                isinstance(other, AppendEntriesReply)
                and message.match_index <= other.match_index
                and message.round <= other.round
            )
        case _:
            assert_never(message)
