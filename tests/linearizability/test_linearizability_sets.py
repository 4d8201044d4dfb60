"""The order of the operations on a set, against brute force and on long histories."""

import random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.linearizability.format import InsertLine, MembersLine
from model_check.linearizability.stores.check import OrderedLines, RefutedLines, check_lines
from tests.support.additions import assert_like_brute_force, timed


def history(chance, calls, *, reads, faults=0.0, elements=None):
    held, lines = {}, []
    for number, (fields, has_effect) in enumerate(calls):
        is_answered = fields["responded"] is not None
        if chance.random() >= reads:
            value = chance.randrange(elements) if elements else number
            held |= {value: True} if has_effect else {}
            lines.append(
                InsertLine(**fields, value=value, **{"result": "OK"} if is_answered else {})
            )
        elif is_answered:
            got = [each for each in held if chance.random() >= faults]
            got += [chance.randrange(number + 2)] if chance.random() < faults else []
            lines.append(MembersLine(**fields, result=got))
    return lines


def apply(held, line):
    if isinstance(line, InsertLine):
        return held | {line.value}
    return held if sorted(line.result) == sorted(held) else None


def compare(seed):
    chance = random.Random(seed)  # noqa: S311
    calls = timed(chance, 8, chance.choice((1, 3, 8)), chance.choice((0, 0.3)))
    lines = history(chance, calls, reads=0.5, faults=0.2, elements=chance.choice((None, 3)))
    assert_like_brute_force(lines, None, frozenset(), apply)


@pytest.mark.expensive
@given(st.integers(0, 2**32))
@settings(max_examples=500, deadline=None)
def test_the_verdict_is_that_of_brute_force(seed):
    compare(seed)


@pytest.mark.expensive
@pytest.mark.parametrize("faults", [0, 0.0001])
def test_a_long_history_needs_no_search(faults):
    chance = random.Random(1)  # noqa: S311
    lines = history(
        chance, timed(chance, count=5000, clients=50, unknown=0.3), reads=0.02, faults=faults
    )
    found = check_lines(lines)
    assert isinstance(found, RefutedLines if faults else OrderedLines)
    assert found.work.configurations == 0
