"""The large cases of `tests.spec.test_proof_changes`."""

from __future__ import annotations

import pytest

from model_check.proof.core.cases import interpreted
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.goals import CaseGoals, CoreGoal
from model_check.proof.core.models import ModelSearch, universe_of
from model_check.proof.core.prove import prove_core
from model_check.proof.core.scope import cases_with_changes
from model_check.proof.core.side_cases import contract_case, disk_cases, initial_cases
from model_check.proof.core.stages import STAGES
from model_check.proof.core.subject import ProofSubject
from model_check.proof.solvers import Attempt, SolverSession
from model_check.raft.mutants import MUTANTS
from model_check.symbolic.concrete import ConcreteValues
from model_check.symbolic.laws import Laws
from model_check.symbolic.smtlib import ScriptWriter
from model_check.symbolic.terms import ZERO
from raft_ref import Transition, node
from tests.spec.test_proof_changes import EVERY_FEATURE
from tests.spec.test_proof_core import ALL, CORE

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


@pytest.mark.parametrize("case", [*cases_with_changes(EVERY_FEATURE)], ids=lambda it: it.name)
def test_a_case_with_changes_has_a_witness_on_which_python_agrees(case):
    step = interpreted(case, CORE, contracts=CONTRACTS)
    are_held = [each.equals(1) for each in step.lengths]
    assumed = CaseGoals(step, is_exact=True).of_types.assumed
    search = ModelSearch(step, assumed, universe_of(3), are_held)
    assert search.solve([], [*are_held, search.has_short_texts])
    config, state, event = inputs = search.inputs()
    if stage := STAGES.get(case.stage):
        given = {
            "config": config,
            "earlier": state,
            "state": state,
            "transition": Transition(state),
        }
        expected = getattr(stage.module, case.stage)(*map(given.get, stage.parameters))
    else:
        expected = node.handle_event(config, state, event)
    assert ConcreteValues(step.valuation(*inputs)).of(step.result) == expected


SIDE_CASES = [
    *initial_cases(EVERY_FEATURE),
    *disk_cases(EVERY_FEATURE),
    *(contract_case(name, EVERY_FEATURE) for name in CONTRACTS),
]


@pytest.mark.parametrize("case", SIDE_CASES, ids=lambda it: it.name)
def test_the_assumptions_of_a_side_case_have_a_model(case):
    goals: list[CoreGoal] = case.goals(CORE, case.features).goals
    for assumed in {each.assumed for each in goals}:
        writer = ScriptWriter()
        writer.assert_all(Laws([assumed], 0, ZERO).facts)
        assert SolverSession("z3", Attempt(0, 5_000)).check(writer.taken()) == "sat"
