"""The costs of the findings of a ladder: their causes, and a search for the consequences of each.

A search keeps to runs that break no rule of another cause, so that a harmless departure is not
blamed for a bug beside it. The causes that do no damage alone are then searched together.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any, Generic

from model_check.drive.consequences.causes import (
    Blame,
    SharedCause,
    all_causes,
    blamed,
    earlier_harm,
    effective,
    precursors,
    routine_rules,
    serve_liveness,
    single_causes,
)
from model_check.drive.consequences.culprits import Culprits, violated_by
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
from model_check.ladder.searches import PlannedSearch, Scouts
from model_check.ladder.subject import F, RungFault, Subject
from model_check.ladder.verdict import PlanResult
from raft_ref.files.text import printable
from spec.monitor.run import RuleViolation, rule_violations
from spec.rules import RULES_BY_ID

STEPS: Mapping[Depth, int] = {"quick": 10_000, "standard": 30_000, "deep": 300_000}
"""The steps of one search."""
MOST_SEARCHES = 4
"""More causes share the steps of so many searches."""
OF_LIVENESS = 5
"""A search is so many times shorter if no property depends on the rules of its cause."""
SHORTENING = 3_000
"""A run that turns out to have another cause counts as so many steps."""
TWO_LEADERS = "ElectionSafety"
"""The only lesser violation on the way to `DAMAGE` that is reported, too."""
LOSS, DIVERGENCE = "LeaderCompleteness", "StateMachineSafety"
AFTER_DIVERGENCE = 5
"""Two leaders soon commit different entries. The search then goes on for a lost commit, for a fifth
of its steps at most."""


def with_costs(
    result: PlanResult[F],
    deadline: Deadline,
    *,
    fail_on: FailOn = "any",
    on_search: Callable[[str], None] = lambda _: None,
    withheld: frozenset[str] = frozenset(),
    workers: Workers | None = None,
) -> PlanResult[F]:
    """``result`` with its `PlanResult.costed` findings.

    ``on_search`` gets the names of each cause before its search. The known runs of the
    ``withheld`` bugs guide no search. ``workers`` only make it faster.
    """
    if not result.faults:
        return result
    costs = _Costs(result, deadline, workers, withheld)
    try:
        with enforced(deadline), deadline.phase("looking for consequences"):
            costs.search_all(on_search)
    except KeyboardInterrupt as interrupt:
        costs.stopped_by = f"stopped by {deadline.interrupted(interrupt)}"
    except ExternalFailure as failed:
        costs.stopped_by = _because_of(failed)
    return replace(result, costed=costs.findings(fail_on))


def _because_of(failed: ExternalFailure) -> str:
    return f"the adapter has failed: {printable(str(failed))}"


@dataclass(frozen=True, eq=False)
class _Case(Generic[F]):
    """A finding, with its run as a guide, and all violations of rules in it."""

    fault: RungFault[F]
    guide: Guide
    breaches: Sequence[RuleViolation]
    suspects: Sequence[RuleViolation]
    """The breaches that may be to blame."""
    is_of_rung: bool
    follows_harm: bool
    """Whether it is of a rule, a failure or a stall that comes only after a violated property."""
    is_explained_stall: bool
    """Whether it is a stall that follows harm, or needs a breach before its healing phase."""

    @property
    def name(self) -> str:
        return self.fault.names[0]


@dataclass(frozen=True)
class _Group(Generic[F]):
    """The culprits of a cause, and its findings."""

    names: tuple[str, ...]
    cases: list[_Case[F]]

    @property
    def violated(self) -> tuple[str, ...]:
        """The rules and labels of its culprits."""
        return violated_by(self.names)

    @property
    def is_open(self) -> bool:
        """Whether it may have a worse consequence than is known."""
        is_final = all(is_failure(name) or name == PROGRESS for name in self.violated)
        return bool(self.cases) and not is_final and all(it.name not in DAMAGE for it in self.cases)


class _Costs(Generic[F]):
    """The findings so far."""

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
        self._cases = [self._case(each, is_of_rung=True) for each in result.faults]
        self._of_rungs = {name for each in result.faults for name in each.names}
        self._culprits = Culprits(it for each in result.faults for it in each.signatures.own)
        self._routine = frozenset[str]()
        self._precursors = EarlierViolations.of_all(
            it.reach.precursors for it in result.results if it.reach
        )
        self._scouts = Scouts(result.subject, workers, deadline)
        self._taken: list[tuple[frozenset[str], int]] = []
        """The culprits and the steps of each search."""
        self._done: set[str] = set()
        """The names of the causes whose own search has ended."""
        self._failed: dict[str, str] = {}
        """By such a name, why the adapter has ended a search. The others are still made."""
        self.stopped_by: str | None = None
        self._is_blind = result.unjudged.keys() >= {LOSS, DIVERGENCE}

    def _case(self, fault: RungFault[F], *, is_of_rung: bool) -> _Case[F]:
        run, steps, checker = self._subject.observed(fault.finding)
        baseline = self._subject.baseline
        known = [each for each, own in fault.signatures.breaches if covering(baseline, own)]
        breaches = [it for it in rule_violations(run.initial, steps, checker) if it not in known]
        is_harm = fault.names[0] in SAFETY and fault.names[0] not in RULES_BY_ID
        is_late = not is_harm and earlier_harm(run.initial, steps, checker) is not None
        able = effective(breaches, steps)
        suspects = [it for it in breaches if it in able or it.rule.id == fault.names[0]]
        if is_harm and serve_liveness(each.rule.id for each in suspects):
            suspects = breaches
        is_explained = isinstance(stall := run.violation, Stall) and (
            is_late or any(each.action <= stall.begins for each in suspects)
        )
        guide = guide_of(run, steps)
        return _Case(fault, guide, breaches, suspects, is_of_rung, is_late, is_explained)

    # --- causes --------------------------------------------------------------------------------

    def _blame(self, case: _Case[F]) -> Blame:
        label, routine = case.fault.labels[0], self._routine
        # Other stalls may only seem to need no breach, since a healing phase checks no rule.
        elsewhere = () if case.is_explained_stall else self._precursors.sets.get(label, ())
        # Another rule in the run may be a harmless departure that no rung has met.
        known = [each for each in case.suspects if each.rule.id in self._of_rungs]
        rules = blamed(
            case.name, known or case.suspects, routine, elsewhere, after_harm=case.follows_harm
        )
        if not rules and case.name in SAFETY:  # the rungs have met only rules of liveness
            early = (it for it in precursors(case.breaches, routine) if it in self._of_rungs)
            rules = (*early, *blamed(case.name, case.breaches, routine))
        own, breaches = case.fault.signatures
        last = {each.violates: each for each in (*(it for _, it in breaches), *own)}
        named = (self._culprits.of(last[it]) if it in last else [it] for it in rules or [label])
        return Blame(case.name, tuple(dict.fromkeys(chain(*named))))

    def _causes(self, group: Callable[[Sequence[Blame]], list[SharedCause]]) -> list[_Group[F]]:
        found = group([*map(self._blame, self._cases)])
        return [_Group(names, [self._cases[at] for at in places]) for names, places in found]

    def _is_searched(self, cause: _Group[F]) -> bool:
        """Not if a run to a lesser violation has joined it to a cause that still waits."""
        names = {*cause.names}
        of_rungs = {each for each in names if self._of_rungs.issuperset(violated_by([each]))}
        return self._done >= (of_rungs or names)

    def findings(self, fail_on: FailOn) -> tuple[RungFault[F], ...]:
        """All findings with their costs: the worst cause first, and its worst finding first."""
        ranked = [self._ranked(each) for each in self._causes(all_causes) if each.cases]
        costs = sorted(((self._cost(each), each) for each in ranked), key=lambda it: it[0].order)
        return tuple(
            replace(case.fault, cost=replace(cost, cause=number, fail_on=fail_on))
            for number, (cost, cause) in enumerate(costs, start=1)
            for case in cause.cases
        )

    def _ranked(self, cause: _Group[F]) -> _Group[F]:
        """Its worst finding first; of equal ones, one that needs no other cause. A search's run
        that adds nothing to that is left out."""

        def order(case: _Case[F]) -> tuple[int, bool]:
            return rank(case.name), not {*cause.names}.issuperset(self._blame(case).culprits)

        cases: list[_Case[F]] = []
        for case in sorted(cause.cases, key=order):
            if case.is_of_rung or all(each.name != case.name for each in cases):
                cases.append(case)
        return _Group(cause.names, cases)

    def _cost(self, cause: _Group[F]) -> Cost:
        names, cases, worst = cause.names, cause.cases, cause.cases[0]
        why = None
        if cause.is_open:
            why = next(filter(None, map(self._failed.get, names)), None)
            why = why or (None if self._is_searched(cause) else self.stopped_by)
            why = why or ("the adapter does not show what is committed" if self._is_blind else None)
        needs = [it.needs for each in cases for it in each.fault.signatures.own]
        failures = [*filter(is_failure, (each.fault.labels[0] for each in cases))]
        survived = [each.startswith(f"{TOTALITY}: {SURVIVED}") for each in failures]
        return Cost(
            rules=tuple(name for name in cause.violated if name in RULES_BY_ID),
            violated=tuple(dict.fromkeys(it.name for it in cases if it.name in CONSEQUENCES)),
            steps=sum(steps for own, steps in self._taken if own.intersection(names)),
            stopped_by=why,
            needs=tuple(sorted(frozenset.intersection(*needs))) if needs else (),
            tolerated=self._subject.tolerated_in(worst.fault) if worst.name in CONSEQUENCES else (),
            hangs=any(map(has_hung, failures)),
            survives=bool(survived) and all(survived),
        )

    # --- searches ------------------------------------------------------------------------------

    def search_all(self, on_search: Callable[[str], None]) -> None:
        """Search for each cause alone, and then for those that are left together."""
        breaking = [each for each in self._cases if each.breaches]
        is_needed = breaking and (len(self._cases) > 1 or self._open(single_causes))
        three = ClusterShape(3, 3)
        if is_needed and (servers := self._subject.servers_like(breaking[0].fault.finding, three)):
            with closing(servers):
                self._routine = routine_rules(servers, self._deadline.check)
        count = sum(not serve_liveness(each.violated) for each in self._open(single_causes))
        self._most_steps = self._most_steps * MOST_SEARCHES // max(MOST_SEARCHES, count)
        while left := [it for it in self._open(single_causes) if not self._is_searched(it)]:
            self._scouts.expect([*map(self._planned, [*left[1:], *self._joint()])])
            on_search(", ".join(left[0].violated))
            self._search(left[0])
            self._done.update(left[0].names)
        self._scouts.expect([])
        for group in self._joint():
            on_search(", ".join(group.violated))
            self._search(group)

    def _open(self, group: Callable[[Sequence[Blame]], list[SharedCause]]) -> list[_Group[F]]:
        return [each for each in self._causes(group) if each.is_open]

    def _joint(self) -> list[_Group[F]]:
        """The open causes on which a property depends, as one, if there are several."""
        unsafe = [each for each in self._open(all_causes) if not serve_liveness(each.violated)]
        names = tuple(name for each in unsafe for name in each.names)
        return [_Group(names, [it for each in unsafe for it in each.cases])] if unsafe[1:] else []

    def _planned(self, group: _Group[F]) -> PlannedSearch[F]:
        cause, rivals = group.cases, self._culprits.rivals(group.names)
        # A cause that breaks one rule of a rival may break its other rules, too.
        own = frozenset(group.violated).union(each.violates for each in rivals)
        culprits = {*violated_by(it for case in self._cases for it in self._blame(case).culprits)}
        # The rules of other causes are allowed only as far as its plainest run needs them.
        others = ({it.rule.id for it in case.breaches} - own - self._routine for case in cause)
        allowed = self._routine | min(others, key=len)
        first = min(cause, key=lambda case: len(case.guide.cues))
        best = min(rank(case.name) for case in cause)
        unavoidable = [each for _, each in first.fault.signatures.breaches]
        avoided = (*self._subject.baseline, *rivals)
        return PlannedSearch(
            own=own,
            forbidden=frozenset(RULES_BY_ID.keys() & culprits - own - allowed),
            unwanted=frozenset(name for name in CONSEQUENCES if rank(name) >= best),
            takes_any_damage=not avoided and all(it.name not in DAMAGE for it in self._cases),
            avoided=tuple(
                each
                for each in avoided
                if each.violates not in self._routine and not any(map(each.covers, unavoidable))
            ),
            steps=self._most_steps // (OF_LIVENESS if serve_liveness(own) else 1),
            withheld=self._withheld,
            guides=tuple(case.guide for case in cause),
            shape=first.guide.shape,
            finding=first.fault.finding,
        )

    def _search(self, group: _Group[F]) -> None:
        planned, own = self._planned(group), frozenset(group.names)
        if (steps := self._scouts.steps_if_fruitless(planned)) is not None:
            self._taken.append((own, steps))
            return
        with planned.started(self._subject, self._before_move) as search:
            try:
                self._take_runs(search, own, planned.steps)
            except ExternalFailure as failed:
                self._failed |= dict.fromkeys(own, _because_of(failed))
            finally:
                self._taken.append((own, search.steps))

    def _before_move(self) -> None:
        self._deadline.check()
        self._scouts.keep_busy()

    def _take_runs(self, search: ConsequenceSearch[Any], own: frozenset[str], steps: int) -> None:
        """Add the worst violation that ``search`` finds. Shortening costs more than searching, so
        the lesser ones wait."""
        waiting: dict[str, Run[Any]] = {}
        is_shown = False
        try:
            for run in search.violating_runs(steps):
                name = run.violated or ""
                if name == DIVERGENCE and TWO_LEADERS in waiting:
                    search.end_within(steps // AFTER_DIVERGENCE)
                elif name in DAMAGE:
                    if is_shown := self._add(run, own):
                        break
                    search.lost += SHORTENING
                    search.avoided += (*self._culprits.rivals(own),)
                    continue
                waiting[name] = run
                search.unwanted.add(name)
        except KeyboardInterrupt as interrupt:
            self._deadline.interrupted(interrupt)  # what waits is confirmed, but not shortened
            raise
        finally:
            for name in sorted(waiting, key=rank):
                if name == TWO_LEADERS or not is_shown:
                    is_shown |= self._add(waiting[name], own)

    def _add(self, run: Run[Any], own: frozenset[str]) -> bool:
        """Add the finding of ``run``. Returns whether one of ``own`` is to blame for it, and no
        other cause."""
        shortest, is_minimal = shortened_within(run, self._deadline)
        with self._deadline.finishing():
            fault = replace(self._subject.confirmed(shortest), is_shortened=is_minimal)
        if self._subject.accepting(fault := self._subject.signed(fault)):
            return False
        for each in fault.signatures.own:
            self._culprits.add(each)
        self._cases.append(case := self._case(fault, is_of_rung=False))
        used = [
            it for it in self._causes(single_causes) if {*it.names} & {*self._blame(case).culprits}
        ]
        return all(not own.isdisjoint(each.names) for each in used)
