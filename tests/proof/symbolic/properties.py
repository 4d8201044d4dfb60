"""Compares a function of `programs` with plain Python, on the values that Hypothesis draws.

The outcome has the result, the class of an exception, and the arguments after the call. So a
function shows further effects, such as the calls of a ``key``, by returning a record of them.
This module needs a process in which `rewrite_imports` was called before it was imported.
"""

import inspect
from collections.abc import Callable
from functools import cache, partial
from typing import Any

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from model_check.proof.symbolic.execution import RUN
from tests.proof.symbolic import exercised
from tests.proof.symbolic.differential import Comparison
from tests.proof.symbolic.drawn import KNOWN, unknown_values
from tests.proof.symbolic.inputs import INPUTS
from tests.proof.symbolic.programs.records import Draft, Record

_UNKNOWN = {name: st.sampled_from(each.samples) for name, each in INPUTS.items()}
_UNKNOWN |= unknown_values(Record, Draft)


@cache
def tested(
    case: Callable[..., object], examples: int, *, is_seeded: bool, is_followed: bool
) -> frozenset[str]:
    """The names of the models that a function has exercised, in the examples without a refusal.
    One that ``is_followed`` has only unknown inputs, and is also compared on the fixed samples.

    Raises:
        AssertionError: if it differs from plain Python, or has a refusal in every example.
    """
    names: set[str] = set()
    RUN.is_starting = "is_starting" in vars(case)
    try:
        for function in _functions_of(case):
            names |= _tested(function, examples, is_seeded, is_followed)
    finally:
        RUN.is_starting = False
    return frozenset(names)


def _functions_of(case: Callable[..., object]) -> list[Callable[..., object]]:
    functions: list[Any] = [partial(case, each) for each in vars(case).get("for_each", ())]
    for each in functions:
        each.__module__ = case.__module__
    return functions or [case]


def _tested(
    function: Callable[..., object], examples: int, is_seeded: bool, is_followed: bool
) -> set[str]:
    parameters = inspect.signature(function).parameters
    comparisons: dict[str, Comparison] = {}
    names: set[str] = set()

    @settings(
        max_examples=examples,
        derandomize=is_seeded,
        database=None,
        deadline=None,
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
    )
    @given(st.fixed_dictionaries({name: (KNOWN | _UNKNOWN)[name] for name in parameters}))
    def agrees(values: dict[str, Any]) -> None:
        known = {name: value for name, value in values.items() if name in KNOWN}
        if repr(known) not in comparisons:
            with exercised.recording() as own:
                comparisons[repr(known)] = Comparison(function, known)
            names.update(() if comparisons[repr(known)].refusals else own)
        arguments = [values[name] for name in parameters]
        differences = list(comparisons[repr(known)].differences_for(arguments))
        assert not differences, f"{function}: {differences[0]}"

    agrees()
    refusals = [each.refusals for each in comparisons.values()]
    assert not all(refusals), f"{function} is refused: {refusals[-1][0].what}"
    if is_followed:
        differences = list(comparisons[repr({})].differences())
        assert not differences, differences[0]
    return names
