"""`read_first` names every variable that Python really reads before it assigns it."""

import ast
import textwrap
from contextlib import suppress
from itertools import cycle

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.proof.symbolic.variables import assigned, read_first

NAMES = ("x", "y", "z")
SIMPLE = (
    *("{0} = 1", "{0} = {1}", "{0}: int", "{0}: int = {1}", "{0} += 1", "{0}, {1} = 1, 2", "{0}"),
    *("ask() and ({0} := 1)", "[{1} for {0} in some({0})]", "ask() and fail()", "raise KeyError"),
)
COMPOUND = (
    "if ask():\n{body}",
    "if ask({0}):\n{body}\nelse:\n{other}",
    "for {0} in some():\n{body}\nelse:\n{other}",
    "for {0} in some({1}):\n    if ask(): break\n{body}",
    "while ask({0}):\n    if ask(): continue\n{body}\nelse:\n{other}",
    "try:\n{body}\nexcept KeyError:\n{other}",
    "with suppress(KeyError):\n{body}",
    "match ask():\n  case True:\n{body}\n  case {0}:\n{other}",
)
names = st.sampled_from(NAMES)


def blocks(statements):
    return st.lists(statements, min_size=1, max_size=3).map("\n".join)


def compound(statements):
    indented = blocks(statements).map(lambda block: textwrap.indent(block, "    "))
    return st.builds(
        str.format, st.sampled_from(COMPOUND), names, names, body=indented, other=indented
    )


simple = st.builds(str.format, st.sampled_from(SIMPLE), names, names)
sources = blocks(st.recursive(simple, compound, max_leaves=8))


class Variables(dict):
    """A namespace that notes which variables were read without a value."""

    def __init__(self):
        super().__init__()
        self.read_first = set()

    def __missing__(self, name):
        if name not in NAMES:
            raise KeyError(name)
        self.read_first.add(name)
        return 0


def run(source, answers):
    """The variables after a run in which the conditions have these answers, again and again."""
    given = cycle([*answers, False])
    functions = {
        "ask": limited(lambda *_: next(given)),
        "some": lambda *_: range(next(given) + next(given)),
        "fail": lambda: {}["missing"],
        "suppress": suppress,
    }
    variables = Variables()
    with suppress(KeyError, NameError, Endless):
        exec(source, functions, variables)  # noqa: S102
    return variables


class Endless(Exception):
    """A loop has asked too often."""


def limited(function):
    calls = iter(range(100))

    def call(*arguments):
        if next(calls, None) is None:
            raise Endless
        return function(*arguments)

    return call


@pytest.mark.expensive
@given(sources, st.lists(st.lists(st.booleans(), max_size=6), min_size=4, max_size=4))
def test_no_run_reads_or_assigns_another_variable(source, runs):
    block = ast.parse(source).body
    for answers in runs:
        variables = run(source, answers)
        assert variables.read_first <= read_first(block, set())
        assert variables.keys() & NAMES <= assigned(block)


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("x = 1; x", ""),
        ("x += 1", "x"),
        ("x: int; x", "x int"),
        ("if y: x = 1\nx", "x y"),
        ("if y: x = 1\nelse: x = 2\nx", "y"),
        ("if y: x = 1\nelse: raise\nx", "y"),
        ("for x in y: x", "y"),
        ("for x in y: z = 1\nx, z", "x y z"),
        ("[x for x in y]", "y"),
        ("[x for x in x]", "x"),
    ],
)
def test_a_variable_that_is_surely_assigned_is_not_named(source, expected):
    assert read_first(ast.parse(source).body, set()) == {*expected.split()}
