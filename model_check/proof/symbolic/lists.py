"""The stand-in for a list, a deque or a tuple, whose length may be unknown.

Every list that rewritten code makes is one of these, since any list may later be extended by a
list of unknown length, and all its aliases must see that.
"""

import operator
from collections import deque
from collections.abc import Iterator, MutableSequence
from typing import Any

from model_check.proof.interpreter.terms import ONE, ZERO, Sym, term_of, weighted_sum
from model_check.proof.symbolic.arithmetic import greater, lesser
from model_check.proof.symbolic.descriptions import AnyOrder, Rows, with_terms
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import POSITION, at, within
from model_check.proof.symbolic.heap import as_rows, copy_described, element_of, items_of
from model_check.proof.symbolic.keys import require_plain_elements
from model_check.proof.symbolic.own_operators import ORDERINGS, require_plain_operators
from model_check.proof.symbolic.sameness import equality
from model_check.proof.symbolic.scalars import Choice, index_term, machine_integer, number
from model_check.proof.symbolic.stand_ins import ListStore, StandIn, define


def sequence(items: list[Any], kind: type = list) -> Any:
    """A list, deque or tuple with these `ListStore.items`. A tuple of known length is real."""
    items = [each for each in items if type(each) is not Rows or each.length is not ZERO]
    if kind is tuple and not any(type(each) in (Rows, AnyOrder) for each in items):
        return tuple(items)
    return SymbolicList(items, kind)


def plain_slice(key: slice) -> slice:
    """A slice in which no `Choice` hides None."""
    parts = key.start, key.stop, key.step
    return slice(*map(none_decided, parts)) if Choice in map(type, parts) else key


def none_decided(value: Any) -> Any:
    """A value for code that is not rewritten, and may test it with ``is None``."""
    return value.decided() if type(value) is Choice else value


def _length(item: object) -> Sym:
    return item.length if type(item) is Rows else ONE


def _reversed(item: object) -> object:
    if type(item) is not Rows:
        return item
    return with_terms(item, lambda term: at(term, item.length - POSITION - 1))


class SymbolicList(ListStore, made_as="list"):
    """A sequence of elements, and of `Rows` of them."""

    __slots__ = ()

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.kind

    @property
    def is_known(self) -> bool:
        """Whether its length is known."""
        return Rows not in map(type, self.items)

    @property
    def length(self) -> Sym:
        """The term of its length."""
        rows = [(each.length, 1) for each in self.items if type(each) is Rows]
        return weighted_sum(len(self.items) - len(rows), rows) if rows else term_of(len(self.items))

    # --- reading ---------------------------------------------------------------------------------

    def __len__(self) -> int:
        return len(self.items) if self.is_known else operator.index(number(self.length))

    def __bool__(self) -> bool:
        return RUN.decide(self.length > 0)

    def __iter__(self) -> Iterator[Any]:
        if self.is_known:
            return self._known_elements()
        length = number(self.length).decided()
        return self.refuse() if length is None else iter([self[each] for each in range(length)])

    def _known_elements(self) -> Iterator[Any]:
        """Its elements, for code that is not rewritten. That may change it between two of them."""
        items = self.items
        for item in items:
            yield item
            if [*map(id, self.items)] != [*map(id, items)]:
                RUN.refuse("a change of a list while a library reads it", "Pass a copy.")

    def __contains__(self, value: object) -> bool:
        return bool(RUN.models.has_element(self, value))

    def __getitem__(self, key: Any) -> Any:
        if type(key) is slice:
            self._require_slices()
            return sequence(self._sliced(plain_slice(key)), self.kind)
        if type(key) is int and self.is_known:
            return real_call(operator.getitem, self.items, key)
        position = self._position(key)
        start = ZERO
        for item in self.items:
            if type(item) is not Rows and position is start:
                return item
            start += _length(item)
        if self.is_known and not all(issubclass(type(it), int | StandIn) for it in self.items):
            return self.items[number(position)]
        return element_of(as_rows(self.items), position)

    def _require_slices(self) -> None:
        if self.kind is deque:
            raise deliberate(TypeError("sequence index must be integer, not 'slice'"))

    def _require_mutable(self) -> None:
        if self.kind is tuple:
            raise deliberate(TypeError("a tuple cannot be changed"))

    def _position(self, key: object) -> Sym:
        """The position that an index names.

        Raises:
            IndexError: if there is none.
        """
        index = index_term(key)
        position = index + self.length if RUN.decide(index < 0) else index
        if not RUN.decide(within(position, self.length)):
            raise deliberate(IndexError(f"{self.kind.__name__} index out of range"))
        return position

    def _bound(self, value: object, otherwise: Sym) -> Sym:
        if value is None:
            return otherwise
        index = index_term(value)
        if RUN.decide(index < 0):
            return greater(index + self.length, ZERO)
        return lesser(self.length, index)

    def _bounds(self, key: slice) -> tuple[Sym, Sym]:
        key = plain_slice(key)
        if _step(key) is not ONE:
            self.refuse()
        start = self._bound(key.start, ZERO)
        if key.stop is None:
            return start, self.length
        return start, greater(self._bound(key.stop, self.length), start)

    def _sliced(self, key: slice) -> list[Any]:
        if self.is_known and not _has_unknown(key):
            return self.items[key]
        if key.start is None and key.stop is None and _step(key) is term_of(-1):
            return [_reversed(each) for each in reversed(self.items)]
        return self._between(*self._bounds(key))

    def _between(self, start: Sym, stop: Sym) -> list[Any]:
        """The items from one position up to another."""
        edges = [ZERO]
        for item in self.items:
            edges.append(edges[-1] + _length(item))
        if start is stop:
            return []
        if start in edges and stop in edges:
            return self.items[edges.index(start) : edges.index(stop)]
        return [as_rows(self.items).part(start, stop - start)]

    def _other(self, other: object) -> list[Any] | None:
        """The items of an operand, if it is of the same kind."""
        is_alike = isinstance(other, self.kind) and (
            type(other) is SymbolicList or not issubclass(type(other), StandIn)
        )
        if is_alike and type(other) is deque and other.maxlen is not None:
            self.refuse()
        return items_of(other) if is_alike else None

    def _addend(self, other: object) -> list[Any] | None:
        items = self._other(other)
        if items is None and type(other) in (SymbolicList, list, tuple, deque):
            raise deliberate(TypeError("only sequences of one class can be concatenated"))
        return items

    def __add__(self, other: object) -> Any:
        items = self._addend(other)
        return NotImplemented if items is None else sequence(self.items + items, self.kind)

    def __radd__(self, other: object) -> Any:
        items = self._addend(other)
        return NotImplemented if items is None else sequence(items + self.items, self.kind)

    def __mul__(self, count: Any) -> Any:
        return sequence(self.items * operator.index(count), self.kind)

    __rmul__ = __mul__

    def _compared(self, name: str, other: object) -> Any:
        items = self._other(other)
        if items is None:
            return NotImplemented
        if type(other) is not SymbolicList:  # Python may have swapped the operands
            require_plain_elements(items)
        theirs = SymbolicList(items, self.kind)
        if self.is_known and theirs.is_known:
            return real_call(getattr(operator, name), self.items, items)
        if name not in ("eq", "ne"):
            self.refuse()
        formula = equality(copy_described(self), copy_described(theirs))
        if formula is None:
            return RUN.models.have_equal_elements(self, theirs) == (name == "eq")
        return RUN.decide(formula) == (name == "eq")

    def copy(self) -> Any:
        """A shallow copy."""
        return sequence(self.items, self.kind)

    def index(self, *arguments: object) -> Any:
        """The position of the first element that equals a value."""
        return RUN.models.position_in(self, *arguments)

    def count(self, value: object, /) -> Any:
        """The number of elements that equal a value."""
        return RUN.models.count_in(self, value)

    # --- changing --------------------------------------------------------------------------------

    def _become(self, items: list[Any]) -> None:
        RUN.require_writable(self).items = sequence(items).items

    def _replace(self, start: Sym, stop: Sym, items: list[Any]) -> None:
        self._become(self._between(ZERO, start) + items + self._between(stop, self.length))

    def __setitem__(self, key: Any, value: Any) -> None:
        self._require_mutable()
        if type(key) is slice:
            self._require_slices()
            old, items = self.length, RUN.models.to_list(value).items
            if self.length is not old:  # Python's versions differ in when they read the bounds
                self.refuse()
            self._replace(*self._bounds(key), items)
        else:
            position = self._position(key)
            if self.is_known:  # such a list keeps its elements apart, and needs a path for each
                position = index_term(operator.index(number(position)))
            self._replace(position, position + 1, [value])

    def __delitem__(self, key: Any) -> None:
        self._require_mutable()
        if type(key) is slice:
            self._require_slices()
            self._replace(*self._bounds(key), [])
        else:
            position = self._position(key)
            self._replace(position, position + 1, [])

    def __iadd__(self, other: object) -> Any:
        if self.kind is tuple:
            return self + other
        require_plain_operators(other)  # Python asks its ``__radd__`` first
        self.extend(other)
        return self

    def __imul__(self, count: Any) -> Any:
        if self.kind is tuple:
            return self * count
        self._become((self * count).items)
        return self

    def append(self, value: object, /) -> None:
        """Add an element at the end."""
        RUN.require_writable(self).items = [*self.items, value]

    def appendleft(self, value: object, /) -> None:
        """Add an element at the beginning."""
        self._become([value, *self.items])

    def extend(self, values: object, /) -> None:
        """Add elements at the end, one by one."""
        if type(values) in (SymbolicList, list, tuple):
            self._become(self.items + items_of(values))
        else:
            RUN.models.extend(self, values)

    def insert(self, index: object, value: object, /) -> None:
        """Add an element before an index."""
        position = self._bound(machine_integer(index), ZERO)
        self._replace(position, position, [value])

    def pop(self, *index: object) -> Any:
        """Remove the element at an index, or the last one, and return it."""
        if len(index) > (self.kind is list):
            raise deliberate(TypeError("pop() got too many arguments"))
        return self._take(machine_integer(index[0]) if index else -1)

    def _take(self, index: object) -> Any:
        value = self[index]
        del self[index]
        return value

    def popleft(self) -> Any:
        """Remove the first element, and return it."""
        return self._take(0)

    def remove(self, value: object, /) -> None:
        """Remove the first element that equals a value."""
        del self[self.index(value)]

    def clear(self) -> None:
        """Remove all elements."""
        self._become([])

    def reverse(self) -> None:
        """Reverse the order of the elements."""
        self._become(self._sliced(slice(None, None, -1)))

    def sort(self, **options: Any) -> None:
        """Sort the elements."""
        RUN.models.sort(self, **options)

    def __getattr__(self, name: str) -> Any:
        if hasattr(self.kind, name):
            self.refuse()
        raise deliberate(AttributeError(f"{self.kind.__name__!r} object has no attribute {name!r}"))

    __hash__ = StandIn.__hash__


def _step(key: slice) -> Sym:
    return ONE if key.step is None else index_term(key.step)


def _has_unknown(key: slice) -> bool:
    return any(issubclass(type(each), StandIn) for each in (key.start, key.stop, key.step))


define(
    SymbolicList,
    (*ORDERINGS, "eq", "ne"),
    lambda name: lambda self, other: self._compared(name, other),
)
MutableSequence.register(SymbolicList)  # so that the patterns of sequences match it
