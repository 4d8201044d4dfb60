"""Compares a plain value with a description. It is the inverse of `concrete`.

The structure must agree as it is. What is left are `Equations`: the value that each term must have.
If the terms are unknowns, as in a shape, the equations give their values.
"""

import base64
import json
import math
import pickle
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from types import FunctionType
from typing import Any, TypeGuard

from model_check.proof.interpreter.terms import ZERO, Sym, SymFunction, term_of, weighted_sum
from model_check.proof.symbolic import encodings
from model_check.proof.symbolic.counterparts import counterpart_of
from model_check.proof.symbolic.descriptions import (
    ATOMS,
    Address,
    AnyOrder,
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Opaque,
    Reference,
    Rows,
    Subset,
    code_of_text,
    within_description,
)
from model_check.proof.symbolic.example import Example, Table
from model_check.proof.symbolic.formulas import at
from model_check.proof.symbolic.heap import Encoding
from model_check.proof.symbolic.objects import (
    Closure,
    Contents,
    contents,
    indexed_dict,
    is_value_kind,
)
from model_check.proof.symbolic.opaques import has_classes
from model_check.proof.symbolic.orders import are_unordered

_DECODERS: dict[Encoding, Callable[[Any], Any]] = {
    encodings.JSON: json.loads,
    encodings.PICKLE: pickle.loads,
    encodings.BASE64: base64.b64decode,
    encodings.HEX: bytes.fromhex,
    encodings.BYTES: bytes.decode,
    encodings.TEXT: lambda text: text.encode("latin-1"),
}


class Mismatch(Exception):
    """A value does not have the structure of a description."""


@dataclass(slots=True)
class Equations:
    """The values that terms must have."""

    scalars: list[tuple[Sym, int]] = field(default_factory=list)
    columns: list[tuple[Sym, int, dict[int, int]]] = field(default_factory=list)
    """Terms over `POSITION`, each with the length of its list, and its values at some positions."""
    opaque: list[tuple[Address, Any]] = field(default_factory=list)
    """The values whose content is not followed."""

    def broken(self, example: Example) -> Iterator[Sym]:
        """Those that do not hold in an example, as formulas; of a column, only the first."""
        for term, value in self.scalars:
            if example.value(term) != value:
                yield equation(term, value)
        for term, length, values in self.columns:
            own = example.column(term, range(length))
            wrong = (position for position, value in values.items() if own[position] != value)
            if (position := next(wrong, None)) is not None:
                yield equation(at(term, term_of(position)), values[position])

    def tables(self) -> dict[SymFunction, Table]:
        """The values of the terms that are unknowns. A column is 0 where an element lacks it."""
        found: dict[SymFunction, Table] = {
            term.data: {(): value} for term, value in self.scalars if term.op == "apply"
        }
        for term, length, values in self.columns:
            if term.op == "apply":
                found[term.data] = {(each,): values.get(each, 0) for each in range(length)}
        return found


def equation(term: Sym, value: int) -> Sym:
    """The formula that a number or a truth value has this value."""
    return term.equals(bool(value) if term.is_bool else value)


def equations(
    pairs: Sequence[tuple[Description, Any]], example: Example | None = None
) -> Equations:
    """The equations under which each plain value has its description. A list of several `Rows` is
    divided as in the ``example``. Without one, only the number of all rows is compared.

    Raises:
        Mismatch: if no values of the unknowns would do.
    """
    found = Equations()
    for description, real in pairs:
        _Matcher(found, example).match(description, real, ())
    return found


def read(pairs: Sequence[tuple[Description, Any]]) -> Equations:
    """All equations for descriptions whose lists each have at most one `Rows`, such as shapes.

    Raises:
        Mismatch: if no values of the unknowns would do.
    """
    equations(pairs)  # most mismatches show before a long list is read
    return equations(pairs, Example())


def matches(description: Description, real: Any, example: Example) -> bool:
    """Whether a plain value has a description, in an example."""
    try:
        return next(equations([(description, real)], example).broken(example), None) is None
    except Mismatch:
        return False


def _require(holds: object) -> None:
    if not holds:
        raise Mismatch


class _Matcher:
    """Compares one value, whose parts may refer to each other."""

    def __init__(self, found: Equations, example: Example | None, *, is_copy: bool = False) -> None:
        """In a copy, it does not matter which objects are the same one."""
        self._found = found
        self._example = example
        self._is_copy = is_copy
        self._objects: dict[Address, Any] = {}
        self._mutable: set[int] = set()

    def match(self, value: Description, real: Any, address: Address) -> None:
        """Compare the part at an address."""
        match value:
            case Integer():
                _require(type(real) is int)
                self._found.scalars.append((value.term, real))
            case OneOf():
                self._found.scalars.append((value.code, _code(value, real)))
            case Constant():
                _require(_is_same(value.value, real))
            case Compound():
                self._compound(value, real, address)
            case Opaque():
                _require(has_classes(value, real))
                self._objects[address] = real
                self._found.opaque.append((address, real))
            case Reference():
                _require(self._objects.get(value.address) is real)
            case _:
                assert isinstance(value, Subset)
                self._subset(value, real, address)

    def _meet(self, value: Compound | Subset, real: Any, address: Address) -> None:
        """Note an object. One that may change must not be in two places that count as two."""
        self._objects[address] = real
        is_frozen = isinstance(value, Compound) and value.is_frozen
        if not (self._is_copy or is_frozen or is_value_kind(value.kind)):
            _require(id(real) not in self._mutable)
            self._mutable.add(id(real))

    def _subset(self, value: Subset, real: Any, address: Address) -> None:
        _require(type(real) is value.kind)
        members = {*map(Constant, real)}
        keys = [*map(Constant, value.keys)]
        _require(len(members) == len(real) and members <= {*keys})
        _require(not value.is_sorted or value.kind in (set, frozenset) or [*real] == sorted(real))
        self._meet(value, real, address)
        self._found.scalars += zip(value.has, (key in members for key in keys), strict=True)
        for place, (key, part) in enumerate(zip(value.keys, value.parts, strict=False)):
            if key in real:
                self.match(part, real[key], (*address, place))

    def _compound(self, value: Compound, real: Any, address: Address) -> None:
        if isinstance(value.kind, Encoding):
            _require(type(real) is value.kind.kind)
            inner = _Matcher(self._found, self._example, is_copy=True)
            return inner.match(value.parts[0], _decoded(value, real), (*address, 0))
        self._meet(value, real, address)
        if value.kind is indexed_dict():
            return self._indexed_dict(value, real, address)
        found = _contents(value, real)
        if value.kind in (set, frozenset):
            return _require({*found.keys} == {*value.keys})
        if found.keys != value.keys and isinstance(real, dict) and are_unordered(value.keys):
            _require({*found.keys} == {*value.keys})
            items = dict(zip(found.keys, found.values, strict=True))
            return self._parts(value.parts, [items[key] for key in value.keys], address)
        _require(found.keys == value.keys)
        return self._parts(value.parts, found.values, address)

    def _indexed_dict(self, value: Compound, real: Any, address: Address) -> None:
        _require(type(real) is dict)
        parts = dict(zip(value.keys, value.parts, strict=True))
        if real:
            first = next(iter(real))
            _require(type(first) is int and [*real] == [*range(first, first + len(real))])
            self.match(parts["first"], first, (*address, 0))
        self.match(parts["gap"], 0, (*address, 2))
        self.match(parts["rows"], [*real.values()], (*address, 1))

    def _parts(self, parts: Sequence[Description], values: Sequence[Any], address: Address) -> None:
        lengths = [each.length for each in parts if isinstance(each, Rows)]
        in_groups = sum(len(each.parts) - 1 for each in parts if _is_group(each))
        in_rows = len(values) - len(parts) - in_groups + len(lengths)
        _require(in_rows >= 0 if lengths else in_rows == 0)
        counts = [in_rows]
        if lengths:
            self._found.scalars.append((weighted_sum(0, ((it, 1) for it in lengths)), in_rows))
        if len(lengths) > 1:
            counts = [self._example.value(each) for each in lengths] if self._example else []
            if not counts or sum(counts) != in_rows:
                return
        start = 0
        for place, part in enumerate(parts):
            if isinstance(part, Rows):
                count = counts.pop(0)
                self._rows(part, values[start : start + count], (*address, place))
                start += count
            elif _is_group(part):
                end = start + len(part.parts)
                self._parts(
                    part.parts, self._sorted_like(part, values[start:end]), (*address, place)
                )
                start = end
            else:
                self.match(part, values[start], (*address, place))
                start += 1

    def _sorted_like(self, group: Compound, values: Sequence[Any]) -> Sequence[Any]:
        """Some elements in the order of an `AnyOrder`: that with the fewest broken equations."""

        def misfit(part: Description, value: Any) -> float:
            found = Equations()
            try:
                _Matcher(found, self._example, is_copy=True).match(
                    _without_references(part), value, ()
                )
            except Mismatch:
                return math.inf
            return len([*found.broken(self._example)]) if self._example else 0

        costs = [[misfit(part, value) for value in values] for part in group.parts]
        return [values[place] for place in _cheapest_assignment(costs)]

    def _rows(self, rows: Rows, elements: Sequence[Any], address: Address) -> None:
        if self._example is None:
            return
        if len(rows.forms) == 1 and isinstance(number := rows.forms[0], Integer):
            _require({*map(type, elements)} <= {int})
            self._found.columns.append((number.term, len(elements), dict(enumerate(elements))))
            return
        leaves = (each for each in within_description(rows) if isinstance(each, Integer | OneOf))
        terms = [it.term if isinstance(it, Integer) else it.code for it in leaves]
        columns: dict[Sym, dict[int, int]] = {term: {} for term in (*terms, rows.tag)}
        positions = range(len(elements))
        tags = self._example.column(rows.tag, positions)
        for position, element in enumerate(elements):
            tag, found = self._element(rows.forms, tags[position], element, address)
            for term, value in (*found.scalars, *[(rows.tag, tag)] * (rows.tag is not ZERO)):
                _require(columns[term].setdefault(position, value) == value)
            self._found.opaque += found.opaque[: 0 if position else None]
        self._found.columns += ((term, len(elements), own) for term, own in columns.items())

    def _element(
        self, forms: Sequence[Description], likely: int, element: Any, address: Address
    ) -> tuple[int, Equations]:
        """The number of the form that an element has, and its equations."""
        for number in sorted(range(len(forms)), key=likely.__ne__) if likely else range(len(forms)):
            found = Equations()
            try:
                _Matcher(found, None, is_copy=True).match(forms[number], element, address)
            except Mismatch:
                continue
            return number, found
        raise Mismatch


def _is_group(part: Description) -> TypeGuard[Compound]:
    return isinstance(part, Compound) and part.kind is AnyOrder


def _without_references(value: Description) -> Description:
    if isinstance(value, Compound):
        return replace(value, parts=tuple(map(_without_references, value.parts)))
    return Opaque(None) if isinstance(value, Reference) else value


def _cheapest_assignment(costs: list[list[float]]) -> tuple[int, ...]:
    """A different column for each row, with the least sum of costs."""
    best: dict[frozenset[int], tuple[float, tuple[int, ...]]] = {frozenset(): (0, ())}
    for row in costs:
        earlier, best = best, {}
        for used, (total, columns) in earlier.items():
            for column, cost in enumerate(row):
                if column not in used and cost < math.inf:
                    new = total + cost, (*columns, column)
                    best[used | {column}] = min(new, best.get(used | {column}, new))
    _require(best)
    return min(best.values())[1]


def _code(value: OneOf, real: Any) -> int:
    for code, option in value.options:
        if _is_same(option.value, real):
            return code
    _require(value.may_be_text and type(real) is str)
    return code_of_text(real)


def _is_same(constant: Any, real: Any) -> bool:
    if constant is real or type(constant) is not type(real):
        return constant is real
    return isinstance(real, BaseException) or (type(real) in ATOMS and constant == real)


def _contents(value: Compound, real: Any) -> Contents:
    """The parts of an object of the described kind."""
    if isinstance(value.kind, Closure):
        return _of_closure(value.kind, real)
    if counterpart := counterpart_of(value.kind):
        _require(type(real) in counterpart.kinds)
        return Contents(value.kind, value.keys, counterpart.attributes(real))
    found = contents(real)
    if found is None or found.kind is not value.kind:
        raise Mismatch
    return found


def _of_closure(kind: Closure, real: Any) -> Contents:
    """Each body of a rewritten function has its own copy of the functions within it."""
    _require(type(real) is FunctionType)
    own, other = kind.code, real.__code__
    _require((own.co_name, own.co_firstlineno) == (other.co_name, other.co_firstlineno))
    cells = dict(zip(other.co_freevars, real.__closure__ or (), strict=True))
    _require(cells.keys() >= {*own.co_freevars})
    values = real.__defaults__, real.__kwdefaults__, *map(cells.get, own.co_freevars)
    return Contents(kind, (), values)


def _decoded(value: Compound, real: Any) -> Any:
    try:
        if value.kind is not encodings.REPR:
            return _DECODERS[replace(value.kind, options=())](real)
        kinds = (getattr(each, "kind", None) for each in within_description(value))
        names = {each.__name__: each for each in (*kinds, deque) if isinstance(each, type)}
        return eval(real, names)  # noqa: S307 - the user's code has made it, in this process
    except Exception as error:
        raise Mismatch from error
