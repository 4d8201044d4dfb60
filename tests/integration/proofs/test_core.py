"""The core obeys the rules of Figure 2, so that an unsafe change of it fails here; and the prover
tells bugs from rewrites."""

import json
from dataclasses import dataclass, replace

import msgspec
import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from model_check.proof.core import path_questions
from model_check.proof.core.case_proofs import prove_case
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.models import StepInputs
from model_check.proof.core.scope import cases_of
from model_check.proof.core.stages import STAGES
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter.classes import class_refusal
from raft_ref import Config, ElectionTimeout, NodeState, Transition
from raft_ref.extensions import membership
from spec import formats
from tests.proof import test_proof_changes as changes
from tests.support.core_proofs import ALL, CORE, case_named, reported, result_of
from tests.support.rewrites import HARMFUL, HARMLESS, VOTE
from tests.support.step_comparison import StepComparison


def test_the_core_is_proved_for_figure_2(capsys):
    code = run(["prove", "core", "--figure-2", "--json", "-"])
    core = reported(capsys)["core"]
    assert (core["breach"], [it["open"] for it in core["cases"] if it["open"]], code) == (
        None,
        [],
        0,
    )
    assert len(core["cases"]) == 1 + 2 * (1 + len(list(cases_of(frozenset()))))
    assert [it["name"] for it in core["cases"] if not it["compared"]] == ["the initial state"]


@pytest.mark.parametrize("name", ["InstallSnapshot at a Follower", "ReadRequest at a Leader"])
def test_some_cases_are_proved_with_all_features(name):
    assert prove_case(case_named(name, ALL), CORE).open_goals == ()


@pytest.mark.parametrize("name", HARMLESS)
def test_a_harmless_rewrite_is_proved(name, tmp_path):
    assert result_of(HARMLESS[name], tmp_path, only_if_mutated=True).open_goals == ()


@pytest.mark.parametrize("name", HARMFUL)
def test_a_bug_beyond_all_bounds_is_refuted(name, tmp_path):
    assert result_of(HARMFUL[name], tmp_path).breach.rule == HARMFUL[name].breaks


def test_the_interpreter_agrees_with_python_on_random_steps():
    cases = StepComparison().run(seed=0, count=400, by_definition=10).counts
    assert cases["MalformedEvent"] > 0
    assert len(cases) > 30


def test_it_also_agrees_on_heads_stages_contracts_and_the_disk():
    comparison = StepComparison().run(seed=0, count=60, by_definition=10, with_changes=1)
    names = " ".join(comparison.run_disks(seed=0, count=40).counts)
    assert all(each in names for each in (*STAGES, *CONTRACTS, "submitted", "completed"))


def test_the_comparison_notices_a_stage_with_another_result(monkeypatch):
    config = Config(id=1, servers=frozenset({1}), single_server_changes=True)
    inputs, comparison = (
        StepInputs(config, NodeState(), ElectionTimeout()),
        StepComparison(),
    )
    comparison.compare(inputs)
    monkeypatch.setattr(
        membership, "Transition", lambda it: Transition(replace(it, commit_index=1))
    )
    with pytest.raises(AssertionError, match="step_down_if_removed"):
        comparison.compare(inputs)


def test_each_path_gives_vectors_with_small_and_large_numbers(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(path_questions, "cases_of", lambda _: [case_named(VOTE, ["snapshots"])])
    assert run(["prove", "paths", "--jobs", "1", "--out", str(tmp_path / "paths.json")]) == 0
    cases = assert_are_vectors(tmp_path / "paths.json")
    assert f"each of the {len({each['path'] for each in cases}):,} paths" in capsys.readouterr().out
    logs = [each["pre"]["persistent"]["log"] for each in cases]
    assert any(each.get("snapshot_index", 0) > 2**32 for each in logs)


def assert_are_vectors(path):
    vectors = json.loads(path.read_text("utf-8"))
    Draft202012Validator(formats.schema("path_vectors")).validate(vectors)
    terms = [each["pre"]["persistent"]["current_term"] for each in vectors["cases"]]
    assert sum(each > 2**32 for each in terms) > len(terms) / 3 < sum(each < 9 for each in terms)
    assert run(["vectors", "check", str(path)]) == 0
    return vectors["cases"]


@pytest.mark.parametrize("name", ["a write is submitted", "a write is completed"])
def test_the_asynchronous_disk_is_proved_for_figure_2(name):
    assert prove_case(changes.case_named(name, frozenset()), CORE).open_goals == ()


def test_the_bug_of_2015_is_refuted_where_the_core_is_proved():
    features = frozenset({"single_server_changes"})
    case = changes.case_named("ChangeRequest at a Leader, with changes", features)
    assert prove_case(case, CORE).open_goals == ()
    breach = prove_case(case, ProofSubject("change-before-own-term-commit")).breach
    assert breach.rule == "MEMBERS-OWN-TERM"


def test_a_class_is_still_read_after_a_file_was_decoded_into_it() -> None:
    @dataclass(frozen=True)
    class Vote:
        term: int

    assert msgspec.json.decode('{"term": 1}', type=Vote) == Vote(1)
    assert class_refusal(Vote) is None
