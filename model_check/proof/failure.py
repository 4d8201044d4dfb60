"""Carries out the proof of the rules, and finds out why it fails if it does.

A solver takes half a minute to give up on a false obligation, but finds a finite counterexample in
a second. So the obligations whose stored proof needs something that is left out come first.
"""

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from time import monotonic
from typing import NamedTuple

from model_check.proof import finite_models
from model_check.proof.finite_models import AnyTheory, CounterexampleToInduction
from model_check.proof.prove import ProofQuestion, ProofResult, Strategy, discharge, prove
from model_check.proof.solvers import SolverName, missing
from model_check.raft.most_general import MostGeneralRun
from model_check.rules.necessity import NECESSITY
from model_check.rules.runs import run_without
from model_check.support.deadline import Deadline, enforced
from spec.proof.induction import Obligation
from spec.rules import RULES_BY_ID

CROSS_CHECK = (Strategy(from_core=False, milliseconds=1_000),)
"""A finite model has only a few numbers, so an obligation that it refutes might still hold for all
integers. Each solver gets this attempt before the proof is given up."""


class ProofFailure(NamedTuple):
    """An obligation that is not proved, and all that is known of the reason."""

    theory: AnyTheory
    obligation: Obligation
    example: CounterexampleToInduction | None
    run: tuple[str, MostGeneralRun] | None
    """A rule that is left out, and a run without it that violates a property of the proof."""


def prove_or_explain(
    theories: Sequence[AnyTheory],
    properties: Sequence[str],
    solvers: tuple[SolverName, ...],
    jobs: int,
    deadline: Deadline,
    seed: int,
    on_progress: Callable[[int, int], None],
) -> tuple[ProofResult, ProofFailure | None]:
    """The results for all obligations, and the reason if one fails. A counterexample or a real run
    ends the proof, since no solver could then complete it."""
    start = monotonic()
    run = _stored_run(theories[0].without, properties)
    owned = {it.name: (theory, it) for theory in theories for it in theory.obligations(properties)}
    obligations = [each for _, each in owned.values()]

    def explained(names: Sequence[str]) -> ProofFailure:
        theory, first = owned[names[0]]
        # The limit is in seconds. It is lower if a stored run already shows the failure.
        found = _example(theory, names, properties, 40 if run else 120, deadline)
        return ProofFailure(theory, found.obligation if found else first, found, run)

    suspects = [each.name for each in obligations if finite_models.has_lost_hypothesis(each)]
    suspects.sort(key=lambda name: owned[name][1].kind == "decomposition")
    if suspects and ((failure := explained(suspects)).example or run or deadline.ended):
        asked = ProofQuestion.of(failure.obligation)
        is_shown = bool(failure.example or run)
        tried = {
            (asked.name, it): discharge(asked, it, seed, CROSS_CHECK) for it in solvers if is_shown
        }
        if all(each.verdict == "unknown" for each in tried.values()):
            rest = (
                ProofQuestion(it.name, it.kind, it.action, it.about, "", "") for it in obligations
            )
            results = tuple(
                tried.get((it.name, solver)) or it.result(solver, "unknown", seed=seed)
                for it in rest
                for solver in solvers
            )
            proof = ProofResult(results, len(obligations), monotonic() - start)
            return proof, failure if is_shown else None
    proof = prove(
        obligations, solvers, jobs=jobs, deadline=deadline, seed=seed, on_progress=on_progress
    )
    proved = {each.name for each in proof.findings if each.verdict == "proved"}
    failed = [each.name for each in proof.unknown if each.attempts and each.name not in proved]
    return proof, explained(failed) if failed else None


def _example(
    theory: AnyTheory,
    names: Collection[str],
    properties: Sequence[str],
    seconds: float,
    deadline: Deadline,
) -> CounterexampleToInduction | None:
    if missing(("z3",)):
        return None
    found = None
    try:
        with enforced(deadline), deadline.phase("looking for a counterexample to induction"):
            found = finite_models.find_counterexample(theory, names, seconds, properties)
            found = found and finite_models.made_small(found, theory)
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
    return found


def _stored_run(rules: Collection[str], names: Sequence[str]) -> tuple[str, MostGeneralRun] | None:
    for rule in sorted(rules):
        with suppress(LookupError):  # after an edit of the rules, the run may be impossible
            if NECESSITY[rule].breaks in names and (run := run_without(RULES_BY_ID[rule])):
                return rule, run
    return None
