"""Tells from the messages of a run whether leaders push entries, or followers pull them.

That decides what resets a follower's election timer. If leaders push, any heartbeat does (§5.2). If
followers pull, perhaps only the answer to a fetch does. Adapters report neither their timers nor
the direction, and an adapter may even present a fetch as an AppendEntriesReply.
"""

from typing import NamedTuple

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    NodeId,
    PreVote,
    PreVoteReply,
    Receive,
    RequestVote,
    RequestVoteReply,
    Send,
)
from spec.monitor.run import MonitoredStep
from spec.observation.events import ObservedEvent
from spec.observation.extensions.pulling import PullMessage, PullResponse

ELECTION_MESSAGES = RequestVote, RequestVoteReply, PreVote, PreVoteReply
"""The message types of elections."""


def replicates(message: object) -> bool:
    """Whether a leader's message carries or compares a log, unlike a bare heartbeat."""
    if isinstance(message, AppendEntries):
        return bool(message.prev_log_index or message.entries) or isinstance(message, PullResponse)
    return isinstance(message, InstallSnapshot)


class ReplicationDirection(NamedTuple):
    """Whether leaders push entries or followers pull them, as far as a run shows; never both."""

    pushes: bool = False
    """Whether a leader has replicated to a server that cannot have asked for it. Once true, it
    stays true."""
    pulls: bool = False
    """Whether a server has asked for entries."""
    asking: frozenset[tuple[NodeId, NodeId]] = frozenset()
    """The links that may have carried a request for entries."""
    may_pull: frozenset[NodeId] = frozenset()
    """The servers that have sent, or were sent, a message of an unknown kind. It may be a fetch, or
    an announcement that resets no timer."""

    def after_message(
        self, link: tuple[NodeId, NodeId], arrival: ObservedEvent
    ) -> ReplicationDirection:
        """Return the direction as it is known once a message is sent on ``link``, a sender and a
        receiver. ``arrival`` is the event that the message will be for its receiver."""
        message = arrival.message if isinstance(arrival, Receive) else None
        # The leader replicates, although the receiver has sent nothing that could be a request.
        if replicates(message) and link[::-1] not in self.asking:
            return ReplicationDirection(pushes=True)
        if isinstance(message, ELECTION_MESSAGES):
            return self
        pulls = self.pulls or isinstance(message, PullMessage)
        may_pull = self.may_pull.union(link) if message is None else self.may_pull
        return ReplicationDirection(pulls=pulls, asking=self.asking | {link}, may_pull=may_pull)

    def after_step(self, step: MonitoredStep) -> ReplicationDirection:
        """Return the direction as it is known after ``step``. If a follower sends two
        acknowledgements on one bare heartbeat, the second must be a fetch."""
        request = step.event.message if isinstance(step.event, Receive) else None
        if self.pulls or not isinstance(request, AppendEntries) or replicates(request):
            return self
        sent = (output.message for output in step.outputs if isinstance(output, Send))
        count = sum(isinstance(reply, AppendEntriesReply) and reply.success for reply in sent)
        return self._replace(pulls=count > 1)
