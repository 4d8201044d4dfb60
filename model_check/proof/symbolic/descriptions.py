"""Descriptions of Python values: immutable trees whose leaves are constants or terms.

`heap` describes the objects of a symbolic run, and builds new objects from a description. In
between, descriptions can be compared, merged and generalised without running any of the user's
code.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import cache, lru_cache
from hashlib import sha256
from typing import Any

from model_check.proof.interpreter.terms import FALSE, TRUE, ZERO, Sym, disjunction, ite, term_of
from model_check.proof.symbolic.formulas import POSITION, at

type Address = tuple[int, ...]
"""The way to a part of a description: the number of a part, of a part of that, and so on."""

ATOMS = frozenset({type(None), bool, int, float, str, bytes, range, type(...)})
"""The types whose values are compared by content."""


@dataclass(frozen=True, slots=True, eq=False)
class Constant:
    """A known value that never changes, or an object that is the same one on every path."""

    value: Any

    @property
    def _key(self) -> object:
        return (type(self.value), self.value) if type(self.value) in ATOMS else id(self.value)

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
    return type(value) in ATOMS or isinstance(value, Enum | type)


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


def merged(condition: Sym, first: Description, second: Description) -> Description | None:
    """``first`` if the condition holds, else ``second``; None if their structures differ."""
    if first == second:
        return first
    match first, second:
        case Compound(), Compound() if (first.kind, first.keys) == (second.kind, second.keys):
            parts = _merged_parts(condition, first.parts, second.parts)
            is_frozen = first.is_frozen or second.is_frozen
            return None if parts is None else Compound(first.kind, first.keys, parts, is_frozen)
        case Rows(), Rows():
            length = ite(condition, first.length, second.length)
            return merged_rows(condition, first, second, length)
        case Subset(), Subset() if (first.kind, first.keys) == (second.kind, second.keys):
            has = tuple(ite(condition, *pair) for pair in zip(first.has, second.has, strict=True))
            parts = _merged_parts(condition, first.parts, second.parts)
            is_sorted = first.is_sorted and second.is_sorted
            return None if parts is None else Subset(first.kind, first.keys, has, parts, is_sorted)
        case _:
            return _merged_leaves(condition, first, second)


def _merged_parts(
    condition: Sym, first: tuple[Description, ...], second: tuple[Description, ...]
) -> tuple[Description, ...] | None:
    if len(first) != len(second):
        return None
    parts = []
    for pair in zip(first, second, strict=True):
        if (part := merged(condition, *pair)) is None:
            return None
        parts.append(part)
    return tuple(parts)


def _merged_leaves(condition: Sym, first: Description, second: Description) -> Description | None:
    one, other = integer_of(first), integer_of(second)
    if one is not None and other is not None:
        return Integer(ite(condition, one, other))
    left, right = as_one_of(first), as_one_of(second)
    if left and right:
        options = with_codes(option for _, option in (*left.options, *right.options))
        may_be_text = left.may_be_text or right.may_be_text
        return OneOf(ite(condition, left.code, right.code), options, may_be_text)
    # A value whose content is not followed may as well be a constant of its type.
    for vague, known in ((first, second), (second, first)):
        if isinstance(vague, Opaque) and isinstance(known, Constant | Integer | Opaque):
            kind = kind_of(known)
            if kind is None or kind in ATOMS:
                return replace(vague, kind=vague.kind if vague.kind is kind else None)
    return None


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


def merged_rows(condition: Sym, first: Rows, second: Rows, length: Sym) -> Rows:
    """Rows with the elements of ``first`` where the condition holds, else those of ``second``."""
    if not first.forms or not second.forms:
        return replace(first if first.forms else second, length=length)
    forms = list(first.forms)
    tag = ZERO
    for when, form in second.cases():
        for number, own in enumerate(forms):
            is_second = ~condition & when
            if (both := merged(~is_second, own, form)) is not None:
                forms[number] = both
                break
        else:
            number = len(forms)
            forms.append(form)
        tag = ite(when, term_of(number), tag)
    return Rows(length, tuple(forms), ite(condition, first.tag, tag))


def concatenated(first: Rows, second: Rows) -> Rows:
    """The elements of one list, and then those of another."""
    if first.length is ZERO or second.length is ZERO:
        return second if first.length is ZERO else first
    moved = second.part(-first.length, second.length)
    return merged_rows(first.length > POSITION, first, moved, first.length + second.length)
