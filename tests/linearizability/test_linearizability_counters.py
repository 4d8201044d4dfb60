"""The search for counters, against brute force and on long histories."""

import random
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.linearizability.check import SearchBudget, UndecidedHistory
from model_check.linearizability.format import AddLine, GetLine
from model_check.linearizability.stores import counters
from model_check.linearizability.stores.check import OrderedLines, RefutedLines, check_lines
from tests.support.additions import assert_like_brute_force, has_order, timed


def history(chance, calls, amounts, errors=None, telling=0.0):
    """``errors`` change the counter before the calls with these numbers."""
    value, lines = 0, []
    for number, (fields, has_effect) in enumerate(calls):
        value += (errors or {}).get(number, 0)
        is_answered = fields["responded"] is not None
        if chance.random() < 0.35:
            lines += [GetLine(**fields, result=value)] if is_answered else []
            continue
        amount = chance.choice(amounts)
        value += amount * has_effect
        answer = {"result": value if chance.random() < telling else "OK"} if is_answered else {}
        lines.append(AddLine(**fields, **answer, value=amount))
    return lines


def apply(value, line):
    value += getattr(line, "value", 0)
    return None if type(line.result) is int and line.result != value else value


def compare(seed, patience):
    chance = random.Random(seed)  # noqa: S311
    amounts = chance.choice([(1,), (0, 1, 2), (1, 2, 3, 5), (1, -1), (-3, -1, 2, 4)])
    calls = timed(chance, 8, chance.choice((1, 3, 6)), chance.choice((0, 0.3, 0.5)))
    errors = {chance.randrange(8): chance.randint(-2, 2) for _ in range(2)}
    lines = history(chance, calls, amounts, errors, chance.choice((0, 0.4)))
    with patch.multiple(counters, PATIENCE=patience, LOOK_BACK=(1, 2, 3)):
        assert_like_brute_force(lines, initial=0, state=0, apply=apply)
    for number, _ in counters.counter_harms(lines, 0):
        assert not has_order(lines, 0, apply, lines[number].responded)


@pytest.mark.expensive
@given(st.integers(0, 2**32), st.sampled_from((1, 2, 3, 5, counters.PATIENCE)))
@settings(max_examples=500, deadline=None)
def test_the_verdict_is_that_of_brute_force(seed, patience):
    """With little patience, the shortcuts for long histories decide."""
    compare(seed, patience)


@pytest.mark.expensive
@pytest.mark.parametrize("amounts", [(1,), (1, 2, 3, 4, 5), (1, -1)])
@pytest.mark.parametrize("error", [0, -1000, 1000])
def test_a_long_history_with_unknown_outcomes_takes_few_steps(amounts, error):
    chance = random.Random(1)  # noqa: S311
    lines = history(
        chance, timed(chance, count=3000, clients=5, unknown=0.1), amounts, {2500: error}
    )
    found = check_lines(lines, 0, SearchBudget(max_states=100_000))
    assert isinstance(found, RefutedLines if error else OrderedLines)


@pytest.mark.expensive
def test_an_answer_within_the_bounds_is_refuted_without_trying_all_earlier_orders():
    chance = random.Random(1)  # noqa: S311
    lines = history(chance, timed(chance, count=3000, clients=5, unknown=0.1), (2, 4, 6), {2500: 1})
    found = check_lines(lines, 0, SearchBudget(max_states=50_000))
    assert isinstance(found, RefutedLines)
    assert not found.found.harm


def test_an_exhausted_budget_gives_no_verdict():
    unknown = [AddLine(client=n, key=None, invoked=0, value=2 * n) for n in range(20)]
    read = GetLine(client=0, key=None, invoked=1, responded=2, result=191)
    assert isinstance(check_lines([*unknown, read], 0, SearchBudget(50)), UndecidedHistory)
