"""The result of a ladder, and what it takes for that to mean that nothing is wrong."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Generic, Literal

from model_check.drive.guided.extent import RunExtent, greatest
from model_check.drive.healing.healed import Healed
from model_check.findings.cost import Cost
from model_check.ladder.detection import Detection, detection
from model_check.ladder.plan import cost, ladder
from model_check.ladder.rungs import DEPTHS, Depth, Rung
from model_check.ladder.subject import F, RungFault, RungResult, Subject
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.situations import Situation
from model_check.raft.vacuity import NO_COMMIT, NO_LEADER
from raft_ref import Compact
from raft_ref.event_kinds import EVENT_KINDS
from raft_ref.features import FEATURES
from spec.milestones import DESCRIPTIONS

EFFECTS: Mapping[str, str] = {
    **{name: each.milestone for name, each in FEATURES.items() if each.milestone},
    ASYNC_DISK: "outstanding_write",
}
"""For each feature that has rules, the milestone which shows that it has had an effect."""


@dataclass(frozen=True, kw_only=True)
class PlanResult(Generic[F]):
    """The result of a ladder, so far."""

    subject: Subject[F]
    planned: Sequence[Rung]
    depth: Depth = "standard"
    workers: int = 1
    budget: float | None = None
    results: tuple[RungResult[F], ...] = ()
    """Those of the first of the ``planned`` rungs, in their order."""
    stopped_by: str | None = None
    missed_situations: Sequence[Situation] = ()
    """Those that the core often reaches with the same features, and the subject did not."""
    costed: tuple[RungFault[F], ...] = ()
    """The faults and the runs to their consequences; see `model_check.ladder.costs`."""

    @property
    def findings(self) -> tuple[RungFault[F], ...]:
        """All that is reported, the worst first once the costs are known."""
        return self.costed or self.faults

    def is_of_rung(self, fault: RungFault[F]) -> bool:
        """Whether a rung has found one of the `findings`, and not a search for consequences."""
        return any(each.finding is fault.finding for each in self.faults)

    @property
    def costs(self) -> list[Cost]:
        """One for each cause, the worst first."""
        return [*dict.fromkeys(each.cost for each in self.costed if each.cost)]

    @property
    def faults(self) -> tuple[RungFault[F], ...]:
        """All faults, in the order of the rungs."""
        return tuple(fault for each in self.results for fault in each.faults)

    @property
    def known(self) -> frozenset[int]:
        """The entries of the baseline that have accepted a violation."""
        return frozenset[int]().union(*(each.known for each in self.results))

    @property
    def completed(self) -> tuple[RungResult[F], ...]:
        """The rungs that were run to their end."""
        return tuple(each for each in self.results if each.incomplete is None)

    @property
    def unjudged(self) -> dict[str, tuple[str, ...]]:
        """The properties and rules that some rung could not check, with what it did not observe,
        unless they were found violated."""
        violated = {name for each in self.findings for name in each.names}
        violated.update(name for each in self.costs for name in each.rules)
        found = (item for each in self.results for item in each.unjudged.items())
        return {name: why for name, why in found if name not in violated}

    # --- what was reached, also by rungs that were cut short -----------------------------------

    @cached_property
    def reached(self) -> dict[str, int]:
        """The milestones, each with the fewest actions that a rung took to it."""
        found = (item for each in self.results for item in each.reached.items())
        return dict(sorted(found, key=lambda item: -item[1]))

    @cached_property
    def situations(self) -> Counter[Situation]:
        """How often the guided runs were in each situation."""
        total = Counter[Situation]()
        for each in self.results:
            total.update(each.reach.situations if each.reach else ())
        return total

    @property
    def steps(self) -> int:
        """The steps of the guided runs."""
        return sum(each.reach.steps for each in self.results if each.reach)

    @property
    def extent(self) -> RunExtent:
        """How large the guided runs have become."""
        return greatest(each.reach.extent for each in self.results if each.reach)

    @property
    def healed(self) -> Healed:
        """The healing phases of the guided runs."""
        parts = [each.reach.healed for each in self.results if each.reach]
        return Healed(
            phases=sum(each.phases for each in parts),
            steps=sum(each.steps for each in parts),
            undecided=sum((each.undecided for each in parts), Counter[str]()),
        )

    @property
    def detection(self) -> Detection:
        """The known bugs that the completed rungs find, and whose situations have occurred."""
        rungs, subject = {each.rung.name: each.unjudged for each in self.completed}, self.subject
        return detection(
            subject.kind, rungs, subject.invisible(), subject.features, self.situations
        )

    # --- what is left --------------------------------------------------------------------------

    @property
    def left(self) -> tuple[Rung, ...]:
        """The rungs that are not done."""
        begun = (each.rung for each in self.results if not each.is_done)
        return (*begun, *self.planned[len(self.results) :])

    def _seconds_for(self, work: float) -> float:
        """How long ``work``, in the unit of `cost`, takes at the speed so far."""
        timed = [each for each in self.results if self._work_in(each)]
        done = sum(map(self._work_in, timed))
        return work * (sum(each.seconds for each in timed) / done if done else 1) / self.workers

    def _work_in(self, result: RungResult[F]) -> float:
        share = result.size / result.rung.steps if result.rung.steps else result.incomplete is None
        return share * cost(self.subject.kind, [result.rung])

    @property
    def seconds_left(self) -> float:
        """An estimate of the time that the rest of the plan takes."""
        done = sum(self._work_in(each) for each in self.results if not each.is_done)
        return self._seconds_for(cost(self.subject.kind, self.left) - done)

    @property
    def fitting_depth(self) -> Depth | None:
        """The greatest of the lesser depths that is estimated to fit into the budget."""
        kind, features = self.subject.kind, self.subject.features
        for depth in reversed(DEPTHS[: DEPTHS.index(self.depth)]):
            needed = self._seconds_for(cost(kind, ladder(kind, depth, features)))
            if self.budget is not None and MARGIN * needed + START < self.budget:
                return depth
        return None

    # --- the verdict ---------------------------------------------------------------------------

    @property
    def doubt(self) -> str | None:
        """Why finding no fault means nothing; None if it means something."""
        if self.left or self.stopped_by:
            return self._unfinished()
        for each in self.results:
            if each.doubt is not None:
                return f"rung {each.rung.name}: {each.doubt}"
        return "; ".join([*self._without_effect(), *self.subject.shortfalls()]) or None

    def _unfinished(self) -> str:
        reasons = (each.incomplete for each in self.results if not each.is_done)
        why = f"stopped by {self.stopped_by}" if self.stopped_by else next(reasons, "not finished")
        text = (
            f"{why}: {len(self.left)} of the {len(self.planned)} rungs of the depth {self.depth} "
            f"are left, which would take about {duration_text(self.seconds_left)} more"
        )
        if self.budget is None or not (self.stopped_by or "").startswith("the budget"):
            return text
        depth = self.fitting_depth
        return f"{text}; " + (f"--depth {depth} would fit" if depth else "no depth would fit")

    def _without_effect(self) -> Iterator[str]:
        if "election" not in self.reached:
            yield NO_LEADER
            return
        if "commit" not in self.reached:
            yield NO_COMMIT
            return
        effective = {kind for each in self.results if each.reach for kind in each.reach.effective}
        if "compaction" in self.reached:  # a server that compacts unasked may leave nothing to do
            effective.add(Compact)
        for name, kind in EVENT_KINDS.items():
            if kind.type in self.subject.events - effective:
                yield f"no {name} had any effect"
        for name, milestone in EFFECTS.items():
            if name in self.subject.promised and milestone not in self.reached:
                yield f"the feature {name} had no effect: in no run {DESCRIPTIONS[milestone]}"

    @property
    def outcome(self) -> Literal["passed", "failed", "inconclusive"]:
        """The verdict, whatever the subject."""
        if self.faults:
            return "failed"
        return "passed" if self.doubt is None else "inconclusive"

    @property
    def is_tolerated(self) -> bool:
        """Whether there are findings, and none is bad enough for ``--fail-on``."""
        return bool(self.costs) and not any(each.fails for each in self.costs)

    @property
    def doubt_of_tolerance(self) -> str | None:
        """Why a worse finding may have been missed."""
        return self.doubt or next(filter(None, (each.stopped_by for each in self.costs)), None)


MARGIN, START = 1.2, 4.0
"""A depth fits if the budget covers its estimate times the margin, and the seconds to start."""


def duration_text(seconds: float) -> str:
    """A rough duration, such as ``40 s`` or ``3 min``."""
    return f"{max(1, round(seconds))} s" if seconds < 100 else f"{round(seconds / 60)} min"
