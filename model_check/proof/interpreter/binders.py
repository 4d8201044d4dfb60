"""*Binders*, the terms that bind a variable as a quantifier or a sum does; and substitution.

=========================================  =====================================================
``exists(k, holds)``                       whether ``holds`` for some integer ``k``
``some``                                   such a ``k``, if there is one; only `laws` makes it
``first(k, holds, rank)``                  the ``k`` of least ``rank`` for which ``holds``; of
                                           several, the least; 0 if there is none
``total(k, holds, amount)``                the sum of ``amount`` over all ``k`` for which ``holds``
``boundary(k, is_after, low, high)``       the result of bisection, whether or not ``is_after``
                                           is monotonic
=========================================  =====================================================

``first`` and ``total`` must range over finitely many values; for ``first`` in ascending order, a
lower bound suffices. Every collection of a program is finite, so its guard ensures that.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache, reduce
from operator import attrgetter
from typing import NamedTuple

from model_check.proof.interpreter.terms import (
    BINDERS,
    FALSE,
    ONE,
    ZERO,
    Sym,
    as_two_numbers,
    conjunction,
    conjuncts,
    domain_of,
    is_at_most_zero,
    is_zero,
    ite,
    linear,
    made,
    maximum,
    minimum,
    variable,
    weighted_sum,
)

_LEVELS: dict[Sym, int] = {}
"""The number of each canonical bound variable (``b0``, ``b1``, ...). It exceeds the numbers of the
inner binders in which the variable occurs."""


def substitute(term: Sym, values: Mapping[Sym, Sym]) -> Sym:
    """``term`` with other terms in place of some variables."""
    return _substituted(term, values, dict(values))


def _substituted(term: Sym, values: Mapping[Sym, Sym], done: dict[Sym, Sym]) -> Sym:
    if not term.free or term.free.isdisjoint(values):
        return term
    if (result := done.get(term)) is not None:
        return result
    if term.op in BINDERS:
        key = term.args[0]
        inner = values
        parts = done
        if key in values or any(key in each.free for each in values.values()):
            inner = {**values, key: variable(domain_of(key))}  # so that it captures nothing
            parts = dict(inner)
        result = _BINDING[term.op](*[_substituted(each, inner, parts) for each in term.args])
    else:
        result = rebuilt(term, [_substituted(it, values, done) for it in term.args])
    done[term] = result
    return result


def rewritten(term: Sym, rule: Callable[[Sym], Sym]) -> Sym:
    """``term`` with ``rule`` applied to each subterm but the binders, from the inside out. The rule
    may bring in free variables: none is captured."""

    @cache
    def new(old: Sym) -> Sym:
        if old.op not in BINDERS:
            own = rebuilt(old, [*map(new, old.args)]) if old.args else old
            return rule(own) if own.op == old.op else own  # or else it was simplified to a part
        key = variable(domain_of(old.args[0]))
        parts = (new(substitute(it, {old.args[0]: key})) for it in old.args[1:])
        return _BINDING[old.op](key, *parts)

    return new(term)


def rebuilt(term: Sym, args: list[Sym]) -> Sym:
    """A term that is no binder, with other arguments."""
    return _REBUILDING[term.op](term, args)


def subterms(terms: Iterable[Sym], is_wanted: Callable[[Sym], object]) -> Iterator[Sym]:
    """Yield ``terms`` and their subterms, each once. A term that fails ``is_wanted`` is skipped,
    and not descended into."""
    seen = set()
    waiting = list(terms)
    while waiting:
        term = waiting.pop()
        if term not in seen and is_wanted(term):
            seen.add(term)
            waiting += term.args
            yield term


class Limits(NamedTuple):
    """The conjuncts of a formula, split into the bounds on one variable and the rest.

    For the variable k, ``0 <= k and k < n and p(k) and q`` has the lows [0], the highs [n - 1], the
    others [p(k)] and the unrelated [q].
    """

    lows: list[Sym]
    """The variable's inclusive lower bounds."""
    highs: list[Sym]
    """The variable's inclusive upper bounds."""
    others: list[Sym]
    """The other conjuncts that mention the variable."""
    unrelated: list[Sym]

    @property
    def low(self) -> Sym:
        """The greatest lower limit."""
        return reduce(maximum, self.lows)

    @property
    def high(self) -> Sym:
        """The least upper limit."""
        return reduce(minimum, self.highs)


def solved_for(key: Sym, term: Sym) -> tuple[int, Sym] | None:
    """The sign and the rest, if ``term`` is ``key`` or ``-key`` plus a rest without ``key``."""
    sign = linear(term)[1].get(key, 0)
    rest = term - key * sign
    return (sign, rest) if sign in (1, -1) and key not in rest.free else None


def limits(key: Sym, formula: Sym) -> Limits:
    """The limits that ``formula`` sets on ``key``."""
    found = Limits([], [], [], [])
    for part in conjuncts(formula):
        atom = part.args[0] if part.op == "not" else part
        if key not in part.free:
            found.unrelated.append(part)
        elif atom.op == "le" and (
            solved := solved_for(key, atom.args[0] if atom is part else ONE - atom.args[0])
        ):
            sign, rest = solved
            (found.highs if sign == 1 else found.lows).append(rest * -sign)
        else:
            found.others.append(part)
    for each in found[:2]:  # the order of the conjuncts depends on the name of the key
        each.sort(key=attrgetter("order"))
    return found


def _equated(key: Sym, atom: Sym) -> Sym | None:
    """The value of ``key`` that ``atom`` states, if it is an equation that can be solved for it."""
    solved = solved_for(key, atom.args[0]) if atom.op == "eq" else None
    return None if solved is None else solved[1] * -solved[0]


def only_value(key: Sym, formula: Sym) -> Sym | None:
    """The one value of ``key`` for which ``formula`` may hold, if a conjunct says so."""
    values = (_equated(key, each) for each in conjuncts(formula))
    return min((it for it in values if it is not None), key=attrgetter("order"), default=None)


def _split(key: Sym, formula: Sym) -> tuple[Sym, Sym]:
    """The conjuncts that mention ``key``, and the others."""
    parts = conjuncts(formula)
    return (
        conjunction(each for each in parts if key in each.free),
        conjunction(each for each in parts if key not in each.free),
    )


def _bound(op: str, key: Sym, *parts: Sym) -> Sym:
    """A binder whose variable has a standard name, so that equal binders are one term."""
    if key not in _LEVELS:
        inner = subterms(parts, lambda each: key in each.free)
        level = max((_LEVELS[it.args[0]] + 1 for it in inner if it.op in BINDERS), default=0)
        while any(variable(domain_of(key), f"b{level}") in each.free for each in parts):
            level += 1
        values = {key: variable(domain_of(key), f"b{level}")}
        key = values[key]
        done = dict(values)
        _LEVELS[key] = level
        parts = tuple(_substituted(each, values, done) for each in parts)
    return made(op, (key, *parts), None, op == "exists")


def exists(key: Sym, holds: Sym) -> Sym:
    """Whether ``holds`` for some ``key``."""
    if key not in holds.free:
        return holds
    if (value := only_value(key, holds)) is not None:
        return substitute(holds, {key: value})
    found = limits(key, holds)
    # With only bounds on the key, one exists if no lower bound exceeds an upper one.
    if not found.others:
        ordered = (low <= high for low in found.lows for high in found.highs)
        return conjunction((*found.unrelated, *ordered))
    related, unrelated = _split(key, holds)
    return unrelated & _bound("exists", key, related)


def for_all(domain: str, holds: Callable[[Sym], Sym]) -> Sym:
    """Whether ``holds`` for every integer."""
    key = variable(domain)
    return ~exists(key, ~holds(key))


def earliest(key: Sym, holds: Sym, rank: Sym | None = None) -> Sym:
    """A term for the ``key`` of least ``rank`` that satisfies ``holds``; by default, the least key.
    Its value is unspecified if no key does."""
    if (value := only_value(key, holds)) is not None:
        return value
    found = limits(key, holds)
    if not found.others and found.lows and rank is None:
        return found.low
    if not found.others and found.highs and rank is -key:
        return found.high
    if holds is FALSE:
        return ZERO
    return _bound("first", key, _split(key, holds)[0], key if rank is None else rank)


def total(key: Sym, holds: Sym, amount: Sym = ONE) -> Sym:
    """The sum of ``amount`` over each ``key`` for which ``holds``; by default, their number."""
    if holds is FALSE or amount is ZERO:
        return ZERO
    if cases := as_two_numbers(amount):
        condition, then, otherwise = cases
        return total(key, holds & condition, then) + total(key, holds & ~condition, otherwise)
    if (value := only_value(key, holds)) is not None:
        return substitute(ite(holds, amount, ZERO), {key: value})
    related, unrelated = _split(key, holds)
    if amount.op != "number":
        return ite(unrelated, _bound("total", key, related, amount), ZERO)
    return ite(unrelated, _count(key, related) * amount.data, ZERO)


def _count(key: Sym, holds: Sym) -> Sym:
    found = limits(key, holds)
    if not found.others and found.lows and found.highs:
        return maximum(found.high - found.low + 1, ZERO)
    for part in found.others:
        # Count the keys other than ``value`` as all keys, less that one if it qualifies.
        if part.op == "not" and (value := _equated(key, part.args[0])) is not None:
            rest = conjunction(each for each in conjuncts(holds) if each is not part)
            return total(key, rest) - total(key, rest & key.equals(value))
    return _bound("total", key, holds, ONE)


def boundary(key: Sym, is_after: Sym, low: Sym, high: Sym) -> Sym:
    """The position from ``low`` to ``high`` at which bisection for ``is_after`` ends."""
    return _bound("boundary", key, is_after, low, high)


def precedes(key: Sym, rank: Sym | None, one: Sym, other: Sym) -> Sym:
    """Whether ``one`` comes before ``other``, as values of ``key`` in the order of ``rank``."""
    if rank is None:
        return one < other
    first, second = (substitute(rank, {key: each}) for each in (one, other))
    return (first < second) | (first.equals(second) & (one < other))


_BINDING: dict[str, Callable[..., Sym]] = {
    "exists": exists,
    "some": lambda *args: _bound("some", *args),
    "first": lambda *args: _bound("first", *args),
    "total": total,
    "boundary": boundary,
}
_REBUILDING: dict[str, Callable[[Sym, list[Sym]], Sym]] = {
    "apply": lambda term, args: made("apply", tuple(args), term.data, term.is_bool),
    "sum": lambda term, args: weighted_sum(term.data[0], zip(args, term.data[1:], strict=True)),
    "div": lambda term, args: args[0] // term.data,
    "le": lambda _, args: is_at_most_zero(args[0]),
    "eq": lambda _, args: is_zero(args[0]),
    "not": lambda _, args: ~args[0],
    "and": lambda _, args: conjunction(args),
    "ite": lambda _, args: ite(*args),
}
