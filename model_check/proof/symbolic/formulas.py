"""Unknowns by name, and the replacement of unknowns in terms.

The terms are those of `model_check.proof.interpreter.terms`. An *unknown* is a constant or a
function whose value the solver chooses. Unknowns of the same name are the same, so two runs of the
same code build the same terms, and a solver's answer for one serves the other.
"""

from collections.abc import Callable, Mapping
from functools import cache, partial

from model_check.proof.interpreter.binders import exists, rebuilt, substitute
from model_check.proof.interpreter.terms import INDEXES, Sym, SymFunction, variable

POSITION = variable(INDEXES, "position")
"""The free variable by which a term describes every element of a list."""

type Replacements = Mapping[SymFunction, Callable[..., Sym]]
"""By unknown: the term that takes its place, as a function of its arguments."""


@cache
def unknown(name: str, arity: int = 0, is_bool: bool = False) -> SymFunction:
    """The unknown of this name."""
    return SymFunction(name, is_bool, (INDEXES,) * arity)


@cache
def unknowns_in(term: Sym) -> frozenset[SymFunction]:
    """The unknowns that occur in a term."""
    own = frozenset({term.data}) if term.op == "apply" else frozenset()
    return own.union(*map(unknowns_in, term.args))


@cache
def at(term: Sym, position: Sym) -> Sym:
    """A term over `POSITION`, for one position."""
    return substitute(term, {POSITION: position})


def replacement(term: Sym) -> Callable[..., Sym]:
    """The replacement of a constant by ``term``, or of a function by a term over `POSITION`."""
    return partial(_applied, term)


def _applied(term: Sym, *arguments: Sym) -> Sym:
    return at(term, arguments[-1]) if arguments else term


class Replacer:
    """Replaces some unknowns, all at once, in any number of terms."""

    def __init__(self, replacements: Replacements) -> None:
        self._replacements = replacements
        self._replaced = frozenset(replacements)
        self._done: dict[Sym, Sym] = {}

    def __call__(self, term: Sym) -> Sym:
        """The term after the replacement."""
        if (result := self._done.get(term)) is not None:
            return result
        if self._replaced.isdisjoint(unknowns_in(term)):
            return term
        parts = [self(each) for each in term.args]
        if term.op == "exists":
            result = exists(*parts)
        elif term.op == "apply" and term.data in self._replaced:
            result = self._replacements[term.data](*parts)
        else:
            result = rebuilt(term, parts)
        self._done[term] = result
        return result


def always(holds: Sym) -> Sym:
    """Whether a formula over `POSITION` holds at every position."""
    return ~exists(POSITION, ~holds)


def within(position: Sym, length: Sym) -> Sym:
    """Whether a list of this length has the position."""
    return (position >= 0) & (position < length)
