"""Searches for the worst consequence of each bug that a check has found.

The searches of the fixed plan (the *rungs*) mostly find *breaches*: steps in which one server
breaks a rule. A user wants to know how many bugs there are, and whether each can lose data. So
`with_costs` takes these steps on the system under test (the *subject*):

- It blames each finding on rules, and groups the findings into *causes*, or presumed bugs.
- For each cause, it runs a `ConsequenceSearch` for a run that violates a safety property. The
  search avoids the rules of other causes, so that a harmless bug is not blamed for another bug.
- It searches once more with all causes together that did no damage alone.
- It gives each finding the `Cost` of its cause: the consequences found, such as "loses a committed
  entry".
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import replace
from typing import Any, Generic

from model_check.drive.consequences.cause_names import violated_by
from model_check.drive.consequences.causes import (
    all_causes,
    routine_rules,
    serve_liveness,
    single_causes,
)
from model_check.drive.consequences.guides import ClusterShape
from model_check.drive.consequences.search import ConsequenceSearch
from model_check.drive.failures import has_hung, is_failure
from model_check.drive.run import Run
from model_check.drive.shorten import shortened_within
from model_check.findings.cost import CONSEQUENCES, DAMAGE, SURVIVED, Cost, FailOn, rank
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.node import ExternalFailure
from model_check.ladder.execution import Workers
from model_check.ladder.grouping import FindingGroups, PresumedCause
from model_check.ladder.rungs import Depth
from model_check.ladder.searches import PlannedSearch, SpeculativeSearches
from model_check.ladder.subject import F, RungFault, Subject
from model_check.ladder.verdict import PlanResult
from raft_ref.files.text import printable
from spec.rules import RULES_BY_ID

STEPS: Mapping[Depth, int] = {"quick": 10_000, "standard": 30_000, "deep": 300_000}
"""The number of steps of one search for consequences, by the ``--depth`` of the check."""
MOST_SEARCHES = 4
"""The number of causes that get a full search. More causes share the same total of steps."""
LIVENESS_DIVISOR = 5
"""The divisor of a search's steps if its cause breaks only rules that safety does not need."""
SHORTENING_STEPS = 3_000
"""The steps charged to a search for shortening a run that turns out to have another cause."""
TWO_LEADERS = "ElectionSafety"
"""The only lesser violation on the way to `DAMAGE` that is reported, too."""
LOSS, DIVERGENCE = "LeaderCompleteness", "StateMachineSafety"
DIVERGENCE_DIVISOR = 5
"""The divisor of the steps for which a search goes on after two leaders of one term have committed
different entries. That happens soon, and a lost commit would be the worse finding."""


def with_costs(
    result: PlanResult[F],
    deadline: Deadline,
    *,
    fail_on: FailOn = "any",
    on_search: Callable[[str], None] = lambda _: None,
    withheld: frozenset[str] = frozenset(),
    workers: Workers | None = None,
) -> PlanResult[F]:
    """Return ``result`` with `PlanResult.costed` filled in, as far as the deadline allows.

    ``on_search`` gets the names of each cause before its search. The recorded runs of the
    ``withheld`` catalogued bugs guide no search. ``workers`` only make it faster.
    """
    if not result.faults:
        return result
    costs = _ConsequenceAnalysis(result, deadline, workers, withheld)
    try:
        with enforced(deadline), deadline.phase("looking for consequences"):
            costs.search_all(on_search)
    except KeyboardInterrupt as interrupt:
        costs.stopped_by = f"stopped by {deadline.interrupted(interrupt)}"
    except ExternalFailure as failed:
        costs.stopped_by = _adapter_failure_text(failed)
    return replace(result, costed=costs.findings(fail_on))


def _adapter_failure_text(failed: ExternalFailure) -> str:
    return f"the adapter has failed: {printable(str(failed))}"


class _ConsequenceAnalysis(Generic[F]):
    """Runs the searches for consequences, and records how far each cause was searched."""

    def __init__(
        self,
        result: PlanResult[F],
        deadline: Deadline,
        workers: Workers | None,
        withheld: frozenset[str],
    ) -> None:
        self._subject: Subject[F] = result.subject
        self._most_steps = STEPS[result.depth]
        self._deadline, self._withheld = deadline, withheld
        self._groups = FindingGroups(result)
        self._speculation = SpeculativeSearches(result.subject, workers, deadline)
        self._steps_by_search: list[tuple[frozenset[str], int]] = []
        """For each search, the names of its cause and the number of steps that it took."""
        self._done: set[str] = set()
        """The names of the causes whose own search has ended."""
        self._failed: dict[str, str] = {}
        """By the name of a cause, the adapter failure that ended its search."""
        self.stopped_by: str | None = None
        self._hides_commits = result.unjudged.keys() >= {LOSS, DIVERGENCE}

    def _is_searched(self, cause: PresumedCause[F]) -> bool:
        """Whether every part of ``cause`` has had its search. A new finding may have merged a cause
        that was searched with a cause that still waits."""
        names = {*cause.names}
        of_rungs = {
            name for name in names if self._groups.found_by_rungs.issuperset(violated_by([name]))
        }
        return self._done >= (of_rungs or names)

    def findings(self, fail_on: FailOn) -> tuple[RungFault[F], ...]:
        """All findings with their costs: the worst cause first, and its worst finding first."""
        ranked = [
            self._groups.ranked(cause)
            for cause in self._groups.causes(all_causes)
            if cause.findings
        ]
        costs = sorted(
            ((self._cost(cause), cause) for cause in ranked), key=lambda pair: pair[0].order
        )
        return tuple(
            replace(finding.fault, cost=replace(cost, cause=number, fail_on=fail_on))
            for number, (cost, cause) in enumerate(costs, start=1)
            for finding in cause.findings
        )

    def _cost(self, cause: PresumedCause[F]) -> Cost:
        """Return the consequences of a ranked cause, and why worse ones may have been missed."""
        names, findings, worst = cause.names, cause.findings, cause.findings[0]
        needs = [
            signature.needs for finding in findings for signature in finding.fault.signatures.own
        ]
        failures = [*filter(is_failure, (finding.fault.labels[0] for finding in findings))]
        survived = [label.startswith(f"{TOTALITY}: {SURVIVED}") for label in failures]
        return Cost(
            rules=tuple(name for name in cause.violated if name in RULES_BY_ID),
            violated=tuple(
                dict.fromkeys(finding.name for finding in findings if finding.name in CONSEQUENCES)
            ),
            steps=sum(steps for own, steps in self._steps_by_search if own.intersection(names)),
            stopped_by=self._why_incomplete(cause) if cause.is_open else None,
            needs=tuple(sorted(frozenset.intersection(*needs))) if needs else (),
            tolerated=self._subject.tolerated_in(worst.fault) if worst.name in CONSEQUENCES else (),
            hangs=any(map(has_hung, failures)),
            survives=bool(survived) and all(survived),
        )

    def _why_incomplete(self, cause: PresumedCause[F]) -> str | None:
        """Return why the search may have missed a worse consequence of ``cause``, or None."""
        for name in cause.names:
            if name in self._failed:
                return self._failed[name]
        if self.stopped_by and not self._is_searched(cause):
            return self.stopped_by
        return "the adapter does not show what is committed" if self._hides_commits else None

    # --- searches ------------------------------------------------------------------------------

    def search_all(self, on_search: Callable[[str], None]) -> None:
        """Search each open cause alone, and then together those that are still open."""
        breaking = [finding for finding in self._groups.findings if finding.breaches]
        is_needed = breaking and (
            len(self._groups.findings) > 1 or self._groups.open_causes(single_causes)
        )
        three = ClusterShape(3, 3)
        if is_needed and (servers := self._subject.servers_like(breaking[0].fault.finding, three)):
            with closing(servers):
                self._groups.routine = routine_rules(servers, self._deadline.check)
        count = sum(
            not serve_liveness(cause.violated) for cause in self._groups.open_causes(single_causes)
        )
        self._most_steps = self._most_steps * MOST_SEARCHES // max(MOST_SEARCHES, count)
        while left := [
            cause
            for cause in self._groups.open_causes(single_causes)
            if not self._is_searched(cause)
        ]:
            self._speculation.expect(
                [*map(self._plan_search, [*left[1:], *self._groups.combined_cause()])]
            )
            on_search(", ".join(left[0].violated))
            self._search(left[0])
            self._done.update(left[0].names)
        self._speculation.expect([])
        for group in self._groups.combined_cause():
            on_search(", ".join(group.violated))
            self._search(group)

    def _plan_search(self, group: PresumedCause[F]) -> PlannedSearch[F]:
        """Return the search for one cause: the rules that it may break, and what it must avoid."""
        findings, rivals = group.findings, self._groups.cause_names.rivals(group.names)
        # A rival is another cause that breaks the same rule. This cause may share its other rules.
        own = frozenset(group.violated).union(rival.violates for rival in rivals)
        all_blamed = {
            *violated_by(
                name
                for finding in self._groups.findings
                for name in self._groups.blame(finding).blamed_on
            )
        }
        # The rules of other causes are allowed only as far as its plainest run needs them.
        others = (
            {breach.rule.id for breach in finding.breaches} - own - self._groups.routine
            for finding in findings
        )
        allowed = self._groups.routine | min(others, key=len)
        shortest = min(findings, key=lambda finding: len(finding.guide.steps))
        worst_rank = min(rank(finding.name) for finding in findings)
        unavoidable = [signature for _, signature in shortest.fault.signatures.breaches]
        avoided = (*self._subject.baseline, *rivals)
        has_damage = any(finding.name in DAMAGE for finding in self._groups.findings)
        return PlannedSearch(
            own=own,
            forbidden=frozenset(RULES_BY_ID.keys() & all_blamed - own - allowed),
            unwanted=frozenset(name for name in CONSEQUENCES if rank(name) >= worst_rank),
            takes_any_damage=not avoided and not has_damage,
            avoided=tuple(
                signature
                for signature in avoided
                if signature.violates not in self._groups.routine
                and not any(map(signature.covers, unavoidable))
            ),
            steps=self._most_steps // (LIVENESS_DIVISOR if serve_liveness(own) else 1),
            withheld=self._withheld,
            guides=tuple(finding.guide for finding in findings),
            shape=shortest.guide.shape,
            finding=shortest.fault.finding,
        )

    def _search(self, group: PresumedCause[F]) -> None:
        """Run the search for one cause, unless a worker has already run it and found nothing."""
        planned, own = self._plan_search(group), frozenset(group.names)
        if (steps := self._speculation.steps_if_fruitless(planned)) is not None:
            self._steps_by_search.append((own, steps))
            return
        with planned.started(self._subject, self._before_move) as search:
            try:
                self._take_runs(search, own, planned.steps)
            except ExternalFailure as failed:
                self._failed |= dict.fromkeys(own, _adapter_failure_text(failed))
            finally:
                self._steps_by_search.append((own, search.steps))

    def _before_move(self) -> None:
        self._deadline.check()
        self._speculation.keep_busy()

    def _take_runs(self, search: ConsequenceSearch[Any], own: frozenset[str], steps: int) -> None:
        """Add the worst violation that ``search`` finds. Shortening costs more than searching, so
        less severe violations wait until the end, when they may no longer be needed."""
        waiting: dict[str, Run[Any]] = {}
        is_shown = False
        try:
            for run in search.violating_runs(steps):
                name = run.violated or ""
                if name == DIVERGENCE and TWO_LEADERS in waiting:
                    search.end_within(steps // DIVERGENCE_DIVISOR)
                elif name in DAMAGE:
                    if is_shown := self._add_finding(run, own):
                        break
                    search.charged_steps += SHORTENING_STEPS
                    search.avoided += (*self._groups.cause_names.rivals(own),)
                    continue
                waiting[name] = run
                search.unwanted.add(name)
        except KeyboardInterrupt as interrupt:
            self._deadline.interrupted(interrupt)  # what waits is confirmed, but not shortened
            raise
        finally:
            for name in sorted(waiting, key=rank):
                if name == TWO_LEADERS or not is_shown:
                    is_shown |= self._add_finding(waiting[name], own)

    def _add_finding(self, run: Run[Any], own: frozenset[str]) -> bool:
        """Shorten and confirm ``run``, and add its finding unless it is a known bug. Return whether
        it was added and is blamed on no other cause than those named ``own``."""
        shortest, is_minimal = shortened_within(run, self._deadline)
        with self._deadline.finishing():
            fault = replace(self._subject.confirmed(shortest), is_shortened=is_minimal)
        if self._subject.accepting_entries(fault := self._subject.with_signatures(fault)):
            return False
        used = self._groups.add(fault)
        return all(not own.isdisjoint(cause.names) for cause in used)
