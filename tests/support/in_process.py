"""Adapters in Python, run on a thread of this process.

Starting Python takes longer than most tests of the oracle. The program of the adapter is run as it
is, with globals of its own, and every request and reply is encoded and decoded as usual. Only the
process and its pipes are missing.
"""

from __future__ import annotations

import builtins
import json
import sys
import threading
from collections import deque
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from queue import SimpleQueue
from types import SimpleNamespace

import raft_ref.adapter
from model_check.oracle.adapter import core as mutant_adapter
from model_check.oracle.adapter.cluster import Adapter, Cluster
from model_check.oracle.adapter.process import AdapterProcess, Unanswered

PROGRAMS = {
    *("adapter.py", "careless_adapter.py", "faulty.py", "feature_bugs.py", "vacuous.py"),
    *(
        "membership_adapter.py",
        "core.py",
        "pulling_adapter.py",
        "retrying_adapter.py",
        "settings_adapter.py",
        "snapshot_adapter.py",
        "custom_adapter.py",
        "clocked_adapter.py",
        "timer_adapter.py",
    ),
}
"""The adapters that need no process: they print one reply to each line that they read."""

_ONE_AT_A_TIME = threading.Lock()
"""A mutant replaces functions of the core while it takes a step."""


def start(adapter: Adapter) -> Cluster:
    """A replacement for `Adapter.start`. Other commands than `PROGRAMS` still get a process."""
    path, _ = _program(adapter.command)
    return _ThreadCluster(adapter) if path.name in PROGRAMS else Cluster(adapter)


def _program(command):
    """The Python file that ``command`` runs, and its arguments."""
    match command:
        case mutant_adapter.COMMAND:
            return Path(mutant_adapter.__file__), []
        case [sys.executable, "-m", module, *arguments]:
            return Path(find_spec(module).origin), arguments
        case [sys.executable, file, *arguments]:
            return Path(file), arguments
        case _:
            return Path(), []


@cache
def _compiled(text, path):
    return compile(text, path, "exec")


class _AdapterThread(AdapterProcess):
    _on_other_line = None

    def __init__(self, command, _step_timeout):
        self._input, self._output, self._lines = SimpleQueue(), SimpleQueue(), deque()
        self._stderr_tail = ()
        self._thread = threading.Thread(target=self._run, args=_program(command), daemon=True)
        self._thread.start()

    def _run(self, path, arguments):
        stdin = iter(self._input.get, None)

        def serve(name, start_server):
            host = raft_ref.adapter._AdapterHost(name, start_server)
            for line in stdin:
                self._output.put(host.reply(json.loads(line)))

        def import_(name, *others):
            if name == "sys":
                return SimpleNamespace(
                    **vars(sys) | {"argv": [str(path), *arguments], "stdin": stdin}
                )
            if name == "raft_ref.adapter":
                return SimpleNamespace(**vars(raft_ref.adapter) | {"serve": serve})
            if name == "adapter":  # the file beside it
                return import_module(f"tests.peers.{path.parent.name}.adapter")
            return builtins.__import__(name, *others)

        own = {"__import__": import_, "print": lambda line, flush: self._output.put(line)}
        names = {
            "__name__": "__main__",
            "__file__": str(path),
            "__builtins__": vars(builtins) | own,
        }
        try:
            exec(_compiled(path.read_text("utf-8"), path), names)  # noqa: S102 - our own
        finally:
            self._output.put(None)

    def _write(self, text):
        lines = text.splitlines()
        with _ONE_AT_A_TIME:
            for line in lines:
                self._input.put(line)
            for _ in lines:
                self._lines.append(reply := self._output.get())
                if reply is None:
                    self._output.put(None)  # it stays ended

    def _read_line(self, position, request):
        if (line := self._lines.popleft()) is None:
            raise Unanswered(position, request.decode(), "the thread ended", ())
        return line.encode()

    def kill(self):
        self._input.put(None)

    def close(self):
        self.kill()
        self._thread.join()


class _ThreadCluster(Cluster, _AdapterThread):
    pass
