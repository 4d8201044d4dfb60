"""Finds integers that may grow faster than a count does.

A count takes longer than any run to become too large for a float, or for a text. A number that
doubles gets there in a thousand steps. So the proof may take numbers to be small only if none of
them is computed, again and again, from more than once its own value.
"""

import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from fractions import Fraction
from functools import cache
from itertools import permutations
from typing import NamedTuple

from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.terms import Sym, SymFunction, conjunction, linear, term_of
from model_check.proof.symbolic.formulas import unknown

REMEDY = "Give it a limit, as in `min(2 * delay, 1000)`."
WITHOUT_FACTOR = "Store it without the large factor or constant."
DRAWN = " drawn"
"""The end of the name of a random integer."""
SMALL_LENGTHS = "No number that a length or a position is computed from reaches 2**53."
_COUNT = 2**64
_LENGTH = 2**53
_LARGEST_STEP = 2**32
_HIGHEST_DEGREE = 2
_LARGEST = unknown("the largest number so far")()

type Weights = Mapping[SymFunction | None, Fraction]


class Update(NamedTuple):
    """An integer, and the term that it gets in a step or an iteration."""

    name: SymFunction
    term: Sym


@cache
def weights(term: Sym) -> Weights:
    """A bound on the magnitude of a term: a factor for that of each unknown, and for None, of 1."""
    found: dict[SymFunction | None, Fraction] = defaultdict(Fraction)
    match term.op:
        case "ite":
            for name, weight in (it for each in term.args[1:] for it in weights(each).items()):
                found[name] = max(found[name], weight)
        case "div":
            found |= {name: it / term.data for name, it in weights(term.args[0]).items()}
            found[None] += 1
        case "number" | "sum":
            constant, factors = linear(term)
            found[None] += abs(constant)
            for part, factor in factors.items():
                for name, weight in weights(part).items():
                    found[name] += abs(factor) * weight
        case _:
            found[term.data if term.op == "apply" else None] += 1
    return dict(found)


def fits_machine_word(term: Sym) -> bool:
    """Whether a term is within `sys.maxsize`, given `SMALL_LENGTHS`."""
    own = weights(term)
    bounds = (own[it] * (_COUNT if it.name.endswith(DRAWN) else _LENGTH) for it in own if it)
    return sum(bounds) + own.get(None, 0) <= sys.maxsize


def is_scaled_up(term: Sym) -> bool:
    """Whether a term has so large a factor or constant that it could soon break `SMALL_LENGTHS`."""
    own = weights(term)
    factor = sum(weight for name, weight in own.items() if name)
    return factor * _LENGTH > sys.maxsize or own.get(None, 0) > _LARGEST_STEP


def is_huge(term: Sym) -> bool:
    """Whether a term has a factor or a constant by which it may soon exceed any count."""
    return any(weight > (_LARGEST_STEP if it else _COUNT) for it, weight in weights(term).items())


def doubling(
    updates: Collection[Update], is_summed: Callable[[SymFunction], bool] = lambda _: True
) -> Iterator[tuple[Update, Sym]]:
    """The updates that may multiply a number, each with the formula that it really does. A sum of
    two numbers counts only if `is_summed` holds of all that lie between them and the result."""
    sources = _sources(updates)
    summed = {it: {*filter(is_summed, own)} for it, own in sources.items() if is_summed(it)}
    for update in updates:
        own = {name: weight for name, weight in weights(update.term).items() if name}
        if sum(own.values()) <= 1:
            continue
        cyclic = {it for it in own if own[it] > 1 and _leads_to(update.name, it, sources)}
        cyclic |= {it for it in own if is_summed(it) and _leads_to(update.name, it, summed)}
        if sum(own[each] for each in cyclic) > 1:
            yield update, _outgrows(update.term, cyclic)


def scaled_in_turn(updates: Collection[Update], *, is_for_lengths: bool) -> SymFunction | None:
    """An integer that gets too large a factor through a chain of others, if there is one."""
    sources = _sources(updates)
    links = {
        (name, source, weight)
        for name, term in updates
        for source, weight in weights(term).items()
        if source and (weight <= 1 or not _leads_to(name, source, sources))  # else see `doubling`
    }
    factors: dict[SymFunction, Fraction] = defaultdict(lambda: Fraction(1))
    while grown := [(it, new) for it, old, by in links if (new := by * factors[old]) > factors[it]]:
        for name, factor in grown:
            factors[name] = max(factors[name], factor)
    limit = sys.maxsize // _LENGTH if is_for_lengths else _LARGEST_STEP
    large = (name for name, factor in factors.items() if factor > limit)
    return min(large, key=lambda each: each.name, default=None)


def summed_in_turn(updates: Collection[Update]) -> SymFunction | None:
    """An integer that may grow faster than the square of the number of updates, if there is one. A
    running sum of a count grows as that square, and a running sum of such a sum as the cube."""
    sources = _sources(updates)
    links: set[tuple[SymFunction, SymFunction | None, bool]] = set()
    for name, term in updates:
        cyclic = frozenset(it for it in weights(term) if it and _leads_to(name, it, sources))
        added = _added_to(term, cyclic) - cyclic
        links.update((name, source, source in added) for source in weights(term))
    degrees = Counter[SymFunction | None]()
    while grown := [(it, new) for it, old, by in links if (new := degrees[old] + by) > degrees[it]]:
        for name, degree in grown:
            degrees[name] = max(degrees[name], degree)
    fast = (name for name, degree in degrees.items() if name and degree > _HIGHEST_DEGREE)
    return min(fast, key=lambda each: each.name, default=None)


@cache
def _added_to(term: Sym, names: frozenset[SymFunction]) -> set[SymFunction | None]:
    """The unknowns that a term adds to one of these; None stands for a constant."""
    parts = term.args[term.op == "ite" :] if term.op in ("ite", "div", "sum") else ()
    found = {name for part in parts for name in _added_to(part, names)}
    if term.op == "sum":
        for part, other in permutations((*parts, term_of(term.data[0])), 2):
            if not names.isdisjoint(weights(part)):
                found.update(name for name, weight in weights(other).items() if weight)
    return found


def _sources(updates: Collection[Update]) -> Mapping[SymFunction, set[SymFunction]]:
    sources: dict[SymFunction, set[SymFunction]] = defaultdict(set)
    for name, term in updates:
        sources[name].update(filter(None, weights(term)))
    return sources


def _leads_to(
    first: SymFunction, last: SymFunction, sources: Mapping[SymFunction, set[SymFunction]]
) -> bool:
    seen = {last}
    waiting = [last]
    while waiting and first not in seen:
        new = sources.get(waiting.pop(), set()) - seen
        seen |= new
        waiting += new
    return first in seen


def _outgrows(term: Sym, cyclic: set[SymFunction]) -> Sym:
    """That a term exceeds the largest of the ``cyclic`` numbers by far more than any count."""
    numbers = (it for it in subterms([term], lambda each: not each.free) if it.op == "apply")
    limits = ((it, _LARGEST if it.data in cyclic else _COUNT) for it in numbers if not it.is_bool)
    are_within = conjunction((it <= limit) & (-it <= limit) for it, limit in limits)
    most = _LARGEST + _COUNT**2
    return are_within & (_LARGEST >= 0) & ((term > most) | (-term > most))
