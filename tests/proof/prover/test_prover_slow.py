"""The large cases of `tests.integration.proofs.test_core`."""

import pytest

from model_check.cli.main import run
from model_check.proof.core.models import StepInputs
from model_check.proof.core.path_questions import PathQuestion
from model_check.proof.core.paths import paths_of
from model_check.proof.core.prove import prove_core
from model_check.proof.core.scope import PATH_FEATURES, cases_with_changes
from model_check.proof.core.side_cases import SideCase, disk_cases
from model_check.proof.core.stages import HEAD
from model_check.proof.core.subject import ProofSubject
from model_check.raft.mutants import MUTANTS
from tests.integration.proofs.test_core import assert_are_vectors
from tests.proof.test_proof_paths import assert_has_legal_members, inputs_of
from tests.support.core_proofs import ALL
from tests.support.proof_subjects import EVERY_FEATURE
from tests.support.step_comparison import CASES_WITH_CHANGES, FIXED_CASES, StepComparison

pytestmark = pytest.mark.slow("prover")


WITHIN = {name: each for name, each in MUTANTS.items() if ProofSubject(name).obstacle(ALL) is None}


def compare_rare_cases(comparison, cases):
    """Compare on their witnesses the few cases that no random step has had."""
    rare = [each for each in cases if each.name not in comparison.counts]
    assert len(rare) <= 3
    for case in rare:
        for (inputs,) in paths_of(PathQuestion(case, "outcomes")).witnesses:
            comparison.compare(StepInputs(*inputs))
        assert comparison.counts[case.name] > 0


def test_the_interpreter_agrees_with_python_on_a_million_steps():
    comparison = StepComparison()
    for seed in range(1, 11):
        comparison.run(seed, 100_000)
    compare_rare_cases(comparison, FIXED_CASES)
    assert comparison.counts.keys() > {each.name for each in FIXED_CASES}
    assert comparison.missed(FIXED_CASES)[1] == set()


def test_it_also_agrees_on_heads_stages_and_contracts():
    comparison = StepComparison()
    for seed in range(1, 11):
        comparison.run(seed, 10_000, with_changes=1)
    assert len(comparison.missed(CASES_WITH_CHANGES)[1]) <= 3
    compare_rare_cases(comparison, CASES_WITH_CHANGES)


def test_it_also_agrees_on_the_disk():
    comparison, cases = (
        StepComparison().run_disks(seed=1, count=10_000),
        [*disk_cases(EVERY_FEATURE)],
    )
    assert comparison.counts.keys() == {each.name for each in cases}
    assert comparison.missed(cases[:2]) == (set(), set())


def test_the_paths_of_all_features_give_vectors(tmp_path, capsys):
    path = tmp_path / "paths.json"
    assert run(["prove", "paths", "--all-features", "--out", str(path)]) == 0
    out, comparison = capsys.readouterr().out, StepComparison()
    assert all(each in out for each in ("all features", "with stages", "auto_leave", "contracts"))
    for inputs in (
        it for it in map(inputs_of, assert_are_vectors(path)) if it.config.changes_members
    ):
        assert_has_legal_members(inputs)
        comparison.compare(inputs)
    stages = [it for it in cases_with_changes(frozenset(PATH_FEATURES)) if it.stage != HEAD]
    missed = comparison.missed(
        [*stages, *(it for it in CASES_WITH_CHANGES if isinstance(it, SideCase))]
    )
    assert missed[1] == set()


@pytest.mark.parametrize("name", [name for name, each in WITHIN.items() if each.kind == "bug"])
def test_every_bug_within_the_theorem_is_refuted(name):
    features = WITHIN[name].bounds.features & ALL
    assert prove_core(ProofSubject(name), features, jobs=1).verdict == "violated"
