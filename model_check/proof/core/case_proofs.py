"""Proves one *case* of the Raft core's step function, or else searches for a run that refutes it.

A case is a role and a kind of event, such as "a follower receives AppendEntries". `prove` calls
`prove_case` for each. The step is run symbolically (`cases`), and SMT solvers are asked for its
*goals*: that it obeys each rule, keeps the invariants, and raises nothing unexpected (`goals`).

A goal that is not proved is *open*. That may be a bug, or just too hard for the solver. So it
counts as a violation only if `refutation` finds a real run that breaks a rule.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain, islice
from time import monotonic
from typing import NamedTuple

from model_check.proof.core.agreement import agreement_goals, by_figure_2
from model_check.proof.core.cases import interpreted
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.cross_check import CrossCheck, checked_call, checked_case, checked_ways
from model_check.proof.core.goals import CaseGoals, CoreGoal, GoalKind, mishap_goals
from model_check.proof.core.models import StepInputs
from model_check.proof.core.queries import FOR_SEARCHES, FURTHER_EFFORTS, GoalQueries, is_trivial
from model_check.proof.core.random_runs import breach_in_cluster
from model_check.proof.core.refutation import refute, tested
from model_check.proof.core.replay import RuleBreach
from model_check.proof.core.scope import FURTHER_READS, ProofCase, has_changes
from model_check.proof.core.side_cases import SideCase, contract_case
from model_check.proof.core.subject import FIGURE_2, ProofSubject
from model_check.proof.core.wrong_fields import wrong_field
from model_check.proof.interpreter.machine import SourceLine, Way
from model_check.proof.interpreter.terms import ZERO
from model_check.proof.solvers import SolverName, missing
from raft_ref.events import ExtensionEvent

MOST_REFUTATIONS = 6
"""The maximum number of open goals of one case for which a refuting run is searched."""
FEW_RUNS = 24
_COSTLY = frozenset({"pipelining", "max_size_per_append", *FURTHER_READS})
_NO_CHECK = CrossCheck()


@dataclass(frozen=True, slots=True)
class OpenGoal:
    """A goal that a solver has not proved."""

    kind: GoalKind
    name: str
    line: SourceLine | None
    solver: SolverName
    example: StepInputs | None = None
    field: str = ""
    """The field by which the step on `example` breaks the local invariant, with its value."""


@dataclass(frozen=True, slots=True)
class CaseResult:
    """The proof of one case."""

    name: str
    goals: int = 0
    asked: int = 0
    """The number of goals that are not trivially true, and so need a solver."""
    queries: int = 0
    seconds: float = 0.0
    open_goals: tuple[OpenGoal, ...] = ()
    breach: RuleBreach | None = None
    functions: frozenset[str] = frozenset()
    """The functions that were interpreted."""
    is_with_changes: bool = False
    """Whether the case is needed only if the members can change."""
    check: CrossCheck = _NO_CHECK
    """The comparison with real Python, which follows once all goals are proved."""


class Figure2Case(NamedTuple):
    """A case of `FIGURE_2`, whatever the subject is."""

    case: ProofCase | SideCase
    by: str = "figure_2.step"


type AnyCase = ProofCase | SideCase | Figure2Case


def prove_case(
    case: AnyCase,
    subject: ProofSubject,
    solvers: Sequence[SolverName] = ("z3",),
    seed: int = 0,
    *,
    only_if_mutated: bool = False,
    contracts: Collection[str] | None = None,
) -> CaseResult | None:
    """The proof of a case; None if it is ``only_if_mutated``, and calls nothing of the mutant.
    ``contracts`` are those that these solvers have proved; by default, they prove them first."""
    if isinstance(case, Figure2Case):
        result = _prove_figure_2(case.case, subject, solvers, seed)
        return result and replace(result, name=f"{result.name}, by {case.by}")
    if isinstance(case, SideCase):
        return _prove_side_case(case, subject, solvers, seed, only_if_mutated=only_if_mutated)
    if contracts is None and case.stage:
        contracts = proved_contracts(subject, case.features, solvers, seed).keys()
    interpret = partial(interpreted, case, subject, contracts=contracts or () if case.stage else ())
    start = monotonic()
    step = interpret()
    if only_if_mutated and step.machine.called.isdisjoint(subject.replacements):
        return None
    goals = CaseGoals(step)
    first = queries = GoalQueries(solvers[0], seed, step.config.id)
    # The first interpretation also claims that entries keep their indexes, which helps solvers.
    # Correct code need not do so, so a failure is tried again without that claim.
    if not (is_trivial(goals.of_types) or first.hold([goals.of_types])):
        goals = CaseGoals(step := interpret(aligns=False))
    every = goals.all()
    count = first.count
    open_goals: list[OpenGoal] = []
    breach = None
    for solver in solvers:
        if not open_goals:
            queries = GoalQueries(solver, seed, step.config.id, persists=_is_large(case))
            open_goals, breach = _settled(subject, goals, queries, every)
            count += queries.count
    open_goals = [_with_field(subject, case, each) for each in open_goals]
    check = _NO_CHECK if open_goals else checked_case(subject, goals, queries, seed)
    open_goals += _differences(check, solvers[0], is_step=True)
    asked = sum(not is_trivial(each) for each in every)
    seconds = round(monotonic() - start, 3)
    functions = names_of(step.machine.called)
    return CaseResult(
        case.name,
        len(every),
        asked,
        count,
        seconds,
        (*open_goals,),
        breach,
        functions,
        bool(case.stage),
        check,
    )


def _prove_figure_2(
    case: ProofCase | SideCase, subject: ProofSubject, solvers: Sequence[SolverName], seed: int
) -> CaseResult | None:
    """The proof that `FIGURE_2` does what ``subject`` does. If that fails, a run that shows it to
    break a rule says more than the difference."""
    plain = replace(FIGURE_2, has_own_quorums=subject.has_own_quorums)
    if isinstance(case, SideCase) or issubclass(case.event, ExtensionEvent):  # which it refuses
        return prove_case(case, plain, solvers, seed)
    start = monotonic()
    full = interpreted(case, subject, aligns=False)
    step = by_figure_2(full)
    goals = agreement_goals(step, full)
    asked = [each for each in goals if not is_trivial(each)]
    queries = [GoalQueries(each, seed, full.config.id) for each in solvers]
    differences = (
        OpenGoal(goal.kind, goal.name, goal.line, own.solver)
        for own in queries
        for goal in asked
        if not (own.hold([goal]) or own.hold([goal], FOR_SEARCHES) or _holds_at_last(own, goal))
    )
    first = tuple(islice(differences, 1))
    if first and (alone := prove_case(case, plain, solvers, seed)) and alone.open_goals:
        return alone
    check = _NO_CHECK if first else checked_case(plain, CaseGoals(step), queries[0], seed)
    return CaseResult(
        case.name,
        len(goals),
        len(asked),
        sum(each.count for each in queries),
        round(monotonic() - start, 3),
        (*first, *_differences(check, solvers[0], is_step=True)),
        functions=names_of(step.machine.called),
        check=check,
    )


def with_ways_settled(
    result: CaseResult,
    case: ProofCase | Figure2Case,
    ways: frozenset[Way],
    subject: ProofSubject,
    solver: SolverName,
    seed: int,
    contracts: Collection[str],
) -> CaseResult:
    """The ``result`` of a proved case, once these of its ways are replayed or ruled out."""
    if isinstance(case, Figure2Case):
        assert isinstance(case.case, ProofCase)
        case, subject = case.case, replace(FIGURE_2, has_own_quorums=subject.has_own_quorums)
    goals = CaseGoals(interpreted(case, subject, contracts=contracts if case.stage else ()))
    queries = GoalQueries(solver, seed, goals.step.config.id, persists=_is_large(case))
    old, new = result.check, checked_ways(subject, goals, queries, ways)
    check = old._replace(
        compared=old.compared + new.compared,
        replayed=old.replayed | new.replayed,
        impossible=old.impossible | new.impossible,
        unsettled=old.unsettled & new.unsettled,
        failure=new.failure,
    )
    return replace(result, check=check, open_goals=(*_differences(check, solver, is_step=True),))


def _with_field(subject: ProofSubject, case: ProofCase, goal: OpenGoal) -> OpenGoal:
    """Return an open ``goal`` of the local invariant with the field and the line that break it."""
    if goal.kind != "invariant" or goal.example is None or goal.field:
        return goal
    wrong = wrong_field(subject, case.features, goal.name, goal.example)
    return replace(goal, field=wrong.text, line=wrong.line) if wrong else goal


def _differences(check: CrossCheck, solver: SolverName, *, is_step: bool) -> list[OpenGoal]:
    """An open goal if the comparison with real Python has failed; otherwise nothing."""
    if check.failure is None:
        return []
    name, arguments, line = check.failure
    example = StepInputs(*arguments[:3]) if arguments and is_step else None
    return [OpenGoal("comparison", name, line, solver, example)]


def _is_large(case: ProofCase) -> bool:
    return bool(case.stage or case.features.intersection(FURTHER_READS))


def _settled_sooner(
    subject: ProofSubject, case: ProofCase, goal: OpenGoal
) -> tuple[list[OpenGoal], RuleBreach | None] | None:
    """Try cheap refutations first, since the search for a model of a large case takes minutes. Most
    bugs show within seconds, in a few random runs or without the costly features."""
    runs = FEW_RUNS if _is_large(case) else 0
    if breach := breach_in_cluster(
        subject, case.features, is_asynchronous=False, on_apply=case.is_on_apply, runs=runs
    ):
        return [goal], breach
    if case.features & _COSTLY:
        simpler = prove_case(case._replace(features=case.features - _COSTLY), subject)
        if simpler is not None and simpler.open_goals:
            return [*simpler.open_goals], simpler.breach
    return None


def _settled(
    subject: ProofSubject, goals: CaseGoals, queries: GoalQueries, asked: list[CoreGoal]
) -> tuple[list[OpenGoal], RuleBreach | None]:
    """The goals that stay open, and a run that breaks a rule if one is found."""
    unproved = queries.open_goals(queries.open_batches(asked))
    case = goals.step.case
    if (first := next(unproved, None)) is None:
        return [], None

    # With changes, the goals compare configurations by a shortcut that suffices for proofs, but
    # gives wrong models. So a refutation needs the same goal without it.
    def exact(goal: CoreGoal) -> tuple[CaseGoals, CoreGoal]:
        if not case.stage:
            return goals, goal
        own = CaseGoals(goals.step, is_exact=True)
        return own, own.all()[asked.index(goal)]

    # A user is told of unreadable code at once. Only the solver's steps to that line are run,
    # since it is often a mistake that raises. A planted bug must be found in spite of it.
    if subject.named_core.is_own and (refused := _refusals(asked, queries)):
        found = [_as_open(each, queries) for each in refused]
        return found, None if missing(("z3",)) else refute(subject, *exact(refused[0])).breach
    if sooner := _settled_sooner(subject, case, _as_open(first, queries)):
        return sooner
    doubted: list[tuple[CoreGoal, OpenGoal]] = []
    for goal in chain([first], unproved):
        is_tried = len(doubted) < MOST_REFUTATIONS and not missing(("z3",))
        breach, example = refute(subject, *exact(goal)) if is_tried else (None, None)
        doubted.append((goal, OpenGoal(goal.kind, goal.name, goal.line, queries.solver, example)))
        if breach is not None:
            return [doubted[-1][1]], breach
        if goal.kind == "subset" or goal is goals.of_types:  # beyond it, results mean nothing
            if not _holds_at_last(queries, goal):
                return [doubted[-1][1]], tested(subject, case) if goal.kind == "subset" else None
            doubted.pop()
    # One open goal decides the verdict, so no more effort is spent on the others.
    found = next(([own] for goal, own in doubted if not _holds_at_last(queries, goal)), [])
    return found, None


def refusals_in(
    case: ProofCase,
    subject: ProofSubject,
    solver: SolverName,
    seed: int,
    contracts: Collection[str],
    known: Collection[OpenGoal],
) -> CaseResult:
    """The unreadable constructs that a case may reach, apart from the ``known`` ones."""
    step = interpreted(case, subject, contracts=contracts if case.stage else ())
    every = mishap_goals(step.machine, CaseGoals(step).is_state) if step.machine.mishaps else []
    goals = (it for it in every if OpenGoal(it.kind, it.name, it.line, solver) not in known)
    queries = GoalQueries(solver, seed, step.config.id)
    found = (_as_open(each, queries) for each in _refusals(goals, queries))
    return CaseResult(case.name, open_goals=(*found,), is_with_changes=bool(case.stage))


def _refusals(goals: Iterable[CoreGoal], queries: GoalQueries) -> list[CoreGoal]:
    """The goals on unreadable constructs that stay open, each construct once."""
    found: dict[OpenGoal, CoreGoal] = {}
    for goal in (each for each in goals if each.kind == "subset" and not is_trivial(each)):
        own = _as_open(goal, queries)
        if not (own in found or queries.hold([goal]) or _holds_at_last(queries, goal)):
            found[own] = goal
    return [*found.values()]


def _as_open(goal: CoreGoal, queries: GoalQueries) -> OpenGoal:
    return OpenGoal(goal.kind, goal.name, goal.line, queries.solver)


def _holds_at_last(queries: GoalQueries, goal: CoreGoal) -> bool:
    """Whether a goal is proved with more effort than it was given at first."""
    return any(queries.hold([goal], each) for each in FURTHER_EFFORTS)


def names_of(functions: Iterable[Callable[..., object]]) -> frozenset[str]:
    """The full names of some functions."""
    return frozenset(f"{it.__module__}.{it.__qualname__}" for it in functions)


def _prove_side_case(
    case: SideCase,
    subject: ProofSubject,
    solvers: Sequence[SolverName],
    seed: int,
    *,
    only_if_mutated: bool = False,
) -> CaseResult | None:
    start = monotonic()
    (goals, called, call) = case.goals(subject, case.features)
    if only_if_mutated and called.isdisjoint(subject.replacements):
        return None
    queries = [GoalQueries(each, seed, ZERO, persists=True) for each in solvers]
    found = (
        OpenGoal(it.kind, it.name, it.line, own.solver)
        for own in queries
        for it in own.open_goals(own.open_batches(goals))
    )
    first = tuple(islice(found, 1))
    asked = sum(not is_trivial(each) for each in goals)
    check = _NO_CHECK
    if call is not None and not first:
        with subject.in_force():
            check = checked_call(call, goals[-1].assumed, queries[0])
        first = tuple(_differences(check, solvers[0], is_step=False))
    count = sum(it.count for it in queries)
    seconds = round(monotonic() - start, 3)
    return CaseResult(
        case.name,
        len(goals),
        asked,
        count,
        seconds,
        first,
        None,
        names_of(called),
        case.is_with_changes,
        check,
    )


def proved_contracts(
    subject: ProofSubject, features: frozenset[str], solvers: Sequence[SolverName], seed: int
) -> dict[str, CaseResult]:
    """The contracts that all these solvers prove, by name. Without changes, none is needed. One
    that then fails its comparison with Python is among them, and costs the proof."""
    results = {
        name: _prove_side_case(contract_case(name, features), subject, solvers, seed)
        for name in (CONTRACTS if has_changes(features) else ())
    }
    return {name: each for name, each in results.items() if each and each.check is not _NO_CHECK}
