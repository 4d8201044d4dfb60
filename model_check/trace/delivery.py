"""Detects messages that arrive in a *trace*, a real Raft's log of its steps, but were never sent.

A network may lose, repeat and reorder messages, but cannot invent one. So `monitor` matches each
arrival with an earlier sending.

`Delivery.add` stores each sent message under a key that leaves out its entries. `was_sent` looks an
arrival up, and accepts a missing message if its sender may have sent it without a line. If the
receiver logs only the number of entries, `full_message` supplies them from the sender's side.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from msgspec import UnsetType

from model_check.trace.routine.steps import plain_message
from model_check.trace.spilling import Blocks, SpillingDict
from model_check.trace.steps import (
    ElidedEntries,
    MessageArrival,
    MessageSent,
    ObservedMessage,
    OpaqueMessage,
    endpoints_of,
    is_elided,
    source_of,
    term_of,
)
from model_check.trace.whole import Trace
from raft_ref import (
    AppendEntries,
    Message,
    NodeId,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    Term,
)

MessageKey = tuple[ObservedMessage, str]
"""A message without its entries, and its digest."""


def key_of(message: ObservedMessage, digest: str) -> MessageKey:
    """The key by which a message that arrives is matched with one that was sent.

    Only the number of its entries is part of it, since one side may not log the entries.
    """
    if isinstance(message, AppendEntries):
        return ElidedEntries(replace(message, entries=()), len(message.entries)), digest
    if digest and isinstance(message, ReadIndex | ReadIndexReply):  # each side numbers its id
        return OpaqueMessage(message.source, message.destination, ""), digest
    return message, digest


@dataclass(slots=True)
class Delivery:
    """The messages that were sent up to some step of a trace."""

    first_terms: Mapping[NodeId, Term]
    """The servers whose sends all have a line, each with its term at its start. Messages up to that
    term may have been sent before the trace began."""
    has_past: bool = False
    """Whether any server has run before the trace. Pre-votes of that time leave no mark, not even
    on a server in term 0."""
    _sent: SpillingDict[MessageKey, frozenset[Message]] = field(default_factory=SpillingDict)
    """The sent messages for each key; empty if their entries are unknown."""
    _links: set[tuple[NodeId, NodeId]] = field(default_factory=set)
    """The source and destination of each sent message."""
    routine: Blocks[bytes, bool] = field(default_factory=Blocks)
    """The messages sent in fast-path steps (`routine`), by block and key. They are not added to
    `_sent`."""

    @classmethod
    def of(cls, trace: Trace) -> Delivery:
        """The `Delivery` at the start of ``trace``, with no sent message recorded yet."""
        # A server whose file is cut off was killed, and may have sent messages whose lines were
        # still in memory. In a trace of one file, the arrivals of those messages are cut off too.
        logs = trace.reading.logs
        cut = {logs.get(place.file) for place in trace.torn}
        torn = {place.file for place in trace.torn if place.file}
        torn |= {file for file, log in logs.items() if log in cut}
        terms = (
            (step.server, step.observed.current_term)
            for step in trace.steps.starts
            if trace.claims_of(step.server).has_all_sends and step.place.file not in torn
        )
        first = {server: 0 if isinstance(term, UnsetType) else term for server, term in terms}
        starts = (step.observed for step in trace.steps.starts)
        return cls(first, any(each.current_term or each.role == "pre_candidate" for each in starts))

    def add(self, sent: MessageSent, possible: Iterable[Message]) -> None:
        """Add a message that is sent; ``possible`` are all the messages that it may be."""
        key = key_of(sent.message, sent.digest)
        messages = frozenset(possible)
        self._links.add(endpoints_of(sent.message))
        known = self._sent.get(key)
        # One sending with uncertain entries makes the key's entries unknown for good.
        is_known = len(messages) == 1 and known != frozenset()
        self._sent[key] = messages.union(known or ()) if is_known else frozenset()

    def may_be_unlogged(self, message: ObservedMessage) -> bool:
        """Whether a message may have been sent without a line in the trace."""
        first_term = self.first_terms.get(source_of(message))
        if first_term == 0 and self.has_past and isinstance(message, PreVote | PreVoteReply):
            return term_of(message) == 0
        return self.may_lack_lines(source_of(message), term_of(message))

    def may_lack_lines(self, source: NodeId, term: Term) -> bool:
        """Whether ``source`` may have sent unlogged messages in ``term``, other than pre-votes."""
        first_term = self.first_terms.get(source)
        return first_term is None or 0 < first_term >= term

    def was_sent(self, arrival: MessageArrival) -> bool:
        """Whether the message was sent, or may have been sent without a line."""
        source, destination = link = endpoints_of(arrival.message)
        # A server need not log the messages that it sends to itself; etcd does.
        is_internal = source == destination and link not in self._links
        if is_internal or self.may_be_unlogged(arrival.message):
            return True
        key = key_of(arrival.message, arrival.digest)
        known = self._sent.get(key)
        is_request = isinstance(arrival.message, AppendEntries)
        # None: nothing was sent with this key. Empty: something was, with unknown entries.
        if known is not None and (not known or not is_request or arrival.message in known):
            return True
        plain = plain_message(arrival.message) if self.routine else None
        return plain is not None and plain.key in self.routine[plain.block]

    def full_message(self, arrival: MessageArrival) -> Message | None:
        """The arriving message with its entries; None if they are unknown, or it is opaque."""
        message = arrival.message
        if is_elided(message):
            known = self._sent.get(key_of(message, arrival.digest)) or frozenset()
            return next(iter(known)) if len(known) == 1 else None
        return None if isinstance(message, ElidedEntries | OpaqueMessage) else message
