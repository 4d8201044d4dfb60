"""Detects a follower that resets its election timer for a candidate which it refuses.

Raft's rules allow that when the term rises. But a candidate that cannot win may then keep the
better ones from ever timing out. The event is a `Milestone`, one that checks watch for
(`spec.milestones`), so that the user gets a note on it.
"""

from raft_ref.events import Receive, ResetElectionTimer, Send
from raft_ref.messages import RequestVote, RequestVoteReply
from raft_ref.types import Follower
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Milestone


def _reset_by_refused_candidate(step: RaftStep) -> bool:
    if step.after.current_term == step.before.current_term:
        return False
    if not (isinstance(step.event, Receive) and isinstance(step.event.message, RequestVote)):
        return False
    sent = (output.message for output in step.outputs if isinstance(output, Send))
    refuses = any(isinstance(reply, RequestVoteReply) and not reply.vote_granted for reply in sent)
    return (
        refuses and isinstance(step.before.role, Follower) and ResetElectionTimer() in step.outputs
    )


RESET_BY_REFUSED_CANDIDATE = Milestone(
    "refused-candidate-resets-timer",
    "a follower resets its election timer for a candidate of a later term that it refuses",
    _reset_by_refused_candidate,
)
"""No run needs to reach it. One that does causes a note."""
