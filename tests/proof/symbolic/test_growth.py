"""The numbers that may be too large for a length or a position."""

import pytest

from model_check.proof.interpreter.terms import maximum
from model_check.proof.symbolic.formulas import unknown
from model_check.proof.symbolic.growth import (
    Update,
    fits_machine_word,
    is_scaled_up,
    scaled_in_turn,
    summed_in_turn,
)

COUNT = unknown("count")()


@pytest.mark.parametrize(
    ("term", "fits", "is_scaled"),
    [
        (COUNT + 1, True, False),
        (COUNT * 1000, True, False),
        (COUNT + 2**50, True, True),
        (COUNT * 1024, False, True),
        (COUNT - 2**63, False, True),
    ],
)
def test_large_factors_and_constants_are_found(term, fits, is_scaled):
    assert (fits_machine_word(term), is_scaled_up(term)) == (fits, is_scaled)


def test_small_factors_in_a_chain_are_multiplied():
    millis, micros = unknown("millis"), unknown("micros")
    first, second = Update(millis, COUNT * 1000), Update(micros, millis() * 1000)
    cycle = Update(millis, millis() * 2)
    assert scaled_in_turn([first, cycle], is_for_lengths=True) is None
    assert scaled_in_turn([first, second], is_for_lengths=True) is micros
    assert scaled_in_turn([first, second], is_for_lengths=False) is None


def test_a_running_sum_of_a_running_sum_of_a_count_is_found():
    total, area = unknown("total"), unknown("area")
    sums = [Update(COUNT.data, COUNT + 1), Update(total, total() + COUNT)]
    assert summed_in_turn(sums) is None
    assert summed_in_turn([*sums, Update(area, maximum(area(), total() + COUNT))]) is None
    assert summed_in_turn([*sums, Update(area, maximum(area() + total(), COUNT))]) is area
