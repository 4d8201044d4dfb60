"""Compares the symbolic run of a function with plain Python.

The function is explored once. Then two things are checked:

- Sound: for each sample of the inputs, some path allows what plain Python does, with all values
  that it computes on the way.
- Exact: a path that claims to be exact allows nothing else, for the samples and for an example of
  its own.

An *outcome* is the result together with the arguments after the call, or the class of an exception.
This module needs a process in which `rewrite_imports` was called before it was imported.
"""

import copy
import inspect
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from itertools import product
from random import Random
from typing import Any

from model_check.proof.interpreter.terms import Sym, conjunction, conjuncts
from model_check.proof.symbolic.concrete import ConcreteValues
from model_check.proof.symbolic.descriptions import Compound, Description, Opaque
from model_check.proof.symbolic.domains import COLLECTIONS, domain_of_constant
from model_check.proof.symbolic.example import Example
from model_check.proof.symbolic.execution import RUN, has_only_inputs
from model_check.proof.symbolic.heap import built, copy_described, described
from model_check.proof.symbolic.intermediates import noting, place_of, unexplained
from model_check.proof.symbolic.paths import Path, Refused
from model_check.proof.symbolic.prover import Prover
from model_check.proof.symbolic.solver import Solver
from tests.proof.symbolic.inputs import INPUTS, Input, bindings

SAMPLES = 16
"""The most samples for one function."""


class Comparison:
    """The paths of one function."""

    def __init__(self, function: Callable[..., object], known: Mapping[str, Any] = {}) -> None:
        """``known`` has the values of the parameters that are no unknowns."""
        self._function = function
        inputs = INPUTS | {name: Input(copy_described(it), [it]) for name, it in known.items()}
        self._inputs = [inputs[name] for name in inspect.signature(function).parameters]
        self._domain = conjunction(each.domain for each in self._inputs)
        RUN.share([vars(sys.modules[function.__module__]), sys.modules])
        self._solver, RUN.prover = _common_solvers() if known else (Solver(), Prover())
        self.paths = RUN.paths(self._domain, self._symbolic_outcome)

    @property
    def refusals(self) -> list[Refused]:
        return [path.error for path in self.paths if isinstance(path.error, Refused)]

    def differences(self, samples: int = SAMPLES) -> Iterator[str]:
        """Each way in which the paths are not sound, or not exact. A refusal allows anything."""
        combinations = list(product(*(each.samples for each in self._inputs)))
        Random(0).shuffle(combinations)  # noqa: S311 - the same samples in every run
        for arguments in combinations[:samples]:
            yield from self.differences_for(arguments)
        for path in self.paths:
            if path.is_exact and not isinstance(path.error, Refused):
                yield from self._differences_of(path)

    def _symbolic_outcome(self) -> object:
        arguments = [built(each.description) for each in self._inputs]
        result = RUN.models.called(self._function, *arguments)
        return described((result, *arguments))

    def _plain_outcome(self, arguments: Sequence[Any]) -> object:
        return self._outcome_of(copy.deepcopy(arguments))

    def _outcome_of(self, arguments: Sequence[Any]) -> object:
        try:
            return (self._function(*arguments), *arguments)
        except Exception as error:
            return type(error)

    def differences_for(self, arguments: Sequence[Any]) -> Iterator[str]:
        """Each way in which the paths are not sound, or not exact, for these arguments."""
        own = copy.deepcopy(arguments)
        with noting() as computed:
            outcome = self._outcome_of(own)
        values = [each for each in computed if place_of(each)[0] not in RUN.own_files]
        pairs = zip(self._inputs, arguments, strict=True)
        given = [pair for each, value in pairs for pair in bindings(each.description, value)]
        is_allowed = False
        for path in self.paths:
            if _may_take(path, inputs := Example(given)):
                is_refused = isinstance(path.error, Refused)
                values = [] if is_refused else unexplained(values, path.intermediates, inputs)
            # A path that is not exact has many outcomes, so the solver is asked for this one.
            wanted = [] if path.is_exact or path.error else [*bindings(path.value, outcome)]
            if (example := self._example(path, given, wanted)) is None:
                continue
            if _has_outcome(path, example, outcome):
                is_allowed = True
            elif path.is_exact:
                yield f"not exact: {arguments} gives {outcome}, not {_shown(path, example)}"
        if not is_allowed:
            yield f"not sound: {arguments} gives {outcome}, for which no path has an example"
        for each in values[:1]:
            yield f"not sound: {arguments} computes {each[1:]} at {place_of(each)}"

    def _differences_of(self, path: Path) -> Iterator[str]:
        small = [each.is_small for each in self._inputs]
        if example := self._solver.example(self._domain, [*path.conditions, *small]):
            arguments = [ConcreteValues(example).make(each.description) for each in self._inputs]
            outcome = self._plain_outcome(arguments)
            if not _has_outcome(path, example, outcome):
                yield f"not exact: {arguments} gives {outcome}, not {_shown(path, example)}"

    def _example(
        self, path: Path, given: list[tuple[Sym, int]], wanted: list[tuple[Sym, int]]
    ) -> Example | None:
        """Values for all unknowns of a path. Only those that it has made need the solver."""
        inputs = Example(given)
        conditions = conjuncts(conjunction([*path.conditions, *_equations(wanted)]))
        closed = [*filter(has_only_inputs, conditions)]
        if not all(map(inputs.value, closed)):
            return None
        if len(closed) == len(conditions) and not wanted:
            return inputs
        return self._solver.example(self._domain, [*conditions, *_equations(given)])


@cache
def _common_solvers() -> tuple[Solver, Prover]:
    """Making a solver takes longer than a whole run on known values."""
    return Solver(), Prover()


def _may_take(path: Path, inputs: Example) -> bool:
    return all(map(inputs.value, filter(has_only_inputs, conjuncts(conjunction(path.conditions)))))


def _equations(pairs: list[tuple[Sym, int]]) -> Iterator[Sym]:
    for term, value in pairs:
        yield (term if value else ~term) if term.is_bool else term.equals(value)


def _has_outcome(path: Path, example: Example, outcome: object) -> bool:
    if isinstance(path.error, Refused):
        return True
    if isinstance(outcome, type):
        return type(path.error) is outcome
    is_alike = path.error is None and ConcreteValues(example).matches(path.value, outcome)
    return is_alike and _is_within_bounds(path.value, outcome)


def _is_within_bounds(value: Description, real: Any) -> bool:
    """Whether the numbers and texts in some tuples have the bounds and the alphabets claimed."""
    if isinstance(value, Compound) and value.kind is tuple and len(value.parts) == len(real):
        return all(map(_is_within_bounds, value.parts, real, strict=True))
    if not isinstance(value, Opaque) or not value.values.is_typed or value.kind in COLLECTIONS:
        return True
    own = domain_of_constant(real)
    return own.bound <= value.values.bound and own.is_ascii >= value.values.is_ascii


def _shown(path: Path, example: Example) -> str:
    return repr(path.error or ConcreteValues(example).make(path.value))
