"""The main function of a live Raft server's process, which ``raft-ref cluster node`` calls.

`serve` sets up logs, signals and the limit on open files. It then runs the server (`node`) until it
gets SIGTERM or SIGINT, or is removed from its cluster.

All that it writes is private to its user, since the files hold the clients' values.
"""

import asyncio
import ctypes
import gc
import os
import signal
import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from raft_ref.cluster.io.logs import EventLog, fatal_failure, json_logs, log_unhandled
from raft_ref.cluster.io.node import LiveNode
from raft_ref.cluster.io.settings import Settings, SettingsError
from raft_ref.cluster.io.startup import join
from raft_ref.cluster.server.storage import StorageError
from raft_ref.cluster.server.timers import Seconds

RESERVED = 400
"""File descriptors reserved for other servers, files, and clients that are refused."""

COLLECT_AFTER = 20_000
"""New objects between two garbage collections: more than the requests of one batch make."""

PARENT = "RAFT_REF_PARENT"
"""The environment variable with the ID of a parent process, whose end stops the server."""
_PARENT_INTERVAL: Seconds = 0.2
_PR_SET_PDEATHSIG = 1

_log = EventLog("service")


class ServiceError(Exception):
    """The server cannot start or continue. The message is one line."""


def serve(settings: Settings) -> None:
    """Run a server. Its logs go to standard error.

    Raises:
        ServiceError: if it cannot start or continue.
    """
    os.umask(0o077)
    with json_logs(settings.config.id, sys.stderr):
        for problem in settings.warnings:
            _log.warning("settings should be changed", problem=problem)
        try:
            _make_directory(settings.directory)
            asyncio.run(_serve(settings))
        except (StorageError, SettingsError) as error:
            raise ServiceError(str(error)) from None
        except ServiceError:
            raise
        except OSError as error:
            raise ServiceError(f"cannot serve: {error.strerror or error}") from None
        except Exception as error:  # a bug; its traceback must be logged as JSON, too
            _log.error("internal error", error)
            raise ServiceError(f"stopped by an internal error: {error!r}") from None


def _make_directory(directory: Path) -> None:
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise ServiceError(f"cannot use the directory {directory}: {error.strerror}") from None


async def _serve(settings: Settings) -> None:
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    failures: list[str] = []

    def on_error(loop: asyncio.AbstractEventLoop, context: Mapping[str, object]) -> None:
        log_unhandled(loop, context)
        if (failure := fatal_failure(context)) is not None:
            failures.append(failure)
            stop.set()

    loop.set_exception_handler(on_error)
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop.set)
    if parent := os.environ.get(PARENT):
        _stop_with(int(parent), stop)
    await asyncio.to_thread(lambda: None)  # imports modules now, while there are file descriptors
    maxclients = _affordable_clients(settings.limits.maxclients)
    limits = replace(settings.limits, maxclients=maxclients)
    gc.freeze()  # a collection that visits all modules would delay requests
    gc.set_threshold(COLLECT_AFTER)
    await join(settings, stop)
    if not stop.is_set():
        await LiveNode(replace(settings, limits=limits)).run(stop)
    if failures:
        raise ServiceError(f"stopped by an internal error: {failures[0]}")


def _stop_with(parent: int, stop: asyncio.Event) -> None:
    """Set ``stop`` once this process has been handed to another parent."""
    if sys.platform == "linux":
        # A suspended server must wake to notice. The signal cannot be one that ends it, since it
        # also comes when just the parent's thread ends that has started the server.
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGCONT))

    def look() -> None:
        if os.getppid() == parent:
            asyncio.get_running_loop().call_later(_PARENT_INTERVAL, look)
        else:
            _log.info("stopping, since the parent process has ended")
            stop.set()

    look()


def _affordable_clients(maxclients: int) -> int:
    """The number of clients, at most ``maxclients``, for which there are enough file descriptors.

    Raises the soft limit on file descriptors if necessary.

    Raises:
        ServiceError: if there are not enough for any.
    """
    import resource  # not on Windows, where a simulation imports this module

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY or soft >= maxclients + RESERVED:
        return maxclients
    wanted = maxclients + RESERVED
    allowed = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
    with suppress(ValueError, OSError):
        resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    possible = min(maxclients, soft - RESERVED)
    if possible < 1:
        raise ServiceError(
            f"only {soft} file descriptors are allowed, and at least {RESERVED + 1} are required: "
            f"use ulimit -n {wanted}"
        )
    if possible < maxclients:
        problem = f"only {soft} file descriptors are allowed; for more clients, ulimit -n {wanted}"
        _log.warning("fewer clients", maxclients=possible, problem=problem)
    return possible
