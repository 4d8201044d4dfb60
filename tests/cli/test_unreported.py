"""A pass needs an adapter that shows the Raft's answers and what it applies, or a waiver."""

import sys

import pytest

from model_check.stepped.protocol.cluster import Adapter
from raft_ref.entry import FROM_PLUGIN, WITH_KEYWORDS
from tests.support import in_process
from tests.support.answers import flat
from tests.support.paths import PEERS, SUPPORT
from tests.support.projects import project_file, write
from tests.support.surveys import guided

pytestmark = pytest.mark.expensive

CARELESS = sys.executable, SUPPORT / "careless_adapter.py"
PLAN = "conform --depth quick --workers 1"
PLAY = "conform play --schedules mutants --workers 1"
EXPLORE = "conform explore --max-term 1 --servers 2 --values 1 --engine reference"
NEITHER = "--option mistake=no-applied --option lacks=write_answers"


@pytest.fixture(autouse=True)
def _short_plan(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Adapter, "start", in_process.start)
    searches = (guided("adapter", 400),)
    monkeypatch.setattr("model_check.plan.subject.plan_of", lambda *_, **__: searches)
    monkeypatch.setattr("model_check.plan.consequences.STEPS", {"quick": 50})
    monkeypatch.setattr("model_check.plan.execution.missed_situations", lambda *_: ())


@pytest.mark.parametrize(
    ("command", "options", "names"),
    [
        (PLAN, NEITHER, "answers,applying"),
        (PLAN, "--option mistake=no-applied", "applying"),
        (PLAN, "--option mistake=no-write_answers", "answers"),
        (PLAN, "--option mistake=only-refuses", "answers"),
        (PLAN, "--option mistake=none --option declares=assumed_answers", "answers"),
        (PLAY, NEITHER, "answers,applying"),
        (EXPLORE, NEITHER, "applying"),
    ],
)
def test_the_advised_line_gives_the_pass(answer, command, options, names):
    text = flat(answer(4, f"{command} {options} --", *CARELESS))
    assert f"accept that with --allow-untested {names} " in text
    answer(0, f"{command} {options} --allow-untested {names} --", *CARELESS)


def test_an_early_answer_is_found_once_it_is_shown(answer):
    hasty = f"{PLAN} --stop-at-first --option mistake=answers-early"
    answer(4, f"{hasty} --option lacks=write_answers --", *CARELESS)
    assert answer(1, f"{hasty} --", *CARELESS).startswith("violated: ClientAnswers")


def test_a_class_of_the_python_kit_needs_more_than_propose(answer):
    text = flat(answer(4, f"{PLAN} --", sys.executable, PEERS / "asyncio_raft/tiny.py"))
    assert all(it in text for it in ("client_write", "applied_state", "untested answers,applying"))


def test_the_project_file_waives_only_what_it_names(answer):
    keys = {"adapter": " ".join(map(str, CARELESS)), "allow_untested": ["answers"]}
    write(project_file(**keys))
    text = flat(answer(4, f"{PLAN} {NEITHER}"))
    assert 'allow_untested = ["answers", "applying"]' in text
    assert "no acknowledged write" not in text
    answer(0, f"{PLAN} --option mistake=no-write_answers")


@pytest.mark.parametrize(
    ("variable", "line"),
    [(WITH_KEYWORDS, 'allow_untested="applying"'), (FROM_PLUGIN, "--raft-allow-untested applying")],
)
def test_the_line_suits_the_caller(answer, monkeypatch, variable, line):
    monkeypatch.setenv(variable, "1")
    assert line in flat(answer(4, f"{EXPLORE} {NEITHER} --", *CARELESS))


def test_a_choice_of_other_properties_needs_neither(answer):
    answer(0, f"{EXPLORE} {NEITHER} --property ElectionSafety --", *CARELESS)
