"""Runs the proof that the Raft core makes progress, for ``raft-ref prove progress``.

The argument (``docs/explanation/liveness.md``) rests on lemmas about single steps, in `election`
and `replication`. `prove_progress` asks SMT solvers for each lemma in each *case*: a role and a
kind of event. The *subject* is the code under proof, which may be a changed core.

A lemma that stays unproved shows no bug. The verdict is ``violated`` only if a concrete run
(`runs`) gets stuck.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from inspect import cleandoc
from itertools import chain
from time import monotonic
from typing import NamedTuple

from model_check.proof.core.cases import InterpretedCase, interpreted
from model_check.proof.core.goals import CaseGoals, CoreGoal, mishap_goals
from model_check.proof.core.models import ModelSearch, StepInputs, universe_of
from model_check.proof.core.module_state import varying_global
from model_check.proof.core.queries import FOR_SEARCHES, GoalQueries, is_trivial
from model_check.proof.core.result import CoreProof, CoreVerdict
from model_check.proof.core.scope import ProofCase, cases_of
from model_check.proof.core.subject import FIGURE_2, ProofSubject
from model_check.proof.core.wishes import for_readers, is_plausible, of_a_run
from model_check.proof.interpreter.values import OutsideSubset
from model_check.proof.progress.election import ELECTION_LEMMAS, accepts_events
from model_check.proof.progress.replication import REPLICATION_LEMMAS
from model_check.proof.progress.runs import RunScale, StuckRun, outcomes
from model_check.proof.progress.steps import Lemma, ProgressStep
from model_check.proof.prove import ProofQuestion, discharge
from model_check.proof.solvers import SolverName, missing
from model_check.support.deadline import Deadline, OutOfTime, enforced
from spec.proof.progress import progress_obligations

LEMMAS = (*ELECTION_LEMMAS, *REPLICATION_LEMMAS)
FEW_RUNS = 20
MANY_RUNS = 100
"""The concrete runs of each scale that are made beside a proof, and after a failed proof."""
LARGEST_SCALE = 20_000
"""The most terms and entries that a concrete run aims at."""
SEARCH_SECONDS = 60
"""The time after which the search for a stuck run ends. A faulty step may never return."""


class OpenLemma(NamedTuple):
    """A lemma that a solver has not proved in some case."""

    name: str
    statement: str
    case: str
    example: StepInputs | None
    """A step for which z3 says that the lemma fails. No run need lead to it."""


@dataclass(frozen=True, slots=True)
class ProgressProof:
    """The proof that a subject makes progress."""

    subject: ProofSubject
    solvers: tuple[SolverName, ...]
    safety: CoreProof | None = None
    """The proof of the invariants that the lemmas assume; None if these fail anyway."""
    goals: int = 0
    open_lemmas: tuple[OpenLemma, ...] = ()
    obstacle: str | None = None
    """Why the lemmas do not suffice, or were not all tried."""
    runs: int = 0
    """The concrete runs that have met the assumptions, and have reached the goal."""
    stuck: StuckRun | None = None
    seconds: float = 0.0

    @property
    def verdict(self) -> CoreVerdict:
        """`violated` only for a concrete run."""
        if self.stuck is not None:
            return "violated"
        safety = self.safety
        is_safe = safety and safety.verdict == "proved" and self.features <= safety.features
        is_whole = is_safe and self.obstacle is None
        return "proved" if is_whole and not self.open_lemmas else "unknown"

    @property
    def features(self) -> frozenset[str]:
        """The extensions that may be on: those for which the lemmas of Figure 2 serve. A user's own
        core may have none."""
        return frozenset(() if self.subject.core else ("noop",))


def prove_progress(
    subject: ProofSubject,
    solvers: tuple[SolverName, ...],
    prove_safety: Callable[[frozenset[str]], CoreProof],
    deadline: Deadline,
    seed: int = 0,
) -> ProgressProof:
    """Prove that a subject makes progress, or else search for a stuck run. ``prove_safety`` must
    cover the features that it is given."""
    start = monotonic()
    proof = ProgressProof(subject, solvers)
    try:
        try:
            with enforced(deadline), deadline.phase("proving progress"):
                proof = _with_lemmas(proof, deadline, seed)
        except OutsideSubset as refusal:
            proof = replace(proof, obstacle=f"the proof cannot model {refusal}")
        if not proof.open_lemmas and proof.obstacle is None:
            proof = _with_runs(proof, _small_scales(proof), FEW_RUNS, deadline, seed)
            if proof.stuck is None:
                safety = prove_safety(proof.features)
                proof = replace(proof, safety=safety, obstacle=safety.obstacle)
        # `runs` cannot model an asynchronous disk, or a mutant with its own driver or state.
        has_usual_driver = not (subject.is_of_disk or subject.unreadable)
        if proof.verdict == "unknown" and has_usual_driver:
            scales = chain(_small_scales(proof), _further_scales(proof))
            proof = _with_runs(proof, scales, MANY_RUNS, deadline, seed)
    except KeyboardInterrupt as interrupt:
        proof = replace(proof, obstacle=f"stopped by {deadline.interrupted(interrupt)}")
    return replace(proof, seconds=monotonic() - start)


def _with_lemmas(proof: ProgressProof, deadline: Deadline, seed: int) -> ProgressProof:
    subject = proof.subject
    solvers = proof.solvers
    refusal = varying_global(subject.modules)
    if obstacle := refusal.reason if refusal else subject.obstacle(proof.features):
        return replace(proof, obstacle=obstacle)
    subjects = {subject: proof.features}
    # The unchanged core has a second step function, without features, which is proved too.
    if subject == ProofSubject():
        subjects[FIGURE_2] = frozenset()
    goals = 0
    found = dict[Lemma, OpenLemma]()
    for own, features in subjects.items():
        for case in cases_of(features):  # an event of an extension may have spoilt the past
            deadline.check()
            goals += len(LEMMAS)
            found |= open_lemmas(case, own, solvers, seed, [it for it in LEMMAS if it not in found])
    questions = map(ProofQuestion.of, progress_obligations())
    facts = (discharge(each, solver, seed) for each in questions for solver in solvers)
    obstacle = next((f"{it.name} is not proved" for it in facts if it.verdict != "proved"), None)
    in_order = (found[each] for each in LEMMAS if each in found)
    return replace(proof, goals=goals, open_lemmas=tuple(in_order), obstacle=obstacle)


def open_lemmas(
    case: ProofCase,
    subject: ProofSubject,
    solvers: tuple[SolverName, ...],
    seed: int,
    lemmas: list[Lemma],
) -> dict[Lemma, OpenLemma]:
    """Those of ``lemmas`` that some solver does not prove for the steps of a case.

    Raises:
        OutsideSubset: if a step may reach code that the interpreter cannot read.
    """
    step = interpreted(case, subject, aligns=False)
    possible = CaseGoals(step).is_possible
    view = ProgressStep(step)
    found = {}
    queries = [GoalQueries(solver, seed, step.config.id) for solver in solvers]
    for goal in mishap_goals(step.machine, possible):
        if goal.kind == "subset" and goal.line and not _holds(goal, queries[0]):
            raise OutsideSubset(f"{goal.name}, at {goal.line.file}:{goal.line.number}")
    for lemma in lemmas:
        assumed = possible if lemma is accepts_events else possible & step.returns
        name = lemma.__name__.replace("_", "-")
        statement = cleandoc(lemma.__doc__ or "")
        goal = CoreGoal("contract", name, assumed, lemma(view))
        if not all(_holds(goal, each) for each in queries):
            found[lemma] = OpenLemma(name, statement, case.name, _example(step, goal))
    return found


def _holds(goal: CoreGoal, queries: GoalQueries) -> bool:
    return is_trivial(goal) or queries.hold([goal]) or queries.hold([goal], FOR_SEARCHES)


def _example(step: InterpretedCase, goal: CoreGoal) -> StepInputs | None:
    """A step for which a goal fails, among 5 servers or else 12; None if z3 finds none."""
    for size in () if missing(("z3",)) else (5, 12):
        universe = universe_of(size)
        wishes = [is_plausible(step), *of_a_run(step), *for_readers(step, universe)]
        search = ModelSearch(step, goal.assumed & ~goal.formula, universe, wishes)
        if search.solve([], [*wishes, *search.small()]):
            return search.inputs()
    return None


def _small_scales(proof: ProgressProof) -> Iterator[RunScale]:
    yield RunScale()
    yield RunScale(5, settings={"max_entries_per_append": 1, **dict.fromkeys(proof.features, True)})


def _further_scales(proof: ProgressProof) -> Iterator[RunScale]:
    """Other sizes of clusters; and terms and logs as large as in each example of a failed goal."""
    yield from (RunScale(4), RunScale(2), RunScale(1))
    cases = proof.safety.cases if proof.safety else ()
    examples = [it.example for case in cases for it in case.open_goals]
    for config, state, event in filter(None, examples + [it.example for it in proof.open_lemmas]):
        message = getattr(event, "message", None)
        terms = max(state.current_term, getattr(message, "term", 0))
        names = "prev_log_index", "last_log_index", "match_index", "leader_commit"
        positions = (getattr(message, name, 0) for name in names)
        entries = max(state.log.last_index, len(getattr(message, "entries", ())), *positions)
        settings = {name: True for name in proof.features if getattr(config, name)}
        if max(terms, entries) <= LARGEST_SCALE:
            yield RunScale(max(len(config.servers), 3), terms, entries, settings)


def _with_runs(
    proof: ProgressProof, scales: Iterable[RunScale], count: int, deadline: Deadline, seed: int
) -> ProgressProof:
    """Return ``proof`` with ``count`` concrete runs of each scale, or with the first stuck one."""
    deadline.check()
    limit = Deadline(min(SEARCH_SECONDS, deadline.left or SEARCH_SECONDS))
    runs = 0
    with suppress(OutOfTime), enforced(limit), proof.subject.in_force() as step:
        for found in chain.from_iterable(outcomes(step, it, count, seed) for it in scales):
            if isinstance(found, StuckRun):
                return replace(proof, runs=runs, stuck=found)
            runs += found
    return replace(proof, runs=runs)
