"""The interpreter against Python, on generated programs."""

import runpy
import sys
import tempfile
import warnings
from collections import Counter
from itertools import count
from pathlib import Path
from random import Random

import pytest
from hypothesis import given, note, reject, settings
from hypothesis import strategies as st

from model_check.proof.interpreter import operators
from model_check.proof.interpreter.concrete import ConcreteValues
from model_check.proof.interpreter.interpreter import new_machine
from tests.proof.interpreter.programs import program
from tests.proof.interpreter.test_interpreter import INPUTS, interpreted, valuation_of

MOST_LINES = 20_000


class Endless(BaseException):
    """A program does not end. The interpreter must not say that it returns."""


@pytest.fixture(scope="module", autouse=True)
def _recursion_limit():
    """A machine raises the limit, which Hypothesis does not allow within an example."""
    new_machine()


def outcomes(source):
    """Assert that the interpreter agrees with Python, and count in which ways."""
    with tempfile.TemporaryDirectory() as folder, warnings.catch_warnings():
        warnings.simplefilter("ignore", SyntaxWarning)
        (path := Path(folder, "generated.py")).write_text(source, "utf-8")
        try:
            main = runpy.run_path(str(path))["main"]
        except SyntaxError, TypeError:  # such as a pattern that binds a name twice
            return Counter()
        machine, end = interpreted(main)
    return Counter(outcome(main, machine, end, inputs) for inputs in INPUTS[::3])


def outcome(main, machine, end, inputs):
    valuation = valuation_of(*inputs)
    mishaps = [each for each in machine.mishaps if valuation.value(each.when)]
    if any(each.is_refusal for each in mishaps):
        return "refused"
    try:
        expected = bounded(main, inputs)
    except (Exception, Endless) as error:
        expected = error
    if isinstance(expected, BaseException):
        assert mishaps, (inputs, expected)
        return "raises"
    if mishaps:  # the interpreter computes all elements of a generator; no goal holds then
        return "may raise"
    assert valuation.value(end.when), inputs
    try:
        found = ConcreteValues(valuation).of(end.value)
    except ValueError:  # only for a reference to a list or a set, which a pattern may capture
        assert has_mutable(expected), inputs
        return "mutable"
    assert shown(found) == shown(expected), inputs
    return "equal"


def bounded(main, inputs):
    """The result of a call; `Endless` is raised if it runs too many lines."""
    lines, earlier = count(), sys.gettrace()

    def trace(*_):
        if next(lines) > MOST_LINES:
            raise Endless
        return trace

    sys.settrace(trace)
    try:
        return main(*inputs)
    finally:
        sys.settrace(earlier)


def has_mutable(value):
    is_within = isinstance(value, tuple) and any(map(has_mutable, value))
    return is_within or isinstance(value, list | set)


def shown(value):
    """A value in a form in which 1 differs from True, and no own ``__eq__`` counts."""
    if isinstance(value, set | frozenset):
        return type(value), sorted(value)
    if isinstance(value, tuple | list):
        return type(value), [*map(shown, value)]
    return repr(value)


@pytest.mark.expensive
@settings(max_examples=120)
@given(st.randoms(use_true_random=False))
def test_a_program_is_refused_or_has_the_result_of_python(chance):
    note(source := program(chance))
    if not outcomes(source):
        reject()


@pytest.mark.expensive
def test_most_programs_are_read():
    counts = sum((outcomes(program(Random(seed))) for seed in range(40)), Counter())  # noqa: S311
    assert counts["equal"] > counts["refused"] > 0 < counts["raises"]
    assert counts["may raise"] < counts["equal"] / 10


@pytest.mark.expensive
def test_the_programs_show_a_planted_fault(monkeypatch):
    monkeypatch.setitem(operators._SET_METHODS, "union", operators.ast.BitAnd)
    monkeypatch.setitem(operators._CONNECTIVES, operators.ast.BitOr, lambda one, _: one)
    with pytest.raises(AssertionError):
        [outcomes(program(Random(seed))) for seed in range(200)]  # noqa: S311
