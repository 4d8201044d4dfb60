"""Converts between the objects of `python_objects` and the real ones that they stand for.

A plain run has only real objects. Each model's attributes are given here by their order.
"""

import contextlib
import itertools
import logging
import queue
import random
import re
import threading
from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple


class Counterpart(NamedTuple):
    """The real class of a model."""

    kinds: tuple[type, ...]
    make: Callable[..., Any]
    """A real object, from the attributes of the model."""
    attributes: Callable[[Any], tuple[Any, ...]]
    """The inverse."""


def _of_count(count: Any) -> tuple[int, ...]:
    start, step, *_ = *map(int, re.findall(r"-?\d+", repr(count))), 1
    return start, step


def _held(kind: Callable[[], Any], holds: int) -> Any:
    lock = kind()
    for _ in range(holds):
        lock.acquire(blocking=False)
    return lock


def _holds(lock: Any) -> tuple[int]:
    return (lock._recursion_count() if hasattr(lock, "_recursion_count") else int(lock.locked()),)


def _event(is_set: bool) -> threading.Event:
    event = threading.Event()
    if is_set:
        event.set()
    return event


def _filled(kind: Callable[[], Any], values: list[Any]) -> Any:
    own = kind()
    for value in values:
        own.put(value)
    return own


def _waiting(own: Any) -> tuple[list[Any]]:
    values = [own.get() for _ in range(own.qsize())]
    for value in values:
        own.put(value)
    return (values,)


_COUNTERPARTS = {
    "Count": Counterpart((itertools.count,), itertools.count, _of_count),
    "Lock": Counterpart((threading.Lock,), partial(_held, threading.Lock), _holds),
    "RLock": Counterpart((type(threading.RLock()),), partial(_held, threading.RLock), _holds),
    "Event": Counterpart((threading.Event,), _event, lambda it: (it.is_set(),)),
    "Queue": Counterpart((queue.Queue,), partial(_filled, queue.Queue), _waiting),
    "SimpleQueue": Counterpart((queue.SimpleQueue,), partial(_filled, queue.SimpleQueue), _waiting),
    "Random": Counterpart((random.Random,), random.Random, lambda _: ()),
    "SystemRandom": Counterpart((random.SystemRandom,), random.SystemRandom, lambda _: ()),
    "LoggerAdapter": Counterpart(
        (logging.LoggerAdapter,), logging.LoggerAdapter, lambda it: (it.logger, it.extra)
    ),
    "Suppress": Counterpart(
        (contextlib.suppress,), lambda it: contextlib.suppress(*it), lambda it: (it._exceptions,)
    ),
}


def counterpart_of(kind: object) -> Counterpart | None:
    """The counterpart of a class of `python_objects`; None for any other kind."""
    if isinstance(kind, type) and kind.__module__ == f"{__package__}.python_objects":
        return _COUNTERPARTS[kind.__name__]
    return None
