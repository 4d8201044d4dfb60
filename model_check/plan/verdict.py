"""The combined result of the searches of a plan, and the verdict that follows from it.

The *plan* is the fixed list of searches of ``check`` and ``conform``, and the *subject* is the Raft
under test. A *control run* has staged damage, to show that the check can fail.

`PlanResult` holds the result of each search, and derives three things from them: the total
coverage, the time that the remaining searches would take, and the verdict (`outcome`). The time is
each search's `estimated_seconds`, scaled by the *pace*: how much slower or faster than estimated
the searches have been so far.

The check has *failed* if a search has a finding. It has *passed* only if all searches are done, and
the runs have exercised the subject: the main properties had a chance to fail
(`model_check.adequacy`), and every event and feature had an effect. A *milestone*, such as a
compaction, shows that effect. Behind an adapter, the damage of each control run must also have been
noticed, each scene on which a main property rests must have reached its goal, and the adapter must
have reported answers to clients and applied entries.

Otherwise the check is *inconclusive*, and the result says why. That is also so if an adapter
returns more kinds of failure than can be replayed, or a step of a user's core does not return.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import product
from typing import Any, Literal, Self

from model_check.adequacy import ELECTION_SAFETY, Adequacy
from model_check.findings.availability import AvailabilityLimit, distinct_limits
from model_check.findings.base import OldViolations
from model_check.findings.consequence import Consequence
from model_check.findings.controls import Control, ControlResult, why_inconclusive
from model_check.findings.grouping import ViolationGroup
from model_check.plan.detection import Detection, detection
from model_check.plan.plan import estimated_seconds
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import DEPTHS, Depth, PlannedSearch, RandomRuns, SimulatedRuns
from model_check.plan.subject import Subject
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.situations import Situation
from model_check.raft.vacuity import NO_COMMIT, NO_LEADER
from model_check.scenes import SCENES, Scene
from model_check.simulator.guided.extent import RunExtent, greatest
from model_check.simulator.healing.exemptions import REMEDIES
from model_check.simulator.healing.healed import Healed
from model_check.support.caller import for_caller
from model_check.support.stop_reason import limit_of
from raft_ref import Compact
from raft_ref.event_kinds import EVENT_KINDS
from raft_ref.features import FEATURES
from spec.milestones import DESCRIPTIONS

EFFECTS: Mapping[str, str] = {
    **{name: feature.milestone for name, feature in FEATURES.items() if feature.milestone},
    ASYNC_DISK: "outstanding_write",
}
"""For each feature that has rules, the milestone which shows that it has had an effect."""
_MORE = f"check that each server can campaign, or give {for_caller('greater-depth')}"
_HIDDEN_COMMITS = (
    "no commit can be observed: report the commit index (in the Python kit, return it and the log "
    "from state, not None)"
)
_NO_INSTALLATION = (
    "no run installed a snapshot: let a leader compact past a lagging follower (in the Python kit, "
    "give your Raft self.snapshot_threshold unchanged, or turn compaction off and remove "
    "last_included)"
)
_HIDDEN_CONTENTS = (
    "nothing could have shown a snapshot's contents: report the state machine (in the Python kit, "
    "add applied_state)"
)


@dataclass(frozen=True, kw_only=True)
class PlanResult[CounterexampleT]:
    """The results of the searches so far, with their coverage, the work left and the verdict."""

    subject: Subject[CounterexampleT]
    planned: Sequence[PlannedSearch]
    depth: Depth = "standard"
    workers: int = 1
    budget: float | None = None
    """The time limit of the check, in seconds."""
    results: tuple[SearchResult[CounterexampleT], ...] = ()
    """The results of the searches that were begun, in the order of ``planned``."""
    stopped_by: str | None = None
    missed_situations: Sequence[Situation] = ()
    """The classes of steps that the reference Raft often reaches, and the subject did not."""
    causes: tuple[ViolationGroup[SearchFinding[CounterexampleT]], ...] = ()
    """The searches' findings by presumed bug, with further runs that show their consequences. Empty
    until `model_check.plan.consequences` has searched for the consequences."""
    unexplored: tuple[str, ...] = ()
    """The rules that `without_safe_deviations` has left undecided."""
    doubt: str = ""
    """A reason from outside the searches why there is no pass."""

    def without_safe_deviations(self) -> Self:
        """Return an inconclusive result in place of this, if each finding is a deviation that is
        safe alone and has done no harm. Whether they are safe together is not known."""
        broken = dict.fromkeys(finding.names[0] for finding in self.findings)
        is_harmful = any(consequence.violated for consequence in self.consequences)
        if is_harmful or not broken.keys() <= self.subject.unexplored_rules:
            return self
        results = tuple(replace(result, findings=()) for result in self.results)
        return replace(self, results=results, causes=(), unexplored=(*broken,))

    @property
    def findings(self) -> tuple[SearchFinding[CounterexampleT], ...]:
        """All findings to report, the worst first once their consequences are known."""
        of_causes = tuple(finding for cause in self.causes for finding in cause.findings)
        return of_causes or self.search_findings

    def is_found_by_search(self, finding: SearchFinding[CounterexampleT]) -> bool:
        """Whether ``finding`` is from a search of the plan, not from a search for consequences."""
        return any(found.counterexample is finding.counterexample for found in self.search_findings)

    @property
    def consequences(self) -> list[Consequence]:
        """The consequences of each presumed bug, the worst first."""
        return [cause.consequence for cause in self.causes if cause.consequence]

    @property
    def search_findings(self) -> tuple[SearchFinding[CounterexampleT], ...]:
        """The findings of the searches, in their order."""
        return tuple(finding for result in self.results for finding in result.findings)

    @property
    def accepted(self) -> frozenset[int]:
        """The positions of the entries in the user's baseline that were met."""
        return frozenset[int]().union(*(result.accepted for result in self.results))

    @property
    def old(self) -> OldViolations:
        """The violations that the build before the user's change (``--against``) shows too."""
        return sum((result.old for result in self.results), Counter())

    @property
    def availability_limits(self) -> tuple[AvailabilityLimit, ...]:
        """The stalls under lasting faults that are no findings, one for each mechanism."""
        return distinct_limits(it for result in self.results for it in result.availability_limits)

    @property
    def survived(self) -> Counter[str]:
        """The number of runs with progress under a lasting fault, by the kind of the fault."""
        return sum((Counter(result.survived) for result in self.results), Counter[str]())

    @property
    def completed(self) -> tuple[SearchResult[CounterexampleT], ...]:
        """The searches that were run to their end."""
        return tuple(result for result in self.results if result.incomplete is None)

    @property
    def unjudged(self) -> dict[str, tuple[str, ...]]:
        """The properties and rules that some search could not check, with what it did not observe,
        unless they were found violated."""
        violated = {name for finding in self.findings for name in finding.names}
        violated.update(name for consequence in self.consequences for name in consequence.rules)
        found = (item for result in self.results for item in result.unjudged.items())
        return {name: why for name, why in found if name not in violated}

    # --- what was reached, also by searches that were cut short -----------------------------------

    @cached_property
    def reached(self) -> dict[str, int]:
        """The milestones, each with the fewest actions that a search took to it."""
        found = (item for result in self.results for item in result.reached.items())
        # The least number comes last, and so overwrites the others.
        reached = dict(sorted(found, key=lambda item: -item[1]))
        # Searches count no milestones in fault-free phases, or in the search for consequences.
        unreached = [each for each in self.subject.milestones if each.name not in reached]
        for finding in self.findings if unreached and self.causes else ():
            steps: Sequence[Any] = self.subject.observed(finding.counterexample).steps
            for (actions, step), milestone in product(enumerate(steps, start=1), unreached):
                if step is not None and milestone.reached_by(step):
                    reached.setdefault(milestone.name, actions)
        return reached

    @cached_property
    def situations(self) -> Counter[Situation]:
        """How often the guided random runs took each class of step."""
        total = Counter[Situation]()
        for result in self.results:
            total.update(result.coverage.situations if result.coverage else ())
        return total

    @property
    def scenes(self) -> dict[str, bool]:
        """The scenes that were played, and whether some run has shown the goal of each."""
        parts = [result.coverage.scenes for result in self.results if result.coverage]
        played = (it.name for it in SCENES if any(it.name in part for part in parts))
        return {name: any(part.get(name) for part in parts) for name in played}

    @property
    def missed_scenes(self) -> list[Scene]:
        """The scenes that were played, and whose goal no run has shown."""
        played = self.scenes
        return [scene for scene in SCENES if not played.get(scene.name, True)]

    @property
    def controls(self) -> list[ControlResult]:
        """Whether the check has noticed the damage of each control run."""
        return [control for result in self.results for control in result.controls]

    @property
    def sent(self) -> frozenset[str]:
        """The kinds of the messages that an adapter's servers have sent."""
        return frozenset[str]().union(*(result.sent for result in self.results))

    @property
    def steps(self) -> int:
        """The fully checked steps: of guided runs, and of the replays of simulated runs."""
        return sum(result.coverage.steps for result in self.results if result.coverage)

    @property
    def simulated_steps(self) -> int:
        """The further steps that the adapter has taken by itself, which no rule has checked."""
        return sum(result.coverage.simulated_steps for result in self.results if result.coverage)

    @property
    def extent(self) -> RunExtent:
        """How large the guided runs have become."""
        return greatest(result.coverage.extent for result in self.results if result.coverage)

    @property
    def healed(self) -> Healed:
        """The totals of the fault-free phases, which check that a cluster recovers after a run."""
        parts = [result.coverage.healed for result in self.results if result.coverage]
        return Healed(
            phases=sum(part.phases for part in parts),
            steps=sum(part.steps for part in parts),
            undecided=sum((part.undecided for part in parts), Counter[str]()),
        )

    @property
    def detection(self) -> Detection:
        """The mutants that a check with these completed searches and this coverage finds."""
        measured = (result for result in self.completed if not result.search.is_resized)
        searches = {result.search.name: result.unjudged for result in measured}
        subject = self.subject
        return detection(
            subject.kind, searches, subject.invisible(), subject.features, self.situations
        )

    # --- what is left --------------------------------------------------------------------------

    @property
    def unfinished_searches(self) -> tuple[PlannedSearch, ...]:
        """The searches that are not done."""
        begun = (result.search for result in self.results if not result.is_done)
        return (*begun, *self.planned[len(self.results) :])

    def _seconds_for(self, searches: Sequence[PlannedSearch]) -> float:
        """Return the wall-clock time of ``searches`` at the speed seen so far."""
        simulated = [search for search in searches if isinstance(search, SimulatedRuns)]
        others = [search for search in searches if not isinstance(search, SimulatedRuns)]
        return sum(
            estimated_seconds(self.subject.kind, group) * self._pace_of(group[0])
            for group in (simulated, others)
            if group
        )

    def _pace_of(self, search: PlannedSearch) -> float:
        """Return the measured seconds per estimated second for searches like ``search``.
        Simulations are timed apart from other searches, since their time depends on the declared
        speed."""
        timed = [result for result in self.results if self._work_in(result)]
        simulates = isinstance(search, SimulatedRuns)
        timed = [
            result for result in timed if isinstance(result.search, SimulatedRuns) == simulates
        ] or timed
        return (
            _usual_pace([(result.seconds, self._work_in(result)) for result in timed])
            / self.workers
        )

    def _work_in(self, result: SearchResult[CounterexampleT]) -> float:
        """Return the work that a search has done, in `estimated_seconds`."""
        # A simulating search may replay more or fewer steps than planned, and still be complete.
        if isinstance(result.search, SimulatedRuns):
            share = min(result.size / result.search.steps, 1) if result.incomplete else 1
        elif isinstance(result.search, RandomRuns):
            share = result.size / result.search.steps
        else:
            share = 1 if result.incomplete is None else 0
        return share * estimated_seconds(self.subject.kind, [result.search])

    @property
    def seconds_left(self) -> float:
        """An estimate of the time that the rest of the plan takes."""
        begun = (result for result in self.results if not result.is_done)
        done = sum(self._work_in(result) * self._pace_of(result.search) for result in begun)
        return self._seconds_for(self.unfinished_searches) - done

    @property
    def seconds_to_go(self) -> float:
        """An estimate of the time that this check still takes. Unlike `seconds_left`, it leaves out
        the searches that ended early, which are not run again."""
        return self._seconds_for(self.planned[len(self.results) :])

    @property
    def seconds_to_next(self) -> float:
        """An estimate of the time that the next search takes on its one worker."""
        return self.workers * self._seconds_for(self.planned[len(self.results) :][:1])

    @property
    def fitting_depth(self) -> Depth | None:
        """The greatest of the lesser depths that is estimated to fit into the budget."""
        for depth in reversed(DEPTHS[: DEPTHS.index(self.depth)]):
            needed = self._seconds_for(self.subject.plan(depth))
            if self.budget is not None and ESTIMATE_MARGIN * needed + STARTUP_SECONDS < self.budget:
                return depth
        return None

    # --- the verdict ---------------------------------------------------------------------------

    @property
    def inconclusive_reason(self) -> str | None:
        """The reason why a check without findings is inconclusive; None if it would pass."""
        if self.subject.why_unsearchable:
            return self.subject.why_unsearchable
        if self.unexplored:
            return (
                f"the deviation from {', '.join(self.unexplored)} is safe alone, but was never "
                "explored together with the others: explore them as the note says"
            )
        if self.unfinished_searches or self.stopped_by:
            return self._describe_unfinished()
        for result in self.results:
            if result.inconclusive_reason is not None:
                return f"search {result.search.name}: {result.inconclusive_reason}"
        # A run without progress that could not be judged counts only if the user can remedy that.
        stalls = (
            f"a run stalled, and cannot be judged: {why} ({REMEDIES[why]})"
            for why in self.healed.undecided
            if why in REMEDIES
        )
        reasons = [*self._without_effect(), *self.subject.shortfalls(), *stalls]
        # A cluster that does too little also spoils the controls, whose remedies would mislead.
        reasons = reasons or [*why_inconclusive(self.controls)] or [self.doubt]
        reasons.append(self.subject.report_adequacy(self.reached).reason)
        return "; ".join(filter(None, reasons)) or None

    def _describe_unfinished(self) -> str:
        """Say why the plan was not finished, what is left, and which depth would fit the budget."""
        reasons = (result.incomplete for result in self.results if not result.is_done)
        why = f"stopped by {self.stopped_by}" if self.stopped_by else next(reasons, "not finished")
        text = (
            f"{why}: {len(self.unfinished_searches)} of the {len(self.planned)} searches "
            f"of {for_caller('depth', self.depth)} are left, "
            f"which would take about {duration_text(self.seconds_left)} more"
        )
        if self.budget is None or limit_of(self.stopped_by) != "time":
            return text
        depth = self.fitting_depth
        return f"{text}; {for_caller('depth', depth) if depth else 'no depth'} would fit"

    @property
    def custom_events(self) -> dict[str, int]:
        """How often guided runs have caused each event that the adapter declares itself."""
        total = Counter[str]()
        for result in self.results:
            total.update(result.coverage.custom_events if result.coverage else ())
        return dict(total)

    def _without_effect(self) -> Iterator[str]:
        """Yield a message for each part of the subject that no run has exercised."""
        if "election" not in self.reached:
            yield NO_LEADER
            return
        if "commit" not in self.reached:
            is_hidden = any("commit_index" in fields for fields in self.unjudged.values())
            yield _HIDDEN_COMMITS if is_hidden else NO_COMMIT
            return
        effective = {
            kind for result in self.results if result.coverage for kind in result.coverage.effective
        }
        if "compaction" in self.reached:  # a server that compacts unasked may leave nothing to do
            effective.add(Compact)
        for name, kind in EVENT_KINDS.items():
            if kind.type in self.subject.events - effective:
                yield self._with_remedy(name, f"no {name} had any effect")
        for name, milestone in EFFECTS.items():
            if name in self.subject.features_to_exercise and milestone not in self.reached:
                lack = f"in no run {DESCRIPTIONS[milestone]}"
                yield self._with_remedy(name, f"the feature {name} had no effect: {lack}")
        yield from self._unseen_snapshots()
        yield from filter(None, [self.adequacy.reason])

    @property
    def adequacy(self) -> Adequacy:
        """The main properties that had no chance to fail, for lack of a milestone or a scene."""
        reached = {*self.reached}
        missed = self.missed_scenes
        # A contest shows only in vote requests that can be read. A control run stages one, too.
        is_staged = any(it.control is Control.FORGOTTEN_VOTE for it in self.controls)
        if is_staged and "RequestVote" not in self.sent:
            reached.add("contested_election")
            missed = [scene for scene in missed if scene.main_property != ELECTION_SAFETY]
        return self.subject.adequacy(reached, _MORE).along_with(self.subject.scene_adequacy(missed))

    def _unseen_snapshots(self) -> Iterator[str]:
        """Yield a message if no run could have shown a snapshot with wrong contents."""
        shown = {result.coverage.shows_restored for result in self.results if result.coverage}
        if False in shown and True not in shown:
            yield _HIDDEN_CONTENTS if "snapshot_installed" in self.reached else _NO_INSTALLATION

    def _with_remedy(self, name: str, reason: str) -> str:
        remedy = self.subject.remedy_for(name)
        return f"{reason}: {remedy}" if remedy else reason

    @property
    def outcome(self) -> Literal["passed", "failed", "inconclusive"]:
        """The verdict of the check."""
        if self.search_findings:
            return "failed"
        return "passed" if self.inconclusive_reason is None else "inconclusive"

    @property
    def is_tolerated(self) -> bool:
        """Whether there are findings, and none is bad enough for ``--fail-on``."""
        return bool(self.causes) and not any(cause.fails for cause in self.causes)

    @property
    def why_worse_may_be_missed(self) -> str | None:
        """The reason why a finding bad enough for ``--fail-on`` may have been missed, or None."""
        return self.inconclusive_reason or next(
            filter(None, (consequence.stopped_by for consequence in self.consequences)), None
        )


ESTIMATE_MARGIN = 1.2
"""The safety factor on an estimated time."""
STARTUP_SECONDS = 4.0
"""The time that an estimate adds for starting the command."""
MOST_OVER_MEDIAN = 3
"""The factor by which one search may count as slower than the median in an estimate."""


def _usual_pace(timed: Sequence[tuple[float, float]]) -> float:
    """Return the seconds for a unit of work, given the seconds and the work of some searches.

    Outliers are capped, since the time for shortening a finding, or for a hang, does not recur.

    For example, searches of equal work that took 1, 1 and 20 seconds count as 1, 1 and 3.
    """
    total = sum(work for _, work in timed)
    done = 0.0
    for pace, share in sorted((seconds / work, work / total) for seconds, work in timed):
        done += share
        # This is the median of the paces, weighted by work.
        if done >= 0.5:
            most = MOST_OVER_MEDIAN * pace
            return sum(min(seconds, most * work) for seconds, work in timed) / total
    return 1


def duration_text(seconds: float) -> str:
    """A rough duration, such as ``40 s`` or ``3 min``."""
    return f"{max(1, round(seconds))} s" if seconds < 100 else f"{round(seconds / 60)} min"
