"""The objects of Python's library that a server may keep, written in plain Python.

This module is rewritten, as `python_models` is. `library` says which class each stands for.
"""

import queue
import random
from collections.abc import Iterator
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
