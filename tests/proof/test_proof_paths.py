"""The witnesses of paths, their vectors, and the comparison of the interpreter with Python."""

import json
from dataclasses import replace

import pytest
from jsonschema import Draft202012Validator

import raft_ref
from model_check.cli import prove_core
from model_check.cli.main import run
from model_check.proof.core import paths, witnesses
from model_check.proof.core.history import has_orderly_changes
from model_check.proof.core.models import StepInputs
from model_check.proof.core.path_questions import PathQuestion, questions_for, side_questions
from model_check.proof.core.paths import paths_of, small_style
from model_check.proof.core.scope import PATH_FEATURES
from raft_ref import Config, NodeState, Restart, Transition, reconfiguration
from raft_ref.codec import decode_config, decode_event, decode_state
from raft_ref.features import FEATURES
from spec import formats
from tests.proof import test_proof_changes as changes
from tests.support.core_proofs import case_named
from tests.support.rewrites import COUNT
from tests.support.step_comparison import StepComparison

COMPACT, SINGLE = "Compact at a Follower", "single_server_changes"


def test_each_proved_feature_is_listed_with_what_it_needs_and_then_all_together():
    questions = list(questions_for(frozenset(PATH_FEATURES)))
    assert {each.feature for each in questions} == {None, *PATH_FEATURES}
    assert all(
        FEATURES[it.feature].is_supported_by(it.case.features) for it in questions if it.feature
    )
    assert (questions[-1].cover, questions[-1].case.features) == ("outcomes", {*PATH_FEATURES})


def test_a_feature_is_left_out_only_where_it_decides_nothing():
    def listed(feature):
        return paths_of(PathQuestion(case_named(COMPACT, [feature]), feature=feature))

    assert listed("noop") is None
    assert all(config.snapshots for ((config, *_),) in listed("snapshots").witnesses)


@pytest.mark.expensive
def test_paths_that_need_more_servers_than_a_witness_has_are_not_denied(monkeypatch):
    whole = paths_of(PathQuestion(case_named(COUNT)))
    monkeypatch.setattr(witnesses, "SERVERS_OF_A_WITNESS", range(1, 2))
    cut = paths_of(PathQuestion(case_named(COUNT)))
    assert (whole.is_whole, cut.is_whole, cut.covered < whole.covered) == (True, False, True)


def test_a_model_that_takes_another_path_is_no_witness(monkeypatch):
    config = Config(id=1, servers=frozenset({1}), snapshots=True)
    idle = StepInputs(config, NodeState(), raft_ref.Compact(0))
    monkeypatch.setattr(witnesses.WitnessSearch, "inputs", lambda _: idle)
    found = paths.paths_of(PathQuestion(case_named(COMPACT, ["snapshots"])))
    assert (found.covered, found.without_witness > 0) == (1, True)


def inputs_of(case):
    config, state = decode_config(case["config"]), decode_state(case["pre"])
    return StepInputs(config, state, decode_event(case["event"]))


def assert_has_legal_members(inputs):
    config, state, event = inputs
    entries = (*state.log.entries, *getattr(getattr(event, "message", None), "entries", ()))
    assert has_orderly_changes(*inputs), inputs
    for each in (it for it in entries if it.members):
        assert each.payload is None, inputs
        assert config.joint_consensus or not each.members.outgoing, inputs
    if isinstance(state.role, raft_ref.Leader):
        done = reconfiguration.follow_up(config, state, Transition(state))
        assert done == Transition(state), inputs


def test_only_witnesses_with_legal_members_are_steps_for_vectors():
    case = changes.case_named("ChangeRequest at a Leader, with changes", frozenset({SINGLE}))
    found = paths_of(PathQuestion(case), [small_style])
    assert (found.is_whole, found.disagreements) == (True, ())
    assert 0 < len(found.steps) < len(found.witnesses)
    for (each,) in found.steps:
        assert_has_legal_members(each)


@pytest.mark.expensive
def test_each_path_of_a_stage_has_a_witness_and_none_is_a_vector():
    found = paths_of(PathQuestion(changes.case_named("announce_change at a Leader")), [small_style])
    assert (found.is_whole, found.disagreements, found.steps) == (True, (), ())
    assert any(state != earlier for ((_, state, _, earlier),) in found.witnesses)


@pytest.mark.expensive
@pytest.mark.parametrize(
    "question",
    [*side_questions(frozenset({SINGLE}), is_asynchronous=True)],
    ids=lambda it: it.case.name,
)
def test_each_path_of_the_disk_and_of_a_contract_has_a_witness(question):
    found = paths_of(question)
    assert (found.is_whole, found.disagreements, found.covered > 0) == (True, (), True)


@pytest.fixture
def vectors(tmp_path, monkeypatch, capsys):
    case = case_named(COMPACT, ["snapshots"])
    questions = [PathQuestion(case, feature="snapshots"), PathQuestion(case, "outcomes")]
    monkeypatch.setattr(prove_core, "questions_for", lambda _: questions)
    path = tmp_path / "paths.json"
    assert (
        run(
            [
                "prove",
                "paths",
                "--all-features",
                "--fixed-members",
                "--disk",
                "sync",
                "--jobs",
                "1",
                "--out",
                str(path),
            ]
        )
        == 0
    )
    assert "outcomes of branches" in capsys.readouterr().out
    return path


def test_vectors_of_paths_are_checked_against_the_core(vectors, capsys):
    assert run(["vectors", "check", str(vectors), "--json", "-"]) == 0
    report = json.loads(capsys.readouterr().out)
    Draft202012Validator(formats.schema("vectors_report")).validate(report)
    file = json.loads(vectors.read_text("utf-8"))
    file["cases"][0]["post"]["commit_index"] += 1
    vectors.write_text(json.dumps(file), "utf-8")
    assert run(["vectors", "check", str(vectors)]) == 1
    assert f"{file['cases'][0]['id']}: post: the core says" in capsys.readouterr().out
    for text in ("{", "{}", json.dumps({**file, "cases": []})):
        vectors.write_text(text, "utf-8")
        assert run(["vectors", "check", str(vectors)]) == 2
        assert "no file of raft-ref prove paths" in capsys.readouterr().err


@pytest.mark.expensive
@pytest.mark.parametrize(
    "changed",
    [
        lambda taken: Transition(replace(taken.state, commit_index=False)),
        lambda taken: taken.then(raft_ref.ResetElectionTimer()),
        lambda taken: taken.state.log.last_term or taken,
    ],
    ids=["type", "output", "path"],
)
def test_the_comparison_notices_another_result_or_path(changed, monkeypatch):
    comparison = StepComparison()
    inputs = StepInputs(Config(id=1, servers=frozenset({1})), NodeState(), Restart())
    comparison.compare(inputs, also_by_definition=True)
    monkeypatch.setattr(raft_ref, "step", lambda *given, step=raft_ref.step: changed(step(*given)))
    with pytest.raises(AssertionError):
        comparison.compare(inputs)
