"""Tracks from outside when a Raft server must reset its election timer, and when it may (§5.2).

For example, an AppendEntries of its leader requires a reset, and a client's request allows none.
The monitor of the rules keeps these causes in a `TimerEvidence`, which
`spec.extensions.timers.rules` compares with the resets that the server reports.

A server may reset its timer before or after the write that a message causes. So the monitor treats
the steps from one idle state to the next as a whole: a cause allows a reset until the server is
idle, and only then is a required reset missing.

A server may declare a *strict* timer, with the narrower causes that etcd raft has. A *fetch* is a
follower's request for entries, in a Raft whose followers pull.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from raft_ref.disk import WriteCompleted
from raft_ref.events import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ElectionTimeout,
    ReadRequest,
    Receive,
    ResetElectionTimer,
    Restart,
    Send,
    TransferRequest,
)
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    ReadIndexReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
)
from raft_ref.types import Candidate, Leader, NodeState
from spec.observation.events import HarmlessMessage, ObservedEvent
from spec.observation.extensions.disk import ExtendedState, ReportedState
from spec.observation.extensions.pulling import FetchReply, PullRequest

_NO_CAUSE = ClientRequest, ReadRequest, ChangeRequest, TransferRequest, Compact, WriteCompleted
"""The events that say nothing about a leader or an election, and in which no time passes."""
_NO_STRICT_CAUSE = PreVote, PreVoteReply, RequestVoteReply, AppendEntriesReply, HarmlessMessage
"""The further messages that do not reset a strict timer, unless the leader has sent them."""


@dataclass(frozen=True, slots=True)
class TimerUnobserved:
    """An observation among the outputs of a step: it may or may not have reset the timer."""


def reporting_timer(state: NodeState) -> ReportedState | None:
    """Return the reported state of a server if it reports its timer, and otherwise None."""
    while isinstance(state, ExtendedState):
        state = state.server
    return state if isinstance(state, ReportedState) and state.reports_timer else None


class TimerStep(NamedTuple):
    """The part of a step on which the timer depends."""

    before: NodeState
    event: ObservedEvent
    after: ReportedState
    outputs: tuple[object, ...]

    @property
    def received(self) -> Message | None:
        """The message that arrives."""
        return self.event.message if isinstance(self.event, Receive) else None

    @property
    def sent(self) -> Iterator[Message]:
        """The messages that the step makes."""
        return (output.message for output in self.outputs if isinstance(output, Send))

    @property
    def fetches(self) -> bool:
        """Whether the server asks for entries or a snapshot."""
        return bool(self.outputs) and any(isinstance(sent, PullRequest) for sent in self.sent)

    @property
    def resets(self) -> bool:
        """Whether the timer is known to be reset."""
        return ResetElectionTimer in map(type, self.outputs)

    @property
    def campaigns(self) -> bool:
        """Whether the server asks for votes or pre-votes because its timer has fired."""
        return isinstance(self.event, ElectionTimeout) and any(
            isinstance(message, RequestVote | PreVote) for message in self.sent
        )

    @property
    def strict_cause(self) -> str | None:
        """The cause for which only a strict timer must be reset in this step, if there is one."""
        message = self.received
        after = self.after
        if isinstance(after.role, Candidate) and after.current_term > self.before.current_term:
            return "election"
        if message is None or message.term != after.current_term:
            return None
        replies = [sent for sent in self.sent if sent.destination == message.source]
        if replies and isinstance(message, AppendEntries | InstallSnapshot):
            return "request"
        grants = any(isinstance(it, RequestVoteReply) and it.vote_granted for it in replies)
        return "vote" if grants and isinstance(message, RequestVote) else None

    @property
    def allows_reset(self) -> bool:
        """Whether the step itself is a cause for a reset."""
        before, after = self.before, self.after
        if before.current_term != after.current_term or type(before.role) is not type(after.role):
            return True
        if after.has_strict_timer and isinstance(self.received or self.event, _NO_STRICT_CAUSE):
            return False
        if (message := self.received) is None:
            return not isinstance(self.event, _NO_CAUSE)
        is_current = message.term >= after.current_term
        if isinstance(message, AppendEntries | InstallSnapshot | TimeoutNow | ReadIndexReply):
            return is_current
        if isinstance(message, RequestVote | PreVote):
            replies = (it for it in self.sent if isinstance(it, RequestVoteReply | PreVoteReply))
            if grants := [reply.vote_granted for reply in replies]:
                return any(grants)
            # There is no reply yet, so it may still be a grant that waits for the disk.
            is_chosen = isinstance(message, RequestVote) and after.voted_for == message.source
            return is_current and (is_chosen or after.has_pending_work)
        # A loop that awaits its calls starts its timer when they return. Only the server's own
        # requests bring such replies, so they cannot put off its election for ever.
        is_reply = isinstance(message, RequestVoteReply | PreVoteReply | AppendEntriesReply)
        return is_reply and not isinstance(message, PullRequest)


@dataclass(frozen=True, slots=True)
class TimerEvidence:
    """The causes for a reset since a server was last idle."""

    allows_reset: bool = False
    may_have_reset: bool = False
    required_by: str | None = None
    """``append``, ``request``, ``vote`` or ``election``."""
    has_append: bool = False
    """Whether an AppendEntries of the current leader has arrived that matches the log."""
    has_vote_request: bool = False
    pulls: bool = False
    """Whether the server has ever fetched. An announcement of its leader then requires no reset:
    the timer measures whether the fetches succeed."""

    def including(self, step: TimerStep) -> TimerEvidence:
        """Return the evidence with ``step``, even if that leaves the server idle."""
        message = step.received
        before = step.before
        after = step.after
        pulls = self.pulls or step.fetches
        if isinstance(step.event, Restart) or isinstance(after.role, Leader):
            return TimerEvidence(allows_reset=True, may_have_reset=True, pulls=pulls)
        has_append = self.has_append or (
            type(message) is AppendEntries and not pulls and _matches(message, after)
        )
        has_vote_request = self.has_vote_request or isinstance(message, RequestVote)
        required_by = self.required_by
        if step.campaigns:
            required_by = "election"
        elif (has_append and _acknowledges(step)) or (
            isinstance(message, FetchReply) and after.log.last_index > before.log.last_index
        ):
            required_by = "append"
        elif has_vote_request and _votes(step):
            required_by = "vote"
        elif after.has_strict_timer:
            required_by = required_by or step.strict_cause
        return TimerEvidence(
            self.allows_reset or step.allows_reset,
            self.may_have_reset or step.resets or TimerUnobserved in map(type, step.outputs),
            required_by,
            has_append,
            has_vote_request,
            pulls,
        )

    def updated(self, step: TimerStep) -> TimerEvidence:
        """Return the evidence after ``step``."""
        if step.after.has_pending_work:
            return self if (later := self.including(step)) == self else later
        return _IDLE_AND_PULLING if self.pulls or step.fetches else IDLE


IDLE = TimerEvidence()
_IDLE_AND_PULLING = TimerEvidence(pulls=True)


def _matches(request: AppendEntries, state: NodeState) -> bool:
    index = request.prev_log_index
    log = state.log
    return request.term == state.current_term and (
        index <= log.snapshot_index or log.term_at(index) == request.prev_log_term
    )


def _acknowledges(step: TimerStep) -> bool:
    return any(isinstance(reply, AppendEntriesReply) and reply.success for reply in step.sent)


def _votes(step: TimerStep) -> bool:
    """Return whether the step grants a new vote. A vote that the server only keeps from an earlier
    term, or records while it refuses, is none."""
    before = step.before
    after = step.after
    message = step.received
    if (before.current_term, before.voted_for) == (after.current_term, after.voted_for):
        return False
    replies = [
        reply
        for reply in step.sent
        if isinstance(reply, RequestVoteReply) and reply.destination == after.voted_for
    ]
    if replies or before.voted_for == after.voted_for:
        return any(reply.vote_granted for reply in replies)
    return isinstance(message, RequestVote) and after.voted_for == message.source
