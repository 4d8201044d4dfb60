"""The stand-in for a list some of whose elements have come from a set, in any order.

It can be extended, counted, sorted and looped over. An operation on positions is refused.
"""

from collections.abc import Callable
from typing import Any

from model_check.proof.symbolic.descriptions import AnyOrder
from model_check.proof.symbolic.errors import real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.lists import SymbolicList, sequence
from model_check.proof.symbolic.orders import (
    flattened,
    is_unordered,
    members_in_any_order,
    refuse_order,
)
from model_check.proof.symbolic.own_operators import ORDERINGS, require_plain_operators
from model_check.proof.symbolic.stand_ins import ListStore, StandIn, define

_WHOLE = slice(None)


class UnorderedList(ListStore, made_as="unordered"):
    """A list, a deque or a tuple with an `AnyOrder` among its `parts`."""

    __slots__ = ()

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.kind

    items = property(refuse_order)
    refuse = refuse_order

    def __bool__(self) -> bool:
        return True

    def __contains__(self, value: object) -> bool:
        return bool(RUN.models.has_element(self, value))

    def _become(self, parts: list[Any]) -> None:
        if self.kind is tuple:
            refuse_order()
        RUN.require_writable(self).parts = parts

    def _parts_of(self, other: Any) -> list[Any]:
        if other.__class__ is not self.kind:
            refuse_order()
        parts: list[Any] = RUN.models.to_list(other).parts
        return parts

    def __add__(self, other: object) -> Any:
        return sequence(self.parts + self._parts_of(other), self.kind)

    def __radd__(self, other: object) -> Any:
        return sequence(self._parts_of(other) + self.parts, self.kind)

    def __iadd__(self, other: object) -> Any:
        if self.kind is tuple:
            return self + other
        require_plain_operators(other)  # Python asks its ``__radd__`` first
        self._extend(other)
        return self

    def __getitem__(self, key: object) -> Any:
        return self._copy() if self._is_whole(key) else refuse_order()

    def __setitem__(self, key: object, values: object) -> None:
        self._become(RUN.models.to_list(values).parts if self._is_whole(key) else refuse_order())

    def __delitem__(self, key: object) -> None:
        self[key] = ()

    def _is_whole(self, key: object) -> bool:
        return self.kind is list and type(key) is slice and key == _WHOLE

    def _copy(self) -> Any:
        return sequence(self.parts, self.kind)

    def _extend(self, values: object, /) -> None:
        if isinstance(values, ListStore):
            self._become(self.parts + values.parts)
        else:  # a generator may read the list, as far as it is extended
            RUN.models.extend(self, values)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        real_call(getattr, self.kind(), name)
        return _METHODS[name].__get__(self) if name in _METHODS else refuse_order()

    __hash__ = StandIn.__hash__


_METHODS: dict[str, Callable[..., Any]] = {
    "append": lambda self, value, /: self._become([*self.parts, value]),
    "clear": lambda self: self._become([]),
    "copy": UnorderedList._copy,
    "count": lambda self, value, /: RUN.models.count_in(self, value),
    "extend": UnorderedList._extend,
    "sort": lambda self, **options: RUN.models.sort(self, **options),
}
define(
    UnorderedList,
    (*ORDERINGS, "eq", "ne", "iter", "len", "reversed", "mul", "rmul", "imul"),
    lambda _: refuse_order,
)


def in_one_order(values: Any) -> Any:
    """A list, for an operation to which the order of its elements does not matter."""
    return (
        sequence(flattened(values.parts), values.kind) if type(values) is UnorderedList else values
    )


def unordered_parts(values: Any) -> list[Any] | None:
    """The `ListStore.parts` for the elements of a value whose order is not known; else None."""
    if type(values) is UnorderedList:
        return values.parts
    return [members_in_any_order(values)] if is_unordered(values) else None


def each_part(values: UnorderedList, run: Callable[[Any], Any]) -> Any:
    """Run a loop over each `AnyOrder`, and over a list of each other part, until one ends it."""
    parts = values.parts
    for part in parts:
        if (signal := run(part if type(part) is AnyOrder else SymbolicList([part]))) is not None:
            return signal
        if values.parts is not parts:
            RUN.refuse("a change of a list within a loop over it", "Loop over a copy.")
    return None
