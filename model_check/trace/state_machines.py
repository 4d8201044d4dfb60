"""Checks that a Raft server applies entries and snapshots in order, and answers no read early.

The input is a *trace*, the server's own log of its steps. `monitor` passes each step to the
server's `TracedStateMachine`.

A trace shows these in ``apply`` and ``restore`` lines. A thread may apply and load long after the
steps that caused it, so the lines are compared with each other, and not with their steps.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from model_check.trace.routine.steps import PlainStep
from model_check.trace.server import BrokenRule, TracedServer
from model_check.trace.steps import EntryApplied, Place, SnapshotLoaded, Start, TraceStep
from raft_ref import Index, ReadReady, Restart
from spec.extensions.reads.rules import read_applied
from spec.rule_forms import Mismatch
from spec.rules.apply import apply_committed, apply_order


@dataclass(slots=True)
class TracedStateMachine:
    """Tracks how far the state machine of one server has applied the log."""

    last: EntryApplied | SnapshotLoaded | None = None
    """The state machine's last line since the server started or restarted."""
    reached: Index = 0
    """The highest index that the state machine may have reached, if none of its lines is
    missing."""
    known: Index = 0
    """The highest index that the server may ever have known to be committed."""

    def check(self, step: TraceStep, server: TracedServer) -> BrokenRule | None:
        """Record the next step of ``server``, and return the first rule that its lines break."""
        beliefs = server.estimated.beliefs
        committed = (max(it.commit_index, it.base, it.evidence.applied_unseen) for it in beliefs)
        self.known = max(self.known, server.offered, *committed)
        if isinstance(step.cause, Start | Restart):  # it may be durable, or begin with a snapshot
            self.last = None
            self.reached = self.known
        found = [broken for each in step.to_state_machine for broken in self._add(each, server)]
        found += self._early_answers(step, server)
        return next(iter(found), None)

    def goes_on_with(self, step: PlainStep) -> bool:
        """Whether the fast path may take ``step``: it applies entries directly after `reached`, and
        answers no read beyond them."""
        if step.applied and step.applied[0].index != self.reached + 1:
            return False
        reached = self.reached + len(step.applied)
        return not step.answered or all(each.index <= reached for each in step.answered)

    def take_routine(self, step: PlainStep, previous: TraceStep) -> None:
        """Record a fast-path step that `goes_on_with` has accepted."""
        self.known = max(self.known, step.commit_index)
        if step.applied:
            last = step.applied[-1]
            place = previous.place
            self.last = EntryApplied(Place(last.line, place.file, rank=place.rank), last.index)
            self.reached = last.index

    def _add(
        self, line: EntryApplied | SnapshotLoaded, server: TracedServer
    ) -> Iterator[BrokenRule]:
        last = self.last
        claims = server.claims
        index = line.index
        # Otherwise a restart without a line may have emptied the state machine.
        has_starts = "start" in claims.complete
        if isinstance(line, SnapshotLoaded):
            where = "the snapshot restored"
            found = f"up to index {index}"
            if last is not None and index < last.index:
                expected = f"up to index {last.index} or later, as applied ({last.place})"
                mismatch = Mismatch(where, expected, found, key="restored-snapshot")
                yield BrokenRule(apply_order, mismatch, is_proven=has_starts)
            if index > self.known:
                expected = f"up to index {self.known} at most, the last known to be committed"
                mismatch = Mismatch(where, expected, found, key="restored-snapshot")
                yield BrokenRule(apply_committed, mismatch, is_proven=server.is_exact)
        elif isinstance(last, SnapshotLoaded) and index <= last.index:
            expected = f"{last.index + 1}, after the snapshot restored ({last.place})"
            mismatch = Mismatch("the index applied", expected, str(index), key="applied-index")
            yield BrokenRule(apply_order, mismatch, is_proven=has_starts)
        elif claims.has_all_restores and index > self.reached + 1:
            expected = f"at most {self.reached + 1}, since no snapshot was restored"
            mismatch = Mismatch("the index applied", expected, str(index), key="applied-index")
            yield BrokenRule(apply_order, mismatch, is_proven=True)
        self.last = line
        self.reached = index
        self.known = max(self.known, index)

    def _early_answers(self, step: TraceStep, server: TracedServer) -> Iterator[BrokenRule]:
        """Yield a broken rule for each read that is answered beyond the last applied index."""
        if not (server.claims.has_all_restores and read_applied in server.checker.rules):
            return
        for answer in (each.answer for each in step.answered):
            if isinstance(answer, ReadReady) and answer.index > self.reached:
                most = f"at most {self.reached}, the last index applied or restored"
                mismatch = Mismatch(
                    f"the index of read {answer.id}", most, str(answer.index), key="read-index"
                )
                yield BrokenRule(read_applied, mismatch, server.claims.is_synchronous)
