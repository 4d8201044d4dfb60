"""Terms over integers and truth values, shared and simplified as they are built.

Equal terms are one object, so ``is`` compares them, and a formula is a graph whose size is linear
in the program that made it. Every simplification is an equivalence.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cache
from itertools import count
from operator import attrgetter
from typing import Any, NoReturn
from zlib import crc32

SERVERS = "server"
"""The domain of the members of sets and the keys of mappings. Domains only guide the choice of
instances (`laws`), and the search for values (`evaluation`): all variables are integers."""
INDEXES = "index"


@dataclass(eq=False, slots=True)
class SymFunction:
    """A function symbol: an input, or the value that a loop carries."""

    name: str
    is_bool: bool = False
    domains: tuple[str, ...] = ()
    """The domains of its arguments."""
    is_ghost: bool = False
    """Whether it belongs to the specification, and not to the program."""
    recurrence: SymRecurrence | None = None
    """Its definition; None for an input."""

    def __call__(self, *arguments: Sym | int) -> Sym:
        """The function applied to these arguments."""
        assert len(arguments) == len(self.domains), self.name
        return made("apply", tuple(map(term_of, arguments)), self, self.is_bool)


@dataclass(frozen=True, eq=False, slots=True)
class SymRecurrence:
    """The definition of a value that a loop carries.

    Its function takes ``(is_end, key, *parameters)``. It gives the value before the iteration for
    ``key``; if ``is_end`` is 1, the value after all iterations.
    """

    key: Sym
    guard: Sym
    """Whether the loop has an iteration for ``key``."""
    rank: Sym | None
    """The order of iterations, with ties by ``key``; None if keys ascend."""
    parameters: tuple[Sym, ...]
    initial: Sym
    following: Sym
    """The value after the iteration for ``key``."""


class Sym:
    """A term. ``&``, ``|`` and ``~`` are the connectives; equality is `equals`."""

    __slots__ = ("args", "data", "free", "height", "is_bool", "op", "order")

    op: str
    """The operator, such as "number", "apply", "sum" or "and". "le" and "eq" compare with 0."""
    args: tuple[Sym, ...]
    data: Any
    """The value of a constant, the `SymFunction` of an application, the domain and name of a
    variable, the divisor of a division, or the constant and then the factors of a sum."""
    is_bool: bool
    free: frozenset[Sym]
    """Its free variables."""
    height: int
    """The depth to which binders are nested in it."""
    order: int
    """A hash that is the same in every process, so that solvers get the same text."""

    def __bool__(self) -> NoReturn:
        raise TypeError("a term has no truth value: compare it with TRUE or FALSE")

    def __repr__(self) -> str:
        name = self.data.name if self.op == "apply" else self.op
        return f"<{name} {self.data}>" if self.op in ("number", "variable") else f"<{name}>"

    def __add__(self, other: Sym | int) -> Sym:
        return _combined(self, term_of(other), 1)

    def __sub__(self, other: Sym | int) -> Sym:
        return _combined(self, term_of(other), -1)

    def __mul__(self, factor: int) -> Sym:
        return _combined(ZERO, self, factor)

    def __neg__(self) -> Sym:
        return self * -1

    def __floordiv__(self, divisor: int) -> Sym:
        assert divisor > 0, "only then does SMT-LIB round as Python does"
        if self.op == "number":
            return term_of(self.data // divisor)
        return made("div", (self,), divisor, False)

    def __le__(self, other: Sym | int) -> Sym:
        return is_at_most_zero(self - other)

    def __lt__(self, other: Sym | int) -> Sym:
        return is_at_most_zero(self - other + 1)

    def __ge__(self, other: Sym | int) -> Sym:
        return term_of(other) <= self

    def __gt__(self, other: Sym | int) -> Sym:
        return term_of(other) < self

    def __and__(self, other: Sym) -> Sym:
        return _both(self, other)

    def __or__(self, other: Sym) -> Sym:
        return ~(~self & ~other)

    def __invert__(self) -> Sym:
        if self.op == "not":
            return self.args[0]
        if self.op == "truth":
            return FALSE if self.data else TRUE
        return made("not", (self,), None, True)

    def implies(self, other: Sym) -> Sym:
        """The implication."""
        return ~(self & ~other)

    def equals(self, other: Sym | int) -> Sym:
        """The equation; between truth values, the equivalence."""
        second = term_of(other)
        if self is second:
            return TRUE
        return ite(self, second, ~second) if self.is_bool else is_zero(self - second)


BINDERS = frozenset({"exists", "some", "first", "total", "boundary"})
"""The operators whose first argument is a variable that they bind; see `binders`."""

_NO_VARIABLES: frozenset[Sym] = frozenset()
_TERMS: dict[tuple[str, tuple[Sym, ...], object], Sym] = {}
_ORDER = attrgetter("order")
_variable_numbers = count()


@cache
def _code(text: str) -> int:
    return crc32(text.encode())


def made(op: str, args: tuple[Sym, ...], data: Any, is_bool: bool) -> Sym:
    """The unique term with these parts, without simplification."""
    key = (op, args, data)
    if (term := _TERMS.get(key)) is not None:
        return term
    term = _TERMS[key] = Sym()
    term.op = op
    term.args = args
    term.data = data
    term.is_bool = is_bool
    free = _NO_VARIABLES
    height = 0
    for each in args:
        if each.free and not each.free <= free:
            free = free | each.free if free else each.free
        if each.height > height:
            height = each.height
    if op in BINDERS:
        free = free - {args[0]}
        height = height + 1
    term.free = frozenset({term}) if op == "variable" else free
    term.height = height
    label = data.name if op == "apply" else repr(data)
    term.order = hash((_code(op), crc32(label.encode()), *map(_ORDER, args)))
    return term


TRUE = made("truth", (), True, True)
FALSE = made("truth", (), False, True)


def term_of(value: Sym | int) -> Sym:
    """A number or a truth value as a term; a term as it is."""
    if isinstance(value, Sym):
        return value
    if isinstance(value, bool):
        return TRUE if value else FALSE
    return made("number", (), value, False)


ZERO = term_of(0)
ONE = term_of(1)


def variable(domain: str, name: str | None = None) -> Sym:
    """The variable of this name; without a name, one that occurs nowhere yet."""
    return made("variable", (), (domain, name or next(_variable_numbers)), False)


def domain_of(bound: Sym) -> str:
    """The domain of a variable."""
    domain: str = bound.data[0]
    return domain


# --- integers ------------------------------------------------------------------------------------


def linear(term: Sym) -> tuple[int, dict[Sym, int]]:
    """The constant and the coefficients of a term. For example, ``2 * x + 3`` gives ``(3, {x:
    2})``."""
    if term.op == "number":
        return term.data, {}
    if term.op == "sum":
        return term.data[0], dict(zip(term.args, term.data[1:], strict=True))
    assert not term.is_bool, "a truth value is no number"
    return 0, {term: 1}


def summed(constant: int, factors: Mapping[Sym, int]) -> Sym:
    """The inverse of `linear`."""
    args = sorted((each for each, factor in factors.items() if factor), key=_ORDER)
    if not args:
        return made("number", (), constant, False)
    if not constant and len(args) == 1 and factors[args[0]] == 1:
        return args[0]
    return made("sum", tuple(args), (constant, *[factors[each] for each in args]), False)


def weighted_sum(constant: int, parts: Iterable[tuple[Sym, int]]) -> Sym:
    """The sum of a constant, and of each term times its factor."""
    factors: dict[Sym, int] = {}
    for term, weight in parts:
        number, others = linear(term)
        constant += weight * number
        for each, factor in others.items():
            factors[each] = factors.get(each, 0) + weight * factor
    return summed(constant, factors)


@cache
def _combined(one: Sym, other: Sym, factor: int) -> Sym:
    return one if other is ZERO else weighted_sum(0, ((one, 1), (other, factor)))


def _is_negated(term: Sym) -> bool:
    """Whether the first factor of a sum is negative. Atoms are stored with it positive."""
    return term.op == "sum" and term.data[1] < 0


def as_two_numbers(term: Sym) -> tuple[Sym, Sym, Sym] | None:
    """``(c, a, b)`` if ``term`` chooses between the constants a and b by the condition c; otherwise
    None."""
    choice = term.args[0] if term.op == "sum" and len(term.args) == 1 else term
    if choice.op != "ite" or not choice.args[1].op == choice.args[2].op == "number":
        return None
    constant, factors = linear(term)
    then, otherwise = (each * factors[choice] + constant for each in choice.args[1:])
    return choice.args[0], then, otherwise


@cache
def is_at_most_zero(term: Sym) -> Sym:
    """Whether ``term <= 0``. A comparison and its opposite share one atom."""
    if term.op == "number":
        return term_of(term.data <= 0)
    if cases := as_two_numbers(term):
        return ite(cases[0], is_at_most_zero(cases[1]), is_at_most_zero(cases[2]))
    if _is_negated(term):
        return ~made("le", (ONE - term,), None, True)
    return made("le", (term,), None, True)


def is_zero(term: Sym) -> Sym:
    """Whether ``term == 0``."""
    if term.op == "number":
        return term_of(term.data == 0)
    if cases := as_two_numbers(term):
        return ite(cases[0], is_zero(cases[1]), is_zero(cases[2]))
    return made("eq", (-term if _is_negated(term) else term,), None, True)


def maximum(one: Sym, other: Sym) -> Sym:
    """The greater of two numbers."""
    return ite(other <= one, one, other)


def minimum(one: Sym, other: Sym) -> Sym:
    """The lesser of two numbers."""
    return ite(one <= other, one, other)


# --- truth values --------------------------------------------------------------------------------


def conjuncts(formula: Sym) -> tuple[Sym, ...]:
    """The formulas whose conjunction is ``formula``."""
    return formula.args if formula.op == "and" else () if formula is TRUE else (formula,)


def conjunction(parts: Iterable[Sym]) -> Sym:
    """The conjunction, in which each part is simplified by the others (unit propagation)."""
    known: set[Sym] = set()
    for part in parts:
        if part is FALSE:
            return FALSE
        known.update(conjuncts(part))
    negations = [each for each in known if each.op == "not"]
    if not known.isdisjoint([each.args[0] for each in negations]):
        return FALSE
    # Look at each part ``not (a and b)``. It is dropped if ``not a`` is known, and becomes ``not
    # b`` if ``a`` is known.
    for part in sorted([each for each in negations if each.args[0].op == "and"], key=_ORDER):
        denied = part.args[0].args
        if not known.isdisjoint(_opposites(part.args[0])):
            known.remove(part)
        elif not known.isdisjoint(denied):
            known.remove(part)
            rest = [each for each in denied if each not in known]
            return conjunction((*known, ~_conjoined(rest)))
    return _conjoined(known)


@cache
def _opposites(formula: Sym) -> tuple[Sym, ...]:
    return tuple(~each for each in formula.args)


@cache
def _both(one: Sym, other: Sym) -> Sym:
    return conjunction((one, other))


def _conjoined(parts: Iterable[Sym]) -> Sym:
    args = tuple(sorted(parts, key=_ORDER))
    return made("and", args, None, True) if len(args) > 1 else args[0] if args else TRUE


def disjunction(parts: Iterable[Sym]) -> Sym:
    """The disjunction; `FALSE` if it is empty."""
    return ~conjunction(~each for each in parts)


def ite(condition: Sym, then: Sym, otherwise: Sym) -> Sym:
    """``then`` if the condition holds, else ``otherwise``."""
    if condition.op == "not":
        condition, then, otherwise = condition.args[0], otherwise, then
    if then.op == "ite" and then.args[0] is condition:
        then = then.args[1]
    if otherwise.op == "ite" and otherwise.args[0] is condition:
        otherwise = otherwise.args[2]
    if condition is TRUE or then is otherwise:
        return then
    if condition is FALSE:
        return otherwise
    assert then.is_bool == otherwise.is_bool
    choose = _choice_of_formulas if then.is_bool else _choice_of_numbers
    return choose(condition, then, otherwise)


def _choice_of_formulas(condition: Sym, then: Sym, otherwise: Sym) -> Sym:
    if then is TRUE or then is condition:
        return condition | otherwise
    if otherwise is FALSE or otherwise is condition:
        return condition & then
    if then is FALSE:
        return ~condition & otherwise
    if otherwise is TRUE:
        return condition.implies(then)
    return made("ite", (condition, then, otherwise), None, True)


def _choice_of_numbers(condition: Sym, then: Sym, otherwise: Sym) -> Sym:
    """An ``ite`` with the common summands moved outside, where `laws` can match them. For example,
    ``ite(c, x + 1, x)`` becomes ``x + ite(c, 1, 0)``."""
    first, second = linear(then)[1], linear(otherwise)[1]
    common = summed(0, {each: it for each, it in first.items() if second.get(each) == it})
    return made("ite", (condition, then - common, otherwise - common), None, False) + common


def indicator(condition: Sym) -> Sym:
    """1 if the condition holds, else 0."""
    return ite(condition, ONE, ZERO)
