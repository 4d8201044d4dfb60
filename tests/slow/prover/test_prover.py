"""The large cases of `tests.integration.proofs.test_core`."""

from __future__ import annotations

import pytest

from model_check.cli.main import run
from model_check.proof.core.prove import prove_core
from model_check.proof.core.scope import cases_of
from model_check.proof.core.subject import ProofSubject
from model_check.raft.mutants import MUTANTS
from tests.integration.proofs.test_core import assert_are_vectors
from tests.spec.test_proof_core import ALL
from tests.support.core_steps import StepComparison

WITHIN = {name: each for name, each in MUTANTS.items() if ProofSubject(name).obstacle(ALL) is None}


def test_the_interpreter_agrees_with_python_on_a_million_steps():
    comparison = StepComparison()
    for seed in range(1, 11):
        comparison.run(seed, 100_000)
    assert comparison.counts.keys() > {each.name for each in cases_of(ALL)}
    assert comparison.missed()[1] == set()


def test_it_also_agrees_if_the_members_change():
    comparison = StepComparison()
    for seed in range(1, 14):
        comparison.run(seed, 150, with_changes=1)
    assert len(comparison.paths) > 400


def test_the_paths_of_all_features_give_vectors(tmp_path, capsys):
    path = tmp_path / "paths.json"
    assert run(["prove", "paths", "--all-features", "--out", str(path)]) == 0
    assert "outcomes of branches and statements" in " ".join(capsys.readouterr().out.split())
    assert_are_vectors(path)


@pytest.mark.parametrize("name", [name for name, each in WITHIN.items() if each.kind == "bug"])
def test_every_bug_within_the_theorem_is_refuted(name):
    features = WITHIN[name].bounds.features & ALL
    assert prove_core(ProofSubject(name), features, jobs=1).verdict == "violated"
