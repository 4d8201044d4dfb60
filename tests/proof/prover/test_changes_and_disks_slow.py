"""The large cases of `tests.proof.test_proof_changes`."""

import pytest

from model_check.proof.core.goals import CoreGoal
from model_check.proof.core.prove import prove_core
from model_check.proof.core.side_cases import initial_cases
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter.laws import Laws
from model_check.proof.interpreter.smtlib import ScriptWriter
from model_check.proof.interpreter.terms import ZERO
from model_check.proof.solvers import Attempt, SolverSession
from model_check.raft.mutants import MUTANTS
from tests.support.core_proofs import ALL, CORE
from tests.support.proof_subjects import EVERY_FEATURE

pytestmark = pytest.mark.slow("prover")


BUGS = [
    name
    for name, each in MUTANTS.items()
    if each.kind == "bug"
    and ProofSubject(name).obstacle(ALL)
    and each.bounds.needed_features <= EVERY_FEATURE
]


@pytest.mark.parametrize("name", BUGS)
def test_every_bug_of_changes_and_disks_is_refuted(name):
    subject, features = ProofSubject(name), MUTANTS[name].bounds.features & EVERY_FEATURE
    proof = prove_core(subject, features, is_asynchronous=subject.is_of_disk, jobs=1)
    assert proof.verdict == "violated"


@pytest.mark.parametrize("case", [*initial_cases(EVERY_FEATURE)], ids=lambda it: it.name)
def test_the_assumptions_of_the_initial_state_have_a_model(case):
    goals: list[CoreGoal] = case.goals(CORE, case.features).goals
    for assumed in {each.assumed for each in goals}:
        writer = ScriptWriter()
        writer.assert_all(Laws([assumed], 0, ZERO).facts)
        assert SolverSession("z3", Attempt(0, 5_000)).check(writer.taken()) == "sat"
