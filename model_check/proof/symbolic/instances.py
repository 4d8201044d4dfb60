"""Replaces the quantifiers of formulas by some of their instances, so that z3 can decide them.

The solver sees each quantifier ``exists k: p(k)`` as a constant. Two kinds of *laws* tie it to its
meaning: if it is true, ``p`` holds of a new constant; and if ``p`` holds of a term, it is true.
Every law is valid, so too few of them can only leave a goal unproved.

The terms are chosen as solvers do by patterns, but with arithmetic: if ``p`` has ``f(k + 1)``, and
``f(t)`` occurs anywhere, then ``t - 1`` is tried. So are the bounds that ``p`` sets on ``k``.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cache
from itertools import count
from operator import attrgetter
from typing import NamedTuple

from model_check.proof.interpreter.binders import limits, solved_for, substitute, subterms
from model_check.proof.interpreter.terms import Sym, SymFunction

MOST_LAWS = 2_500
"""No further round of instances begins once there are this many."""

_ORDER = attrgetter("order")
_witness_numbers = count()


class Parts(NamedTuple):
    """The closed subterms of a formula that matter for instances."""

    applications: frozenset[Sym]
    asserted: frozenset[Sym]
    """The quantifiers whose truth may be needed to satisfy the formula."""
    denied: frozenset[Sym]
    """Those whose falsity may be needed."""


_NONE: frozenset[Sym] = frozenset()
_NO_PARTS = Parts(_NONE, _NONE, _NONE)


@cache
def parts_of(term: Sym) -> Parts:
    """The applications of functions in a closed term, and its outermost quantifiers."""
    if term.op == "exists":
        return Parts(_NONE, frozenset({term}), _NONE)
    inner = [parts for parts in map(parts_of, term.args) if parts is not _NO_PARTS]
    is_application = term.op == "apply" and bool(term.args)
    if not inner and not is_application:
        return _NO_PARTS
    applications, asserted, denied = (
        _NONE.union(*(parts[field] for parts in inner)) for field in range(3)
    )
    if term.op == "not":
        asserted, denied = denied, asserted
    elif term.op != "and":
        asserted = denied = asserted | denied
    return Parts(applications | {term} if is_application else applications, asserted, denied)


def has_quantifier(formula: Sym) -> bool:
    """Whether a closed formula has a quantifier."""
    parts = parts_of(formula)
    return bool(parts.asserted or parts.denied)


@cache
def instance(quantifier: Sym, value: Sym) -> Sym:
    """The body of a quantifier, for one value of its variable."""
    key, body = quantifier.args
    return substitute(body, {key: value})


@cache
def _witnessed(quantifier: Sym) -> Sym:
    return instance(quantifier, SymFunction(f"witness {next(_witness_numbers)}")())


@cache
def _patterns(quantifier: Sym) -> tuple[tuple[SymFunction, int, int, Sym], ...]:
    """For each ``f(..., sign * k + rest, ...)`` in the body: f, the place, sign and rest."""
    key, body = quantifier.args
    found: dict[tuple[SymFunction, int, int, Sym], None] = {}
    for term in subterms([body], lambda each: key in each.free):
        for place, argument in enumerate(term.args if term.op == "apply" else ()):
            solved = solved_for(key, argument)
            if solved and not solved[1].free:
                found[term.data, place, *solved] = None
    return tuple(found)


@cache
def _bounds(quantifier: Sym) -> tuple[Sym, ...]:
    found = limits(*quantifier.args)
    return (*found.lows, *found.highs)


class _Instantiation:
    """The laws for some formulas, which grow round by round."""

    def __init__(self) -> None:
        self.laws: list[Sym] = []
        self._applications: dict[SymFunction, dict[Sym, None]] = defaultdict(dict)
        self._asserted: set[Sym] = set()
        self._tried: dict[Sym, set[Sym]] = {}
        """By denied quantifier: the values of its instances."""

    def add(self, formula: Sym) -> None:
        """Take note of a formula that is asserted, and give witnesses to its quantifiers."""
        parts = parts_of(formula)
        if parts is _NO_PARTS:
            return
        for each in sorted(parts.applications, key=_ORDER):
            self._applications[each.data][each] = None
        for each in sorted(parts.denied, key=_ORDER):
            self._tried.setdefault(each, set())
        for each in sorted(parts.asserted - self._asserted, key=_ORDER):
            self._asserted.add(each)
            self.laws.append(_implication(each, _witnessed(each)))
            self.add(_witnessed(each))

    def take_round(self) -> bool:
        """Add the instances for all terms known so far, and return whether there were any."""
        new = []
        for quantifier, tried in self._tried.items():
            for value in self._values(quantifier):
                if value not in tried:
                    tried.add(value)
                    new.append((quantifier, instance(quantifier, value)))
        for quantifier, body in new:
            self.laws.append(_implication(body, quantifier))
            self.add(~body)
        return bool(new)

    def _values(self, quantifier: Sym) -> Iterator[Sym]:
        yield from _bounds(quantifier)
        for function, place, sign, rest in _patterns(quantifier):
            for application in self._applications.get(function, ()):
                value = application.args[place] - rest
                yield value if sign == 1 else -value


@cache
def _implication(condition: Sym, consequence: Sym) -> Sym:
    return condition.implies(consequence)


def laws_for(formulas: Iterable[Sym], rounds: int) -> list[Sym]:
    """Laws for the quantifiers of ``formulas``. Each round uses the terms of the last one."""
    instantiation = _Instantiation()
    for formula in formulas:
        instantiation.add(formula)
    for _ in range(rounds):
        if len(instantiation.laws) > MOST_LAWS or not instantiation.take_round():
            break
    return instantiation.laws
