"""The proof of the core, carried out: each case is interpreted, and its goals are asked."""

from __future__ import annotations

import gc
from collections.abc import Callable, Generator, Sequence
from concurrent.futures import wait
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from time import monotonic
from typing import Literal, TypeAlias, TypeVar

from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.worker_processes import leaving_interrupts_to_the_parent, workers
from model_check.proof.core.cases import interpreted
from model_check.proof.core.goals import CaseGoals, CoreGoal, GoalKind, initial_goals
from model_check.proof.core.models import StepInputs
from model_check.proof.core.queries import FURTHER_EFFORTS, GoalQueries, is_trivial
from model_check.proof.core.refutation import refute, tested
from model_check.proof.core.replay import RuleBreach
from model_check.proof.core.scope import ProofCase, cases_of
from model_check.proof.core.subject import ProofSubject
from model_check.proof.prove import ObligationResult, ProofQuestion, discharge
from model_check.proof.solvers import SolverName, missing
from model_check.symbolic.machine import SourceLine
from model_check.symbolic.terms import ZERO
from spec.proof.received import received_obligations

_C = TypeVar("_C")
_R = TypeVar("_R")

CoreVerdict: TypeAlias = Literal["proved", "violated", "unknown"]

MOST_REFUTATIONS = 6
"""The goals of one case for which a run is looked for."""
_COSTLY = frozenset({"pipelining", "max_size_per_append"})
INITIAL_CASE = "the initial state"


@dataclass(frozen=True, slots=True)
class OpenGoal:
    """A goal that a solver has not proved."""

    kind: GoalKind
    name: str
    line: SourceLine | None
    solver: SolverName
    example: StepInputs | None = None


@dataclass(frozen=True, slots=True)
class CaseResult:
    """The proof of one case."""

    name: str
    goals: int = 0
    asked: int = 0
    """The goals that do not hold as they are written."""
    queries: int = 0
    seconds: float = 0.0
    open_goals: tuple[OpenGoal, ...] = ()
    breach: RuleBreach | None = None
    functions: frozenset[str] = frozenset()
    """The functions that were interpreted."""


@dataclass(frozen=True, slots=True)
class CoreProof:
    """The proof that a subject obeys the rules with some features."""

    subject: ProofSubject
    features: frozenset[str]
    solvers: tuple[SolverName, ...]
    cases: tuple[CaseResult, ...] = ()
    left_out: int = 0
    """The cases that were not tried, since time ran out or a violation was found."""
    received: tuple[ObligationResult, ...] = ()
    """The results for `spec.proof.received`."""
    obstacle: str | None = None
    """Why the cases do not suffice for a proof, if they do not."""
    seconds: float = 0.0

    @property
    def breach(self) -> RuleBreach | None:
        """A run that breaks a rule."""
        return next((each.breach for each in self.cases if each.breach), None)

    @property
    def verdict(self) -> CoreVerdict:
        """`proved` only if every solver has proved every goal of every case."""
        if self.breach is not None:
            return "violated"
        is_whole = self.cases and self.received and not self.left_out and self.obstacle is None
        is_open = any(each.open_goals for each in self.cases)
        is_open |= any(each.verdict != "proved" for each in self.received)
        return "proved" if is_whole and not is_open else "unknown"


def prove_case(
    case: ProofCase,
    subject: ProofSubject,
    solvers: Sequence[SolverName] = ("z3",),
    seed: int = 0,
    *,
    only_if_mutated: bool = False,
) -> CaseResult | None:
    """The proof of a case; None if it is ``only_if_mutated``, and calls nothing of the mutant."""
    start, step = monotonic(), interpreted(case, subject)
    if only_if_mutated and step.machine.called.isdisjoint(subject.replacements):
        return None
    goals, first = CaseGoals(step), GoalQueries(solvers[0], seed, step.config.id)
    if not (is_trivial(goals.of_types) or first.hold([goals.of_types])):
        goals = CaseGoals(step := interpreted(case, subject, aligns=False))
    every, count = goals.all(), first.count
    open_goals: list[OpenGoal] = []
    breach = None
    for solver in solvers:
        if not open_goals:
            queries = GoalQueries(solver, seed, step.config.id)
            open_goals, breach = _settled(subject, goals, queries, every)
            count += queries.count
    asked, seconds = sum(not is_trivial(each) for each in every), round(monotonic() - start, 3)
    functions = frozenset(f"{it.__module__}.{it.__qualname__}" for it in step.machine.called)
    return CaseResult(
        case.name, len(every), asked, count, seconds, (*open_goals,), breach, functions
    )


def _settled(
    subject: ProofSubject, goals: CaseGoals, queries: GoalQueries, asked: list[CoreGoal]
) -> tuple[list[OpenGoal], RuleBreach | None]:
    """The goals that stay open, and a run that breaks a rule if one is found."""
    batches, case = queries.open_batches(asked), goals.step.case
    if (first := next(batches, None)) is None:
        return [], None
    if case.features & _COSTLY:  # a bug that does not need them is found much sooner without
        simpler = prove_case(case._replace(features=case.features - _COSTLY), subject)
        if simpler is not None and simpler.open_goals:
            return [*simpler.open_goals], simpler.breach
    doubted: list[tuple[CoreGoal, OpenGoal]] = []
    for goal in queries.open_goals(chain([first], batches)):
        is_tried = len(doubted) < MOST_REFUTATIONS and not missing(("z3",))
        breach, example = refute(subject, goals, goal) if is_tried else (None, None)
        doubted.append((goal, OpenGoal(goal.kind, goal.name, goal.line, queries.solver, example)))
        if breach is not None:
            return [doubted[-1][1]], breach
        if goal.kind == "subset":  # beyond it, the interpreter's results mean nothing
            if not _holds_at_last(queries, goal):
                return [doubted[-1][1]], tested(subject, case)
            doubted.pop()
    # One open goal decides the verdict, so no more effort is spent on the others.
    found = next(([own] for goal, own in doubted if not _holds_at_last(queries, goal)), [])
    return found, None


def _holds_at_last(queries: GoalQueries, goal: CoreGoal) -> bool:
    return any(queries.hold([goal], each) for each in FURTHER_EFFORTS)


def _initial_case(features: frozenset[str], solvers: Sequence[SolverName], seed: int) -> CaseResult:
    goals, queries = initial_goals(features), [GoalQueries(each, seed, ZERO) for each in solvers]
    found = [
        OpenGoal(it.kind, it.name, None, own.solver)
        for own in queries
        for it in own.open_goals(own.open_batches(goals))
    ]
    asked = sum(not is_trivial(each) for each in goals)
    return CaseResult(
        INITIAL_CASE, len(goals), asked, sum(it.count for it in queries), 0, (*found,)
    )


def in_order(
    run: Callable[[_C], _R], cases: Sequence[_C], jobs: int, deadline: Deadline
) -> Generator[_R, None, None]:
    """The result of each case, in order, from this many processes.

    Raises:
        OutOfTime: if the deadline comes first.
    """
    if jobs == 1 or not cases:
        with enforced(deadline):
            for case in cases:
                deadline.check()
                yield run(case)
        return
    # Terms are never freed, so the collector would only walk them again and again.
    with workers(jobs, gc.disable) as pool:
        with leaving_interrupts_to_the_parent():
            futures = [pool.submit(run, case) for case in cases]
        for future in futures:
            while wait([future], timeout=0.25).not_done:
                deadline.check()
            yield future.result()


def prove_core(
    subject: ProofSubject,
    features: frozenset[str],
    solvers: tuple[SolverName, ...] = ("z3",),
    *,
    jobs: int = 2,
    deadline: Deadline | None = None,
    seed: int = 0,
    on_progress: Callable[[int, int], None] = lambda done, total: None,
) -> CoreProof:
    """Prove a subject, until a violation is found. What is not done by the deadline, or when an
    interrupt comes, is unknown.

    Raises:
        ValueError: if the subject cannot be loaded.
    """
    start, deadline, cases = monotonic(), deadline or Deadline(), list(cases_of(features))
    proof = CoreProof(subject, features, solvers, obstacle=subject.obstacle(features))
    results: dict[ProofCase, CaseResult] = {}

    def settle(*, only_if_mutated: bool) -> bool:
        """Returns whether no goal is open."""
        rest = [each for each in cases if each not in results]
        run = partial(prove_case, subject=subject, solvers=solvers, seed=seed)
        found = in_order(partial(run, only_if_mutated=only_if_mutated), rest, jobs, deadline)
        with closing(found):
            for case, result in zip(rest, found, strict=True):
                results.update({case: result} if result else {})
                on_progress(len(results), len(cases))
                if result and result.breach:
                    break
        return not any(each.open_goals for each in results.values())

    try:
        with deadline.phase("proving the core"):
            # The cases that call a mutant come first: they show a bug in it.
            goes_on = not proof.obstacle and (not subject.mutant or settle(only_if_mutated=True))
            if goes_on and subject.mutant and not results:
                unused = f"with these features, the core never calls {subject.mutant}"
                proof = replace(proof, obstacle=unused)
            elif goes_on and subject.is_of_other_features:
                proof = replace(proof, obstacle="it is about a feature that is not proved")
            elif goes_on and settle(only_if_mutated=False):
                proof = _begun(proof, seed)
    except KeyboardInterrupt as interrupt:
        proof = replace(proof, obstacle=f"stopped by {deadline.interrupted(interrupt)}")
    left_out, seconds = len(cases) - len(results), monotonic() - start
    return replace(
        proof, cases=(*proof.cases, *results.values()), left_out=left_out, seconds=seconds
    )


def _begun(proof: CoreProof, seed: int) -> CoreProof:
    """A proof with the base of the induction, and the facts about received messages."""
    questions = list(map(ProofQuestion.of, received_obligations()))
    received = tuple(
        discharge(each, solver, seed) for each in questions for solver in proof.solvers
    )
    return replace(
        proof, cases=(_initial_case(proof.features, proof.solvers, seed),), received=received
    )
