"""Containers with unknown content that are written in plain Python, on top of the stand-ins.

This module is rewritten, as `python_models` is. Each class offers the usual operations of the
container that it stands for, and refuses the others.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from model_check.proof.symbolic import primitives
from model_check.proof.symbolic.python_iterators import called

_NOTHING: Any = object()


class _View(Collection[Any]):
    """A view of a dict. It lacks the operators of sets, which real keys and items have."""

    def __init__(self, mapping: Any, part: str) -> None:
        """``part`` is ``keys``, ``values`` or ``items``."""
        self._mapping = mapping
        self._part = part

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return type(getattr({}, self._part)())

    def __len__(self) -> int:
        return len(self._mapping)

    def __contains__(self, value: object) -> bool:
        if self._part == "items":
            primitives.refuse_view()
        return value in (self._mapping if self._part == "keys" else [*self])

    def __iter__(self) -> Iterator[Any]:
        return self._elements(len(self._mapping), self._pairs())

    def _elements(self, size: int, pairs: Iterable[Any]) -> Iterator[Any]:
        self._require_size(size)
        for key, value in pairs:
            yield key if self._part == "keys" else value if self._part == "values" else (key, value)
            self._require_size(size)

    def _require_size(self, size: int) -> None:
        if len(self._mapping) != size:
            raise RuntimeError("dictionary changed size during iteration")

    def _pairs(self) -> Iterable[Any]:
        raise NotImplementedError

    def _refuse(self, *_: object) -> Any:
        primitives.refuse_view()

    __eq__ = __repr__ = _refuse


class SubsetView(_View):
    """The values or the items of a dict by server, whose order is not known.

    Each iteration takes any key that is left. Its paths can be merged, whereas deciding the whole
    order at once would take a path for each permutation of each subset.
    """

    def _pairs(self) -> Iterator[Any]:
        left = primitives.keys_left(self._mapping)
        if left is None:
            yield from self._mapping.items()
            return
        for _ in range(primitives.most_keys(left)):
            if left:
                key = primitives.take_any(left)
                yield key, self._mapping[key]
                primitives.require_undecided(self._mapping)


class _IndexedView(_View):
    """A view of an `IndexedDict`."""

    def _pairs(self) -> Iterator[Any]:
        first, rows = self._mapping.first, self._mapping._whole()
        places = primitives.positions(len(rows), rows)
        return ((first + it, None if self._part == "keys" else rows[it]) for it in places)

    def __reversed__(self) -> Iterator[Any]:
        first, rows = self._mapping.first, self._mapping._whole()
        last = len(rows) - 1
        places = primitives.positions(len(rows), rows)
        return self._elements(len(rows), ((first + last - it, rows[last - it]) for it in places))


class IndexedDict(Mapping[int, Any]):
    """A dict whose keys are consecutive integers in ascending order, such as a log by index.

    Keys may be added at the end. They may be deleted from the end, or from some key up to the end:
    until that is reached, the deleted keys are a gap.
    """

    def __init__(self, first: int, rows: list[Any]) -> None:
        self.first = first
        self.rows = rows
        self.gap = 0
        self.gap_end = 0

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return dict

    def _whole(self) -> list[Any]:
        if self.gap:
            primitives.refuse_indexed_dict()
        return self.rows

    def __len__(self) -> int:
        return len(self.rows) - self.gap

    def __contains__(self, key: object) -> bool:
        primitives.require_plain_keys(key)
        if not isinstance(key, int):
            return (
                False if key is None or isinstance(key, str) else primitives.refuse_indexed_dict()
            )
        position = key - self.first
        is_deleted = self.gap and self.gap_end - self.gap <= position < self.gap_end
        return 0 <= position < len(self.rows) and not is_deleted

    def __getitem__(self, key: int) -> Any:
        if key not in self:
            raise KeyError(key)
        return self.rows[key - self.first]

    def __setitem__(self, key: int, value: Any) -> None:
        if key in self:
            self._whole()[key - self.first] = value
        elif primitives.are_integers(key) and key == self.first + len(self.rows):
            self._whole().append(value)
        else:
            primitives.refuse_indexed_dict()

    def __delitem__(self, key: int) -> None:
        if key not in self:
            raise KeyError(key)
        position = key - self.first
        if self.gap and position != self.gap_end:
            primitives.refuse_indexed_dict()
        if position == len(self.rows) - 1:
            del self.rows[position - self.gap :]
            self.gap = self.gap_end = 0
        else:
            self.gap += 1
            self.gap_end = position + 1

    def __iter__(self) -> Iterator[int]:
        return iter(_IndexedView(self, "keys"))

    def __reversed__(self) -> Iterator[int]:
        return reversed(_IndexedView(self, "keys"))

    def _refuse(self, *_: object) -> Any:
        primitives.refuse_indexed_dict()

    __eq__ = __repr__ = _refuse

    def items(self) -> Any:
        """The pairs of a key and its value."""
        return _IndexedView(self, "items")

    def keys(self) -> Any:
        """The keys."""
        return _IndexedView(self, "keys")

    def values(self) -> Any:
        """The values."""
        return _IndexedView(self, "values")

    def get(self, key: int, default: Any = None, /) -> Any:
        """The value of a key, if it has one."""
        return default if key not in self else self.rows[key - self.first]

    def pop(self, key: int, default: Any = _NOTHING, /) -> Any:
        """Delete a key, and return its value."""
        if default is not _NOTHING and key not in self:
            return default
        value = self[key]
        del self[key]
        return value

    def clear(self) -> None:
        """Delete all keys."""
        self._whole().clear()

    def copy(self) -> IndexedDict:
        """A shallow copy."""
        return IndexedDict(self.first, [*self._whole()])

    def __getattr__(self, name: str) -> Any:
        called(getattr, {}, name)
        return self._refuse()


class ListedSet(Collection[Any]):
    """A set of unknown values, such as indexes. It lists its members, some perhaps twice."""

    def __init__(self, members: list[Any], kind: type = set) -> None:
        primitives.require_plain_members(members)
        self.members = members
        self.kind = kind

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.kind

    def _distinct(self) -> list[Any]:
        if not primitives.has_known_length(self.members):
            primitives.refuse_listed_set()
        return [it for place, it in enumerate(self.members) if it not in self.members[:place]]

    def __bool__(self) -> bool:
        return bool(self.members)

    def __len__(self) -> int:
        return len(self._distinct())

    def __contains__(self, value: object) -> bool:
        primitives.require_plain_keys(value)
        return value in self.members

    def __iter__(self) -> Iterator[Any]:
        yield from primitives.in_any_order(self._distinct())

    def __or__(self, other: Iterable[Any]) -> ListedSet:
        if not isinstance(other, set | frozenset):
            return NotImplemented
        primitives.require_plain_operators(other)
        return ListedSet(primitives.in_one_order([*self.members, *members_of(other)]), self.kind)

    def __ror__(self, other: Iterable[Any]) -> ListedSet:
        if not isinstance(other, set | frozenset):
            return NotImplemented
        return ListedSet(primitives.in_one_order([*other, *self.members]), type(other))

    def _refuse(self, *_: object) -> Any:
        primitives.refuse_listed_set()

    __eq__ = __le__ = __lt__ = __ge__ = __gt__ = __ior__ = __repr__ = _refuse
    __and__ = __rand__ = __sub__ = __rsub__ = __xor__ = __rxor__ = _refuse

    def __getattr__(self, name: str) -> Any:
        called(getattr, self.kind, name)
        return self._refuse()


def ordered_members_of(values: Any) -> Any:
    """`members_of`, for `min` and `max`. If the members had no total order, theirs would matter."""
    is_listed = primitives.is_of_class(values, ListedSet)
    if is_listed and not all(primitives.is_plainly_ordered(each) for each in values.members):
        primitives.refuse_listed_set()
    return members_of(values)


def members_of(values: Any) -> Any:
    """The values, for an operation to which their order and their repetitions do not matter."""
    return values.members if primitives.is_of_class(values, ListedSet) else values
