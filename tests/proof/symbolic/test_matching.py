"""A plain value matches exactly the descriptions and examples from which it can be made."""

from dataclasses import dataclass

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.proof.interpreter.terms import ite, term_of
from model_check.proof.symbolic.completion import Inputs
from model_check.proof.symbolic.concrete import ConcreteValues
from model_check.proof.symbolic.descriptions import (
    Compound,
    Constant,
    Integer,
    OneOf,
    Opaque,
    Reference,
    Rows,
    Subset,
    with_codes,
)
from model_check.proof.symbolic.example import Example
from model_check.proof.symbolic.formulas import POSITION, always, at, unknown, within
from model_check.proof.symbolic.matching import Mismatch, matches, read
from model_check.proof.symbolic.solver import Solver


@dataclass
class Entry:
    term: int
    command: str | None


LENGTH, COUNT, FOUND = (unknown(name)() for name in ("length", "count", "#found"))
TERM = unknown("term", 1)
COMMAND = OneOf(unknown("command", 1)(POSITION), with_codes([Constant(None)]), may_be_text=True)
ENTRY = Compound(Entry, ("term", "command"), (Integer(TERM(POSITION)), COMMAND))
LOG = Compound(list, (), (Rows(LENGTH, (ENTRY,)),))
VOTES = Subset(set, (1, 2), tuple(unknown(f"has {each}", 0, True)() for each in (1, 2)))
SERVER = Compound(dict, ("log", "votes", "count"), (LOG, VOTES, Integer(COUNT)))

entries = st.builds(Entry, st.integers(0, 2), st.sampled_from([None, "c7000", "c7001"]))
servers = st.builds(
    lambda log, votes, count: {"log": log, "votes": votes, "count": count},
    st.lists(entries, max_size=3),
    st.sets(st.sampled_from([1, 2])),
    st.integers(0, 1),
)


def example_of(server):
    return Example(given=read([(SERVER, server)]).tables())


@given(servers)
def test_a_value_is_made_again_from_what_was_read_of_it(server):
    assert ConcreteValues(example_of(server)).make(SERVER) == server


@given(servers, servers, st.sampled_from(SERVER.keys))
def test_only_an_equal_value_matches(server, other, field):
    changed = server | {field: other[field]}
    assert matches(SERVER, changed, example_of(server)) == (changed == server)


SHARED = []
LIST = Compound(list, (), ())


@pytest.mark.parametrize(
    ("description", "real"),
    [
        (Integer(COUNT), True),
        (Constant(1), 1.0),
        (Opaque(float), None),
        (LOG, ()),
        (LOG, [Entry(1, 5)]),
        (VOTES, {3}),
        (Compound(tuple, (), (LIST, LIST)), (SHARED, SHARED)),
        (Compound(tuple, (), (LIST, Reference((0,)))), ([], [])),
    ],
)
def test_another_class_or_alias_is_a_mismatch(description, real):
    with pytest.raises(Mismatch):
        read([(description, real)])


@given(st.dictionaries(st.integers(0, 9), st.integers(0, 9)), st.integers(0, 9))
def test_a_column_has_the_value_of_its_term_at_each_position(values, count):
    example = Example(given={TERM: {(it,): values[it] for it in values}, COUNT.data: {(): count}})
    term = ite(
        (TERM(POSITION - 1) <= COUNT) & ~POSITION.equals(4), TERM(POSITION) * 3, POSITION // 2
    )
    expected = [example.value(at(term, term_of(each))) for each in range(11)]
    assert [*example.column(term, range(11))] == expected


@pytest.mark.expensive
@pytest.mark.parametrize(("result", "is_right"), [(700, True), (699, False), (701, False)])
def test_the_length_of_a_loop_over_a_long_list_is_completed(result, is_right):
    """The loop looks for the first entry of term 2, and its result is one further."""
    log = [Entry(1 + (position >= 699), None) for position in range(1_000)]
    inputs = Inputs(read([(LOG, log)]).tables(), Solver())
    conditions = [
        TERM(FOUND).equals(2),
        always(within(POSITION, FOUND).implies(~TERM(POSITION).equals(2))),
    ]
    assert bool(inputs.completed(conditions, [(Integer(FOUND + 1), result)])) == is_right
