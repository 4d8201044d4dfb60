"""The solver's examples satisfy their formulas, and it excludes nothing that is possible.

Each formula is about a short list of small numbers, and comes with its meaning in plain Python. So
all lists can be tried.
"""

import operator
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.proof.interpreter.terms import conjunction
from model_check.proof.symbolic.example import LONGEST_RANGE
from model_check.proof.symbolic.formulas import POSITION, always, unknown, within
from model_check.proof.symbolic.solver import Solver

pytestmark = pytest.mark.expensive

LONGEST = 4
VALUES = range(3)
LISTS = [each for length in range(LONGEST + 1) for each in product(VALUES, repeat=length)]
LENGTH = unknown("length")()
ELEMENT = unknown("element", 1)
DOMAIN = within(LENGTH, LONGEST + 1) & conjunction(
    within(ELEMENT(position), len(VALUES)) for position in range(LONGEST)
)

relations = st.sampled_from([operator.lt, operator.le, operator.ge])
numbers = st.sampled_from(VALUES)


def all_elements(relation, number):
    formula = always(within(POSITION, LENGTH).implies(relation(ELEMENT(POSITION), number)))
    return formula, lambda values: all(relation(each, number) for each in values)


def all_pairs(relation, distance):
    related = relation(ELEMENT(POSITION), ELEMENT(POSITION + distance))
    formula = always(within(POSITION, LENGTH - distance).implies(related))
    return formula, lambda values: all(map(relation, values, values[distance:], strict=False))


def length(relation, number):
    return relation(LENGTH, number), lambda values: relation(len(values), number)


def negation(claim):
    return ~claim[0], lambda values: not claim[1](values)


def either(one, other):
    return one[0] | other[0], lambda values: one[1](values) or other[1](values)


atoms = (
    st.builds(all_elements, relations, numbers)
    | st.builds(all_pairs, relations, st.integers(1, 2))
    | st.builds(length, relations, st.integers(1, LONGEST))
)
literals = atoms | atoms.map(negation)
claims = st.lists(literals | st.builds(either, literals, literals), min_size=1, max_size=4)


@pytest.fixture(scope="module")
def solver():
    """One for all questions, as in a proof."""
    return Solver()


@given(claims)
def test_there_is_an_example_exactly_if_some_list_fits(solver, claims):
    fitting = [values for values in LISTS if all(holds(values) for _, holds in claims)]
    example = solver.example(DOMAIN, [formula for formula, _ in claims])
    if example is None:
        assert fitting == []
    else:
        positions = range(example.value(LENGTH))
        assert tuple(example.value(ELEMENT(each)) for each in positions) in fitting


def test_a_list_that_is_too_long_to_evaluate_has_no_example(solver):
    formula, _ = all_elements(operator.ge, 0)
    assert solver.example(LENGTH > LONGEST_RANGE, [formula]) is None
