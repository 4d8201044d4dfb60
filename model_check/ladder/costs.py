"""Groups the findings of a check by bug, and searches for the worst consequence of each bug.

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

from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any, Generic

from model_check.drive.consequences.cause_names import CauseNames, violated_by
from model_check.drive.consequences.causes import (
    Blame,
    SharedCause,
    all_causes,
    blamed,
    earlier_harm,
    earlier_liveness_rules,
    effective_breaches,
    routine_rules,
    serve_liveness,
    single_causes,
)
from model_check.drive.consequences.guides import ClusterShape, Guide, guide_of
from model_check.drive.consequences.search import ConsequenceSearch
from model_check.drive.failures import has_hung, is_failure
from model_check.drive.guided.earlier_violations import EarlierViolations
from model_check.drive.run import Run
from model_check.drive.shorten import shortened_within
from model_check.findings.cost import CONSEQUENCES, DAMAGE, SAFETY, SURVIVED, Cost, FailOn, rank
from model_check.findings.signature import covering
from model_check.findings.stall import PROGRESS, Stall
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.node import ExternalFailure
from model_check.ladder.execution import Workers
from model_check.ladder.rungs import Depth
from model_check.ladder.searches import PlannedSearch, SpeculativeSearches
from model_check.ladder.subject import F, RungFault, Subject
from model_check.ladder.verdict import PlanResult
from raft_ref.files.text import printable
from spec.monitor.run import RuleViolation, rule_violations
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


@dataclass(frozen=True, eq=False)
class _AnalysedFinding(Generic[F]):
    """A finding, with all breaches in its run, and that run as a guide for searches to follow."""

    fault: RungFault[F]
    guide: Guide
    breaches: Sequence[RuleViolation]
    suspects: Sequence[RuleViolation]
    """The breaches that may be to blame."""
    is_of_rung: bool
    """Whether a rung found it, rather than a search for consequences."""
    follows_harm: bool
    """Whether it is a breach, a crash or a stall that comes after a violated safety property."""
    is_explained_stall: bool
    """Whether it is a stall that follows such harm, or a breach before its fault-free phase."""

    @property
    def name(self) -> str:
        return self.fault.names[0]


@dataclass(frozen=True)
class _Cause(Generic[F]):
    """A presumed bug: its names, as `CauseNames` gives them, and its findings."""

    names: tuple[str, ...]
    findings: list[_AnalysedFinding[F]]

    @property
    def violated(self) -> tuple[str, ...]:
        """The rules, or other violations, that the names stand for."""
        return violated_by(self.names)

    @property
    def is_open(self) -> bool:
        """Whether a search may find a worse consequence. That is not so once damage to data is
        shown, or if the cause is a crash or a stall without a broken rule."""
        is_final = all(is_failure(name) or name == PROGRESS for name in self.violated)
        return (
            bool(self.findings)
            and not is_final
            and all(finding.name not in DAMAGE for finding in self.findings)
        )


class _ConsequenceAnalysis(Generic[F]):
    """Holds the findings, and adds those of the searches for consequences. The causes are computed
    anew each time, since a new finding can change the grouping."""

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
        self._findings = [self._analyse(fault, is_of_rung=True) for fault in result.faults]
        self._found_by_rungs = {name for fault in result.faults for name in fault.names}
        self._cause_names = CauseNames(
            signature for fault in result.faults for signature in fault.signatures.own
        )
        self._routine = frozenset[str]()
        """The rules that the subject breaks even in a fault-free run. No search can avoid them."""
        self._earlier_violations = EarlierViolations.of_all(
            rung_result.reach.earlier_violations
            for rung_result in result.results
            if rung_result.reach
        )
        self._speculation = SpeculativeSearches(result.subject, workers, deadline)
        self._steps_by_search: list[tuple[frozenset[str], int]] = []
        """For each search, the names of its cause and the number of steps that it took."""
        self._done: set[str] = set()
        """The names of the causes whose own search has ended."""
        self._failed: dict[str, str] = {}
        """By the name of a cause, the adapter failure that ended its search."""
        self.stopped_by: str | None = None
        self._hides_commits = result.unjudged.keys() >= {LOSS, DIVERGENCE}

    def _analyse(self, fault: RungFault[F], *, is_of_rung: bool) -> _AnalysedFinding[F]:
        """Find the breaches in the run of ``fault``, except those of bugs listed as known."""
        run, steps, checker = self._subject.observed(fault.finding)
        baseline = self._subject.baseline
        known = [
            breach
            for breach, signature in fault.signatures.breaches
            if covering(baseline, signature)
        ]
        breaches = [
            breach for breach in rule_violations(run.initial, steps, checker) if breach not in known
        ]
        is_harm = fault.names[0] in SAFETY and fault.names[0] not in RULES_BY_ID
        is_late = not is_harm and earlier_harm(run.initial, steps, checker) is not None
        effective = effective_breaches(breaches, steps)
        suspects = [
            breach for breach in breaches if breach in effective or breach.rule.id == fault.names[0]
        ]
        if is_harm and serve_liveness(breach.rule.id for breach in suspects):
            suspects = breaches
        is_explained = isinstance(stall := run.violation, Stall) and (
            is_late or any(breach.action <= stall.begins for breach in suspects)
        )
        guide = guide_of(run, steps)
        return _AnalysedFinding(fault, guide, breaches, suspects, is_of_rung, is_late, is_explained)

    # --- causes --------------------------------------------------------------------------------

    def _blame(self, finding: _AnalysedFinding[F]) -> Blame:
        """Return the names of the causes that ``finding`` is blamed on."""
        label, routine = finding.fault.labels[0], self._routine
        # Other stalls may only seem to need no breach, since a fault-free phase checks no rule.
        elsewhere = (
            () if finding.is_explained_stall else self._earlier_violations.sets.get(label, ())
        )
        # Another rule in the run may be a harmless deviation that no rung has met.
        known = [breach for breach in finding.suspects if breach.rule.id in self._found_by_rungs]
        rules = blamed(
            finding.name,
            known or finding.suspects,
            routine,
            elsewhere,
            after_harm=finding.follows_harm,
        )
        if not rules and finding.name in SAFETY:  # the rungs have met only rules of liveness
            early = (
                rule
                for rule in earlier_liveness_rules(finding.breaches, routine)
                if rule in self._found_by_rungs
            )
            rules = (*early, *blamed(finding.name, finding.breaches, routine))
        own, breaches = finding.fault.signatures
        signatures = (*(signature for _, signature in breaches), *own)
        last = {signature.violates: signature for signature in signatures}
        named = (
            self._cause_names.of(last[rule]) if rule in last else [rule]
            for rule in rules or [label]
        )
        return Blame(finding.name, tuple(dict.fromkeys(chain(*named))))

    def _causes(self, group: Callable[[Sequence[Blame]], list[SharedCause]]) -> list[_Cause[F]]:
        """Return the causes into which the function ``group`` sorts the current findings."""
        found = group([*map(self._blame, self._findings)])
        return [
            _Cause(names, [self._findings[position] for position in positions])
            for names, positions in found
        ]

    def _is_searched(self, cause: _Cause[F]) -> bool:
        """Whether every part of ``cause`` has had its search. A new finding may have merged a cause
        that was searched with a cause that still waits."""
        names = {*cause.names}
        of_rungs = {name for name in names if self._found_by_rungs.issuperset(violated_by([name]))}
        return self._done >= (of_rungs or names)

    def findings(self, fail_on: FailOn) -> tuple[RungFault[F], ...]:
        """All findings with their costs: the worst cause first, and its worst finding first."""
        ranked = [self._ranked(cause) for cause in self._causes(all_causes) if cause.findings]
        costs = sorted(
            ((self._cost(cause), cause) for cause in ranked), key=lambda pair: pair[0].order
        )
        return tuple(
            replace(finding.fault, cost=replace(cost, cause=number, fail_on=fail_on))
            for number, (cost, cause) in enumerate(costs, start=1)
            for finding in cause.findings
        )

    def _ranked(self, cause: _Cause[F]) -> _Cause[F]:
        """Return ``cause`` with its worst finding first; in a tie, a finding that needs no other
        cause. A search's finding is dropped if an earlier finding violates the same property."""

        def order(finding: _AnalysedFinding[F]) -> tuple[int, bool]:
            return rank(finding.name), not {*cause.names}.issuperset(self._blame(finding).blamed_on)

        findings: list[_AnalysedFinding[F]] = []
        for finding in sorted(cause.findings, key=order):
            if finding.is_of_rung or all(kept.name != finding.name for kept in findings):
                findings.append(finding)
        return _Cause(cause.names, findings)

    def _cost(self, cause: _Cause[F]) -> Cost:
        """Return the consequences of a `_ranked` cause, and why worse ones may have been missed."""
        names, findings, worst = cause.names, cause.findings, cause.findings[0]
        why = None
        if cause.is_open:
            why = next(filter(None, map(self._failed.get, names)), None)
            why = why or (None if self._is_searched(cause) else self.stopped_by)
            why = why or (
                "the adapter does not show what is committed" if self._hides_commits else None
            )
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
            stopped_by=why,
            needs=tuple(sorted(frozenset.intersection(*needs))) if needs else (),
            tolerated=self._subject.tolerated_in(worst.fault) if worst.name in CONSEQUENCES else (),
            hangs=any(map(has_hung, failures)),
            survives=bool(survived) and all(survived),
        )

    # --- searches ------------------------------------------------------------------------------

    def search_all(self, on_search: Callable[[str], None]) -> None:
        """Search each open cause alone, and then together those that are still open."""
        breaking = [finding for finding in self._findings if finding.breaches]
        is_needed = breaking and (len(self._findings) > 1 or self._open_causes(single_causes))
        three = ClusterShape(3, 3)
        if is_needed and (servers := self._subject.servers_like(breaking[0].fault.finding, three)):
            with closing(servers):
                self._routine = routine_rules(servers, self._deadline.check)
        count = sum(
            not serve_liveness(cause.violated) for cause in self._open_causes(single_causes)
        )
        self._most_steps = self._most_steps * MOST_SEARCHES // max(MOST_SEARCHES, count)
        while left := [
            cause for cause in self._open_causes(single_causes) if not self._is_searched(cause)
        ]:
            self._speculation.expect(
                [*map(self._plan_search, [*left[1:], *self._combined_cause()])]
            )
            on_search(", ".join(left[0].violated))
            self._search(left[0])
            self._done.update(left[0].names)
        self._speculation.expect([])
        for group in self._combined_cause():
            on_search(", ".join(group.violated))
            self._search(group)

    def _open_causes(
        self, group: Callable[[Sequence[Blame]], list[SharedCause]]
    ) -> list[_Cause[F]]:
        return [cause for cause in self._causes(group) if cause.is_open]

    def _combined_cause(self) -> list[_Cause[F]]:
        """Return a list of one cause that merges all open causes that may affect safety; an empty
        list if there are fewer than two of them."""
        unsafe = [
            cause for cause in self._open_causes(all_causes) if not serve_liveness(cause.violated)
        ]
        names = tuple(name for cause in unsafe for name in cause.names)
        findings = [finding for cause in unsafe for finding in cause.findings]
        return [_Cause(names, findings)] if len(unsafe) > 1 else []

    def _plan_search(self, group: _Cause[F]) -> PlannedSearch[F]:
        """Return the search for one cause: the rules that it may break, and what it must avoid."""
        findings, rivals = group.findings, self._cause_names.rivals(group.names)
        # A rival is another cause that breaks the same rule. This cause may share its other rules.
        own = frozenset(group.violated).union(rival.violates for rival in rivals)
        all_blamed = {
            *violated_by(
                name for finding in self._findings for name in self._blame(finding).blamed_on
            )
        }
        # The rules of other causes are allowed only as far as its plainest run needs them.
        others = (
            {breach.rule.id for breach in finding.breaches} - own - self._routine
            for finding in findings
        )
        allowed = self._routine | min(others, key=len)
        shortest = min(findings, key=lambda finding: len(finding.guide.steps))
        worst_rank = min(rank(finding.name) for finding in findings)
        unavoidable = [signature for _, signature in shortest.fault.signatures.breaches]
        avoided = (*self._subject.baseline, *rivals)
        return PlannedSearch(
            own=own,
            forbidden=frozenset(RULES_BY_ID.keys() & all_blamed - own - allowed),
            unwanted=frozenset(name for name in CONSEQUENCES if rank(name) >= worst_rank),
            takes_any_damage=not avoided
            and all(finding.name not in DAMAGE for finding in self._findings),
            avoided=tuple(
                signature
                for signature in avoided
                if signature.violates not in self._routine
                and not any(map(signature.covers, unavoidable))
            ),
            steps=self._most_steps // (LIVENESS_DIVISOR if serve_liveness(own) else 1),
            withheld=self._withheld,
            guides=tuple(finding.guide for finding in findings),
            shape=shortest.guide.shape,
            finding=shortest.fault.finding,
        )

    def _search(self, group: _Cause[F]) -> None:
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
                    search.avoided += (*self._cause_names.rivals(own),)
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
        for signature in fault.signatures.own:
            self._cause_names.add(signature)
        self._findings.append(finding := self._analyse(fault, is_of_rung=False))
        used = [
            cause
            for cause in self._causes(single_causes)
            if {*cause.names} & {*self._blame(finding).blamed_on}
        ]
        return all(not own.isdisjoint(cause.names) for cause in used)
