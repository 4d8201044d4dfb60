"""Makes ordinary Python values from a description and a solver's example, and compares the two.

With these, a path of the symbolic run is replayed by the code as it was written.
"""

import base64
import json
import pickle
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from model_check.proof.interpreter.terms import term_of
from model_check.proof.symbolic import encodings
from model_check.proof.symbolic.descriptions import (
    ATOMS,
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
    text_of_code,
    with_terms,
    within_description,
)
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import at
from model_check.proof.symbolic.heap import Encoding
from model_check.proof.symbolic.objects import (
    assembled,
    blank,
    contents,
    fill,
    indexed_dict,
    is_value_kind,
)
from model_check.proof.symbolic.solver import LONGEST_RANGE, Example, TooLarge

_DECODERS: dict[Encoding, Callable[[Any], Any]] = {
    encodings.JSON: json.loads,
    encodings.PICKLE: pickle.loads,
    encodings.BASE64: base64.b64decode,
    encodings.HEX: bytes.fromhex,
    encodings.BYTES: bytes.decode,
    encodings.TEXT: lambda text: text.encode("latin-1"),
}


class ConcreteValues:
    """The values that descriptions have in one example. Use a new one for each description that
    has references."""

    def __init__(self, example: Example) -> None:
        self._example = example
        self._objects: dict[Address, Any] = {}

    def _parts(self, value: Compound, address: Address) -> Iterator[tuple[Description, Address]]:
        """The parts of an object with their addresses, and each element of its rows."""
        for place, part in enumerate(value.parts):
            if not isinstance(part, Rows):
                yield part, (*address, place)
                continue
            length = self._example.value(part.length)
            if length > LONGEST_RANGE:
                raise TooLarge
            for position in map(term_of, range(length)):
                forms = (form for when, form in part.cases() if self._holds(at(when, position)))
                form = next(forms, part.forms[0])
                yield with_terms(form, partial(at, position=position)), (*address, place)

    def _holds(self, formula: Any) -> bool:
        return bool(self._example.value(formula))

    def _option(self, value: OneOf) -> Any:
        code = self._example.value(value.code)
        if code in (options := dict(value.options)):
            return options[code].value
        return text_of_code(abs(code)) if value.may_be_text else value.options[-1][1].value

    def make(self, value: Description, address: Address = ()) -> Any:
        """A plain value with this description.

        Raises:
            TooLarge: if it has a very long list.
        """
        match value:
            case Constant():
                return value.value
            case Integer():
                return self._example.value(value.term)
            case OneOf():
                return self._option(value)
            case Opaque():
                own = self.make(value.example, address) if value.example else (value.kind or int)()
                self._objects[address] = own
                return own
            case Reference():
                return self._objects[value.address]
            case Subset():
                self._objects[address] = self._subset(value)
                return self._objects[address]
            case _:
                assert isinstance(value, Compound)
                return self._compound(value, address)

    def _subset(self, value: Subset) -> Any:
        places = [place for place, has in enumerate(value.has) if self._holds(has)]
        if value.parts:
            return {value.keys[place]: self.make(value.parts[place]) for place in places}
        keys: list[Any] = [value.keys[place] for place in places]
        return value.kind(sorted(keys) if value.is_sorted else keys)

    def _compound(self, value: Compound, address: Address) -> Any:
        if isinstance(value.kind, Encoding):
            return encodings.ENCODERS[value.kind](self.make(value.parts[0], (*address, 0)))
        if value.kind is indexed_dict():
            first, rows, *_ = (self.make(*each) for each in self._parts(value, address))
            self._objects[address] = dict(enumerate(rows, first))
            return self._objects[address]
        if is_value_kind(value.kind):
            parts = [self.make(*each) for each in self._parts(value, address)]
            return assembled(value.kind, value.keys, parts)
        thing = self._objects[address] = blank(value.kind, is_plain=True)
        fill(thing, value.kind, value.keys, [self.make(*it) for it in self._parts(value, address)])
        return thing

    def matches(self, value: Description, real: Any, address: Address = ()) -> bool:
        """Whether a plain value has this description."""
        match value:
            case Opaque():
                return True
            case Reference():
                return self._objects.get(value.address, real) is real
            case Compound():
                return self._matches_compound(value, real, address)
            case Subset():
                return type(real) is value.kind and self._has_same_members(value, real)
            case _:
                own = self.make(value)
                return own is real or (type(own) is type(real) in ATOMS and own == real)

    def _has_same_members(self, value: Subset, real: Any) -> bool:
        own = self._subset(value)
        is_alike = len(own) == len(real) and {*own} == {*real}
        return is_alike and (value.kind is not dict or own == real)

    def _matches_compound(self, value: Compound, real: Any, address: Address) -> bool:
        kind = value.kind
        if isinstance(kind, Encoding):
            return type(real) is kind.kind and self._matches_encoded(value, real)
        if kind is indexed_dict():
            self._objects[address] = real
            first, rows, *_ = value.parts
            keys = [*range(self.make(first), self.make(first) + len(real))]
            return keys == [*real] and self.matches(rows, [*real.values()], (*address, 1))
        is_model = getattr(kind, "__module__", None) == RUN.models.Count.__module__
        if is_model or callable(real):  # the plain run has its own counterparts of these
            return True
        self._objects[address] = real
        found = contents(real)
        if found is None or found.kind is not kind:
            return False
        if kind in (set, frozenset):
            return {*found.keys} == {*value.keys}
        parts = list(self._parts(value, address))
        if found.keys != value.keys or len(parts) != len(found.values):
            return False
        pairs = zip(parts, found.values, strict=True)
        return all(self.matches(part, own, place) for (part, place), own in pairs)

    def _matches_encoded(self, value: Compound, real: Any) -> bool:
        (content,) = value.parts
        if value.kind is not encodings.REPR:
            return ConcreteValues(self._example).matches(content, _DECODERS[value.kind](real))
        # The text of a value is not known if its content is not, or the order of its members.
        return any(map(_has_unknown_text, within_description(content))) or self.make(value) == real


def _has_unknown_text(value: Description) -> bool:
    is_set = isinstance(value, Compound) and value.kind in (set, frozenset)
    return is_set or isinstance(value, Opaque | Subset)
