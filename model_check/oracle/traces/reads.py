"""LinearizableReads, as far as a trace shows what happened before a read began.

The order of the lines of different servers says nothing about time. A commit precedes a read only
if a chain of lines of one server, and of messages between servers, leads from it to the read
(Lamport's *happened before*), or if the trace claims to be chronological. Only what lines say is
used, never an estimated state. So no missing line can cause an accusation.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from msgspec import UnsetType

from model_check.oracle.traces.delivery import Delivery, MessageKey, key_of
from model_check.oracle.traces.lookahead import committed_in
from model_check.oracle.traces.spilling import SpillingDict
from model_check.oracle.traces.steps import MessageArrival, Place, TraceStep
from model_check.oracle.traces.verdict import InconclusiveStep, TraceViolation
from raft_ref import Compact, Index, NodeId, ReadReady, ReadRequest, Restart
from raft_ref.types import ReadId
from spec.properties import LinearizableReads


class ShownCommit(NamedTuple):
    """The entries up to ``last`` are committed, as the line at ``place`` shows."""

    last: Index = 0
    place: Place = Place(0)


@dataclass(slots=True)
class TracedReads:
    """The reads that have begun, each with the highest commit that precedes it."""

    delivery: Delivery
    is_chronological: bool
    logs: Mapping[str, str] = field(default_factory=dict)
    """By file: the log that it is part of."""
    _commits: dict[NodeId, list[ShownCommit]] = field(default_factory=dict)
    """By server: the highest commit in its earlier lines, and all in those of its last step."""
    _heard: dict[NodeId, ShownCommit] = field(default_factory=lambda: defaultdict(ShownCommit))
    """By server: the highest commit that precedes its next step."""
    _sent: SpillingDict[MessageKey, ShownCommit] = field(default_factory=SpillingDict)
    """By message: the highest commit that precedes its first copy."""
    _pending: dict[NodeId, dict[ReadId, ShownCommit]] = field(default_factory=dict)

    def check(self, step: TraceStep) -> TraceViolation | InconclusiveStep | None:
        """Add the next step, and check the reads that it answers."""
        pending, heard = self._pending.setdefault(step.server, {}), self._heard[step.server]
        match step.cause:
            case Restart():
                pending.clear()
            case ReadRequest(read):
                pending.setdefault(read, max((heard, *self._above(step.place))))
            case MessageArrival(message, digest) if not self.delivery.may_be_unlogged(message):
                heard = max(heard, self._sent.get(key_of(message, digest)) or heard)
            case _:
                pass
        self._add_commits(step, heard)
        unclear = None
        for answer in (each.answer for each in step.answered):
            least = pending.pop(answer.id, None)
            if not isinstance(answer, ReadReady):
                continue
            if least is None:
                reason = f"no line shows when read {answer.id} began"
                unclear = InconclusiveStep(step, reason, is_final=False)
            elif answer.index < least.last:
                return TraceViolation(
                    step,
                    LinearizableReads().name,
                    f"read {answer.id} is answered with the entries up to index {answer.index}, "
                    f"but entry {least.last} was committed before it began ({least.place})",
                )
        return unclear

    def _add_commits(self, step: TraceStep, heard: ShownCommit) -> None:
        shown = sorted(_shown_commits(step), key=lambda each: each.place)
        sends = {sent.place: key_of(sent.message, sent.digest) for sent in step.sent}
        for each in shown:
            heard = max(heard, each)
            if each.place in sends:
                self._sent.setdefault(sends[each.place], heard)
        self._heard[step.server] = heard
        self._commits[step.server] = [max(self._commits.get(step.server, [ShownCommit()])), *shown]

    def _above(self, read: Place) -> Iterator[ShownCommit]:
        """The commits in earlier lines of the same log, if that means that they were earlier."""
        for shown in self._commits.values() if self.is_chronological else ():
            yield from (
                each for each in shown if each.place < read and self._is_beside(each.place, read)
            )

    def _is_beside(self, one: Place, other: Place) -> bool:
        return self.logs.get(one.file, one.file) == self.logs.get(other.file, other.file)


def _shown_commits(step: TraceStep) -> Iterator[ShownCommit]:
    """The commits that the lines of a step show; one for each message, even if it shows none."""
    seen = step.observed
    if not isinstance(seen.commit_index, UnsetType):
        yield ShownCommit(seen.commit_index, step.place)
    if isinstance(step.cause, Compact):
        yield ShownCommit(step.cause.index, step.place)
    if isinstance(step.cause, MessageArrival):
        yield ShownCommit(committed_in(step.cause.message) or 0, step.place)
    yield from (ShownCommit(committed_in(each.message) or 0, each.place) for each in step.sent)
    yield from (ShownCommit(each.index, each.place) for each in step.to_state_machine)
    for ended in step.answered:
        if isinstance(ended.answer, ReadReady):
            yield ShownCommit(ended.answer.index, ended.place)
