"""Notes whether a *trace*, a real Raft's log of its steps, shows enough to deserve a pass.

A trace without a change of leader cannot violate Leader Completeness, however wrong the code is. So
the checker collects *milestones*: events such as an election, a commit, and an election after a
commit. `model_check.adequacy` makes the verdict inconclusive if a needed one is missing.

A field that no line shows gives no milestone, since the check assumes the best about it.
"""

from dataclasses import dataclass, field

from model_check.trace.routine.steps import PlainStep
from model_check.trace.steps import (
    ElidedEntries,
    LogChange,
    MessageArrival,
    Start,
    TraceStep,
    is_to_itself,
)
from raft_ref import AppendEntries, InstallSnapshot, NodeId, RequestVote, Term


@dataclass(slots=True)
class TraceMilestones:
    """The elections, replication and commits in the steps so far."""

    _candidates: set[NodeId] = field(default_factory=set)
    _led: tuple[Term, ...] = ()
    """The lowest and the highest term with a leader."""
    _committed_in: Term | None = None
    """The lowest term that shows a commit. A commit from before the first leader does not count."""
    _has_replication: bool = False

    @property
    def reached(self) -> frozenset[str]:
        """The names of the milestones."""
        committed_in = self._committed_in
        shown = {
            "election": self._led,
            "second_candidate": len(self._candidates) > 1,
            "replication": self._has_replication,
            "commit": committed_in is not None,
            "election_after_commit": committed_in is not None and committed_in < self._led[-1],
        }
        return frozenset(name for name in shown if shown[name])

    def add(self, step: TraceStep) -> None:
        """Note what the next step shows."""
        seen = step.observed
        for message in step.messages:
            request = message.request if isinstance(message, ElidedEntries) else message
            if is_to_itself(message):
                continue
            if isinstance(request, RequestVote):
                self._candidates.add(request.source)
            elif isinstance(request, AppendEntries | InstallSnapshot):
                self._lead(request.term, request.source)
                if isinstance(request, InstallSnapshot) or request.leader_commit:
                    self._commit(request.term)
        if isinstance(seen.current_term, int):
            if seen.role == "leader":
                self._lead(seen.current_term, step.server)
            elif seen.role == "candidate":
                self._candidates.add(step.server)
        if step.applied or (isinstance(seen.commit_index, int) and seen.commit_index):
            self._commit(seen.current_term)
        self._has_replication = self._has_replication or _replicates(step)

    def add_plain(self, step: PlainStep, previous: TraceStep) -> None:
        """As `add`, for a step that keeps the term and the role of ``previous``."""
        term = previous.observed.current_term
        # Expanding the step is slow, so it is done only if the step may add a milestone.
        lowest = self._committed_in
        is_earlier = lowest is None or (isinstance(term, int) and term < lowest)
        may_commit = step.commit_index and is_earlier
        if may_commit or (step.entries and not self._has_replication):
            self.add(step.after(previous))

    def _lead(self, term: Term, server: NodeId) -> None:
        self._candidates.add(server)
        self._led = min((term, *self._led)), max((term, *self._led))

    def _commit(self, shown_term: object) -> None:
        if self._led:
            term = shown_term if isinstance(shown_term, int) else self._led[-1]
            if term >= self._led[0] and (self._committed_in is None or term < self._committed_in):
                self._committed_in = term


def _replicates(step: TraceStep) -> bool:
    """Whether entries arrive at a server, or a follower shows some."""
    if isinstance(step.cause, MessageArrival):
        message = step.cause.message
        if isinstance(message, ElidedEntries) or (
            isinstance(message, AppendEntries) and message.entries
        ):
            return True
    log = step.observed.log
    is_follower = step.observed.role == "follower"
    has_entries = isinstance(log, LogChange) and bool(log.entries)
    return is_follower and has_entries and not isinstance(step.cause, Start)
