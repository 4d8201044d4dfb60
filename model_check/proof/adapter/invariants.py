"""Keeps the invariant of each shape, and weakens it until a step keeps it (Houdini).

A candidate is given up only when the solver cannot show that it holds after the step. A random run
may break one sooner, and more cheaply.
"""

from collections.abc import Hashable, Iterator
from itertools import product

from model_check.proof.adapter.candidates import Candidate, Invariant
from model_check.proof.adapter.shapes import Binding, Generalised, Shape
from model_check.proof.interpreter.terms import Sym, term_of
from model_check.proof.symbolic.example import Example
from model_check.proof.symbolic.formulas import Replacer, at, replacement, unknowns_in
from model_check.proof.symbolic.prover import Prover

ROUNDS = 2
"""The rounds of instances for a question on an invariant."""
MOST_ROUNDS = 3
"""Those for a goal, before it counts as failed."""
LONGEST_SAMPLE = 16
"""A sample with a longer list costs more than the questions that it saves."""


def binder(binding: Binding) -> Replacer:
    """Puts the terms of a binding in place of its unknowns."""
    return Replacer({name: replacement(term) for name, term in binding.items()})


class Weakener:
    """Weakens invariants, and remembers the steps that keep them."""

    def __init__(self, prover: Prover) -> None:
        self._prover = prover
        self._kept: set[Hashable] = set()
        self._given: dict[Sym, frozenset[Sym]] = {}
        """By each result of `assumed`: its candidates, as goals."""

    def assumed(self, shape: Shape, invariant: Invariant) -> Sym:
        """All that is known of the states of a shape."""
        assumed = shape.domain & invariant.formula
        if assumed not in self._given:
            self._given[assumed] = frozenset(each.anywhere for each in invariant.candidates)
        return assumed

    def keep(
        self, invariant: Invariant, binding: Binding, assumed: Sym, conditions: tuple[Sym, ...]
    ) -> None:
        """Weaken the candidates about the unknowns of a binding, until they hold of its terms."""
        question = invariant, assumed, frozenset(conditions), frozenset(binding.items())
        if question in self._kept:
            return
        bound = binder(binding)
        names = frozenset(binding)
        given = self._given.get(assumed, frozenset())

        def open_goals(of_lists: bool) -> dict[Candidate, Sym]:
            """The candidates after the step, but for those that are known to hold."""
            goals = {
                each: bound(each.anywhere)
                for each in invariant.candidates
                if (each.length is not None) == of_lists and unknowns_in(each.formula) <= names
            }
            return {
                each: goal
                for each, goal in goals.items()
                if goal not in given and not self._prover.is_known(assumed, conditions, goal)
            }

        # A goal about a list brings many instances, which the other goals are better without.
        for of_lists in (False, True):
            while goals := open_goals(of_lists):
                answer = self._prover.attempt(assumed, conditions, [*goals.values()], ROUNDS)
                if answer == "unsat":
                    break
                if answer == "unknown":
                    invariant.weaken(self._unproved(goals, assumed, conditions))
                # The same model may also refute the weaker candidates that take their place.
                while answer == "sat" and (broken := self._refuted(open_goals(of_lists))):
                    invariant.weaken(broken)
        self._kept.add(question)

    def _unproved(
        self, goals: dict[Candidate, Sym], assumed: Sym, conditions: tuple[Sym, ...]
    ) -> set[Candidate]:
        prover = self._prover
        return {it for it in goals if not prover.proves(assumed, conditions, goals[it], ROUNDS)}

    def _refuted(self, goals: dict[Candidate, Sym]) -> set[Candidate]:
        """The candidates that are false in the solver's last model."""
        values = self._prover.values([*goals.values()])
        return {each for each, holds in zip(goals, values, strict=True) if not holds}


def weaken_by_sample(invariant: Invariant, sample: Generalised) -> None:
    """Give up the candidates that a state, or a message, of a random run breaks."""
    lengths = (sample.binding[table.length.data] for table in sample.shape.tables)
    if any(Example(()).value(each) > LONGEST_SAMPLE for each in lengths):
        return
    example = Example(_values_in(sample))
    names = frozenset(sample.binding)

    def is_broken(candidate: Candidate) -> bool:
        if not unknowns_in(candidate.formula) <= names:  # a sample has no evidence
            return False
        count = 1 if candidate.length is None else example.value(candidate.length)
        return not all(example.value(at(candidate.formula, term_of(it))) for it in range(count))

    while broken := set(filter(is_broken, invariant.candidates)):
        invariant.weaken(broken)


def _values_in(sample: Generalised) -> Iterator[tuple[Sym, int]]:
    """The unknowns of a sample's shape, each with its value. Columns have one for each position."""
    value_of = Example(()).value
    for name, term in sample.binding.items():
        if not name.domains:
            yield name(), value_of(term)
    for table in sample.shape.tables:
        columns = (*table.numbers, *(column for column, _ in table.choices))
        positions = map(term_of, range(value_of(sample.binding[table.length.data])))
        for position, column in product(positions, columns):
            yield at(column, position), value_of(at(sample.binding[column.data], position))
