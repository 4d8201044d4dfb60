"""The large cases of `tests.integration.proofs.test_core`."""

from __future__ import annotations

import pytest

from model_check.cli.main import run
from model_check.proof.core.cases import interpreted
from model_check.proof.core.goals import CaseGoals
from model_check.proof.core.models import ModelSearch, universe_of
from model_check.proof.core.paths import agrees
from model_check.proof.core.prove import prove_core
from model_check.proof.core.scope import cases_of
from model_check.proof.core.subject import ProofSubject
from model_check.raft.mutants import MUTANTS
from tests.integration.proofs.test_core import assert_are_vectors
from tests.spec.test_proof_core import ALL
from tests.support.core_steps import compared

WITHIN = {name: each for name, each in MUTANTS.items() if ProofSubject(name).obstacle(ALL) is None}


@pytest.mark.parametrize("seed", range(1, 41))
def test_the_interpreter_agrees_with_python_on_a_million_steps(seed):
    assert len(compared(seed, 25_000)) > 70


def test_with_all_features_every_case_has_a_witness():
    for case in cases_of(ALL):
        step = interpreted(case, ProofSubject())
        are_held = [each.equals(1) for each in step.lengths]
        search = ModelSearch(step, CaseGoals(step).of_types.assumed, universe_of(3), are_held)
        assert search.solve([], [*are_held, search.has_short_texts]), case.name
        assert agrees(step, search.inputs()), case.name


def test_every_path_of_figure_2_gives_vectors(tmp_path, capsys):
    assert run(["prove", "paths", "--jobs", "1", "--out", str(tmp_path / "paths.json")]) == 0
    assert_are_vectors(tmp_path / "paths.json", capsys.readouterr().out)


@pytest.mark.parametrize("name", [name for name, each in WITHIN.items() if each.kind == "bug"])
def test_every_bug_within_the_theorem_is_refuted(name):
    features = WITHIN[name].bounds.features & ALL
    assert prove_core(ProofSubject(name), features, jobs=1).verdict == "violated"
