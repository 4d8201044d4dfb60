"""Which proof a user's core gets, and that the proof of the core never takes a variant's timers."""

from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.proof.core.answer import own_property_rows
from model_check.proof.core.prove import prove_core
from model_check.proof.core.subject import ProofSubject
from model_check.proof.variants import search
from model_check.proof.variants.additions import added_classes, knows_only_figure_2

HERE = Path(__file__).parent
GOSSIP = ProofSubject(core=f"{HERE / 'with_messages.py'}:gossip")


def test_classes_of_states_messages_and_timers_are_additions():
    assert added_classes(GOSSIP) == ["Rumour", "Ping", "Tick", "Takeover"]
    mutant = ProofSubject(mutant=f"{HERE / 'with_fields.py'}:may_grant_vote")
    assert added_classes(mutant) == ["Cached", "Counted", "Tally", "Stamped"]
    assert added_classes(ProofSubject()) == []


def test_the_proof_of_the_core_does_not_overlook_timers():
    proof = prove_core(GOSSIP, frozenset(), jobs=1)
    assert proof.verdict == "unknown"
    assert "timers" in str(proof.obstacle)


def test_own_properties_are_named_as_not_proved():
    rows = [*own_property_rows(GOSSIP)]
    assert rows == [("not proved", "the variant's own properties (commits_its_log)")]


def test_a_feature_is_refused_for_a_variant(capsys):
    assert run(["prove", "core", "--core", str(GOSSIP.core), "--feature", "noop"]) == 2
    assert "leave out --feature" in capsys.readouterr().err


RULE = 'rules={"VOTE-ONCE": lambda step: step.leads}'


@pytest.mark.parametrize(
    ("command", "declared", "words"),
    [
        ("prove", f"timers=[Tick()], {RULE}", "both adds Tick and states rules"),
        ("prove core", f"timers=[Tick()], {RULE}", "both adds Tick and states rules"),
        ("prove", "stored=lambda server, entry: entry", "declares stored"),
        ("prove progress", "timers=[Tick()]", "a variant that adds Tick"),
        ("prove progress", RULE, "a variant that states rules"),
    ],
)
def test_no_part_of_a_declaration_is_ignored(tmp_path, capsys, command, declared, words):
    (path := tmp_path / "mine.py").write_text(
        "from dataclasses import dataclass\n"
        "from raft_ref.figure_2 import step\n"
        "from spec import Variant\n"
        "@dataclass(frozen=True)\n"
        "class Tick: pass\n"
        f"variant = Variant({declared})\n"
    )
    assert run([*command.split(), f"--core={path}:step"]) == 2
    assert words in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("imported", "result", "expected"),
    [
        ("from raft_ref import figure_2", "figure_2.step(c, s, e)", True),
        ("from raft_ref import figure_2", "c.noop or figure_2.step(c, s, e)", False),
        ("from raft_ref import ReadRequest", "isinstance(e, ReadRequest)", False),
        ("from raft_ref import step as full", "full(c, s, e)", False),
        ("import raft_ref", "raft_ref.step(c, s, e)", False),
    ],
)
def test_a_core_that_names_no_feature_knows_only_figure_2(tmp_path, imported, result, expected):
    (tmp_path / "mine.py").write_text(f"{imported}\ndef step(c, s, e):\n    return {result}\n")
    assert knows_only_figure_2(ProofSubject(core=f"{tmp_path / 'mine.py'}:step")) is expected


@pytest.mark.parametrize(
    "source",
    [
        "class Outer:\n    class Hidden(NodeState): pass",
        "def made():\n    class Hidden(NodeState): pass\n    return lambda: Hidden\nmake = made()",
        "FIRST = {1: [type('Hidden', (NodeState,), {})()]}",
    ],
)
def test_a_class_without_a_global_name_is_an_addition(tmp_path, source):
    (tmp_path / "mine.py").write_text(f"from raft_ref import NodeState, step\n{source}\n")
    assert added_classes(ProofSubject(core=f"{tmp_path / 'mine.py'}:step")) == ["Hidden"]


@pytest.mark.expensive
def test_a_variant_of_a_feature_that_is_off_is_not_proved(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(search, "RANDOM_STEPS", 100)
    monkeypatch.setattr(search, "MOST_STATES", 10)
    (path := tmp_path / "mine.py").write_text(
        "from raft_ref import NodeState\n"
        "class Mine(NodeState): pass\n"
        "def handle_compact(config, state, event): return 1 / 0\n"
    )
    assert run(["prove", "core", f"--mutant={path}:handle_compact"]) == 4
    assert "never calls" in " ".join(capsys.readouterr().out.split())
