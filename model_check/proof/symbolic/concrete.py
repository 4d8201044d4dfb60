"""Makes ordinary Python values from a description and an example.

With these, a path of the symbolic run is replayed by the code as it was written. An example says
nothing of the data that the run does not follow, so `Choices` supplies that.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from model_check.proof.interpreter.terms import Sym
from model_check.proof.symbolic import encodings
from model_check.proof.symbolic.assembly import assembled, blank, fill
from model_check.proof.symbolic.counterparts import counterpart_of
from model_check.proof.symbolic.descriptions import (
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
    text_of_code,
)
from model_check.proof.symbolic.domains import COLLECTIONS
from model_check.proof.symbolic.example import Example, within_limit
from model_check.proof.symbolic.heap import Encoding
from model_check.proof.symbolic.matching import matches
from model_check.proof.symbolic.objects import indexed_dict, is_value_kind


class Choices:
    """The values that an example leaves open. These are the plainest ones."""

    def text(self, code: int) -> str:
        """The string with a code. Different codes give different strings."""
        return text_of_code(code)

    def opaque(self, value: Opaque, address: Address) -> Any:
        """A value for data whose content is not followed."""
        if value.example:
            return ConcreteValues(Example()).make(value.example)
        if value.kind in COLLECTIONS:
            return defaultdict(value.default) if value.kind is defaultdict else value.kind()
        return value.values.usual_samples()[-1] if value.values.is_typed else 0

    def ordered(self, keys: list[Any]) -> list[Any]:
        """The keys of a container whose order is not followed."""
        return keys


class ConcreteValues:
    """The values that descriptions have in one example. Use a new one for each description that
    has references."""

    def __init__(self, example: Example, choices: Choices | None = None) -> None:
        self._example = example
        self._choices = choices or Choices()
        self._value: Callable[[Sym], int] = example.value
        """The value of a term; within `Rows`, for the element that is being made."""
        self._objects: dict[Address, Any] = {}

    def make(self, value: Description, address: Address = ()) -> Any:
        """A plain value with this description.

        Raises:
            TooLarge: if it has a very long list.
        """
        match value:
            case Constant():
                return value.value
            case Integer():
                return self._value(value.term)
            case OneOf():
                return self._option(value)
            case Opaque():
                self._objects[address] = self._choices.opaque(value, address)
                return self._objects[address]
            case Reference():
                return self._objects[value.address]
            case Subset():
                self._objects[address] = self._subset(value, address)
                return self._objects[address]
            case _:
                assert isinstance(value, Compound)
                return self._compound(value, address)

    def matches(self, value: Description, real: Any) -> bool:
        """Whether a plain value has this description."""
        return matches(value, real, self._example)

    def _option(self, value: OneOf) -> Any:
        code = self._value(value.code)
        if code in (options := dict(value.options)):
            return options[code].value
        return self._choices.text(abs(code)) if value.may_be_text else value.options[-1][1].value

    def _subset(self, value: Subset, address: Address) -> Any:
        places = {value.keys[place]: place for place, it in enumerate(value.has) if self._value(it)}
        keys: list[Any] = [*places]
        keys = sorted(keys) if value.is_sorted else self._choices.ordered(keys)
        if value.parts:
            return {it: self.make(value.parts[places[it]], (*address, places[it])) for it in keys}
        return value.kind(keys)

    def _compound(self, value: Compound, address: Address) -> Any:
        if isinstance(value.kind, Encoding):
            return encodings.encoder(value.kind)(self.make(value.parts[0], (*address, 0)))
        if value.kind is indexed_dict():
            first, rows, *_ = self._parts(value, address)
            self._objects[address] = dict(enumerate(rows, first))
            return self._objects[address]
        if counterpart := counterpart_of(value.kind):
            self._objects[address] = counterpart.make(*self._parts(value, address))
            return self._objects[address]
        if is_value_kind(value.kind):
            parts = [*self._parts(value, address)]
            self._objects[address] = assembled(value.kind, value.keys, parts)
            return self._objects[address]
        thing = self._objects[address] = blank(value.kind, is_plain=True)
        fill(thing, value.kind, value.keys, [*self._parts(value, address)])
        return thing

    def _parts(self, value: Compound, address: Address) -> Iterator[Any]:
        """The parts of an object, and each element of its rows."""
        for place, part in enumerate(value.parts):
            if isinstance(part, Rows):
                yield from self._elements(part, (*address, place))
            elif isinstance(part, Compound) and part.kind is AnyOrder:
                yield from self._choices.ordered([*self._parts(part, (*address, place))])
            else:
                yield self.make(part, (*address, place))

    def _elements(self, rows: Rows, address: Address) -> list[Any]:
        positions = within_limit(range(self._example.value(rows.length)))
        elements = []
        for position in positions:
            self._value = partial(self._value_at, positions, position)
            tag = self._value(rows.tag)
            elements.append(
                self.make(rows.forms[tag if 0 <= tag < len(rows.forms) else 0], address)
            )
        self._value = self._example.value
        return elements

    def _value_at(self, positions: range, position: int, term: Sym) -> int:
        return self._example.column(term, positions)[position]
