"""Merged and concatenated descriptions stand for the values that Python would have."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.proof.interpreter.terms import ZERO, term_of
from model_check.proof.symbolic.concrete import ConcreteValues
from model_check.proof.symbolic.descriptions import (
    NO_ROWS,
    Compound,
    Constant,
    Integer,
    OneOf,
    Rows,
    code_of,
    with_codes,
)
from model_check.proof.symbolic.formulas import POSITION, unknown
from model_check.proof.symbolic.merging import concatenated, merged
from model_check.proof.symbolic.sameness import are_same, may_be_same
from model_check.proof.symbolic.solver import Example

pytestmark = pytest.mark.expensive

LONGEST = 3
CONDITION = unknown("condition", is_bool=True)()
NUMBERS = [unknown(name)() for name in ("m", "n")]
COLUMN = unknown("column", 1)
TAG = unknown("tag", 1)
CHOICE = OneOf(unknown("choice")(), with_codes(map(Constant, (None, 1, "x"))))


@st.composite
def examples(draw):
    small = st.integers(0, LONGEST)
    values = [(CONDITION, draw(st.booleans())), *((each, draw(small)) for each in NUMBERS)]
    values.append((CHOICE.code, code_of(draw(st.sampled_from(CHOICE.options))[1])))
    for position in range(LONGEST):
        values += [(COLUMN(position), draw(small)), (TAG(position), draw(st.integers(0, 1)))]
    return Example(values)


def elements(*terms):
    """Constants, integers with these terms, choices, and tuples of them."""
    constants = map(Constant, (None, 0, 1, True, "x", "y"))
    leaves = st.sampled_from([*constants, *map(Integer, terms), CHOICE])
    parts = st.lists(leaves, min_size=1, max_size=2)
    return leaves | parts.map(lambda own: Compound(tuple, (), tuple(own)))


lengths = st.sampled_from([*NUMBERS, ZERO, term_of(2)])
forms = elements(COLUMN(POSITION), POSITION + NUMBERS[0])
rows = (
    st.builds(Rows, lengths, st.tuples(forms))
    | st.builds(Rows, lengths, st.tuples(forms, forms), st.just(TAG(POSITION)))
    | st.just(NO_ROWS)
)


def as_list(content):
    return Compound(list, (), (content,))


def shown(description, example):
    """The value as a text, in which True and 1 differ."""
    return repr(ConcreteValues(example).make(description))


@given(elements(*NUMBERS), elements(*NUMBERS), examples())
def test_a_merged_value_is_the_one_that_the_condition_selects(first, second, example):
    both = merged(CONDITION, first, second)
    if both is None:
        assert {type(first), type(second)} & {Compound, Integer}
    else:
        assert shown(both, example) == shown(first if example.value(CONDITION) else second, example)


@given(rows, rows, examples())
def test_any_two_lists_are_merged(first, second, example):
    both = merged(CONDITION, as_list(first), as_list(second))
    selected = first if example.value(CONDITION) else second
    assert shown(both, example) == shown(as_list(selected), example)


@given(rows, rows, rows, examples())
def test_concatenation_is_that_of_lists(first, second, third, example):
    expected = shown(Compound(list, (), (first, second, third)), example)
    from_left = concatenated(concatenated(first, second), third)
    from_right = concatenated(first, concatenated(second, third))
    assert shown(as_list(from_left), example) == expected
    assert shown(as_list(from_right), example) == expected


lists = st.lists(rows | elements(*NUMBERS), max_size=2).map(lambda own: Compound(list, (), (*own,)))


@given(lists, lists, examples())
def test_lists_are_the_same_exactly_if_their_values_are(first, second, example):
    assert example.value(are_same(first, first))
    assert are_same(first, second) is may_be_same(first, second)
    is_same = shown(first, example) == shown(second, example)
    assert example.value(are_same(first, second)) == is_same
