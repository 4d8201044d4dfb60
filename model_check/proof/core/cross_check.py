"""Compares the formulas of a case with real Python, as a part of every proof.

The goals are about formulas, so they say nothing if the interpreter has misread the code. Each case
is therefore also run on the `real_steps`. Random steps seldom meet a rare condition, so z3 adds
inputs for the branches of a user's code that they have missed.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from model_check.proof.core.calls import InterpretedCall, valuation_of
from model_check.proof.core.real_steps import Arguments, is_users
from model_check.proof.core.witnesses import WitnessSearch, WitnessSearchGivenUp
from model_check.proof.interpreter.machine import BranchPoint
from model_check.proof.interpreter.terms import Sym
from model_check.proof.solvers import missing

# The bound on the numbers in further inputs, and the solver's effort for each.
_LARGEST = 2**130
_MILLISECONDS = 500


class CrossCheck(NamedTuple):
    """The result of the comparison of one case."""

    compared: int
    difference: Arguments | None = None
    """Arguments for which Python's result is not that of the formulas."""


def cross_checked(
    call: InterpretedCall,
    assumed: Callable[[], Sym],
    steps: Sequence[Arguments],
    *,
    is_small: bool = False,
) -> CrossCheck:
    """Compare a call on some ``steps``, and on further inputs with the ``assumed`` formula. If
    the code ``is_small``, these are sought for the branches of the core, too."""
    compared = 0
    steps = [*filter(call.takes, steps)]
    for arguments in (*steps, *_further_inputs(call, assumed, steps, is_small=is_small)):
        if not call.agrees(arguments):
            return CrossCheck(compared, arguments)
        compared += 1
    return CrossCheck(compared)


def _ways(branches: Iterable[BranchPoint]) -> list[Sym]:
    return [
        *dict.fromkeys(it.when & way for it in branches for way in (it.condition, ~it.condition))
    ]


def _further_inputs(
    call: InterpretedCall, assumed: Callable[[], Sym], steps: Sequence[Arguments], *, is_small: bool
) -> Iterator[Arguments]:
    """Yield inputs from z3 for the ways at branches that no step takes; one if there are no steps
    at all.
    """
    own = (it for it in call.machine.branches if is_small or is_users(it.line.file))
    missed = _ways(own)
    for arguments in steps if missed else ():
        value = valuation_of(call.inputs, arguments).value
        missed = [each for each in missed if not value(each)]
    if (steps and not missed) or missing(("z3",)):
        return
    search = WitnessSearch(call, assumed(), _LARGEST, milliseconds=_MILLISECONDS)
    flags = [*map(search.flag, missed)]
    small = search.small_numbers()
    with suppress(WitnessSearchGivenUp):
        while True:
            if flags:
                search.require_any(flags)
            if not search.solve([], small):
                return
            yield from filter(None, [search.inputs()])
            flags = [
                it for it, is_met in zip(flags, search.truths(flags), strict=True) if not is_met
            ]
            if not flags:
                return
