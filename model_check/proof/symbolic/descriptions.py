"""Descriptions of Python values: immutable trees whose leaves are constants or terms.

`heap` describes the objects of a symbolic run, and builds new objects from a description. In
between, descriptions can be compared, merged and generalised without running any of the user's
code.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, field, is_dataclass, replace
from enum import Enum
from functools import cache, lru_cache, partial, reduce
from hashlib import sha256
from itertools import islice
from operator import or_
from typing import Any

from model_check.proof.interpreter.terms import (
    FALSE,
    TRUE,
    ZERO,
    Sym,
    disjunction,
    ite,
    linear,
    term_of,
)
from model_check.proof.symbolic.domains import (
    ANY_TEXT,
    ANYTHING,
    COLLECTIONS,
    COUNTS,
    HASH,
    LARGEST_COUNT,
    NOTHING,
    NUMBERS,
    PLAIN,
    SCALARS,
    TEXTS,
    AnyObject,
    Domain,
    domain_of_constant,
    domain_of_kind,
    has_special_methods,
    magnitude,
)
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
        if type(self.value) is float:  # 0.0 equals -0.0, and NaN does not equal itself
            return float, self.value.hex()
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
_MOST_COMPARED = 16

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
    # A value whose content is not followed may as well be any other of its class.
    if not all(isinstance(each, Constant | Integer | Opaque) for each in (first, second)):
        return None
    if not (isinstance(first, Opaque) or isinstance(second, Opaque)):
        return None
    both = joined(opaque_of(first), opaque_of(second))
    if {kind_of(first), kind_of(second)}.isdisjoint(COLLECTIONS):
        own = (domain_of(it).kinds for it in (first, second) if isinstance(it, Opaque))
        is_data = all(type(it.value) in ATOMS for it in (first, second) if type(it) is Constant)
        is_alike = both.values.kinds <= NUMBERS or both.values.kinds in own
        return both if is_alike and is_data else None
    return both if both.kind and type(first) is type(second) else None


def opaque(values: Domain, origin: tuple[str, int] | None = None) -> Opaque:
    """The description of any value of a domain."""
    return Opaque(values.kind, origin=origin, values=values)


def joined(first: Opaque, second: Opaque) -> Opaque:
    """A description of the values of both."""
    if first.kind is not second.kind or first.kind not in COLLECTIONS:
        return opaque(domain_of(first) | domain_of(second), first.origin or second.origin)
    return replace(
        first,
        values=first.values | second.values,
        keys=first.keys | second.keys,
        default=first.default if first.default is second.default else None,
        is_frozen=first.is_frozen or second.is_frozen,
    )


def has_classes(value: Opaque, real: Any) -> bool:
    """Whether a real value has the described class; and so have the first elements within it."""
    if value.kind not in COLLECTIONS:
        return value.values.has_class_of(real)
    if type(real) is not value.kind:
        return False
    keys, values = (real, real.values()) if isinstance(real, dict) else ((), real)
    pairs = (value.keys, keys), (value.values, values)
    return all(own.has_class_of(it) for own, parts in pairs for it in islice(parts, _MOST_COMPARED))


def widened(value: Opaque) -> Opaque:
    """A description that further steps are likely to keep: it has one of a few bounds, and a
    container may have any text."""
    values, keys = value.values.widened(), value.keys.widened()
    if value.kind in COLLECTIONS:
        values, keys = (replace(it, is_ascii=it.kinds.isdisjoint(TEXTS)) for it in (values, keys))
    return replace(value, values=values, keys=keys)


def opaque_of(value: Description) -> Opaque:
    """The description of a value whose content is no longer followed."""
    if isinstance(value, Opaque):
        return value
    if not (isinstance(value, Compound | Subset) and value.kind in COLLECTIONS):
        return opaque(domain_of(value))
    if not issubclass(value.kind, dict):
        has_keys = isinstance(value, Subset) or value.kind in (set, frozenset)
        parts = map(_of_key, value.keys) if has_keys else map(_of_elements, value.parts)
        return Opaque(value.kind, values=reduce(or_, parts, NOTHING))
    items = dict(zip(value.keys, value.parts, strict=True))
    factory = items.pop(("default_factory",), None) if value.kind is defaultdict else None
    return Opaque(
        value.kind,
        values=reduce(or_, map(domain_of, items.values()), NOTHING),
        keys=reduce(or_, map(_of_key, items), NOTHING),
        default=factory and _made_by(factory),
    )


def _of_key(key: object) -> Domain:
    if type(key) is tuple:
        return PLAIN if all(_of_key(each) != ANYTHING for each in key) else ANYTHING
    return domain_of_constant(key)


def _of_elements(part: Description) -> Domain:
    if isinstance(part, Rows):
        return reduce(or_, map(domain_of, part.forms), NOTHING)
    if isinstance(part, Compound) and part.kind is AnyOrder:
        return reduce(or_, map(domain_of, part.parts), NOTHING)
    return domain_of(part)


def _made_by(factory: Description) -> type | None:
    """The class of scalars that is the factory of a `defaultdict`, perhaps within a `partial`."""
    match factory:
        case Compound(parts=(_, Compound(parts=(inner,)), _)) if factory.kind is partial:
            return _made_by(inner)
        case Constant(kind) if any(kind is each for each in (int, float, str, bytes, bool)):
            return kind  # type: ignore[no-any-return]
        case _:
            return None


def domain_of(value: Description) -> Domain:
    """A domain that has each value with this description."""
    match value:
        case Constant():
            return domain_of_constant(value.value)
        case Integer():
            return domain_of_term(value.term)
        case OneOf():
            options = (domain_of(option) for _, option in value.options)
            return reduce(or_, options, ANY_TEXT if value.may_be_text else NOTHING)
        case Opaque() if value.kind not in COLLECTIONS:
            return value.values
        case Compound() if getattr(value.kind, "kind", None) in TEXTS:  # an encoding
            return Domain(frozenset({value.kind.kind}), is_ascii=value.kind.is_ascii(value))
        case _:
            return PLAIN if _is_plain(value) else ANYTHING


def domain_of_term(term: Sym) -> Domain:
    """The domain of an integer whose unknowns are terms, indexes and counts."""
    constant, factors = linear(term)
    total = magnitude(sum(map(abs, factors.values()))) * LARGEST_COUNT
    return replace(COUNTS, bound=total + magnitude(constant))


def _is_plain(value: Description) -> bool:
    if isinstance(value, Opaque):
        inner = [value.values, value.keys]
    elif isinstance(value, Rows):
        inner = [*map(domain_of, value.forms)]
    elif isinstance(value, Compound | Subset) and _is_plain_kind(value.kind):
        is_built_in = value.kind in COLLECTIONS
        inner = [*map(domain_of, value.parts), *map(_of_key, value.keys if is_built_in else ())]
    else:
        return False
    return all(each.kinds.isdisjoint((AnyObject, HASH)) for each in inner)


def _is_plain_kind(kind: object) -> bool:
    if kind in COLLECTIONS or kind is AnyOrder:
        return True
    if not isinstance(kind, type) or "<locals>" in kind.__qualname__:
        return False
    return (is_dataclass(kind) or hasattr(kind, "_fields")) and not has_special_methods(kind)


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
