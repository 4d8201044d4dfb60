"""The models of locks, queues, loggers and streams."""

import contextlib
import logging
import queue
import sys
import threading
import traceback
from typing import Any

from tests.proof.symbolic.drawn import as_constructor, for_each
from tests.proof.symbolic.programs.records import attempt

LOGGER = logging.getLogger(__name__)
LOGGER.setLevel(logging.INFO)
SHARED = threading.RLock()


@for_each(threading.Lock, threading.RLock)
def locks(kind: Any, xs: list[int]) -> object:
    lock = kind()
    found = [attempt(lock.release) if it % 2 else lock.acquire(blocking=False) for it in xs]
    with SHARED, SHARED, kind() as value:
        return found, lock.locked(), value, isinstance(lock, threading.Lock)


def event(xs: list[int]) -> object:
    own = threading.Event()
    for each in xs:
        own.set() if each % 2 else own.clear()
    return own.is_set() and own.wait(), type(own)


@for_each(queue.Queue, queue.SimpleQueue)
def queues(kind: Any, xs: list[int]) -> object:
    own = kind()
    found = [attempt(own.get_nowait) if it % 2 else own.put_nowait(it) for it in xs]
    own.put(9)
    return found, own.qsize(), own.get(), own.empty(), attempt(own.get, False), type(own)


def suppression(xs: list[int], i: int) -> object:
    with contextlib.suppress(IndexError):
        return 1 // xs[i]
    return None


@for_each(logging, LOGGER)
def logging_calls(logger: Any, i: int) -> object:
    """A record has a field ``name`` already, which is an error only if the level is enabled."""
    extra = {"name" if i % 2 else "server": i}
    names = "debug", "info", "warning", "error", "critical", "exception"
    calls = [getattr(logger, name) for name in names]
    found = [attempt(lambda it=it: it("%r", i, extra=extra)) for it in calls]
    return found, attempt(lambda: logger.log(10 * i, "text", extra=extra))


def loggers(i: int, s: str) -> object:
    child = logging.getLogger(__name__).getChild("child")
    adapter = logging.LoggerAdapter(child, {"name" if i % 2 else s: i})
    child.warn(s)
    return (
        child.isEnabledFor(10 * i),
        attempt(lambda: adapter.debug(s)),
        attempt(lambda: adapter.error(s)),
    )


@as_constructor
def configuration(i: int, s: str) -> object:
    logger = LOGGER.getChild("configured")
    logger.setLevel(10 * abs(i))
    logging.basicConfig(level=logging.WARNING)
    return attempt(logger.setLevel, s), attempt(lambda: logger.error(s, extra={"name": i}))


def printing(x: Any, s: str) -> object:
    print(x, end=s, file=sys.stderr)
    return sys.stdout.write(s), attempt(sys.stderr.write, x)


def flushing() -> object:
    return sys.stdout.flush(), sys.stderr.flush()


def tracebacks(i: int) -> object:
    try:
        return 1 // (i % 2)
    except ZeroDivisionError:
        return traceback.print_exc(), traceback.format_exc()
