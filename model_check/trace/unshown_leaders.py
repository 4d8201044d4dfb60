"""Decides whether a server that seems to vote twice in a term may have a harmless reason.

The input is a *trace*, a real Raft cluster's log of its steps. Its *claims* say which kinds of
lines are never missing. A *deviation* is a safe departure from the paper that the check allows.

Some deviations clear or move a vote once the server hears from the leader of the term. That request
may have no line, be in a file that is checked later, or be of an unknown kind. So a changed vote
proves a violation only if the trace's messages and claims rule out every such leader.

`PossibleLeaders.elected` yields the servers that may have won the term: those that send its
requests, or else any for which the known votes leave a quorum. `heard` keeps those whose request
has reached the voter, or may have without a line.
"""

from collections import defaultdict
from collections.abc import Iterator

from model_check.trace.cluster_properties import ChangedVote
from model_check.trace.delivery import Delivery
from model_check.trace.steps import (
    ElidedEntries,
    MessageArrival,
    ObservedMessage,
    OpaqueMessage,
    Place,
    TraceStep,
    is_to_itself,
)
from model_check.trace.whole import Trace
from raft_ref import (
    AppendEntries,
    InstallSnapshot,
    Members,
    NodeId,
    RequestVote,
    RequestVoteReply,
    Term,
)


class PossibleLeaders:
    """The leaders that the messages of a whole trace leave possible."""

    def __init__(self, trace: Trace, delivery: Delivery) -> None:
        self._trace = trace
        self._delivery = delivery
        self._leaders = defaultdict[Term, set[NodeId]](set)
        self._votes = defaultdict[tuple[Term, NodeId], set[NodeId]](set)
        # The place of the first request, by term, leader, follower, and the server that logs it.
        self._requests: dict[tuple[Term, NodeId, NodeId, NodeId], Place] = {}
        self._opaque: set[tuple[NodeId, NodeId]] = set()
        for step in trace.steps:
            if isinstance(step.cause, MessageArrival):
                self._add(step, step.cause.message)
            for each in step.sent:
                self._add(step, each.message)

    def _add(self, step: TraceStep, message: ObservedMessage) -> None:
        match message:
            case _ if is_to_itself(message):
                pass  # a crash may still undo what it says
            case OpaqueMessage(source, destination):
                self._opaque.add((source, destination))
            case ElidedEntries(request):
                self._add(step, request)
            case AppendEntries() | InstallSnapshot():
                self._leaders[message.term].add(message.source)
                key = message.term, message.source, message.destination, step.server
                self._requests.setdefault(key, step.place)
            case RequestVote():
                self._votes[message.term, message.source].add(message.source)
            case RequestVoteReply(vote_granted=True):
                for voter in (message.source, message.destination):
                    self._votes[message.term, voter].add(message.destination)
            case _:
                pass

    def has_sent(self, term: Term, leader: NodeId) -> bool:
        """Whether any line shows a request of this leader of the term."""
        return leader in self._leaders[term]

    def heard(self, change: ChangedVote, until: Place | None) -> Iterator[NodeId]:
        """Yield the leaders that the voter may have heard in the term.

        ``until`` is the place of the second vote, if the voter's own lines show both in order. Then
        the arrivals of unknown kinds are left to the caller, which knows their terms.
        """
        trace = self._trace
        term = change.term
        voter = change.voter
        starts = (each.observed for each in trace.steps.starts if each.server == voter)
        # The claim on arrivals helps only if the request cannot have arrived before the trace.
        is_within = any(until is not None or (it.current_term or 0) < term for it in starts)
        has_all_arrivals = is_within and "receive" in trace.claims_of(voter).complete
        if until is None and trace.torn and self._delivery.may_lack_lines(voter, term):
            has_all_arrivals = False  # it may have voted after the last line that was written
        for leader in self.elected(change):
            arrival = self._requests.get((term, leader, voter, voter))
            may_be_opaque = (leader, voter) in self._opaque
            if until is None:
                has_arrived = arrival is not None or may_be_opaque
            else:
                has_arrived = arrival is not None and arrival <= until
            is_sent = may_be_opaque or (term, leader, voter, leader) in self._requests
            may_be_sent = is_sent or self._delivery.may_lack_lines(leader, term)
            if has_arrived or (may_be_sent and not has_all_arrivals):
                yield leader

    def elected(self, change: ChangedVote) -> Iterator[NodeId]:
        """Yield the servers that may have won the term of ``change``. The changing voter is not
        counted, since a server that elects a leader never changes that vote."""
        trace = self._trace
        if shown := self._leaders[change.term]:
            yield from shown
            return
        if trace.changes_members:  # any quorum is possible, as is a member that no line names
            yield from (*trace.names, max(trace.names) + 1)
            return
        others = trace.servers - {change.voter}
        for leader in others:
            voters = frozenset(it for it in others if self._votes[change.term, it] <= {leader})
            if leader in voters and Members.all_voting(trace.servers).is_quorum(voters):
                yield leader
