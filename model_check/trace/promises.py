"""Checks that a Raft server never goes back on a term, vote or entry that it has told others of.

The input is a *trace*, the server's own log of its steps, in which any line may be missing.

A vote, an acknowledgement, a candidacy and the leadership of a term are *promises* to other
servers. A promise must be durable before its message leaves (Figure 2, "updated on stable storage
before responding to RPCs"). So every later line of the server must agree with it, even if lines are
missing. Any other state may be lost in a crash, and the crash itself may have no line.
"""

from dataclasses import dataclass

from msgspec import UNSET, UnsetType

from model_check.trace.steps import ElidedEntries, ObservedFields, ObservedMessage, TraceStep
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Index,
    InstallSnapshot,
    NodeId,
    RequestVote,
    RequestVoteReply,
    Restart,
    Term,
)
from spec.rule_forms import Mismatch, Rule
from spec.rules.log import follower_splice_conflict
from spec.rules.restart import restart_log, restart_term, restart_vote
from spec.rules.term import term_monotonic
from spec.rules.vote import vote_once


@dataclass(slots=True)
class Promises:
    """A server's promises in the latest term in which it has made any."""

    term: Term = 0
    voted_for: NodeId | None = None
    acknowledged: Index = 0
    """The highest index that the server has acknowledged to the term's leader, for a commit."""
    maybe_unwritten: Index = 0
    """The highest index that it has acknowledged when that entry was committed already."""
    shown_vote: Term = 0
    """The last term in which a state has shown a vote."""
    changed_votes: frozenset[NodeId | None] = frozenset()
    """The votes that a deviation has put in place of the promised vote. A crash may keep any."""

    def add(self, message: ObservedMessage, *, counts_itself: bool, committed: Index) -> None:
        """Record the promise that a ``message`` of the server makes, if any. A request promises the
        server's own vote only if the server ``counts_itself`` in the election.

        An acknowledgement of ``committed`` entries may leave before they are written (ACK-DURABLE).
        """
        match message:
            case RequestVote() | AppendEntries() | ElidedEntries() | InstallSnapshot():
                request = message.request if isinstance(message, ElidedEntries) else message
                self._begin(request.term)
                if request.term == self.term and counts_itself:
                    self.voted_for = request.source
            case RequestVoteReply(vote_granted=True):
                self._begin(message.term)
                if message.term == self.term:
                    self.voted_for = message.destination
                    self.changed_votes = frozenset()
            case AppendEntriesReply(success=True) if message.match_index:
                self._begin(message.term)
                if message.term == self.term and message.match_index > committed:
                    self.acknowledged = max(self.acknowledged, message.match_index)
                elif message.term == self.term:
                    self.maybe_unwritten = max(self.maybe_unwritten, message.match_index)
            case _:
                pass  # a rejection promises nothing, nor does an answer that acknowledges nothing

    def add_stored(self, stored: ObservedFields) -> None:
        """Add a term and a vote that a disk has stored: they, too, outlast a crash."""
        if isinstance(stored.current_term, UnsetType):
            return
        self._begin(stored.current_term)
        vote = stored.voted_for
        if stored.current_term == self.term and not isinstance(vote, UnsetType):
            self.voted_for = self.voted_for if vote is None else vote

    def add_shown(self, seen: ObservedFields) -> None:
        """Record the term of a line that shows a vote."""
        if not isinstance(seen.current_term, UnsetType) and seen.voted_for not in (UNSET, None):
            self.shown_vote = seen.current_term

    def _begin(self, term: Term) -> None:
        if term > self.term:
            self.term = term
            self.voted_for = None
            self.acknowledged = 0
            self.maybe_unwritten = 0
            self.changed_votes = frozenset()

    def broken_by(self, step: TraceStep) -> tuple[Rule, Mismatch] | None:
        """The rule that the server breaks if its state after ``step`` breaks a promise."""
        seen = step.observed
        is_restart = isinstance(step.cause, Restart)
        if isinstance(seen.current_term, UnsetType) or seen.current_term > self.term:
            return None
        if seen.current_term < self.term:
            expected = f"at least {self.term}, which it has stored or promised in a message"
            mismatch = Mismatch("the term", expected, str(seen.current_term), key="term")
            return restart_term if is_restart else term_monotonic, mismatch
        allowed = UNSET, self.voted_for, *self.changed_votes
        is_kept = self.voted_for is None or seen.voted_for in allowed
        # A candidate's requests may leave before its vote for itself shows (`late.VOTES_LATER`).
        is_pending = (seen.role, seen.voted_for, self.voted_for) == ("candidate", None, step.server)
        if not is_kept and (is_restart or not is_pending or self.shown_vote == self.term):
            found = "none" if seen.voted_for is None else f"for S{seen.voted_for}"
            mismatch = Mismatch(
                f"the vote in term {self.term}",
                f"for S{self.voted_for}, as it has stored or told",
                found,
                key="vote",
            )
            return restart_vote if is_restart else vote_once, mismatch
        end = last_index(seen)
        if end is not None and end < self.acknowledged:
            expected = f"at least {self.acknowledged}, which it has acknowledged in this term"
            mismatch = Mismatch("the last index of the log", expected, str(end), key="last-index")
            return restart_log if is_restart else follower_splice_conflict, mismatch
        return None


def last_index(seen: ObservedFields) -> Index | None:
    """The end of the log, if a line shows it."""
    if not isinstance(seen.log, UnsetType):
        return seen.log.start - 1 + len(seen.log.entries)
    return None if isinstance(seen.last_log_index, UnsetType) else seen.last_log_index


def last_term(seen: ObservedFields) -> Term | None:
    """The term of the last entry, if a line shows it."""
    if not isinstance(seen.log, UnsetType) and seen.log.entries:
        return seen.log.entries[-1].term
    return None if isinstance(seen.last_log_term, UnsetType) else seen.last_log_term
