"""Descriptions of Python values: immutable trees whose leaves are constants or terms.

`heap` describes the objects of a symbolic run, and builds new objects from a description. In
between, descriptions can be compared, merged and generalised without running any of the user's
code.
"""

import math
from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import cache, lru_cache
from hashlib import sha256
from typing import Any

from model_check.proof.interpreter.terms import FALSE, TRUE, ZERO, Sym, disjunction, ite, term_of
from model_check.proof.symbolic.domains import ANYTHING, NOTHING, SCALARS, Domain, domain_of_kind
from model_check.proof.symbolic.formulas import POSITION, at
from model_check.proof.symbolic.surrogates import require_no_pair

type Address = tuple[int, ...]
"""The way to a part of a description: the number of a part, of a part of that, and so on."""

ATOMS = frozenset({type(None), bool, int, float, str, bytes, range, type(...)})
"""The types whose values are compared by content."""


@dataclass(frozen=True, slots=True, eq=False)
class Constant:
    """A known value that never changes, or an object that is the same one on every path."""

    value: Any
    _key: Hashable = field(init=False, repr=False)

    def __post_init__(self) -> None:
        value, kind = self.value, type(self.value)
        key: object = id(value)
        if kind in ATOMS and value == value:
            key = kind, repr(value) if kind in (float, range) else value  # 0.0 equals -0.0
        object.__setattr__(self, "_key", key)

    def __eq__(self, other: object) -> bool:
        return type(other) is Constant and self._key == other._key

    def __hash__(self) -> int:
        return hash(self._key)


@dataclass(frozen=True, slots=True)
class Integer:
    """An integer that depends on unknowns."""

    term: Sym


@dataclass(frozen=True, slots=True)
class OneOf:
    """One of some constants, as a term says by its value."""

    code: Sym
    options: tuple[tuple[int, Constant], ...]
    """Each constant, after its code."""
    may_be_text: bool = False
    """Whether it may also be any string. All codes are then those of `code_of`."""

    @property
    def domain(self) -> Sym:
        """Whether the code is one that stands for a value."""
        is_text = self.code >= 0 if self.may_be_text else FALSE
        return is_text | disjunction(self.code.equals(code) for code, _ in self.options)

    def mapped(self, term: Callable[[Constant], Sym], of_text: Sym) -> Sym:
        """A term that depends on the value; ``of_text`` for a string that is none of `options`."""
        cases = [(code, term(option)) for code, option in self.options]
        keeps_options = all(it is term_of(code) for code, it in cases)
        keeps_texts = of_text is self.code or not self.may_be_text
        if keeps_options and keeps_texts:
            return self.code
        result = of_text if self.may_be_text else cases.pop()[1]
        for code, value in reversed(cases):
            result = ite(self.code.equals(code), value, result)
        return result


@dataclass(frozen=True, slots=True)
class Opaque:
    """Plain data whose content is not followed, such as a time or a line for a log."""

    kind: type | None
    example: Any = field(default=None, compare=False)
    """A value that it has had in a run."""
    origin: tuple[str, int] | None = field(default=None, compare=False)
    """The file and the line that have made it."""
    values: Domain = ANYTHING
    """The domain of the value itself; for one of the `COLLECTIONS`, that of its values."""
    keys: Domain = NOTHING
    """That of the keys of a dict."""
    default: type | None = None
    """The class of the scalar that a `defaultdict` makes, if that is known."""
    is_frozen: bool = False
    """See `Compound.is_frozen`."""

    def __post_init__(self) -> None:
        if self.values is ANYTHING and self.kind in SCALARS:
            object.__setattr__(self, "values", domain_of_kind(self.kind))


@dataclass(frozen=True, slots=True)
class Reference:
    """A mutable object that is described elsewhere."""

    address: Address


@dataclass(frozen=True, slots=True)
class Compound:
    """An object with parts: an instance, a dict, a list, a tuple, a set or a closure."""

    kind: Any
    """Its class, or a value that says how it is built; see `objects`."""
    keys: tuple[Hashable, ...]
    """The name of each part. The parts of a list or a tuple have none."""
    parts: tuple[Description, ...]
    is_frozen: bool = False
    """Whether a list of unknown length holds it too, so that it must not change."""
    _hash: int | None = field(default=None, init=False, repr=False, compare=False)

    def __hash__(self) -> int:
        if (own := self._hash) is None:
            object.__setattr__(self, "_hash", own := hash((self.kind, self.keys, self.parts)))
        return own


@dataclass(frozen=True, slots=True)
class Rows:
    """Any number of consecutive elements of a list. Its terms are over `POSITION`."""

    length: Sym
    forms: tuple[Description, ...]
    """The elements, for each structure that they may have."""
    tag: Sym = ZERO
    """The number of the form that an element has."""

    def cases(self) -> Iterator[tuple[Sym, Description]]:
        """Each form, after the condition that an element has it."""
        for number, form in enumerate(self.forms):
            yield (TRUE if len(self.forms) == 1 else self.tag.equals(number)), form

    def part(self, start: Sym, length: Sym) -> Rows:
        """The elements from ``start`` on."""
        moved = with_terms(self, lambda term: at(term, POSITION + start))
        assert isinstance(moved, Rows)
        return replace(moved, length=length)


class AnyOrder(tuple[Any, ...]):
    """Consecutive elements of a list whose order is not known, as they have come from a set."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Subset:
    """A set, list or dict of some of a few known keys, each at most once."""

    kind: type
    keys: tuple[Hashable, ...]
    has: tuple[Sym, ...]
    """For each key, whether it is there."""
    parts: tuple[Description, ...] = ()
    """For a dict, the value of each key."""
    is_sorted: bool = False
    """Whether the keys are in ascending order. Otherwise their order is unknown."""


type Description = Constant | Integer | OneOf | Opaque | Reference | Compound | Rows | Subset

NO_ROWS = Rows(ZERO, ())

_CODES: dict[Constant, int] = {}
_CONSTANTS: dict[int, Constant] = {}


def code_of(constant: Constant) -> int:
    """The number that stands for a constant in terms. Only strings have codes from 0 up, so that an
    unknown string is any such number."""
    if constant not in _CODES:
        require_no_pair(constant.value)  # its code may come to stand for any text
        code = len(_CODES) if type(constant.value) is str else -1 - len(_CODES)
        _CODES[constant] = code
        _CONSTANTS[code] = constant
    return _CODES[constant]


def text_of_code(code: int) -> str:
    """A string with this code. Different codes give different strings."""
    return str(_CONSTANTS[code].value) if code in _CONSTANTS else f"c{code}"


def code_of_text(text: str) -> int:
    """The inverse of `text_of_code`. Any further string gets a code that no example has."""
    if (code := _CODES.get(Constant(text))) is not None:
        return code
    digits = text.removeprefix("c")
    if digits.isdecimal() and len(digits) < 20 and text_of_code(int(digits)) == text:
        return int(digits)
    return _digest(text)


@lru_cache(maxsize=1 << 10)
def _digest(text: str) -> int:
    return 1 << 80 | int.from_bytes(sha256(ascii(text).encode()).digest()[:10])


def is_option(value: object) -> bool:
    """Whether a constant may be one of the options of a `OneOf`."""
    is_nan = type(value) is float and math.isnan(value)  # containers compare it by its identity
    return (type(value) in ATOMS and not is_nan) or isinstance(value, Enum | type)


@cache
def coded(value: Constant | OneOf) -> OneOf:
    """A value with the codes of `code_of`."""
    if isinstance(value, Constant):
        return OneOf(term_of(code_of(value)), ((code_of(value), value),))
    code = value.mapped(lambda option: term_of(code_of(option)), value.code)
    return OneOf(code, with_codes(option for _, option in value.options), value.may_be_text)


def with_codes(options: Iterable[Constant]) -> tuple[tuple[int, Constant], ...]:
    """The `OneOf.options` for these constants, with the codes of `code_of`."""
    return tuple(sorted({code_of(option): option for option in options}.items()))


def integer_of(value: Description) -> Sym | None:
    """The term of an integer; None for any other value."""
    match value:
        case Integer(term):
            return term
        case Constant(number) if type(number) is int:
            return term_of(number)
        case OneOf(may_be_text=False) if all(type(it.value) is int for _, it in value.options):
            return value.mapped(lambda option: term_of(option.value), ZERO)
        case _:
            return None


def with_terms(value: Description, new: Callable[[Sym], Sym]) -> Description:
    """A description with another term in place of each."""
    match value:
        case Integer():
            return Integer(new(value.term))
        case OneOf():
            return OneOf(new(value.code), value.options, value.may_be_text)
        case Compound():
            parts = tuple([with_terms(each, new) for each in value.parts])
            return Compound(value.kind, value.keys, parts, value.is_frozen)
        case Rows():
            forms = tuple([with_terms(each, new) for each in value.forms])
            return Rows(new(value.length), forms, new(value.tag))
        case Subset():
            parts = tuple([with_terms(each, new) for each in value.parts])
            return replace(value, has=tuple(map(new, value.has)), parts=parts)
        case _:
            return value


def within_description(value: Description) -> Iterator[Description]:
    """A description, and all those within it."""
    yield value
    if isinstance(value, Compound | Subset | Rows):
        for part in value.forms if isinstance(value, Rows) else value.parts:
            yield from within_description(part)


def part_at(value: Description, address: Address) -> Description:
    """The part of a description that lies at an address."""
    for place in address:
        assert isinstance(value, Compound | Subset)
        value = value.parts[place]
    return value


def kind_of(value: Description) -> type | None:
    """The class of the values that are described; None if there is not just one."""
    match value:
        case Constant():
            return type(value.value)
        case Integer():
            return int
        case OneOf():
            kinds = {type(it.value) for _, it in value.options} | {*[str] * value.may_be_text}
            return kinds.pop() if len(kinds) == 1 else None
        case Opaque() | Compound() | Subset() if isinstance(value.kind, type):
            return value.kind
        case _:
            return None


def as_one_of(value: Description) -> OneOf | None:
    """A constant or a `OneOf` with the codes of `code_of`; None for any other value."""
    if isinstance(value, OneOf) or (isinstance(value, Constant) and is_option(value.value)):
        return coded(value)
    return None
