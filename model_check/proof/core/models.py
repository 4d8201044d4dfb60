"""Asks a solver for concrete inputs of a step that satisfy a formula, such as a goal's negation.

The solver knows only some laws of the collections, so its model is only a candidate. Callers
confirm it by running the real step. A *wish* is a condition that the inputs should meet if they
can.
"""

import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Any, NamedTuple

from model_check.proof.core.cases import InterpretedCase
from model_check.proof.core.wishes import limits_of
from model_check.proof.interpreter.concrete import ConcreteValues
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.laws import Laws
from model_check.proof.interpreter.smtlib import ScriptWriter
from model_check.proof.interpreter.terms import SERVERS, Sym, SymFunction, conjunction
from model_check.proof.interpreter.values import (
    TEXT_LENGTH,
    SequencePart,
    Stretch,
    SymSet,
    SymText,
    SymValue,
    children,
    substituted,
    text_of,
)
from model_check.proof.solvers import Attempt, SolverSession
from raft_ref import Config, Event, NodeState

KNOWN_POSITIONS = 3
"""The number of leading elements of each tuple that the solver knows. Shorter tuples are exact."""
LONGEST_TEXT = 100_000
_ATTEMPT = Attempt(seed=0, milliseconds=10_000)
_VALUE = re.compile(r"(\(- \d+\)|\d+|true|false)\)\)\s*(?=\(\(|$)")


class StepInputs(NamedTuple):
    """The arguments of one step."""

    config: Config
    state: NodeState
    event: Event


def universe_of(size: int) -> list[Sym]:
    """Return ``size`` unknowns, each the id of a server."""
    return [SymFunction(f"server {number}")() for number in range(size)]


class ModelSearch:
    """Finds inputs of a case that satisfy a formula, with all servers within a universe."""

    def __init__(
        self, step: InterpretedCase, formula: Sym, universe: Sequence[Sym], watched: Iterable[Sym]
    ) -> None:
        """``watched`` must include every formula that is later used as a wish, or asked about."""
        self._step = step
        self._universe = universe
        self._unknowns = [*_unknowns(step.all_inputs, universe)]
        ascend = (one < other for one, other in pairwise(universe))
        are_short = (TEXT_LENGTH(each.number) <= LONGEST_TEXT for each in self._texts())
        formula = conjunction((formula, *limits_of(step), universe[0] >= 0, *ascend, *are_short))
        terms = [it if isinstance(it, Sym) else it.number for it in self._unknowns]
        laws = Laws([formula], 0, step.config.id, universe, [*watched, *terms])
        self._inputs = laws.inputs
        self._writer = ScriptWriter()
        self._flags = dict[Sym, str]()
        self._session = SolverSession("z3", _ATTEMPT, for_models=True)
        self._writer.assert_all(laws.facts)
        for each in (*watched, *universe, *self._inputs):
            self._writer.name(each)

    def _texts(self) -> Iterator[SymText]:
        return (each for each in self._unknowns if isinstance(each, SymText))

    @property
    def numbers(self) -> list[Sym]:
        """The numbers among the inputs."""
        return [each for each in self._unknowns if isinstance(each, Sym) and not each.is_bool]

    def small(self) -> Iterator[Sym]:
        """The wishes that all numbers are small, and all commands short."""
        numbers = self.numbers
        yield conjunction(each >= 0 for each in numbers)
        yield conjunction(TEXT_LENGTH(each.number).equals(1) for each in self._texts())
        for most in (1_000, 9, 3):
            yield from (each <= most for each in numbers if not each.args or most < 1_000)

    def solve(self, needed: Sequence[Sym], wishes: Iterable[Sym]) -> bool:
        """Return whether a model satisfies all that is ``needed``, and as many ``wishes`` as it
        can. If wishes contradict each other, the last of them is given up."""
        must = [self._flag(each) for each in needed]
        kept = [each for each in dict.fromkeys(map(self._flag, wishes)) if each not in must]
        while True:
            commands = f"{self._writer.taken()}(check-sat-assuming ({' '.join(must + kept)}))"
            if (answer := self._session.ask(commands)) != "unsat":
                return answer == "sat"
            core = set(self._session.ask("(get-unsat-core)").strip("()").split())
            if not (blamed := [each for each in kept if each in core]):
                return False
            kept.remove(blamed[-1])

    def _flag(self, formula: Sym) -> str:
        if formula not in self._flags:
            self._flags[formula] = self._writer.flag(formula)
        return self._flags[formula]

    def values(self, terms: Sequence[Sym]) -> list[int]:
        """The values of some watched terms in the last model."""
        asked = "".join(f"(get-value ({self._writer.name(each)}))" for each in terms)
        found = _VALUE.findall(self._session.ask(asked))
        truths = {"true": "1", "false": "0"}
        assert len(found) == len(terms)
        return [int(truths.get(each, each).strip("()").replace(" ", "")) for each in found]

    def inputs(self) -> StepInputs | None:
        """The first three `arguments`."""
        found = self.arguments()
        return StepInputs._make(found[:3]) if found else None

    def arguments(self) -> tuple[Any, ...] | None:
        """All inputs of the last model; None if the core's constructors refuse them."""
        terms = list({*self._universe, *self._inputs, *(a for it in self._inputs for a in it.args)})
        value = dict(zip(terms, self.values(terms), strict=True))
        model = _Model()
        for each in self._inputs:
            model.tables[each.data][tuple(value[it] for it in each.args)] = value[each]
        concrete = ConcreteValues(
            Valuation(model.read, [value[it] for it in self._universe]), model.text
        )
        try:
            return tuple(map(concrete.of, self._step.all_inputs))
        except ValueError:
            return None


def _unknowns(
    values: Iterable[SymValue | SequencePart], universe: Sequence[Sym]
) -> Iterator[Sym | SymText]:
    """The unknowns of some inputs: of each server, and of the first elements of each tuple."""
    for value in values:
        if isinstance(value, Stretch):
            keys = [value.span[0] + it for it in range(KNOWN_POSITIONS)] if value.span else universe
            inner = (
                substituted(it, {value.key: key})
                for key in keys
                for it in (value.when, value.value)
            )
            yield from _unknowns(inner, universe)
        elif isinstance(value, SymSet):
            yield from map(value.has, universe)
        elif isinstance(value, SymText) or (isinstance(value, Sym) and value.op == "apply"):
            yield value
        elif not isinstance(value, Sym):
            yield from _unknowns(children(value), universe)


class _Model:
    """The values that a solver has chosen, and values like them for all other arguments."""

    def __init__(self) -> None:
        self.tables: dict[SymFunction, dict[tuple[int, ...], int]] = defaultdict(dict)
        self._keys: dict[SymFunction, list[tuple[int, ...]]] = {}
        self._texts: dict[int, str] = {}

    def read(self, function: SymFunction, arguments: tuple[int, ...]) -> int:
        table = self.tables[function]
        if arguments in table or not table or SERVERS in function.domains:
            return table.get(arguments, 0)
        if function not in self._keys:
            self._keys[function] = sorted(table)
        keys = self._keys[function]
        # Any other element of a tuple repeats the nearest earlier one that the solver has chosen.
        return table[keys[max(bisect_right(keys, arguments) - 1, 0)]]

    def text(self, number: int) -> str:
        """A text that the source names is that text. Others get letters of their own."""
        if number not in self._texts:
            size = max(self.tables[TEXT_LENGTH].get((number,), 1), 0)
            letter = chr(ord("a") + len(self._texts) % 26)
            self._texts[number] = text_of(number) or letter * size
        return self._texts[number]
