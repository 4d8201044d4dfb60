"""An exploration says when the state of a server grows without bound, and which field does."""

import json

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from model_check.stepped.exploring import searches
from model_check.stepped.exploring.fingerprint_fields import differing_fields
from tests.stepped.test_reductions import EAGER, LEFTOVERS, REDUCE, explored


@pytest.fixture(autouse=True)
def _short_search(monkeypatch):
    monkeypatch.setattr(searches, "STEPS_AFTER_GROWTH", 1_000)
    monkeypatch.setattr(searches, "STATES_AFTER_GROWTH", 2_000)


@pytest.mark.expensive
@pytest.mark.parametrize("means", [EAGER, REDUCE])
@pytest.mark.parametrize("variant", ["counts-heartbeats", "counts-requests"])
def test_a_counter_ends_the_search_and_is_named(variant, means):
    result = explored(variant, Bounds(servers=2, max_log=0), means)
    assert (result.verdict, result.growth.fields) == ("inconclusive", ("note",))


@pytest.mark.expensive
def test_the_answer_names_the_field_and_the_event(capsys):
    options = ["--servers", "2", "--max-log", "0", "--option", "variant=counts-heartbeats"]
    assert run(["conform", "explore", *options, "--", *LEFTOVERS]) == 4
    said = " ".join(capsys.readouterr().out.split())
    assert "grows without bound: `note` changed on each of 100 repeats of HeartbeatTimeout" in said


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("variant", "network"), [("counts-heartbeats", "replayable"), ("counts-requests", "once")]
)
def test_a_counter_that_the_bounds_limit_does_not_grow(variant, network):
    result = explored(variant, Bounds(servers=2, max_log=0, max_heartbeats=8), network=network)
    assert (result.verdict, result.growth) == ("conforms", None)


@pytest.mark.expensive
def test_a_bug_is_found_despite_a_counter(monkeypatch):
    monkeypatch.setattr(searches, "STEPS_AFTER_GROWTH", 20_000)
    monkeypatch.setattr(searches, "STATES_AFTER_GROWTH", 20_000)
    bounds = Bounds(servers=2, max_term=2, values=1)
    result = explored("counts-heartbeats", bounds, bug="ignores-logs")
    assert (result.verdict, result.growth.fields) == ("violates", ("note",))


@pytest.mark.parametrize(
    ("text", "fields"),
    [
        ("Node(me=1, log=(Rec(term=1, data='a, b=)'),), stats=Stats(sent=#))", ["stats.sent"]),
        ("Raft { id: 1, next: {2: #, 3: 1}, timer: Some(#) }", ["next.2", "timer"]),
        ("&{id:1 peers:[2 3] seq:# match:map[2:0 3:0]}", ["seq"]),
        ('[{"term": 1}, 0, #]', ["item 3"]),
        ("9f86d081884c7d65#", []),
    ],
)
def test_fields_are_named_in_what_each_language_prints(text, fields):
    assert differing_fields(text.replace("#", "7"), text.replace("#", "8")) == fields


NAMES = st.text("abc_", min_size=1)
TEXTS = st.text("a,=:(]'\"\\ ", max_size=5)
VALUES = st.recursive(
    st.integers() | TEXTS,
    lambda inner: st.lists(inner) | st.dictionaries(TEXTS, inner),
    max_leaves=5,
)


@settings(max_examples=40)
@given(st.dictionaries(NAMES, VALUES, max_size=4), NAMES, st.sampled_from([json.dumps, repr]))
def test_the_one_field_that_differs_is_named(others, name, printed):
    assert differing_fields(printed(others | {name: 1}), printed(others | {name: 2})) == [name]


@settings(max_examples=40)
@given(st.text("([{}]),=: '\"\\a"))
def test_any_text_can_be_read(text):
    assert differing_fields(text, text) == []
