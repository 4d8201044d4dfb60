"""Each kit words every advice, and its user reads only names that this kit has."""

import json
import re
from pathlib import Path

import pytest

import model_check
from model_check.adapters import SOURCES
from model_check.support.advice import Advice
from model_check.world import kits
from model_check.world.harness import Harness
from model_check.world.judges.notes import read_refusal
from model_check.world.judges.scope import CheckScope
from model_check.world.kits import GO_KIT, PROGRAM_KIT
from raft_ref.program import Program
from raft_ref.program.settings import FAULTS
from tests.support.world_runs import WorldNotes, healthy

KIT = SOURCES / "kits/world"
PROGRAM = Harness(("world", "--", "supervisor"), is_world=True, is_program=True)
OF_GO = re.compile(
    r"\b(?:Config|Raft|Server|State|s)\.[A-Z]|goroutine|start function|Try[A-Z]|a State\b"
    r"|\b(?:Appl(?:y|ied)|Restore|Command|Value|Read|Write|Log|Role|Resets|Snapshots)\b"
)
ONLY_IN_GO = re.compile(
    r"MarkDamaged|ApplyAt has|FirstIndex|goroutines\.Field|goroutines\.live|^raftref/"
    r"|\\ngoroutine |ReadFrom"
)
"""Matches the world's texts on parts that no program has, and those that are not shown."""


def given_keys():
    """Return the keys of all advice that the world and the code which judges its runs can give."""
    python = (path.read_text() for path in Path(model_check.__file__).parent.rglob("*.py"))
    of_world = [text for text in python if f"from {kits.__package__}." in text]
    of_world += (path.read_text() for path in KIT.glob("world/*.go"))
    return {key for text in of_world for key in re.findall(r'(?:Advice|advise)\("(.*?)"', text)}


@pytest.mark.expensive
def test_each_kit_words_exactly_the_keys_that_are_given():
    assert GO_KIT.advice.keys() == PROGRAM_KIT.advice.keys() == given_keys()


def test_advice_for_a_program_names_only_parts_that_a_program_has():
    words = " ".join(PROGRAM_KIT.advice.values())
    assert not OF_GO.findall(words)
    assert {*re.findall(r"Program\.(\w+)", words)} <= {*vars(Program), *Program.__annotations__}
    assert {*re.findall(r"(\w+) (?:from|to) Program\.without", words)} == {*FAULTS}


def test_advice_for_go_names_only_parts_that_the_kit_has():
    declared = {*re.findall(r"\w+", "".join(path.read_text() for path in KIT.glob("*.go")))}
    words = " ".join(GO_KIT.advice.values())
    assert {*re.findall(r"(?<=[ .])(?!If |REVISION)[A-Z]\w+", words)} <= declared


def test_the_texts_of_the_world_name_no_part_of_an_adapter():
    texts = set()
    for path in (*KIT.glob("world/*.go"), *KIT.glob("network/*.go")):
        code = re.sub(r"(?m)^\s*//.*", "", path.read_text())
        texts.update(it for it in re.findall(r'"((?:[^"\\\n]|\\.)*)"', code) if " " in it)
    assert len(texts) > 100
    assert [it for it in texts if OF_GO.search(it) and not ONLY_IN_GO.search(it)] == []


@pytest.mark.parametrize(
    ("kit", "states", "resets"),
    [
        (GO_KIT, "give a State with Term, Role, Log, Commit", "remove Resets from Config.Without"),
        (
            PROGRAM_KIT,
            "let Program.state return term, role, log, commit",
            "remove resets from Program.without",
        ),
    ],
)
def test_what_was_left_out_has_the_words_of_the_kit(tmp_path, kit, states, resets):
    omission = {"what": "resets", "why": "", "advice": {"key": "allow-resets"}}
    run = WorldNotes().write(1, "v0001").read(1, "v0001")
    scope = CheckScope(kit=kit)
    scope.add(run.judged(tmp_path, left_out=[omission]).world)
    assert {it.what: it.how for it in scope.checks_left_out}["states"] == states
    assert [it.how for it in scope.unreached] == [resets]


def test_a_finding_has_the_terms_of_the_kit_and_keeps_the_words_of_a_server(tmp_path):
    message = "Config.Address is bad in goroutine 7: give Read"
    run = healthy().note("failure", server=1, kind="panic", message=message)
    (of_program,) = run.judged(tmp_path, PROGRAM).found
    (of_go,) = run.judged(tmp_path).found
    assert of_program.summary == f"server 1 crashes: {message}"
    assert of_go.summary == f"server 1 panics: {message}"
    assert of_program.signature == of_go.signature


def test_advice_that_a_kit_cannot_follow_is_left_out():
    note = {"problem": "it ends", "advice": {"key": "stay-in-foreground"}, "details": "\nbye"}
    refusal = read_refusal(json.dumps(note))
    assert refusal.worded(GO_KIT) == "it ends\nbye"
    assert refusal.worded(PROGRAM_KIT) == "it ends: a server must stay in the foreground\nbye"
    assert PROGRAM_KIT.worded(Advice("report-restores-or-log")) == ""
