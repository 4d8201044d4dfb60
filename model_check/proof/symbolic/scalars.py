"""The stand-ins for integers, and for values that are one of a few constants or any string.

A comparison decides its answer at once (`Execution.decide`), so the user's code only ever sees real
truth values.
"""

import math
import numbers
import operator
import sys
from collections.abc import Callable
from datetime import timedelta
from enum import Flag
from types import FunctionType
from typing import Any, NamedTuple, NoReturn

from model_check.proof.interpreter.terms import (
    FALSE,
    TRUE,
    ZERO,
    Sym,
    conjunction,
    disjunction,
    term_of,
)
from model_check.proof.symbolic.arithmetic import greater, note_threshold, with_constant
from model_check.proof.symbolic.descriptions import Constant, Integer, OneOf, code_of, kind_of
from model_check.proof.symbolic.domains import ANY_TEXT
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.growth import SMALL_LENGTHS, fits_machine_word
from model_check.proof.symbolic.opaques import domain_of_term
from model_check.proof.symbolic.own_operators import (
    ARITHMETIC,
    BITWISE,
    EQUALITY,
    ORDERINGS,
    require_plain_operators,
)
from model_check.proof.symbolic.stand_ins import StandIn, Unknown, define

MOST_VALUES = 12
"""An integer that Python needs as a real one gets a path for each value, if it has so few."""


def number(term: Sym) -> Any:
    """The integer with this term: a real one, or a `Number`."""
    return term.data if term.op == "number" else Number(term)


def require_plain_scalar(value: object) -> None:
    """Refuse a number or a string with operators of its own, of which only the value is kept."""
    if issubclass(type(value), int | str | float):
        require_plain_operators(value)


def term_from(value: Any) -> Sym | None:
    """The term of an integer or a truth value, real or not; None for any other value."""
    require_plain_scalar(value)
    if type(value) is Number:
        return value.term
    if type(value) is Choice:
        own = value.one_of
        if own.may_be_text or not all(isinstance(it.value, int) for _, it in own.options):
            return None
        return own.mapped(lambda option: term_of(int(option.value)), ZERO)
    return term_of(int.__index__(value) + 0) if issubclass(type(value), int) else None


def index_term(value: Any) -> Sym:
    """The term of a value that is used as an index.

    Raises:
        TypeError: if it is no integer.
    """
    term = term_from(value)
    return term_of(real_call(operator.index, value)) if term is None else term


def machine_integer(value: Any) -> Any:
    """An index that Python converts to a ``Py_ssize_t``. One that may overflow is refused."""
    term = index_term(value)
    if fits_machine_word(term):
        if term.op != "number":
            RUN.assumptions[SMALL_LENGTHS] = None
    elif not RUN.is_certain((-sys.maxsize <= term) & (term <= sys.maxsize)):
        RUN.refuse("a length or a position that may exceed `sys.maxsize`", "Use smaller constants.")
    return number(term)


def any_integer(low: object = None, high: object = None) -> Any:
    """An integer between two bounds, inclusive, that the inputs do not determine."""
    RUN.path.is_exact = False
    if RUN.chance:
        least = low if isinstance(low, int) else 0
        return RUN.chance.randint(least, high if isinstance(high, int) else least + 1_000)
    term = RUN.fresh()
    least_term, most_term = term_from(low), term_from(high)
    RUN.assume(TRUE if least_term is None else least_term <= term)
    RUN.assume(TRUE if most_term is None else term <= most_term)
    return Number(term)


class Number(StandIn):
    """An integer that depends on unknowns."""

    __slots__ = ("term",)

    def __init__(self, term: Sym) -> None:
        self.term = term

    def description(self) -> Integer:
        """An `Integer` with its term."""
        return Integer(self.term)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return int

    def as_unknown(self) -> Unknown:
        """An `Unknown` whose identity is its term."""
        return Unknown.of(domain_of_term(self.term), self.term)

    def refuse(self, *_: object) -> NoReturn:
        """Refuse an operation that needs a real integer."""
        RUN.refuse(
            "a term, an index or a length where Python needs one particular integer",
            "It cannot be a key of a dict or a member of a set, unless it names a server. Keep the "
            "log in a list, and hand such numbers to no library but `json`, `pickle`, `copy` and "
            "`logging`.",
        )

    def _values(self) -> list[int] | None:
        """All values that it may have; None if there are many."""
        found: list[int] = []
        if RUN.is_possible((self.term > 10**6) | (self.term < -(10**6))):
            return None
        while len(found) <= MOST_VALUES:
            is_new = conjunction(~self.term.equals(each) for each in found)
            if not RUN.is_possible(is_new):
                return sorted(found)
            if (value := RUN.sample_of(self.term, is_new)) is None:
                break
            found.append(value)
        return None

    def decided(self) -> int | None:
        """Its value, with a path for each; None if there are many."""
        values = RUN.recorded(self._values)
        if values is None:
            return None
        return values[RUN.choose([self.term.equals(each) for each in values])]

    def __index__(self) -> int:
        value = self.decided()
        return self.refuse() if value is None else value

    def __hash__(self) -> int:
        return hash(self.__index__())

    def __bool__(self) -> bool:
        return not RUN.decide(self.term.equals(0))

    def __neg__(self) -> Any:
        return number(-self.term)

    def __invert__(self) -> Any:
        return number(-self.term - 1)

    def __round__(self, digits: int | None = None) -> Any:
        return self if digits is None or RUN.decide(index_term(digits) >= 0) else self.refuse()

    def __abs__(self) -> Any:
        return number(greater(self.term, -self.term))

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") or not hasattr(0, name):
            raise deliberate(AttributeError(f"'int' object has no attribute {name!r}"))
        return getattr(self.as_unknown(), name)


def _computed(name: str, left: Any, right: Any) -> Any:
    """The result of an arithmetic operator, one of whose operands is a `Number`."""
    if name in BITWISE and any(issubclass(type(each), Flag) for each in (left, right)):
        (left if type(left) is Number else right).refuse()  # the result is a flag
    one, other = term_from(left), term_from(right)
    if one is not None and other is not None:
        if name in ("add", "sub"):
            return number(one + other if name == "add" else one - other)
        if name in ("mul", "and") and one.op == "number":
            one, other = other, one
        term = with_constant(name, one, other.data) if other.op == "number" else None
        if term is not None:
            return number(term)
    elif not all(type(each) in _OPERANDS for each in (left, right)):
        return NotImplemented
    return _computed_by_cases(name, left, right)


def _computed_by_cases(name: str, left: Any, right: Any) -> Any:
    operands = [each.decided() if type(each) is Number else each for each in (left, right)]
    if not any(each is None for each in operands):
        return real_call(getattr(operator, f"__{name}__"), *operands)
    unknowns = [each.as_unknown() if type(each) is Number else each for each in (left, right)]
    return getattr(operator, f"__{name}__")(*unknowns)


def _compared(name: str, left: Number, right: object) -> Any:
    other = term_from(right)
    if other is None and type(right) is float:
        if not math.isfinite(right) or (name in ("eq", "ne") and not right.is_integer()):
            return getattr(operator, name)(0, right)
        other = term_of(math.ceil(right) if name in ("lt", "ge") else math.floor(right))
    if other is None:
        if not isinstance(right, StandIn) and isinstance(right, numbers.Number):
            left.refuse()
        return NotImplemented
    note_threshold(left.term - other)
    if name in ("eq", "ne"):
        return RUN.decide(left.term.equals(other)) == (name == "eq")
    return RUN.decide(getattr(operator, name)(left.term, other))


_OPERANDS = (Number, float, str, bytes, timedelta)
"""A `Number` leaves an operation with any other value, but for an integer, to that value."""
_OPERATORS = (*ARITHMETIC, *BITWISE)
_REFLECTED = tuple(f"r{name}" for name in _OPERATORS)
define(Number, _OPERATORS, lambda name: lambda self, other: _computed(name, self, other))
define(Number, _REFLECTED, lambda name: lambda self, other: _computed(name[1:], other, self))
define(Number, (*ORDERINGS, "eq", "ne"), lambda name: lambda *both: _compared(name, *both))
define(Number, ("pos", "floor", "ceil", "trunc"), lambda _: lambda self: self)


def choice(one_of: OneOf) -> Any:
    """The value with this description: a constant if its code is known, or a `Choice`."""
    if one_of.code.op == "number":
        for code, option in one_of.options:
            if code == one_of.code.data:
                return option.value
    if len(one_of.options) == 1 and not one_of.may_be_text:
        return one_of.options[0][1].value
    return Choice(one_of)


class TextCode(NamedTuple):
    """The `Unknown.identity` of a `Choice` that is a string."""

    code: Sym


class Choice(StandIn):
    """One of a few constants, such as a vote or a flag; or any string, such as a command."""

    __slots__ = ("one_of",)

    def __init__(self, one_of: OneOf) -> None:
        self.one_of = one_of

    def description(self) -> OneOf:
        """Its `OneOf`."""
        return self.one_of

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        kind = kind_of(self.one_of)
        return kind or self.decided().__class__

    def satisfies(self, test: Callable[[Any], object], of_text: Sym = FALSE) -> Sym:
        """Whether it is one of the options that pass a test, or a string with ``of_text``."""
        own = self.one_of
        try:
            passing = [code for code, option in own.options if test(option.value)]
        except Exception:  # Python would test only one option
            self.refuse()
        if len(passing) == len(own.options) and not own.may_be_text:
            return TRUE
        is_text = of_text & (own.code >= 0) if own.may_be_text else FALSE
        return is_text | disjunction(own.code.equals(code) for code in passing)

    def decided(self) -> Any:
        """Its value, with a path for each; itself, as a mere string, if it may be any string."""
        own = self.one_of
        options = [each for each in own.options if each[0] < 0 or not own.may_be_text]
        cases = [own.code.equals(code) for code, _ in options]
        chosen = RUN.choose([*cases, own.code >= 0] if own.may_be_text else cases)
        if chosen == len(options):
            return Choice(OneOf(own.code, (), may_be_text=True))
        return options[chosen][1].value

    def _operand(self) -> Any:
        """The value that takes its place in an operation other than equality."""
        if (term := term_from(self)) is not None and kind_of(self.one_of) is int:
            return number(term)
        value = self.decided()
        return value.as_unknown() if type(value) is Choice else value

    def as_unknown(self) -> Unknown:
        """An `Unknown` for the string that `decided` has left."""
        return Unknown.of(ANY_TEXT, TextCode(self.one_of.code))

    def equals(self, other: object) -> Sym | None:
        """Whether it equals another value; None if that is for the other value to say."""
        own = self.one_of
        if type(other) is Choice and own.may_be_text and other.one_of.may_be_text:
            options = (option.value for _, option in (*own.options, *other.one_of.options))
            if any(each is not None and type(each) is not str for each in options):
                return TRUE if self.decided() == other.decided() else FALSE  # 1 equals True
            return own.code.equals(other.one_of.code)
        if type(other) is Choice:
            closed, rest = (other, self) if own.may_be_text else (self, other)
            cases = closed.one_of.options
            return disjunction(
                closed.one_of.code.equals(code) & rest._equals_constant(option.value)
                for code, option in cases
            )
        if type(other) is Number:
            return disjunction(
                own.code.equals(code) & other.term.equals(value)
                for code, option in own.options
                if (value := _equal_integer(option.value)) is not None
            )
        # A class in Python, such as `UserString`, may take any string for equal.
        may_equal_text = own.may_be_text and type(type(other).__eq__) is FunctionType
        is_open = may_equal_text or issubclass(type(other), StandIn)
        return None if is_open else self._equals_constant(other)

    def _equals_constant(self, value: object) -> Sym:
        require_plain_operators(value, EQUALITY)
        is_it = FALSE
        if self.one_of.may_be_text and isinstance(value, str):
            text = str.__str__(value)
            is_it = self.one_of.code.equals(code_of(Constant(text)))
            RUN.texts[text] = None
        return self.satisfies(lambda option: option == value, is_it)

    def __eq__(self, other: object) -> bool:
        if (holds := self.equals(other)) is not None:
            is_equal = RUN.decide(holds)
            if is_equal and type(other) is str and self.one_of.may_be_text:
                RUN.answers[TextCode(self.one_of.code), "value"] = other
            return is_equal
        kind = other.__class__
        if kind is str or any(isinstance(it.value, kind) for _, it in self.one_of.options):
            return bool(self._operand() == other)
        return NotImplemented

    def __ne__(self, other: object) -> bool:
        is_equal = self.__eq__(other)
        return is_equal if is_equal is NotImplemented else not is_equal

    def __bool__(self) -> bool:
        is_filled = ~self.one_of.code.equals(code_of(Constant("")))
        return RUN.decide(self.satisfies(bool, is_filled))

    def __hash__(self) -> int:
        value = self.decided()
        return hash(Unknown() if type(value) is Choice else value)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") and name not in ("__name__", "__qualname__"):
            raise AttributeError(name)
        value = self.decided()
        if type(value) is not Choice:
            return real_call(getattr, value, name)
        real_call(getattr, "", name)
        return RUN.models.method_of_text(value, name)

    def __iter__(self) -> Any:
        return iter(self._operand())

    def __len__(self) -> int:
        return len(self._operand())

    def __call__(self, *arguments: object, **keywords: object) -> Any:
        """Call the class that it is."""
        return RUN.models.called(self._operand(), *arguments, **keywords)


def _equal_integer(value: Any) -> int | None:
    """The integer that a constant equals, if there is one."""
    if not isinstance(value, numbers.Number):
        return None
    if not isinstance(value, int | float):
        Unknown().refuse()
    return int(value) if value % 1 == 0 else None


def _forwarded(name: str) -> Callable[..., Any]:
    if name == "mod":  # a string is a format
        return lambda self, other: RUN.models.remainder(self._operand(), other)
    function = getattr(operator, f"__{name}__")
    return lambda self, *others: real_call(function, self._operand(), *others)


def _reflected(name: str) -> Callable[..., Any]:
    function = getattr(operator, f"__{name[1:]}__")
    return lambda self, other: real_call(function, other, self._operand())


def _rounded(name: str) -> Callable[..., Any]:
    function = round if name == "round" else getattr(math, name)
    return lambda self, *digits: RUN.models.called(function, self._operand(), *digits)


define(Choice, (*_OPERATORS, *ORDERINGS, "getitem", "contains"), _forwarded)
define(Choice, ("neg", "pos", "invert", "abs", "index"), _forwarded)
define(Choice, _REFLECTED, _reflected)
define(Choice, ("floor", "ceil", "trunc", "round"), _rounded)


def decided(value: Any) -> Any:
    """A value that Python needs as a real one, such as a key, with a path for each possibility."""
    if type(value) is Number:
        return value.__index__()
    if type(value) is Choice:
        found = value.decided()
        return Unknown().refuse() if type(found) is Choice else found
    if type(value) is tuple:
        return tuple(map(decided, value))
    return value.refuse() if isinstance(value, StandIn) else value
