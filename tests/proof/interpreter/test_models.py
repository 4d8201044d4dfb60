"""Each of the interpreter's models against CPython: its values, its exceptions and its effects.

A model is called as in its `FORMS`, and then with operands of any kind in their place. Each call is
refused, or does what Python does.
"""

import ast
import bisect
import dataclasses
import functools
import itertools
import re
import runpy
import typing
from collections.abc import Mapping
from functools import partial
from random import Random

import pytest

from model_check.proof.core.calls import is_same
from model_check.proof.interpreter import objects, operators
from model_check.proof.interpreter.concrete import ConcreteValues
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.library import LIBRARY
from model_check.proof.interpreter.values import TEXT_LENGTH, text_of
from tests.proof.interpreter.test_interpreter import ELEMENT, MEMBER, SIZE, N, interpreted

CALLS, INPUTS = 8, 6
"""The random calls of each model, and the random inputs of each call."""

# The operands of a form are in angle brackets.
_OF_SETS = {name: f"<ids>.{name}(<xs>)" for name in operators._OF_SETS} | {"copy": "<ids>.copy()"}
FORMS = {
    **{it: f"{it.__name__}(<n>)" for it in (bool, int, abs)},
    **{it: f"{it.__name__}(<xs>)" for it in (tuple, list, set, frozenset, len, any, all)},
    **{it: f"{it.__name__}(<n>) is None" for it in (str, repr)},
    **{it: f"{it.__name__}(<xs>), {it.__name__}(<n>, <2>)" for it in (min, max)},
    type: "type(<n>) is int",
    isinstance: "isinstance(<n>, <int>)",
    hasattr: "hasattr(<pair>, <'left'>)",
    getattr: "getattr(<pair>, <'left'>), getattr(<pair>, <'other'>, <n>)",
    dict: "dict(<table>)",
    sum: "sum(<xs>, <n>)",
    next: "next(<(it for it in xs)>), next(<(it for it in xs if it - n)>, <None>)",
    range: "tuple(range(<n>)), tuple(range(<n>, <2>, <-1>))",
    sorted: "tuple(sorted(<xs>)), tuple(sorted(<ids>, reverse=<True>))",
    enumerate: "tuple(enumerate(<xs>, <n>))",
    reversed: "tuple(reversed(<xs>))",
    zip: "tuple(zip(<xs>, <items>))",
    map: "tuple(map(<abs>, <xs>))",
    filter: "tuple(filter(<None>, <xs>))",
    dict.fromkeys: "tuple(dict.fromkeys(<xs>))",
    typing.cast: "cast(<int>, <n>)",
    typing.assert_never: "assert_never(<n>)",
    dataclasses.replace: "replace(<pair>, left=<n>)",
    functools.partial: "partial(<max>, <n>) is None, partial(<max>, <n>)(<2>)",
    itertools.pairwise: "tuple(pairwise(<xs>))",
    itertools.chain: "tuple(chain(<xs>, <items>))",
    bisect.bisect_left: "bisect_left(<xs>, <n>, key=<None>)",
    bisect.bisect_right: "bisect_right(<xs>, <n>, key=<abs>)",
    **{(frozenset, name): form for name, form in _OF_SETS.items()},
    **{(set, name): form.replace("ids", "members") for name, form in _OF_SETS.items()},
    **{(set, name): f"<members>.{name}(<n>)" for name in ("add", "discard")},
    (set, "update"): "<members>.update(<xs>)",
    (list, "append"): "<items>.append(<n>)",
    (list, "extend"): "<items>.extend(<xs>)",
    (list, "insert"): "<items>.insert(<n>, <2>)",
    (list, "copy"): "<items>.copy()",
    **{(dict, name): f"tuple(<table>.{name}())" for name in ("keys", "values", "items")},
    (dict, "get"): "<table>.get(<n>), <table>.get(<n>, <2>)",
    (dict, "update"): "<table>.update(<{2: 7}>)",
    (dict, "copy"): "<table>.copy()",
    **{vars(Mapping)[it]: f"tuple(<mapping>.{it}())" for it in ("keys", "values", "items")},
    vars(Mapping)["get"]: "<mapping>.get(<n>, <2>)",
    vars(Mapping)["__contains__"]: "<n> in <mapping>",
    **{sign: f"<n> {sign} <3>" for sign in ("+", "-", "*", "//", "%", "<<", ">>", "&")},
    **{f"{sign} of sets": f"<ids> {sign} <members>" for sign in "|&^-"},
    **{sign: f"<n> {sign} <2>" for sign in ("==", "!=", "<", "<=", ">", ">=")},
    **{f"unary {sign}": f"{sign} <n>" for sign in ("-", "+", "not")},
    "**": "<2> ** <3>",
    "+ of sequences": "<xs> + <xs>",
    "is": "<n> is <None>",
    "in": "<n> in <xs>",
    "index": "<xs>[<n>]",
    "slice": "<xs>[<n>:<2>], tuple(<items>[::<-1>])",
    "join": "<''>.join(<('a', 'b')>) is None",
}
OPERANDS = (
    *("n", "2", "-1", "0", "True", "n > 0", "None", "None if n % 2 else n", "'left'", "(n, 1)"),
    *("xs", "items", "ids", "members", "table", "mapping", "range(n)", "(it for it in xs)", "()"),
    *("pair", "Point(n, 1)", "(pair, Pair(1))", "((n, 1), (2, n))", "(None, n)", "abs", "int"),
)
PROGRAM = """
from bisect import bisect_left, bisect_right
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain, pairwise
from typing import NamedTuple, assert_never, cast
from raft_ref import IndexMap

@dataclass(frozen=True, order=True)
class Pair:
    left: int
    right: int = 0

class Point(NamedTuple):
    x: int
    y: int

def frozen(value):
    if isinstance(value, dict):
        return "dict", tuple(sorted(value.items()))
    if isinstance(value, set):
        return "set", frozenset(value)
    return ("list", tuple(value)) if isinstance(value, list) else value
"""
FUNCTION = """
def call_{number}(n, xs, ids):
    items, members, pair = list(xs), set(ids), Pair(n)
    table = {{it: n + it for it in sorted(ids)}}
    mapping = IndexMap(tuple((it, n) for it in sorted(ids)))
    try:
        result = frozen(({call}))
    except TypeError:
        result = "TypeError"
    except (AssertionError, AttributeError, StopIteration):
        result = "another error"
    except IndexError:
        result = "IndexError"
    except KeyError:
        result = "KeyError"
    return result, frozen(items), frozen(members), frozen(table)
"""
_OPERAND = re.compile(r"<(?![ <=])(.+?)>")


def calls_of(form, chance, count):
    """The form as it is written, and then with some other operands."""

    def operand(share, match):
        return f"({chance.choice(OPERANDS) if chance.random() < share else match[1]})"

    return [_OPERAND.sub(partial(operand, share), form) for share in (0, *[0.5] * count)]


def outcomes(form, folder, count=CALLS):
    """Assert that each call agrees with Python, and yield whether it was read for all inputs."""
    chance = Random(form)  # noqa: S311
    calls = calls_of(form, chance, count)
    functions = (FUNCTION.format(number=number, call=it) for number, it in enumerate(calls))
    (path := folder / "calls.py").write_text(PROGRAM + "".join(functions), "utf-8")
    names = runpy.run_path(str(path))
    for number, call in enumerate(calls):
        function = names[f"call_{number}"]
        machine, end = interpreted(function)
        assert not any("please report" in each.what for each in machine.mishaps), call
        inputs = [drawn(chance) for _ in range(INPUTS)]
        are_read = [is_read(call, function, machine, end, each) for each in inputs]
        yield all(are_read)


def drawn(chance):
    """A number, a tuple, and a set whose members CPython gives in ascending order."""
    xs = tuple(chance.randint(-2, 4) for _ in range(chance.randint(0, 4)))
    return (
        chance.randint(-5, 5),
        xs,
        frozenset(sorted(chance.sample(range(5), chance.randrange(4)))),
    )


def is_read(call, function, machine, end, inputs):
    n, xs, ids = inputs
    tables = {
        N: lambda: n,
        SIZE: lambda: len(xs),
        ELEMENT: lambda key: dict(enumerate(xs, n)).get(key, 7),
        MEMBER: ids.__contains__,
        TEXT_LENGTH: lambda number: len(text_of(number)),
    }
    valuation = Valuation(lambda it, at: tables.get(it, lambda *_: 0)(*at), range(-6, 10))
    mishaps = [each for each in machine.mishaps if valuation.value(each.when)]
    if any(each.is_refusal for each in mishaps):
        return False
    try:
        expected = function(*inputs)
    except (ArithmeticError, ValueError) as error:
        expected = type(error)
    raised = [expected.__name__] if isinstance(expected, type) else []
    assert [each.what for each in mishaps[:1]] == raised, (call, inputs)
    if raised:
        return True
    try:
        found = ConcreteValues(valuation).of(end.value)
    except ValueError:  # a range, or a list within a tuple, has no concrete form
        return False
    assert is_same(found, expected), (call, inputs, found, expected)
    return True


def test_each_model_has_a_form():
    methods = {(kind, name) for kind, names in operators._METHODS.items() for name in names}
    assert {*LIBRARY, *methods, *objects._INHERITED, *objects._VIEWS} <= FORMS.keys()


@pytest.mark.expensive
@pytest.mark.filterwarnings("ignore::SyntaxWarning")
@pytest.mark.parametrize("form", FORMS.values())
def test_a_model_does_what_python_does(form, tmp_path):
    as_written, *_ = outcomes(form, tmp_path)
    assert as_written


def test_a_wrong_model_is_found(tmp_path, monkeypatch):
    monkeypatch.setitem(operators._SET_METHODS, "union", ast.BitAnd)
    with pytest.raises(AssertionError):
        [*outcomes(FORMS[frozenset, "union"], tmp_path)]


def swallows(n, xs, ids):
    try:
        return abs(n)
    except TypeError:
        return 0


def test_an_error_of_a_model_is_a_refusal_that_no_handler_catches(monkeypatch):
    monkeypatch.setitem(LIBRARY, abs, lambda machine, value: len(value))
    machine, end = interpreted(swallows)
    (refusal,) = machine.mishaps
    assert (end, refusal.is_refusal, "TypeError" in refusal.what) == (None, True, True)
