"""The values of the symbolic interpreter. Each stands for a Python value that depends on unknowns.

The interpreter runs code once for all inputs, so a number is a solver's *term* (`Sym`), such as
``x + 1``, and so is a ``bool``. None is None. The classes here build the other values from terms:

- a dataclass is a `SymObject`, with a value for each field;
- a tuple is a `SymSequence`, whose length may be unknown;
- a set or a dict is a formula that says which keys it has;
- a value whose type depends on the input, such as "None or a number", is a `SymChoice`.

All values are immutable: a list is a `SymReference` to a cell of the interpreter's state
(`machine`). `lifted` turns an ordinary Python value into one of these.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from types import BuiltinFunctionType, FunctionType, ModuleType, UnionType
from typing import Any, NamedTuple, Optional

from model_check.proof.interpreter.binders import substitute
from model_check.proof.interpreter.classes import (
    class_refusal,
    field_names,
    is_plain_enum,
    is_record,
    is_standard,
)
from model_check.proof.interpreter.terms import (
    FALSE,
    SERVERS,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    disjunction,
    domain_of,
    ite,
    maximum,
    term_of,
    variable,
)


class OutsideSubset(Exception):
    """The program uses a construct that the interpreter does not support. The argument names it."""


class PythonRaises(Exception):
    """The interpreted program raises an exception. The argument is its class."""


class StoreCell:
    """The place of a variable, or of the contents of a mutable collection."""

    __slots__ = ()


@dataclass(frozen=True, eq=False, slots=True)
class SymText:
    """A ``str``, by a number that identifies it; see `number_of`."""

    number: Sym


@dataclass(frozen=True, eq=False, slots=True)
class SymObject:
    """An instance of exactly this frozen dataclass or named tuple."""

    kind: type
    fields: Mapping[str, SymValue]


@dataclass(frozen=True, eq=False, slots=True)
class Single:
    """One element of a sequence, which is there if ``when`` holds."""

    when: Sym
    value: SymValue


@dataclass(frozen=True, eq=False, slots=True)
class Stretch:
    """A part of a sequence, of unknown length: ``value`` for each ``key`` that satisfies `guard`.

    For example, ``[2 * k for k in range(n) if p(k)]`` is one stretch with the key k, ``when`` p(k),
    ``value`` 2 * k and ``span`` (0, max(n, 0)).
    """

    key: Sym
    when: Sym
    value: SymValue
    span: tuple[Sym, Sym] | None = None
    """The half-open range ``(low, high)`` of the keys, with ``low <= high``."""
    rank: Sym | None = None
    """The order of the elements, with ties by key; None if keys ascend."""

    @property
    def guard(self) -> Sym:
        """Whether there is an element for ``key``."""
        if self.span is None:
            return self.when
        return self.when & (self.span[0] <= self.key) & (self.key < self.span[1])

    @property
    def is_dense(self) -> bool:
        """Whether its keys are consecutive, so that a position tells the key."""
        return self.span is not None and self.rank is None and self.key not in self.when.free

    def by(self, key: Sym) -> Stretch:
        """The same elements, with another variable as the key."""
        values = {self.key: key}
        rank = None if self.rank is None else substitute(self.rank, values)
        when = substitute(self.when, values)
        value = substituted(self.value, values)
        return Stretch(key, when, value, self.span, rank)

    def opened(self) -> Stretch:
        """The same elements, with a key that occurs nowhere else."""
        return self.by(variable(domain_of(self.key)))


SequencePart = Single | Stretch


@dataclass(frozen=True, eq=False, slots=True)
class SymSequence:
    """A ``tuple`` or a ``range``, or the contents of a ``list``."""

    parts: tuple[SequencePart, ...] = ()
    kind: type = tuple


@dataclass(frozen=True, eq=False, slots=True)
class SymSet:
    """A ``frozenset`` of integers, or the contents of a ``set``."""

    key: Sym
    member: Sym
    kind: type = frozenset

    def has(self, element: Sym) -> Sym:
        """Whether ``element`` is in it."""
        return substitute(self.member, {self.key: element})


@dataclass(frozen=True, eq=False, slots=True)
class SymDict:
    """The contents of a ``dict`` whose keys are integers. Their order is not kept."""

    key: Sym
    member: Sym
    value: SymValue

    def has(self, key: Sym) -> Sym:
        """Whether ``key`` is in it."""
        return substitute(self.member, {self.key: key})

    def at(self, key: Sym) -> SymValue:
        """The value for a key that is in it."""
        return substituted(self.value, {self.key: key})


@dataclass(frozen=True, eq=False, slots=True)
class SymChoice:
    """One of several values of different shapes. Exactly one of the conditions holds."""

    options: tuple[tuple[Sym, SymValue], ...]


@dataclass(frozen=True, eq=False, slots=True)
class SymConstant:
    """An object of the program itself, such as a module, a class or a function."""

    thing: Any


@dataclass(frozen=True, eq=False, slots=True)
class SymReference:
    """A ``list``, ``set`` or ``dict`` that the program has made, and may change."""

    cell: StoreCell


class SymArguments(NamedTuple):
    """The arguments of a call. After a ``*``, their number may be unknown."""

    positional: tuple[SequencePart, ...]
    keywords: Mapping[str, SymValue]


@dataclass(frozen=True, eq=False, slots=True)
class SymCallable:
    """A closure, or a bound method."""

    call: Callable[[SymArguments], SymValue]


@dataclass(frozen=True, eq=False, slots=True)
class SymIterator:
    """A generator, or the like. Its elements are computed when they are first asked for."""

    elements: Callable[[], SymSequence]
    is_used: StoreCell | None
    """None for a view of a mapping, which can be iterated again."""
    viewed: StoreCell | None = None
    """The ``dict`` of which it is a view, if the program may change that."""
    methods: Mapping[str, SymValue] | None = None
    """For a view of a `Mapping` of the program: the special methods that do not iterate."""


@dataclass(frozen=True, eq=False, slots=True)
class SymKeywords:
    """A read-only ``dict`` with constant string keys, such as the ``**keywords`` of a function."""

    values: Mapping[str, SymValue]


@dataclass(frozen=True, eq=False, slots=True)
class SymOpaque:
    """A value that may be passed on, and not inspected; or, if ``is_unset``, not even read."""

    what: str
    is_unset: bool = False
    error: type | None = None
    """Its class, if it is an exception."""


SymValue = (
    Sym
    | SymText
    | SymObject
    | SymSequence
    | SymSet
    | SymDict
    | SymChoice
    | SymConstant
    | SymReference
    | SymCallable
    | SymIterator
    | SymKeywords
    | SymOpaque
    | None
)

UNIONS = (UnionType, type(Optional[int]))  # noqa: UP045 - the class of this form differs
_OF_THE_PROGRAM = (FunctionType, BuiltinFunctionType, partial, *UNIONS)

EMPTY = SymSequence()
UNSET = SymOpaque("a variable that may be unset here, or that was only set in a loop", True)
TEXT = SymOpaque("a text that is formatted")
TEXT_LENGTH = SymFunction("length of a text", domains=("text",))


def number_of(text: str) -> int:
    """The number that identifies a text."""
    # The leading byte keeps texts apart that differ only in leading zero bytes.
    return int.from_bytes(b"\x01" + text.encode("utf-8", "surrogatepass"), "big")


def text_of(number: int) -> str | None:
    """The inverse of `number_of`; None if the number identifies no text."""
    data = abs(number).to_bytes((number.bit_length() + 7) // 8, "big")
    try:
        text = data[1:].decode("utf-8", "surrogatepass")
    except UnicodeDecodeError:
        return None
    return text if number_of(text) == number else None


def text_length(text: SymText) -> Sym:
    """The number of characters of a text."""
    if text.number.op == "number":
        return term_of(len(text_of(text.number.data) or ""))
    if text.number.op == "ite":
        condition, *numbers = text.number.args
        return ite(condition, *(text_length(SymText(each)) for each in numbers))
    return maximum(TEXT_LENGTH(text.number), ZERO)


def tuple_of(values: Iterable[SymValue], kind: type = tuple) -> SymSequence:
    """The sequence of exactly these values."""
    return SymSequence(tuple(Single(TRUE, each) for each in values), kind)


def set_of(member: Callable[[Sym], Sym], kind: type = frozenset) -> SymSet:
    """The set of the integers for which ``member`` holds. These must be finitely many."""
    key = variable(SERVERS)
    return SymSet(key, member(key), kind)


def lifted(thing: object) -> SymValue:
    """The symbolic form of an immutable Python value. Anything else is opaque, and says why."""
    kind: Any = type(thing)
    found: Any = thing
    if thing is None or kind is int or kind is bool:
        return None if thing is None else term_of(found)
    if kind is str:
        return SymText(term_of(number_of(found)))
    if kind is tuple:
        return tuple_of(map(lifted, found))
    if kind is frozenset and all(type(each) is int for each in found):
        return set_of(lambda key: disjunction(map(key.equals, found)))
    if any(kind is each for each in _OF_THE_PROGRAM) or issubclass(kind, type | ModuleType):
        return SymConstant(thing)
    if is_standard(kind):
        advice = "use an int, a tuple, a frozenset of ints or a frozen dataclass"
        return SymOpaque(f"a {kind.__name__} that outlives the call ({advice})")
    if refusal := class_refusal(kind):
        return SymOpaque(refusal)
    if is_record(thing):
        return SymObject(kind, {it: lifted(getattr(thing, it)) for it in field_names(kind)})
    if is_plain_enum(kind):
        return SymConstant(thing)
    return SymOpaque(f"a {kind.__name__} (use a frozen dataclass that has only its fields)")


def lifted_global(thing: object) -> SymValue:
    """As `lifted`, for a global of a module. That may also be a list, a set or a dict, which is
    then read-only. The caller must know that no other code changes it."""
    if type(thing) is list:
        return tuple_of(map(lifted, thing), list)
    if type(thing) is set and isinstance(members := lifted(frozenset(thing)), SymSet):
        return SymSet(members.key, members.member, set)
    return SymConstant(thing) if type(thing) is dict else lifted(thing)


# --- substitution --------------------------------------------------------------------------------


def substituted(value: SymValue, values: Mapping[Sym, Sym]) -> SymValue:
    """A value with terms in place of some variables; the same object if none occurs in it."""
    if free_in(value).isdisjoint(values):
        return value
    match value:
        case Sym():
            return substitute(value, values)
        case SymText():
            return SymText(substitute(value.number, values))
        case SymObject():
            parts = {name: substituted(each, values) for name, each in value.fields.items()}
            return SymObject(value.kind, parts)
        case SymSequence():
            return sequence((_substituted_part(each, values) for each in value.parts), value.kind)
        case SymSet():
            return set_of(lambda key: substitute(value.has(key), values), value.kind)
        case SymDict():
            key = variable(SERVERS)
            inner = {**values, value.key: key}
            return SymDict(key, substitute(value.member, inner), substituted(value.value, inner))
        case _:
            pairs = options_of(value)
            return choice((substitute(it, values), substituted(each, values)) for it, each in pairs)


def _substituted_part(part: SequencePart, values: Mapping[Sym, Sym]) -> SequencePart:
    if isinstance(part, Single):
        return Single(substitute(part.when, values), substituted(part.value, values))
    # Rename the bound key, so that it is neither replaced nor captures a variable.
    if part.key in values or any(part.key in each.free for each in values.values()):
        part = part.opened()
    span = part.span and (substitute(part.span[0], values), substitute(part.span[1], values))
    rank = None if part.rank is None else substitute(part.rank, values)
    when = substitute(part.when, values)
    value = substituted(part.value, values)
    return Stretch(part.key, when, value, span, rank)


def children(value: SymValue | SequencePart) -> Iterator[SymValue | SequencePart]:
    """The values, parts and terms directly within a value; not the variable that it binds."""
    match value:
        case SymText():
            yield value.number
        case SymObject():
            yield from value.fields.values()
        case SymSequence():
            yield from value.parts
        case Single():
            yield from (value.when, value.value)
        case Stretch():
            yield from (value.when, value.value, *(value.span or (None, None)), value.rank)
        case SymSet():
            yield value.member
        case SymDict():
            yield from (value.member, value.value)
        case SymChoice():
            yield from (each for option in value.options for each in option)
        case _:
            pass


def free_in(value: SymValue | SequencePart) -> frozenset[Sym]:
    """The variables that are free in a value."""
    if isinstance(value, Sym):
        return value.free
    free = frozenset[Sym]().union(*map(free_in, children(value)))
    return free - {value.key} if isinstance(value, Stretch | SymSet | SymDict) else free


def is_plain(value: SymValue | SequencePart, *, allows_references: bool = False) -> bool:
    """Whether all terms on which a value depends are within it, so that it can be substituted."""
    if isinstance(value, SymCallable | SymIterator | SymKeywords | SymReference):
        return allows_references and isinstance(value, SymReference)
    return all(is_plain(each, allows_references=allows_references) for each in children(value))


# --- building ------------------------------------------------------------------------------------


def sequence(parts: Iterable[SequencePart], kind: type = tuple) -> SymSequence:
    """The sequence of those parts that may have elements."""
    kept = (each for each in parts if each.when is not FALSE)
    return SymSequence(tuple(each for each in kept if not _is_void(each)), kind)


def _is_void(part: SequencePart) -> bool:
    return isinstance(part, Stretch) and part.span is not None and part.span[0] is part.span[1]


def options_of(value: SymValue) -> tuple[tuple[Sym, SymValue], ...]:
    """The values that ``value`` may be, each with its condition."""
    return value.options if isinstance(value, SymChoice) else ((TRUE, value),)


def choice(options: Iterable[tuple[Sym, SymValue]]) -> SymValue:
    """The first of the values whose condition holds; the last if none does. No value may itself be
    a `SymChoice`."""
    kept = []
    remaining = TRUE
    *others, (_, last) = options
    for condition, value in (*others, (TRUE, last)):
        if (taken := remaining & condition) is not FALSE:
            kept.append((taken, value))
        remaining &= ~condition
    return SymChoice(tuple(kept)) if len(kept) > 1 else kept[0][1]
