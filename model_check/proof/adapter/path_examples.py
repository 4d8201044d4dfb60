"""Finds an example of a path for the replay, or shows that the path is impossible.

Most paths have an example with short lists. A solver cannot choose each element of a long one, so a
long list is made of a few stretches of equal elements.
"""

from collections.abc import Iterator, Sequence
from functools import cache
from itertools import permutations
from operator import attrgetter

from model_check.proof.adapter.candidates import Invariant
from model_check.proof.adapter.induction import Induction, Transition
from model_check.proof.adapter.invariants import MOST_ROUNDS, binder
from model_check.proof.adapter.shapes import Binding, Table
from model_check.proof.interpreter.terms import FALSE, ONE, TRUE, Sym, conjunction, ite, term_of
from model_check.proof.symbolic.descriptions import Description, OneOf, Rows, within_description
from model_check.proof.symbolic.example import LONGEST_RANGE, Example
from model_check.proof.symbolic.formulas import POSITION, always, unknown, within
from model_check.proof.symbolic.instances import instance, laws_for, parts_of
from model_check.proof.symbolic.solver import Search

_SHORT = 3
_MEDIUM = 20
_LONG = (300, 2_000, 12_000, LONGEST_RANGE)
_IMPOSSIBLE = Search(None, is_impossible=True)


class PathExamples:
    """The search for an example of a path, with a further condition."""

    def __init__(self, induction: Induction, transition: Transition, condition: Sym) -> None:
        case = transition.case
        self._solver = induction.solver
        self._prover = induction.prover
        self._assumed = induction.assumed(case.node, case.shape)
        self._conditions = (*transition.conditions, condition)
        self._types = [*map(_well_typed, (case.shape.description, *case.arguments))]
        self._tables = [*case.shape.tables]
        self._invariants: list[Invariant] = [induction.abstraction.invariant(case.shape, case.node)]
        if case.arrival:
            self._tables += case.arrival.shape.tables
            self._invariants.append(induction.abstraction.invariant(case.arrival.shape))

    def search(self) -> Search:
        """An example with lists as short as is easily found. The cheap questions come first."""
        if self._prover.is_known(self._assumed, self._conditions, FALSE):
            return _IMPOSSIBLE
        formulas = [*self._conditions, *self._types]
        found = self._solver.search(self._assumed, [*formulas, self._at_most(_SHORT)])
        if found.example:
            return found
        if self._is_impossible(1):
            return _IMPOSSIBLE
        if example := self._with_long_lists([*formulas, self._at_most(_LONG[0])]):
            return Search(example)
        lemmas = [*self._of_sorted_columns()]
        if self._is_impossible(MOST_ROUNDS, *lemmas):
            return _IMPOSSIBLE
        formulas += lemmas
        example = self._solver.example(self._assumed, [*formulas, self._at_most(_MEDIUM)])
        for bound in _LONG[1:]:
            example = example or self._with_long_lists([*formulas, self._at_most(bound)])
        return Search(example) if example else self._solver.search(self._assumed, formulas)

    def _at_most(self, bound: int) -> Sym:
        return conjunction(each.length <= bound for each in self._tables)

    def _is_impossible(self, rounds: int, *lemmas: Sym) -> bool:
        return not self._prover.is_possible(self._assumed, self._conditions + lemmas, rounds)

    def _of_sorted_columns(self) -> Iterator[Sym]:
        """That any two elements of a sorted column are in order, for those that the conditions
        name. The invariant says so only of neighbours, and a solver does no induction."""
        formulas = *self._conditions, *laws_for(self._conditions, rounds=0)
        named = {each for formula in formulas for each in parts_of(formula).applications}
        for candidate in (each for own in self._invariants for each in own.candidates):
            if candidate.sorts and candidate.length is not None:
                column, first = candidate.sorts
                elements = sorted(
                    (it for it in named if it.data is column), key=attrgetter("order")
                )
                for one, other in permutations(elements, 2):
                    (low,), (high,) = one.args, other.args
                    are_within = (low >= first) & (low < high) & (high < candidate.length)
                    yield are_within.implies(one <= other)

    def _with_long_lists(self, given: Sequence[Sym]) -> Example | None:
        columns: Binding = {}
        for table in self._tables:
            columns |= _in_stretches(table)
        for invariant in self._invariants:
            columns |= invariant.columns
        formulas = [*map(binder(columns), (self._assumed, *given))]
        borders = [each for table in self._tables for each in _borders(table)]
        denied = sorted(
            {it for each in formulas for it in parts_of(each).denied}, key=attrgetter("order")
        )
        laws = [instance(each, border).implies(each) for each in denied for border in borders]
        found = self._solver.example(TRUE, [*formulas, *laws])
        if found is None:
            return None
        tables = dict(found.tables)
        for table in self._tables:
            positions = range(found.value(table.length))
            for name in _in_stretches(table):
                values = found.column(columns[name], positions)
                tables[name] = {(position,): value for position, value in enumerate(values)}
        example = Example(given=tables)
        return example if all(map(example.value, (self._assumed, *given))) else None


def _middle(table: Table) -> Sym:
    return unknown(f"the middle of {table.length.data.name}")()


def _borders(table: Table) -> tuple[Sym, ...]:
    """The positions at which the inner stretches begin and end."""
    return ONE, _middle(table) - 1, _middle(table), table.length - 2


def _in_stretches(table: Table) -> Binding:
    """Each column as a first element, two stretches and a last element."""
    found = {}
    for column in (*table.numbers, *(each for each, _ in table.choices)):
        first, early, late, last = (unknown(f"{column.data.name} {it}")() for it in range(4))
        inner = ite(_middle(table) > POSITION, early, late)
        found[column.data] = ite(
            POSITION <= 0, first, ite(table.length - 1 > POSITION, inner, last)
        )
    return found


@cache
def _well_typed(value: Description) -> Sym:
    """That each element of a list has one of its forms, and each choice in it one of its options.
    All real values are so. The proof needs no such fact, and so does not pay for a quantifier."""
    facts = []
    for rows in (each for each in within_description(value) if isinstance(each, Rows)):
        of_element = [within(rows.tag, term_of(len(rows.forms) or 1))]
        for when, form in rows.cases():
            choices = (each for each in within_description(form) if isinstance(each, OneOf))
            of_element += (when.implies(each.domain) for each in choices)
        facts.append(always(within(POSITION, rows.length).implies(conjunction(of_element))))
    return conjunction(facts)
