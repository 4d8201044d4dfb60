"""Shortening keeps the violation, in every order of removal and whenever it is stopped."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.kernel.shortening import in_halves, in_sweeps, omitting, one_by_one, shorten
from model_check.support.deadline import INTERRUPT, Deadline
from tests.support.deadlines import out_of_time_when

ORDERS = pytest.mark.parametrize("order", [one_by_one, in_sweeps])


def keeping(is_violating):
    def without(run, places):
        rest = omitting(run, places)
        return rest if is_violating(rest) else None

    return without


@pytest.mark.expensive
@ORDERS
@given(run=st.lists(st.integers(0, 9), min_size=2, max_size=14).map(tuple))
def test_each_remaining_action_is_needed(order, run):
    """Leaving out one action can make another one superfluous that was needed before."""

    def is_violating(rest):
        return sum(rest) % 5 == sum(run) % 5

    shortest = shorten(run, keeping(is_violating), order, length=len)
    remaining = iter(run)
    assert all(action in remaining for action in shortest), "the order of actions is kept"
    assert is_violating(shortest)
    assert not any(is_violating(omitting(shortest, [place])) for place in range(len(shortest)))


@pytest.mark.parametrize(
    ("order", "tried"),
    [
        (one_by_one, ["abc", "abd", "acd", "bcd"]),
        (in_sweeps, ["abc", "abd", "acd", "bcd"]),
        (in_halves, ["", "ab", "cd", "abc", "abd", "acd", "bcd"]),
    ],
)
def test_the_order_of_removal(order, tried):
    seen = []
    shorten("abcd", keeping(lambda rest: seen.append("".join(rest))), order, length=len)
    assert seen == tried


@given(needed=st.sets(st.integers(0, 63), max_size=3))
def test_halving_finds_a_few_needed_actions_in_few_attempts(needed):
    attempts = []

    def is_violating(rest):
        attempts.append(rest)
        return needed <= {*rest}

    assert {*shorten(tuple(range(64)), keeping(is_violating), in_halves, length=len)} == needed
    assert len(attempts) <= 1 + 12 * len(needed)


@ORDERS
def test_an_interrupt_keeps_what_was_achieved(order):
    accepted, deadline = [], Deadline()

    def without(run, places):
        if accepted:
            raise KeyboardInterrupt
        accepted.append(omitting(run, places))
        return accepted[0]

    assert shorten(tuple("abcd"), without, order, length=len, deadline=deadline) == accepted[0]
    assert deadline.ended == INTERRUPT


@ORDERS
def test_nothing_is_tried_after_the_deadline(order):
    deadline = out_of_time_when("shortening")
    assert shorten("abcd", omitting, order, length=len, deadline=deadline) == "abcd"
    assert deadline.ended == "the budget of 1 seconds, while shortening the run"
