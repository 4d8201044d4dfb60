"""The objects of Python's library that a server may keep, written in plain Python.

This module is rewritten, as `python_models` is. `library` says which class each stands for.
"""

import contextlib
import functools
import itertools
import logging
import queue
import random
import threading
from collections.abc import Iterator
from typing import Any

from model_check.proof.symbolic import primitives
from model_check.proof.symbolic.objects import Model
from model_check.proof.symbolic.python_iterators import called


class Count(Model, real=itertools.count):
    """`itertools.count`, of integers."""

    def __init__(self, start: int = 0, step: int = 1) -> None:
        if not primitives.are_integers(start, step):
            primitives.refuse_arguments("count")
        self._value = start
        self._step = step

    def __next__(self) -> int:
        self._value += self._step
        return self._value - self._step

    def __iter__(self) -> Iterator[int]:
        while True:
            yield next(self)


class Lock(Model, real=threading.Lock):
    """`threading.Lock`. A step has one thread, so nobody else can release it."""

    def __init__(self) -> None:
        self._holds = 0

    def acquire(self, blocking: bool = True) -> bool:
        """Take the lock."""
        if not self._is_free():
            return primitives.refuse_waiting() if blocking else False
        self._holds += 1
        return True

    def release(self) -> None:
        """Give it back."""
        if not self._holds:
            raise RuntimeError("release unlocked lock")
        self._holds -= 1

    def locked(self) -> bool:
        """Whether it is taken."""
        return self._holds > 0

    def _is_free(self) -> bool:
        return not self._holds

    # Together these two change nothing, so they are allowed where a server may only be read.
    # `Snapshot.only_read` refuses one without the other.

    def __enter__(self) -> bool:
        if not self._is_free():
            primitives.refuse_waiting()
        primitives.set_unchecked(self, "_holds", self._holds + 1)
        return True

    def __exit__(self, *_: object) -> None:
        if not self._holds:
            raise RuntimeError("release unlocked lock")
        primitives.set_unchecked(self, "_holds", self._holds - 1)


class RLock(Lock, real=type(threading.RLock())):
    """`threading.RLock`."""

    def _is_free(self) -> bool:
        return True


class Event(Model, real=threading.Event):
    """`threading.Event`."""

    def __init__(self) -> None:
        self._flag = False

    def set(self) -> None:
        """Set the flag."""
        self._flag = True

    def clear(self) -> None:
        """Clear the flag."""
        self._flag = False

    def is_set(self) -> bool:
        """Whether the flag is set."""
        return self._flag

    def wait(self, timeout: object = None) -> bool:
        """Return at once, since the flag is set."""
        return self._flag or primitives.refuse_waiting()


class SimpleQueue(Model, real=queue.SimpleQueue):
    """`queue.SimpleQueue`."""

    def __init__(self) -> None:
        self._values: list[Any] = []

    def put(self, item: Any, block: bool = True, timeout: object = None) -> None:
        """Add a value."""
        self._values.append(item)

    def put_nowait(self, item: Any) -> None:
        """Add a value."""
        self._values.append(item)

    def get(self, block: bool = True) -> Any:
        """Take the oldest value."""
        return primitives.refuse_waiting() if block and not self._values else self.get_nowait()

    def get_nowait(self) -> Any:
        """Take the oldest value, if there is one."""
        if not self._values:
            raise queue.Empty
        return self._values.pop(0)

    def empty(self) -> bool:
        """Whether it has no value."""
        return not self._values

    def qsize(self) -> int:
        """The number of its values."""
        return len(self._values)


class Queue(SimpleQueue, real=queue.Queue):
    """`queue.Queue`, without a limit."""


class LoggerAdapter(Model, real=logging.LoggerAdapter):
    """`logging.LoggerAdapter`."""

    def __init__(self, logger: Any, extra: Any = None) -> None:
        self.logger = logger
        self.extra = extra

    def __getattr__(self, name: str) -> Any:
        if name not in ("debug", "info", "warning", "error", "exception", "critical"):
            return super().__getattr__(name)
        return functools.partial(_log, self, name)


def _log(adapter: LoggerAdapter, name: str, /, *arguments: Any, **keywords: Any) -> None:
    called(getattr(adapter.logger, name), *arguments, **keywords | {"extra": adapter.extra})


class Random(Model, real=random.Random):
    """`random.Random`, whatever its seed."""

    def __init__(self, seed: object = None, /) -> None:
        called(random.seed, seed)

    def __getattr__(self, name: str) -> Any:
        is_drawing = name in random.__all__ and hasattr(random.Random, name)
        return getattr(random, name) if is_drawing else super().__getattr__(name)


class SystemRandom(Random, real=random.SystemRandom):
    """`random.SystemRandom`."""

    def __init__(self, seed: object = None, /) -> None:
        pass


class Suppress(Model, real=contextlib.suppress):
    """`contextlib.suppress`."""

    def __init__(self, *kinds: type) -> None:
        self._exceptions = kinds

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: Any, error: Any, traceback: object) -> bool:
        if isinstance(error, BaseExceptionGroup):
            primitives.refuse_arguments("suppress")
        return error is not None and primitives.is_caught(error, self._exceptions)
