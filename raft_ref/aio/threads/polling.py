"""Simulates `select`, ``poll``, ``epoll`` and `selectors` for a Raft with threads.

Its sockets exist only in memory (`sockets`), so the real calls know nothing of them. These
replacements ask each socket whether it is ready, and otherwise suspend the thread in virtual time.

A pipe is a real one, which only threads of the same server use, so that a write can wake a reader.
"""

import errno
import os
import select
import selectors
from itertools import compress
from typing import Any, Self

from raft_ref.aio.files import Files
from raft_ref.aio.loop import current
from raft_ref.aio.network.streams import Listener
from raft_ref.aio.sandbox.patching import replace_in_servers, wrap
from raft_ref.aio.threads.scheduler import notify, scheduler
from raft_ref.aio.threads.socket_ends import End

_READ = 1
_WRITE = 4
_INVALID = 32
"""The events of both ``poll`` and ``epoll``."""
_real = {"poll": getattr(select, "poll", None)}


def install() -> None:
    """Replace the functions."""
    replace_in_servers(select, "select", _select)
    replace_in_servers(select, "poll", _Poll)
    replace_in_servers(select, "epoll", _Epoll)
    if not hasattr(select, "epoll"):
        vars(selectors)["DefaultSelector"] = selectors.PollSelector
    for name, virtual in ("pipe", _pipe), ("pipe2", _pipe), ("read", _read), ("write", _write):
        wrap(os, name, virtual)


def _descriptor(file: Any) -> int:
    descriptor = file if isinstance(file, int) else int(file.fileno())
    if descriptor < 0:
        raise ValueError(f"file descriptor cannot be a negative integer ({descriptor})")
    return descriptor


def _events(threads: Any, descriptor: int, wanted: int) -> int:
    """Those of the ``wanted`` events that have occurred."""
    end: End | None = threads.sockets.get(descriptor)
    if end:
        return wanted & (
            _READ * end.is_readable() | _WRITE * (not isinstance(end.transport, Listener))
        )
    if descriptor == 0:  # standard input carries raft-ref's requests, not input for the Raft
        return 0
    poll = _real["poll"]()  # type: ignore[misc]
    poll.register(descriptor, wanted)
    return sum(events for _, events in poll.poll(0))


def _wait(wanted: list[tuple[int, int]], timeout: float | None) -> list[int]:
    """Wait for any of the events ``wanted`` of some descriptors, and return those of each."""
    threads = scheduler()
    threads.wait_until(
        lambda: any(_events(threads, *each) for each in wanted), threads.readers, timeout
    )
    return [_events(threads, *each) for each in wanted]


def _select(reading: Any, writing: Any, failing: Any, timeout: float | None = None) -> Any:
    if timeout is not None and timeout < 0:
        raise ValueError("timeout must be non-negative")
    files = [*((each, _READ) for each in reading), *((each, _WRITE) for each in writing)]
    threads = scheduler()
    wanted = [(_descriptor(file), kind) for file, kind in files]
    if any(_events(threads, *each) == _INVALID for each in wanted):
        raise OSError(errno.EBADF, os.strerror(errno.EBADF))

    def ready() -> list[tuple[Any, int]]:  # a file that is closed meanwhile ends no wait
        events = (_events(threads, *each) & ~_INVALID for each in wanted)
        return [*compress(files, events)]

    threads.wait_until(ready, threads.readers, timeout)
    return *([file for file, kind in ready() if kind == each] for each in (_READ, _WRITE)), []


class _Poll:
    def __init__(self, *_: object, **__: object) -> None:
        self._wanted: dict[int, int] = {}

    def register(self, fd: Any, eventmask: int = _READ | _WRITE) -> None:
        self._wanted[_descriptor(fd)] = eventmask

    def modify(self, fd: Any, eventmask: int) -> None:
        if _descriptor(fd) not in self._wanted:
            raise OSError(errno.ENOENT, os.strerror(errno.ENOENT))
        self.register(fd, eventmask)

    def unregister(self, fd: Any) -> None:
        del self._wanted[_descriptor(fd)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        wanted = [*self._wanted.items()]
        events = _wait(wanted, None if timeout is None or timeout < 0 else timeout / 1000)
        return [(fd, each) for (fd, _), each in zip(wanted, events, strict=True) if each]


class _Epoll(_Poll):
    """Reports levels, also if edges are asked for. A registration reaches a thread that waits."""

    closed = False

    def register(self, fd: Any, eventmask: int = _READ | _WRITE) -> None:
        super().register(fd, eventmask & (_READ | _WRITE))
        notify(scheduler().readers)

    def unregister(self, fd: Any) -> None:
        self._wanted.pop(_descriptor(fd), None)

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        threads = scheduler()

        def ready() -> list[tuple[int, int]]:
            events = ((fd, _events(threads, fd, each)) for fd, each in self._wanted.items())
            return [(fd, mask) for fd, mask in events if mask not in (0, _INVALID)]

        threads.wait_until(ready, threads.readers, None if (timeout or 0) < 0 else timeout)
        return ready()[: maxevents if maxevents > 0 else None]

    def close(self, *_: object) -> None:
        self.closed = True

    def __enter__(self) -> Self:
        return self

    __exit__ = close


def _pipe(real: Any, *flags: int) -> Any:
    ends = real(*flags)
    if current.loop and Files.current:
        Files.current.descriptors.update(ends)  # a crash closes them
        scheduler().pipes.update(ends)
    return ends


def _read(real: Any, descriptor: int, size: int, /) -> Any:
    if (
        current.loop
        and descriptor in (threads := scheduler()).pipes
        and os.get_blocking(descriptor)
    ):
        _wait([(descriptor, _READ)], None)
        threads.progress += 1
    return real(descriptor, size)


def _write(real: Any, descriptor: int, data: Any, /) -> Any:
    size = real(descriptor, data)
    if current.loop and descriptor in scheduler().pipes:
        notify(scheduler().readers)
    return size
