"""The interpreter against Python, on functions that use each construct of its subset."""

import linecache
import runpy
from itertools import product

import pytest

from model_check.proof.interpreter.binders import total
from model_check.proof.interpreter.concrete import ConcreteValues
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.interpreter import new_machine
from model_check.proof.interpreter.laws import Laws
from model_check.proof.interpreter.smtlib import ScriptWriter
from model_check.proof.interpreter.source import definition_of
from model_check.proof.interpreter.terms import (
    INDEXES,
    SERVERS,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    variable,
)
from model_check.proof.interpreter.values import (
    TEXT_LENGTH,
    Stretch,
    SymSequence,
    children,
    lifted,
    set_of,
    text_of,
)
from model_check.proof.solvers import Attempt, SolverSession
from tests.proof.interpreter import samples

N, SIZE = SymFunction("n"), SymFunction("size")
ELEMENT = SymFunction("element", domains=(INDEXES,))
MEMBER = SymFunction("member", is_bool=True, domains=(SERVERS,))
TUPLES = [(), (0,), (1, 2), (2, 2), (3, -1, 2), (0, 1, 0, 2), (-2, 0, 3, 1)]
INPUTS = [
    (n, xs, frozenset(ids))
    for (n, xs), ids in zip(product(range(-3, 5), TUPLES), [(), (1,), (0, 2, 3)] * 99, strict=False)
]


def interpreted(function):
    key, machine = variable(INDEXES), new_machine(horizon=SIZE())
    # The keys of a tuple need not be its positions.
    xs = SymSequence((Stretch(key, TRUE, ELEMENT(key), (N(), N() + SIZE())),))
    return machine, machine.attempt(lambda: machine.call(lifted(function), N(), xs, set_of(MEMBER)))


def valuation_of(n, xs, ids):
    tables = {
        N: lambda: n,
        SIZE: lambda: len(xs),
        ELEMENT: lambda key: dict(enumerate(xs, n)).get(key, 7),
        MEMBER: ids.__contains__,
        TEXT_LENGTH: lambda number: len(text_of(number)),
    }
    return Valuation(
        lambda it, given: tables.get(it, lambda *_: 0)(*given), range(5), range(-9, 12)
    )


def is_possible(formula, effort=0):
    writer = ScriptWriter()
    writer.assert_all(Laws([formula, SIZE() >= 0], effort, ZERO).facts)
    return SolverSession("z3", Attempt(0, 5_000)).check(writer.taken()) != "unsat"


def terms_in(value):
    if isinstance(value, Sym):
        return [] if value.free else [value]
    return [term for each in children(value) for term in terms_in(each)]


@pytest.mark.parametrize("function", samples.WITHIN, ids=lambda it: it.__name__)
def test_the_result_is_that_of_python(function):
    machine, end = interpreted(function)
    for inputs in INPUTS:
        valuation = valuation_of(*inputs)
        mishaps = [each.what for each in machine.mishaps if valuation.value(each.when)]
        try:
            expected = function(*inputs)
        except (LookupError, TypeError, ValueError, AssertionError, OverflowError) as error:
            expected = type(error)
        if isinstance(expected, type):
            assert mishaps[:1] == [expected.__name__], inputs
        else:
            assert mishaps == [], inputs
            assert repr(ConcreteValues(valuation).of(end.value)) == repr(expected), inputs


@pytest.mark.expensive
@pytest.mark.parametrize("function", samples.WITHIN, ids=lambda it: it.__name__)
def test_all_that_solvers_are_told_is_true(function):
    machine, end = interpreted(function)
    watched = [*terms_in(end.value), *(each.when for each in machine.mishaps)]
    facts = list(Laws([], 1, ZERO + 1, watched=watched).facts)[:80]
    for inputs in INPUTS[::8]:
        valuation = valuation_of(*inputs)
        assert all(valuation.value(each) for each in facts), inputs


def test_solvers_know_that_a_count_is_not_negative():
    server = variable(SERVERS)
    members = total(server, MEMBER(server))
    assert is_possible(members.equals(N()) & (N() <= 0))
    assert not is_possible(members.equals(N()) & (N() < 0))


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("function", "what"), samples.OUTSIDE, ids=lambda it: getattr(it, "__name__", "")
)
def test_all_else_is_refused_with_its_line(function, what):
    refusal = next(
        it for it in interpreted(function)[0].mishaps if it.is_refusal and is_possible(it.when)
    )
    assert what in refusal.what
    assert refusal.line.file == samples.__file__
    assert "# here" in linecache.getline(*refusal.line)


def test_a_loop_that_counts_is_seen_to_end_and_to_stay_in_its_tuple():
    machine, _ = interpreted(samples.a_while_counts)
    assert {each.what for each in machine.mishaps} == {
        "IndexError",
        "a while loop that is not seen to end",
    }
    assert not any(is_possible(each.when) for each in machine.mishaps)


def test_the_laws_show_what_a_loop_computes():
    _, end = interpreted(samples.a_loop_carries_values)
    count, best = (each.value for each in end.value.parts[:2])
    assert not is_possible(best < 0)
    assert not is_possible(SIZE().equals(0) & (best > 0))
    assert is_possible(best > 5)
    assert is_possible(count > 2)


def test_the_members_of_a_set_with_a_property_and_without_it_are_all():
    _, end = interpreted(
        lambda n, xs, ids: len(ids) == sum(it > n for it in ids) + sum(it <= n for it in ids)
    )
    assert not is_possible(~end.value, effort=1)


def test_nothing_is_known_of_the_order_of_a_set():
    _, end = interpreted(
        lambda n, xs, ids: next((each for each in ids), None) == min(ids, default=None)
    )
    assert is_possible(~end.value)


def test_a_file_that_has_changed_since_it_was_loaded_is_refused(tmp_path):
    (path := tmp_path / "mine.py").write_text("def mine(n, xs, ids):\n    return n\n")
    mine = runpy.run_path(str(path))["mine"]
    path.write_text("def mine(n, xs, ids):\n    return 0\n")
    machine, end = interpreted(mine)
    assert end is None
    assert "whose source is not in" in machine.mishaps[0].what


def test_bytecode_of_another_patch_release_has_its_source():
    code = samples.asserts_with_an_assignment.__code__
    other = code.replace(co_linetable=samples.asserts_with_an_effect.__code__.co_linetable)
    assert definition_of(other) is definition_of(code)
