"""`serve`, the main function of an adapter for a Python Raft: the program that raft-ref starts.

It patches the standard library, so that clocks, randomness, files, sockets and threads are
simulated, and keeps the process from changing real files. It then answers raft-ref's requests on
standard input. `_Starter` makes each server, after a first trial run has shown how this Raft
behaves (`calibration`).

That program needs only this package and greenlet. So if raft-ref's other dependencies clash with
the Raft's, install it there with ``pip install --no-deps``, and the command elsewhere.
"""

import gc
import logging
import os
import sys
import tempfile
import time
import traceback
import warnings
from contextlib import suppress
from functools import cache

from raft_ref import adapter
from raft_ref.aio import limits
from raft_ref.aio.adapter import AsyncioAdapter
from raft_ref.aio.calibration import calibrate
from raft_ref.aio.choices import OPTIONS, Choices, settings_for
from raft_ref.aio.errors import Refused, begin_exit, raise_refusal
from raft_ref.aio.files import Files, using
from raft_ref.aio.machine import DEFAULT_THRESHOLD, Setup
from raft_ref.aio.network import grpc, http
from raft_ref.aio.sandbox import (
    clock,
    file_functions,
    guards,
    imports,
    patching,
    processes,
    randomness,
    threads,
    wall,
)
from raft_ref.aio.sandbox.variables import record_initial_values
from raft_ref.aio.server import Server
from raft_ref.aio.slowness import slow_part
from raft_ref.aio.threads import file_locks, libraries, polling, sockets, standard
from raft_ref.aio.threads import grpc as blocking_grpc

_TEST_RUNNERS = "_pytest.", "unittest.loader", "unittest.case"
_SLOW_TRIAL = 0.5
"""In processor seconds."""
_LOADED_FILES = "RAFT_REF_LOADED"
"""The variable that names the file in which raft-ref's probes list the loaded modules."""
# A setting of which the checker draws one value for each server and run.
_THRESHOLD: adapter.Json = {
    "option": "raft.snapshot_threshold",
    "name": "snapshot_threshold",
    "default": str(DEFAULT_THRESHOLD),
    "draw": ["1", "2", "3", "5", "9"],
    "per_server": True,
}


def install() -> None:
    """Patch and confine this process for good. `serve` does so, too. Call it before importing a
    Raft whose import already writes files or connects.

    A test runner's process is not confined: its files are redirected until the caller ends.
    """
    frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()))
    if any(str(each.f_globals.get("__name__")).startswith(_TEST_RUNNERS) for each in frames):
        _redirect_files()
        file_functions.limit_to(sys._getframe(1))
    else:
        _confine()


@cache
def _redirect_files() -> None:
    tempfile.gettempdir()  # its first call writes a file
    initial = Files()
    wall.remove_files_at_exit()
    file_functions.install()
    Files.current = Files.initial = initial


@cache
def _confine() -> None:
    _redirect_files()
    file_functions.limit_to(None)
    Files.shared = [*filter(None, [os.environ.get(_LOADED_FILES)])]
    with using(None):
        for part in wall, processes, clock, randomness, guards, threads, http, grpc:
            part.install()
        for part in imports, standard, sockets, polling, file_locks, libraries, blocking_grpc:
            part.install()
        patching.rebind()


def serve(server_type: type[Server]) -> None:
    """Answer raft-ref's requests on standard input, in a process that does nothing else.

    The Raft's prints and logging are dropped, unless ``--option output=FILE`` names a file.
    """
    if Server not in getattr(server_type, "__mro__", ()):
        kinds = "AsyncioServer or ThreadedServer"
        raise TypeError(f"serve() takes a subclass of {kinds}, not {server_type!r}")
    if os.environ.pop(adapter.LAUNCH_FILE, None):  # the prover cannot run this kit's servers
        os.environ.pop(adapter.HOST_FILE, None)
    _confine()
    Files.current = None
    sys.stdin = standard.Console()
    randomness.adopt_global_generators()
    record_initial_values()
    sys.dont_write_bytecode = True
    # A crash leaves coroutines that were never awaited, and transports that were never closed.
    warnings.simplefilter("ignore")
    sys.unraisablehook = lambda _: None
    gc.disable()  # see `Process.crash`
    gc.freeze()
    try:
        with guards.Watchdog():
            starter = _Starter(server_type)
            adapter.serve(server_type.__name__, starter, starter.settings)
    finally:
        gc.freeze()  # or the servers' `finally` blocks would run at the exit
        Files.current = Files.initial  # for the exit handlers
        begin_exit()


class _Starter:
    """Makes the servers of an adapter."""

    def __init__(self, server_type: type[Server]) -> None:
        self._type = server_type
        self.fixed_servers = server_type.fixed_servers
        self._setups: dict[str, Setup] = {}

    def __call__(self, node: int, nodes: list[int], options: dict[str, str]) -> AsyncioAdapter:
        threshold = options.get(_THRESHOLD["option"], str(DEFAULT_THRESHOLD))
        if not threshold.isdecimal() or not int(threshold):
            raise adapter.Unsupported(f"{_THRESHOLD['option']} is {threshold!r}: give 1 or more")
        choices = Choices.of(options)
        return AsyncioAdapter(self._setup(nodes, options), node, int(threshold), choices)

    def settings(self, nodes: list[int], options: dict[str, str]) -> list[adapter.Json]:
        """The settings that the Raft has met in the trial."""
        traits = self._setup(nodes, options).traits
        thresholds = [_THRESHOLD] * traits.reads_threshold
        return [
            *thresholds,
            *limits.settings_for(traits),
            *settings_for(traits, self._type.without),
        ]

    def _setup(self, nodes: list[int], options: dict[str, str]) -> Setup:
        """The calibrated setup, which the runs with drawn settings share."""
        drawn = {_THRESHOLD["option"], *OPTIONS}
        options = {
            name: value
            for name, value in options.items()
            if name not in drawn and (name, value) != ("settings", "default")
            if not name.startswith(limits.PREFIX)
        }
        if not self._setups:
            with suppress(Refused):
                standard.refuse_real_threads()
        raise_refusal()  # that of an import or a destructor
        if (key := repr((nodes, options))) not in self._setups:
            _direct_output(None)
            start = time.process_time()
            setup = Setup(self._type, nodes, options)
            calibrate(setup)
            if time.process_time() - start > _SLOW_TRIAL:
                setup.slow_part = slow_part(setup)
            self._setups[key] = setup
            gc.freeze()  # the modules that the Raft has imported meanwhile
            _direct_output(options.get("output"))
        return self._setups[key]


def _direct_output(path: str | None) -> None:
    # A file is line-buffered (1), since the process may be killed.
    sys.stdout = wall.outside(open, path or os.devnull, "a", 1 if path else -1, "utf-8")
    logging.disable(logging.NOTSET if path else logging.CRITICAL)
    if loguru := sys.modules.get("loguru"):
        (loguru.logger.enable if path else loguru.logger.disable)("")
    if path:
        logging.basicConfig(stream=sys.stdout, level=logging.DEBUG, force=True)
