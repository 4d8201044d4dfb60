"""The candidates for the invariant of a shape, and their weakening (Houdini).

Candidates are simple formulas over a shape's unknowns, and over the evidence of the rules: one
number is at most another, a member of a set has voted, a column of a list is sorted. They come from
templates that know nothing of the user's code. A candidate that some step breaks is replaced by
the next weaker one, or dropped. Those that are left hold in every reachable state.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import cache, cached_property
from itertools import combinations, permutations, product
from typing import NamedTuple

from model_check.proof.adapter.goals import ANY_POSITION, IS_CURRENT, REQUESTED, Evidence
from model_check.proof.adapter.shapes import Leaf, Shape, Table
from model_check.proof.adapter.views import ServerView
from model_check.proof.interpreter.terms import (
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    conjunction,
    indicator,
    ite,
    maximum,
    weighted_sum,
)
from model_check.proof.symbolic.formulas import POSITION, always, at, unknowns_in, within

_OFFSETS = (-2, -1, 0, 1, 2)
_OF_FIELDS = "message['fields']"


class Candidate(NamedTuple):
    """A formula that may hold of all states of a shape."""

    formula: Sym
    length: Sym | None = None
    """If it is about each `POSITION` of a list: the length of that list."""
    is_basic: bool = False
    """Whether paths are explored under it: it is about the user's fields, and not a list."""
    defines: tuple[SymFunction, Sym] | None = None
    """A field of a message by the names of Figure 2, and the part of the payload that it equals."""
    counts: tuple[SymFunction, Sym] | None = None
    """A column that holds the index of each entry, and that index."""
    sorts: tuple[SymFunction, int] | None = None
    """A column that never falls, and the position from which on that is so."""

    @property
    def anywhere(self) -> Sym:
        """The formula as a goal; if it is about a list, for any one position."""
        return self.formula if self.length is None else _anywhere(self.formula, self.length)


@cache
def _anywhere(formula: Sym, length: Sym) -> Sym:
    return at(within(POSITION, length).implies(formula), ANY_POSITION)


Chain = list[Candidate]
"""Candidates of which each implies the next."""


class Invariant:
    """The candidates that are left, for all shapes with one signature."""

    def __init__(self, chains: Iterable[Chain]) -> None:
        unique = {tuple(chain): None for chain in chains}
        self._chains = [[*chain] for chain in unique if chain[0].formula is not TRUE]
        self.version = 0

    @cached_property
    def candidates(self) -> dict[Candidate, None]:
        """The strongest candidate of each chain."""
        return {chain[0]: None for chain in self._chains}

    def weaken(self, broken: set[Candidate]) -> None:
        """Replace some candidates by the next weaker ones."""
        chains = (chain[1:] if chain[0] in broken else chain for chain in self._chains)
        self._chains = [chain for chain in chains if chain]
        self.version += 1
        for name in ("candidates", "formula", "basics", "definitions", "columns"):
            vars(self).pop(name, None)

    @cached_property
    def formula(self) -> Sym:
        """The conjunction of the candidates, with one quantifier for each list."""
        by_length: dict[Sym | None, list[Sym]] = {None: []}
        for each in self.candidates:
            by_length.setdefault(each.length, []).append(each.formula)
        of_lists = (
            always(within(POSITION, length).implies(conjunction(formulas)))
            for length, formulas in by_length.items()
            if length is not None
        )
        return conjunction((*by_length[None], *of_lists))

    @cached_property
    def basics(self) -> Sym:
        """The conjunction of the basic candidates."""
        return conjunction(each.formula for each in self.candidates if each.is_basic)

    @cached_property
    def definitions(self) -> dict[SymFunction, Sym]:
        """By each field of a message that is a copy of a part of its payload: that part."""
        return dict(reversed([each.defines for each in self.candidates if each.defines]))

    @cached_property
    def columns(self) -> dict[SymFunction, Sym]:
        """By each column that holds the index of each entry: that index."""
        return dict(reversed([each.counts for each in self.candidates if each.counts]))


def _are_related(one: Leaf, other: Leaf) -> bool:
    return one.rank is None or other.rank is None or one.rank == other.rank


def _at_most(one: Leaf, other: Leaf, *, is_basic: bool = False) -> Chain:
    are_there = one.is_there & other.is_there
    bounds = (are_there.implies(one.term <= other.term + each) for each in _OFFSETS)
    return [Candidate(each, is_basic=is_basic) for each in bounds]


def _of_numbers(numbers: Sequence[Leaf]) -> Iterator[Chain]:
    for own in numbers:
        lows = (own.is_there.implies(own.term >= each) for each in (1, 0, -1))
        yield [Candidate(each, is_basic=True) for each in lows]
        yield [Candidate(own.is_there.implies(own.term <= each)) for each in (-1, 0, 1, 2, 3)]
    for one, other in permutations(numbers, 2):
        if _are_related(one, other):
            yield _at_most(one, other, is_basic=True)


def _flags(leaves: Sequence[Leaf]) -> Iterator[tuple[Sym, int | None]]:
    """The truth values among some leaves, each with the rank that it is about."""
    for own in leaves:
        if own.term.is_bool:
            yield own.term, own.rank
        for code, option in own.options or ():
            if option.value is True:
                yield own.is_there & own.term.equals(code), own.rank


def _of_choices(leaves: Sequence[Leaf]) -> Iterator[Chain]:
    choices = [each for each in leaves if each.options is not None]
    for own in choices:
        for code, _ in own.options or ():
            yield [Candidate(own.is_there.implies(~own.term.equals(code)), is_basic=True)]
    for one, other in combinations(choices, 2):
        yield [Candidate(one.term.equals(other.term), is_basic=one.options == other.options)]
    for own in leaves:
        if own.term.is_bool:
            yield [Candidate(own.term)]
            yield [Candidate(~own.term)]
    bits = [each for each in leaves if each.term.is_bool]
    for one, other in permutations(bits, 2):
        if one.rank == other.rank:
            yield [Candidate(one.term.implies(other.term))]


def _of_table(table: Table, numbers: Sequence[Sym]) -> Iterator[Chain]:
    def each(*formulas: Sym) -> Chain:
        return [Candidate(formula, table.length) for formula in formulas]

    def after_first(formula: Sym) -> Chain:
        """A list may begin with a dummy."""
        return each(formula, (POSITION > 0).implies(formula))

    def counting(column: Sym, index: Sym) -> Chain:
        """An entry may hold its own index."""
        whole, rest = after_first(column.equals(index))
        return [
            whole._replace(counts=(column.data, index)),
            rest._replace(counts=(column.data, ite(POSITION > 0, index, at(column, ZERO)))),
        ]

    others = [it for it in numbers if it is not table.length]
    for column in table.numbers:
        yield after_first(column >= 1)
        yield after_first(column >= 0)
        yield [Candidate((table.length > 0).implies(at(column, ZERO).equals(0)))]
        rises = at(column, POSITION - 1) <= column
        yield [
            Candidate((it < POSITION).implies(rises), table.length, sorts=(column.data, it))
            for it in (0, 1)
        ]
        for other in others:
            yield each(column <= other)
            yield after_first(other <= column)
            yield [Candidate((table.length > 0).implies(other <= at(column, ZERO)))]
        for other in (ZERO, *others):
            yield from (counting(column, other + POSITION + it) for it in (0, 1))
    for column, codes in table.choices:
        for code in codes:
            yield after_first(~column.equals(code))
            yield after_first(column.equals(code))
            yield [Candidate((table.length > 0).implies(at(column, ZERO).equals(code)))]


def _column_pairs(one: Table, other: Table) -> Iterator[tuple[Sym, Sym]]:
    yield from ((own, theirs) for own in one.numbers for theirs in other.numbers)
    yield from ((own, theirs) for own, _ in one.choices for theirs, _ in other.choices)


def _of_copies(tables: Sequence[Table]) -> Iterator[Chain]:
    """One list is a copy of another, as a log on a disk is; perhaps without its dummy."""
    for one, other in combinations(tables, 2):
        for shift in (0, 1, -1):
            is_in_both = within(POSITION + shift, other.length)
            for own, theirs in _column_pairs(one, other):
                is_copy = is_in_both.implies(own.equals(at(theirs, POSITION + shift)))
                yield [Candidate(is_copy, one.length)]


def _numbers_in(leaves: Iterable[Leaf]) -> list[Leaf]:
    return [each for each in leaves if each.options is None and not each.term.is_bool]


def _of_fields(
    leaves: Sequence[Leaf], tables: Sequence[Table], further: Sequence[Sym] = ()
) -> Iterator[Chain]:
    """The candidates that need no evidence. ``further`` are terms that count as fields."""
    numbers = _numbers_in(leaves) + [Leaf(each, None) for each in further]
    yield from _of_numbers(numbers)
    yield from _of_choices(leaves)
    for table in tables:
        yield from _of_table(table, [each.term for each in numbers if each.rank is None])
    yield from _of_copies(tables)


def state_invariant(shape: Shape, view: ServerView | None, evidence: Evidence) -> Invariant:
    """All candidates for a server's state."""
    own = {each.term for each in shape.leaves}
    further: list[Sym] = []
    chains: list[Chain] = []
    if view and view.base is not ZERO:
        known = {each.data for each in own} | {
            it.data for table in shape.tables for it in table.numbers
        }
        terms = dict.fromkeys((view.base, view.base_term, view.last))
        further = [each for each in terms if each not in own and unknowns_in(each) <= known]
        if unknowns_in(view.base) | unknowns_in(view.base_term) <= known:
            chains.append([Candidate((view.base > 0).equals(view.base_term > 0))])
    chains += _of_fields(shape.leaves, shape.tables, further)
    chains += _of_summaries(shape)
    numbers = _numbers_in(shape.leaves) + [Leaf(each, None) for each in further]
    return Invariant(
        [*chains, *_of_evidence(shape, numbers, evidence), *_of_applying(numbers, evidence)]
    )


def _of_summaries(shape: Shape) -> Iterator[Chain]:
    """A number is the last one of a list, as a cached term is, or counts a set of servers."""
    sets: dict[str, list[Sym]] = {}
    for own in shape.leaves:
        if " has S" in own.term.data.name:
            sets.setdefault(own.term.data.name.partition(" has S")[0], []).append(own.term)
    sizes = [weighted_sum(0, ((indicator(it), 1) for it in each)) for each in sets.values()]
    # A counter with few values is a known part of the shape, so its set needs a bound of its own.
    for size, members in zip(sizes, sets.values(), strict=True):
        yield [Candidate(size >= least) for least in range(len(members), 0, -1)]
    lengths = {table.length for table in shape.tables}
    for own in _numbers_in(shape.leaves):
        if own.rank is not None or own.term in lengths:
            continue
        yield from (_at_most(own, Leaf(size, None)) for size in sizes)
        for table in shape.tables:
            for column in table.numbers:
                last = at(column, table.length - 1)
                yield [Candidate((table.length > 0).implies(own.term.equals(last)))]
                yield [Candidate(table.length.equals(0).implies(own.term.equals(0)))]


def _of_evidence(shape: Shape, numbers: list[Leaf], evidence: Evidence) -> Iterator[Chain]:
    """A server believes no more than it has been told."""
    vote_count = weighted_sum(0, ((indicator(each), 1) for each in evidence.votes.values()))
    for own in numbers:
        if own.rank is None:
            bounds = evidence.confirmed, evidence.claimed, vote_count
            yield from (_at_most(own, Leaf(each, None)) for each in bounds)
        elif own.rank in evidence.acknowledged:
            yield _at_most(own, Leaf(evidence.acknowledged[own.rank], own.rank))
            yield [Candidate((own.is_there & (own.term > 0)).implies(evidence.votes[own.rank]))]
    for number in (*evidence.acknowledged.values(), *evidence.numbers, *evidence.of_applying):
        yield [Candidate(number >= 0)]
    for flag, about in _flags(shape.leaves):
        votes = (each for rank, each in evidence.votes.items() if about in (None, rank))
        yield from ([Candidate(flag.implies(each))] for each in votes)


def _of_applying(numbers: list[Leaf], evidence: Evidence) -> Iterator[Chain]:
    """A server knows which entries it has applied."""
    applying = [Leaf(each, None) for each in (*evidence.of_applying, evidence.ever_applied)]
    for own, other in product((each for each in numbers if each.rank is None), applying):
        yield _at_most(own, other)
        yield _at_most(other, own)
    for one, other in permutations(applying, 2):
        yield [Candidate(one.term <= other.term)]


def _is_of_fields(term: Sym) -> bool:
    return _OF_FIELDS in term.data.name


def _of_reply(numbers: Sequence[Leaf]) -> Iterator[Chain]:
    """A reply to a request of its own term names only indexes that the leader has. The reply to an
    older one may name any, but then its receiver must be able to tell that."""
    for own in numbers:
        yield _at_most(own, Leaf(REQUESTED, None))
        yield _at_most(own, Leaf(REQUESTED, None, IS_CURRENT))
    for one, other in permutations(numbers, 2):
        yield _at_most(one, other._replace(is_there=~IS_CURRENT))


def message_invariant(shape: Shape) -> Invariant:
    """All candidates for a message. Its fields by the names of Figure 2 are mostly copies of parts
    of its payload, and the rules say the rest about them."""
    payload = [each for each in shape.leaves if not _is_of_fields(each.term)]
    tables = [each for each in shape.tables if not _is_of_fields(each.length)]
    chains = [*_of_fields(payload, tables)]
    numbers = [each.term for each in _numbers_in(payload)]
    for table, (one, other) in product(tables, permutations(_numbers_in(payload), 2)):
        if table.length not in (one.term, other.term):  # such as an index up to the last entry sent
            chains.append(_at_most(one, Leaf(other.term + table.length, None)))
    if any(each.term.data.name.endswith("['match_index']") for each in shape.leaves):
        chains += _of_reply(_numbers_in(payload))
    for own in _numbers_in(each for each in shape.leaves if _is_of_fields(each.term)):
        sums = [one + other for one, other in combinations(numbers, 2)]
        shifted = [each + offset for offset in (0, 1, -1) for each in (*numbers, ZERO, *sums)]
        # A Raft may have -1 for a term or an index that Figure 2 gives as 0.
        for term in (*shifted, *(maximum(each, ZERO) for each in numbers)):
            is_copy = Candidate(own.term.equals(term), defines=(own.term.data, term))
            chains.append([is_copy])
        for other in _numbers_in(payload):
            chains += [_at_most(own, other), _at_most(other, own)]
    for described in (each for each in shape.tables if _is_of_fields(each.length)):
        for table in tables:
            for column, theirs in _column_pairs(described, table):
                copy = Candidate(
                    column.equals(theirs), described.length, defines=(column.data, theirs)
                )
                chains.append([copy])
    return Invariant(chains)
