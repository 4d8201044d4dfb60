"""The search for the histories in files, compared with the definition."""

import pytest

from model_check.bench.histories import HistoryShape, served
from model_check.linearizability.check import SearchBudget, WitnessError
from model_check.linearizability.format import AppendLine, GetLine, SetLine
from model_check.linearizability.search import Exhausted
from model_check.linearizability.stores import search
from model_check.linearizability.stores.check import OrderedLines, RefutedLines, check_lines
from tests.support.recorded_histories import MODELS, decoded, is_linearizable, random_history
from tests.support.sizes import sized


def compare(model, seeds, most, monkeypatch):
    """Returns the share of the histories that are not linearizable."""
    refuted = 0
    for seed in seeds:
        lines = random_history(model, seed, most)
        expected = is_linearizable(lines)
        refuted += not expected
        for patience in (0, 1000):  # with the lookahead, and without
            monkeypatch.setattr(search, "PATIENCE", patience)
            found = check_lines(decoded(lines))
            assert isinstance(found, OrderedLines if expected else RefutedLines), (seed, patience)
            if not expected:
                on_key = [each for each in lines if decoded([each])[0] in found.lines]
                time = found.found.impasse.refusals[0].operation.responded
                assert not is_linearizable(on_key, until=time), (seed, patience)
                assert is_linearizable(on_key, until=time - 1), (seed, patience)
    return refuted / len(seeds)


@pytest.mark.expensive
@pytest.mark.parametrize("model", MODELS)
def test_the_verdict_and_the_first_wrong_answer_are_those_of_the_definition(model, monkeypatch):
    assert 0.01 < compare(model, range(sized(100, full=200)), 10, monkeypatch) < 0.6


def accept(model, seeds, most, monkeypatch):
    """Every order that the search leaves out is a chance to accuse a correct store."""
    for seed in seeds:
        monkeypatch.setattr(search, "PATIENCE", seed % 2 * 1000)
        lines = decoded(random_history(model, seed, most, is_correct=True))
        assert not isinstance(check_lines(lines, None, SearchBudget(20_000)), RefutedLines), seed


@pytest.mark.expensive
@pytest.mark.parametrize("model", MODELS)
def test_a_correct_store_is_never_accused(model, monkeypatch):
    accept(model, range(40), 30, monkeypatch)


def lines_of(shape, count):
    return decoded(served(shape, count))


@pytest.mark.expensive
@pytest.mark.parametrize("is_stale", [False, True])
def test_unique_values_leave_little_choice_among_fifty_clients(is_stale):
    shape = HistoryShape("", 1, 50, operations=("get", "set"), unknown=0.02, is_stale=is_stale)
    found = check_lines(lines_of(shape, 300), budget=SearchBudget(20_000))
    assert isinstance(found, RefutedLines if is_stale else OrderedLines)
    assert not is_stale or found.is_furthest


def test_operations_of_unknown_outcome_do_not_multiply_the_search():
    shape = HistoryShape("", 1, 5, values=5, operations=("get", "set", "cas"), unknown=0.2)
    assert isinstance(check_lines(lines_of(shape, 1000), None, SearchBudget(20_000)), OrderedLines)


def write(value, invoked, responded):
    return SetLine(
        client=0, key="x", value=value, invoked=invoked, responded=responded, result="OK"
    )


def read(value, invoked, responded):
    return GetLine(client=1, key="x", invoked=invoked, responded=responded, result=value)


def test_the_first_of_many_concurrent_writes_may_come_last():
    lines = [*(write(each, 1, 2) for each in range(2000)), read(0, 3, 4)]
    assert isinstance(check_lines(lines, budget=SearchBudget(2000)), OrderedLines)


def test_many_concurrent_operations_in_their_own_order_need_no_search():
    common = {"client": 0, "key": "x", "invoked": 1, "responded": 2, "result": "OK"}
    lines = [AppendLine(**common, value=f"{each},") for each in range(2000)]
    assert isinstance(check_lines(lines, budget=SearchBudget(10)), OrderedLines)


@pytest.mark.parametrize(
    ("order", "reason"),
    [
        ([0, 1, 2], "the result of the model is 2"),
        ([1, 2, 0], "after one that began after its end"),
        ([0, 1], "is not placed"),
        ([0, 1, 0, 2], "is placed twice"),
    ],
)
def test_a_wrong_order_from_the_search_is_an_error(order, reason, monkeypatch):
    monkeypatch.setattr(search.StoreSearch, "run", lambda *_: order)
    with pytest.raises(WitnessError, match=reason):
        check_lines([write(1, 1, 2), write(2, 2, 3), read(2 if order[0] else 1, 4, 5)])


def test_a_dead_end_that_is_none_is_an_error(monkeypatch):
    monkeypatch.setattr(search.StoreSearch, "run", lambda *_: search.DeadEnd([], 2, 2))
    with pytest.raises(WitnessError, match="missed an order"):
        check_lines([write(1, 1, 2), read(1, 3, 4)])


def test_a_verdict_stands_if_the_budget_ends_before_its_cause_is_found(monkeypatch):
    results = iter([search.DeadEnd([], 2, 6), Exhausted("seconds")])
    monkeypatch.setattr(search.StoreSearch, "run", lambda *_: next(results))
    found = check_lines([write(1, 1, 2), write(2, 3, 4), read(1, 5, 6)])
    assert isinstance(found, RefutedLines)
    assert not found.is_furthest
