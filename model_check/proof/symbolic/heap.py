"""Describes the objects of a symbolic run, and builds new objects from descriptions.

Every path begins with objects that are built anew, so nothing that a path changes needs undoing.
An object that is met twice is described once, and referred to by its address: aliases are kept.
"""

import logging
import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import Enum
from functools import lru_cache, partial, reduce
from types import FunctionType, ModuleType
from typing import Any

from model_check.proof.interpreter.terms import ONE, Sym
from model_check.proof.symbolic.assembly import assembled, blank, fill
from model_check.proof.symbolic.descriptions import (
    ATOMS,
    NO_ROWS,
    Address,
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Opaque,
    Reference,
    Rows,
    Subset,
    with_terms,
)
from model_check.proof.symbolic.domains import COLLECTIONS
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import at
from model_check.proof.symbolic.merging import concatenated
from model_check.proof.symbolic.objects import (
    Attribute,
    ExactKeys,
    contents,
    has_identity,
    is_callable_kind,
    is_value_kind,
    objects_being_made,
    once_per_class,
    parts_of_error,
)
from model_check.proof.symbolic.opaques import domain_of
from model_check.proof.symbolic.reflexivity import require_reflexive
from model_check.proof.symbolic.scalars import choice, decided, number
from model_check.proof.symbolic.stand_ins import (
    ListStore,
    StandIn,
    Store,
    SubsetStore,
    Unknown,
    UnknownStore,
)

_UNCHANGING = (Enum, type, ModuleType, logging.Logger, re.Pattern)
_DEEPEST = 60
_COMMON = frozenset({type(None), bool, int, str})
_PLAIN_KEYS = frozenset({int, str, Attribute})
_common_constant = lru_cache(maxsize=1 << 12, typed=True)(Constant)
"""Equal constants that are one object are compared faster."""


@dataclass(frozen=True, slots=True)
class Encoding:
    """The kind of a `Compound` that stands for the encoded form of its only part."""

    name: str
    kind: type
    """`str` or `bytes`."""
    options: tuple[tuple[str, Any], ...] = ()
    """The keywords of the encoder that change its text."""

    def is_ascii(self, value: Compound) -> bool:
        """Whether the encoded form in a description of this kind has only ASCII characters."""
        if self.name in ("str.encode", "bytes.decode"):
            return domain_of(value.parts[0]).is_ascii
        if self.name == "json":
            return ("ensure_ascii", False) not in self.options
        is_number = isinstance(value.parts[0], Integer)
        return self.name in ("base64", "hex") or (self.name == "repr" and is_number)


class Describer:
    """Describes values that may share objects."""

    def __init__(
        self,
        known: dict[int, Address] | None = None,
        owners: dict[int, object] | None = None,
        *,
        is_copy: bool = False,
    ) -> None:
        """``known`` has the addresses of objects by their ids, and ``owners`` has such objects by
        the id of their ``__dict__``. The description of a copy has no references."""
        self._known = dict(known or {})
        self._is_copy = is_copy
        self._owners = dict(owners or {})
        self.mutable: list[Any] = []
        """The mutable objects that it has met."""
        self.unchanging: list[Any] = []
        """The value objects."""

    def describe(self, thing: Any, address: Address = ()) -> Description:
        """The description of a value that lies at an address."""
        kind = type(thing)
        if kind in _COMMON:
            return _common_constant(thing)
        if _has_only_constants(kind) and id(thing) not in self._known:  # as a NaN may be
            return Constant(thing)
        if kind is Rows:
            return thing  # type: ignore[no-any-return]
        if issubclass(kind, StandIn) and not issubclass(kind, Store):
            return thing.description()  # type: ignore[no-any-return]
        if id(thing) in self._known:
            return Reference(self._known[id(thing)])
        if issubclass(kind, BaseException) and _is_plain_error(thing):
            return Constant(thing)
        if issubclass(kind, SubsetStore) and thing.real is not None:
            self.mutable.append(thing)  # a change may go through either
            return self.describe(thing.real, address)
        if id(thing) in RUN.shared and not self._is_looked_into(thing):
            return Constant(thing)
        return self.describe_parts(thing, address)

    def _is_looked_into(self, shared: object) -> bool:
        """Whether a shared object is described by its parts, as equal objects of a server are."""
        parts = None if callable(shared) else contents(shared)
        return parts is not None and (self._is_copy or is_value_kind(parts.kind))

    def describe_parts(self, thing: Any, address: Address) -> Description:
        """The description of an object by its parts, even if it is known."""
        if len(address) > _DEEPEST:
            RUN.refuse("objects that are nested without end", "Keep the log in a flat list.")
        if issubclass(type(thing), SubsetStore):
            return self._of_subset(thing, address)
        if issubclass(type(thing), UnknownStore):
            self._met(thing, UnknownStore, address)
            is_frozen = id(thing) in RUN.frozen and not self._is_copy
            state: Unknown = thing.state
            return replace(state.opaque, is_frozen=is_frozen)
        found = contents(thing)
        if found is None:
            RUN.refuse(
                f"a {type(thing).__qualname__} that outlives a step, or an iteration of a loop",
                "Keep only numbers, strings, containers and objects of your own classes. Let the "
                "adapter replace files, sockets and threads by plain objects.",
            )
        require_reflexive(found)
        self._met(thing, found.kind, address)
        keys = found.keys
        if found.kind in (set, frozenset):
            keys = tuple(sorted(map(_as_key, keys), key=repr))
        if not _PLAIN_KEYS.issuperset(map(type, keys)):
            keys = ExactKeys(map(_as_key, keys))
        is_frozen = id(thing) in RUN.frozen and not self._is_copy
        parts = self._of_all(found.values, address)
        is_noted = has_identity(found.kind) and not self._is_copy  # its parts are built before it
        if is_noted and self._known.setdefault(id(thing), address) != address:
            RUN.refuse("a function that is kept, and that refers to itself", "Use a method.")
        return Compound(found.kind, keys, parts, is_frozen)

    def _met(self, thing: object, kind: Any, address: Address) -> None:
        if not self._is_copy:
            self._require_own_attributes(thing)
        if is_value_kind(kind):
            self.unchanging.append(thing)
        else:
            self.mutable.append(thing)
            if not self._is_copy:
                self._known.setdefault(id(thing), address)

    def _require_own_attributes(self, thing: object) -> None:
        """Refuse the ``__dict__`` of an object as a part of another. It would be built twice."""
        kind = type(thing)
        if kind is dict or (kind.__dictoffset__ and kind not in (FunctionType, partial)):
            own = thing if kind is dict else object.__getattribute__(thing, "__dict__")
            owner = self._owners.setdefault(id(own), thing)
            if owner is not thing or (id(own) in RUN.shared and id(thing) not in RUN.shared):
                RUN.refuse("the `__dict__` of an object that is kept", "Keep a copy of it.")

    def _of_all(self, values: Iterable[Any], address: Address) -> tuple[Description, ...]:
        return tuple([self.describe(it, (*address, place)) for place, it in enumerate(values)])

    def _of_subset(self, thing: SubsetStore, address: Address) -> Description:
        self._met(thing, thing.kind, address)
        if thing.real is not None:
            return Compound(SubsetStore, (), self._of_all([thing.real], address))
        parts = self._of_all(thing.stored.values(), address)
        return Subset(thing.kind, (*thing.has,), (*thing.has.values(),), parts, thing.is_sorted)


@once_per_class
def _has_only_constants(kind: type) -> bool:
    return kind in ATOMS or issubclass(kind, _UNCHANGING)


def _is_plain_error(error: BaseException) -> bool:
    """Whether an exception holds nothing that varies, but for its text."""
    return all(type(each) is Unknown or is_constant(each) for each in parts_of_error(error))


def _as_key(key: Any) -> Any:
    """A key of a dict or a member of a set, as a constant."""
    if type(key) in _PLAIN_KEYS:
        return key
    if is_value_kind(type(key)) and is_constant(key):
        described(key)  # for its refusals, since another key with these parts may take its place
    if id(key) in RUN.shared:
        return key
    key = decided(key)
    if not is_constant(key):
        RUN.refuse(
            f"a {type(key).__qualname__} as a key of a dict or a member of a set",
            "Name servers by numbers or strings.",
        )
    return key


def is_constant(thing: object) -> bool:
    """Whether a value has no unknowns, and can never change."""
    if type(thing) in ATOMS or issubclass(type(thing), Enum | type):
        return True
    found = None if isinstance(thing, StandIn | FunctionType) else contents(thing)
    if found is None or not is_value_kind(found.kind):
        return False
    return all(map(is_constant, (*found.keys, *found.values)))


def described(thing: object) -> Description:
    """The description of a value."""
    return Describer().describe(thing)


def copy_described(thing: object) -> Description:
    """The description of a deep copy of a value, in which nothing is met twice."""
    return Describer(is_copy=True).describe(thing)


class Builder:
    """Builds values that may share objects."""

    def __init__(self, known: dict[Address, Any] | None = None, *, freezes: bool = False) -> None:
        """``known`` has objects by their addresses."""
        self.known = dict(known or {})
        self._freezes = freezes

    def build(self, value: Description, address: Address = ()) -> Any:
        """A new value with this description."""
        match value:
            case Constant():
                return value.value
            case Integer():
                return number(value.term)
            case Compound():
                return self._compound(value, address)
            case OneOf():
                return choice(value)
            case Opaque() if value.kind in COLLECTIONS:
                thing = self.known[address] = Store.classes["unknown"](None)
                self.refill(thing, value, address)
                return thing
            case Opaque():
                self.known[address] = Unknown.described_by(value)
                return self.known[address]
            case Reference():
                return self.known[value.address]
            case Subset():
                thing = self.known[address] = Store.classes["subset"](value.kind)
                self.refill(thing, value, address)
                return thing
            case _:
                return value

    def _compound(self, value: Compound, address: Address) -> Any:
        if isinstance(value.kind, Encoding):
            return Store.classes["encoded"](value.kind, value.parts[0])
        if is_value_kind(value.kind):
            thing = assembled(value.kind, value.keys, self._all(value.parts, address))
            if has_identity(value.kind):
                self.known[address] = thing
            return thing
        thing = self.known[address] = blank(value.kind)
        self.refill(thing, value, address)
        return thing

    def _all(self, parts: tuple[Description, ...], address: Address) -> list[Any]:
        return [self.build(part, (*address, place)) for place, part in enumerate(parts)]

    def refill(self, thing: Any, value: Description, address: Address) -> None:
        """Give a mutable object the parts of a description."""
        assert isinstance(value, Compound | Subset | Opaque)
        values = [] if isinstance(value, Opaque) else self._all(value.parts, address)
        if isinstance(value, Opaque):
            thing.state = Unknown.described_by(replace(value, is_frozen=False))
        elif isinstance(value, Subset):
            thing.has = dict(zip(value.keys, value.has, strict=True))
            thing.stored = dict(zip(value.keys, values, strict=False))
            thing.is_sorted = value.is_sorted
            thing.real = None
        elif value.kind is SubsetStore:
            (thing.real,) = values
        else:
            fill(thing, value.kind, value.keys, values)
        if self._freezes or (not isinstance(value, Subset) and value.is_frozen):
            RUN.frozen[id(thing)] = thing


def built(value: Description) -> Any:
    """A new value with this description."""
    return Builder().build(value)


def built_as_input(value: Description) -> Any:
    """A new value with this description, whose objects become the `Execution.inputs`."""
    builder = Builder()
    RUN.inputs = builder.known
    return builder.build(value)


def as_row(element: object) -> Rows:
    """One element of a list as `Rows`. It is frozen, since the rows would miss a change of it."""
    describer = Describer(is_copy=True)
    form = describer.describe(element)
    RUN.frozen.update((id(each), each) for each in describer.mutable)
    if describer.unchanging and not objects_being_made().isdisjoint(map(id, describer.unchanging)):
        RUN.refuse("a frozen object that its constructor puts into a list", "Add it afterwards.")
    if not fits_in_rows(form):
        RUN.refuse(
            "a list of unknown length, or a function, within the elements of another list",
            "Keep only numbers and strings in an entry, and send one batch to a server in a step.",
        )
    return Rows(ONE, (form,))


def fits_in_rows(value: Description) -> bool:
    """Whether a value can be a form of `Rows`, whose elements are built anew on each read."""
    if isinstance(value, Compound):
        return not is_callable_kind(value.kind) and all(map(fits_in_rows, value.parts))
    return not isinstance(value, Rows | Subset | Reference)


def as_rows(items: Iterable[Any]) -> Rows:
    """The `ListStore.items` of a list, as one `Rows`."""
    return reduce(concatenated, (it if type(it) is Rows else as_row(it) for it in items), NO_ROWS)


def element_of(rows: Rows, position: Sym) -> Any:
    """The element at a position, with a path for each form that it may have."""
    cases = [(at(when, position), form) for when, form in rows.cases()]
    form = cases[0 if len(cases) == 1 else RUN.choose([when for when, _ in cases])][1]
    return Builder(freezes=True).build(with_terms(form, lambda term: at(term, position)))


def items_of(sequence: Any) -> list[Any]:
    """The `ListStore.items` of a list, a tuple or a stand-in for one."""
    return sequence.items if isinstance(sequence, ListStore) else list(sequence)
