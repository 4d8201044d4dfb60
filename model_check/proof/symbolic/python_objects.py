"""The objects of Python's library that a server may keep, written in plain Python.

This module is rewritten, as `python_models` is. `library` says which class each stands for.
"""

from __future__ import annotations

import queue
import random
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from model_check.proof.symbolic import primitives


class Count:
    """`itertools.count`."""

    def __init__(self, start: int = 0, step: int = 1) -> None:
        self.value = start
        self.step = step

    def __getitem__(self, position: int) -> int:
        return self.value + position * self.step

    def __next__(self) -> int:
        self.value += self.step
        return self.value - self.step

    def __iter__(self) -> Iterator[int]:
        while True:
            yield next(self)


class Lock:
    """`threading.Lock` and `RLock`. A step has one thread, so it never waits for another."""

    def acquire(self, *_: object, **__: object) -> bool:
        """Take the lock."""
        return True

    def release(self) -> None:
        """Give it back."""

    def __enter__(self) -> bool:
        return True

    def __exit__(self, *_: object) -> None:
        pass


class Event:
    """`threading.Event`, for which nothing waits."""

    def __init__(self) -> None:
        self.flag = False

    def set(self) -> None:
        """Set the flag."""
        self.flag = True

    def clear(self) -> None:
        """Clear the flag."""
        self.flag = False

    def is_set(self) -> bool:
        """Whether the flag is set."""
        return self.flag

    def wait(self, *_: object, **__: object) -> None:
        """Refuse to wait within a step."""
        primitives.refuse_waiting()


class Queue:
    """`queue.Queue` and `SimpleQueue`, without a limit."""

    def __init__(self) -> None:
        self.queue: list[Any] = []

    def put(self, value: Any, *_: object, **__: object) -> None:
        """Add a value."""
        self.queue.append(value)

    def get(self, *_: object, **__: object) -> Any:
        """Take the oldest value."""
        if not self.queue:
            raise queue.Empty
        return self.queue.pop(0)

    def empty(self) -> bool:
        """Whether it has no value."""
        return not self.queue

    def qsize(self) -> int:
        """The number of its values."""
        return len(self.queue)

    put_nowait = put
    get_nowait = get


class Random:
    """`random.Random`, whatever its seed."""

    def __init__(self, *_: object) -> None:
        pass

    def __getattr__(self, name: str) -> Any:
        return getattr(random, name)


class Suppress:
    """`contextlib.suppress`."""

    def __init__(self, *kinds: type) -> None:
        self.kinds = kinds

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: Any, error: Any, traceback: object) -> bool:
        return error is not None and primitives.is_caught(error, self.kinds)


class SubsetView(Collection[Any]):
    """The values or the items of a dict by server, whose order is not known.

    Each iteration takes any key that is left. Its paths can be merged, whereas deciding the whole
    order at once would take a path for each permutation of each subset.
    """

    def __init__(self, subset: Any, *, has_keys: bool) -> None:
        self.subset = subset
        self.has_keys = has_keys

    def __len__(self) -> int:
        return len(self.subset)

    def __contains__(self, value: object) -> bool:
        return any(each == value for each in self)

    def __iter__(self) -> Iterator[Any]:
        size = len(self.subset)
        for key in self._keys():
            yield (key, self.subset[key]) if self.has_keys else self.subset[key]
            if len(self.subset) != size:
                raise RuntimeError("dictionary changed size during iteration")

    def _keys(self) -> Iterator[Any]:
        left = primitives.keys_left(self.subset)
        if left is None:
            yield from self.subset
            return
        for _ in range(primitives.most_keys(left)):
            if left:
                yield primitives.take_any(left)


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
        elif key == self.first + len(self.rows):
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
        return (key for key, _ in self.items())

    def __eq__(self, other: object) -> bool:
        return primitives.refuse_indexed_dict()

    def items(self) -> Any:
        """The pairs of a key and its value."""
        return [*enumerate(self._whole(), self.first)]

    def keys(self) -> Any:
        """The keys."""
        return range(self.first, self.first + len(self._whole()))

    def values(self) -> Any:
        """The values."""
        return [*self._whole()]

    def get(self, key: int, default: Any = None) -> Any:
        """The value of a key, if it has one."""
        return default if key not in self else self.rows[key - self.first]

    def pop(self, key: int, *default: Any) -> Any:
        """Delete a key, and return its value."""
        if default and key not in self:
            return default[0]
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
        getattr({}, name)
        return primitives.refuse_indexed_dict()
