"""Converts two kinds of values to the form in which the symbolic run can generalise them.

- A dict whose keys have been 1, 2, 3, ... in all random runs is a log. It becomes an `IndexedDict`.
- A first state may have a literal such as ``"[0, null]"`` where later states have JSON. It becomes
  JSON too, so that these states have one shape.

Each conversion keeps the value as the code sees it, whether or not the guess was right.
"""

import json
from collections import defaultdict
from collections.abc import Hashable, Iterable
from contextlib import suppress
from dataclasses import replace

from model_check.proof.adapter.forms import labels_of
from model_check.proof.symbolic.descriptions import (
    Address,
    Compound,
    Constant,
    Description,
    Reference,
    within_description,
)
from model_check.proof.symbolic.encodings import JSON
from model_check.proof.symbolic.heap import Encoding, copy_described
from model_check.proof.symbolic.objects import indexed_dict


def _is_indexed(keys: tuple[Hashable, ...], first: int) -> bool:
    return all(type(key) is int for key in keys) and keys == (*range(first, first + len(keys)),)


class Conversions:
    """The fields of a server that are converted."""

    def __init__(self, states: Iterable[Description], size: int) -> None:
        """``states`` are those of the random runs, in a cluster of this size."""
        self._encoded: set[str] = set()
        self._keys: dict[str, set[tuple[Hashable, ...]]] = defaultdict(set)
        for state in states:
            self._learn("", state)
        self._first_keys = {
            name: first
            for name, seen in self._keys.items()
            for first in (0, 1)
            if max(map(len, seen)) > size + 1 and all(_is_indexed(each, first) for each in seen)
        }

    def _learn(self, name: str, value: Description) -> None:
        if not isinstance(value, Compound):
            return
        if value.kind is JSON:
            self._encoded.add(name)
        elif value.kind is dict:
            self._keys[name].add(value.keys)
        for key, label, part in zip(value.keys, labels_of(value), value.parts, strict=False):
            if type(key) is not int:
                self._learn(name + label, part)

    def converted(self, state: Description) -> Description:
        """A server's state, with its fields converted."""
        if not (self._encoded or self._first_keys):
            return state
        shared = {it.address for it in within_description(state) if isinstance(it, Reference)}
        return self._converted("", state, (), shared)

    def _converted(
        self, name: str, value: Description, address: Address, shared: set[Address]
    ) -> Description:
        if isinstance(value, Constant) and type(value.value) is str and name in self._encoded:
            with suppress(ValueError):
                if json.dumps(content := json.loads(value.value)) == value.value:
                    return Compound(JSON, (), (copy_described(content),))
        if not isinstance(value, Compound) or isinstance(value.kind, Encoding):
            return value
        first = self._first_keys.get(name)
        if value.kind is dict and first is not None and _is_indexed(value.keys, first):
            # The values get other addresses, so nothing may refer to them.
            is_shared = any(each[: len(address)] == address != each for each in shared)
            if not (is_shared or value.is_frozen):
                parts = Constant(first), Compound(list, (), value.parts), Constant(0), Constant(0)
                return Compound(indexed_dict(), ("first", "rows", "gap", "gap_end"), parts)
            return value
        labelled = enumerate(zip(labels_of(value), value.parts, strict=True))
        converted = (
            self._converted(name + label, part, (*address, place), shared)
            for place, (label, part) in labelled
        )
        return replace(value, parts=tuple(converted))
