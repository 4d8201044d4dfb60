"""Adapters in Python, run in this process.

Starting Python takes longer than most tests of the oracle. The program of the adapter is run as it
is, with globals of its own, and every request and reply is encoded and decoded as usual. Only the
process and its pipes are missing.
"""

import builtins
import sys
import threading
from collections import deque
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from types import SimpleNamespace

import msgspec

import raft_ref.adapter
from model_check.stepped.protocol import core as mutant_adapter
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.process import AdapterProcess, Unanswered

PROGRAMS = {
    *("adapter.py", "careless_adapter.py", "faulty.py", "feature_bugs.py", "vacuous.py"),
    *(
        "membership_adapter.py",
        "core.py",
        "own_read_kinds.py",
        "pulling_adapter.py",
        "retrying_adapter.py",
        "settings_adapter.py",
        "snapshot_adapter.py",
        "custom_adapter.py",
        "clocked_adapter.py",
        "timer_adapter.py",
        "leftovers_adapter.py",
    ),
}
"""The adapters that need no process. Each calls `serve`, or has a function ``main`` that prints one
reply to each line of its input, and goes on with the same servers if it is called again."""

_ONE_AT_A_TIME = threading.Lock()
"""A mutant replaces functions of the core while it takes a step."""


def start(adapter: Adapter) -> Cluster:
    """A replacement for `Adapter.start`. Other commands than `PROGRAMS` still get a process."""
    path, _ = _program(adapter.command)
    return _LoadedCluster(adapter) if path.name in PROGRAMS else Cluster(adapter)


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


def _loaded(path, arguments):
    """Run a program without input, and return its function from a request to the reply."""
    if path == Path(mutant_adapter.__file__):
        return mutant_adapter.CoreHost().reply
    stdin, stdout, hosts = [], [], []

    def serve(*given):
        hosts.append(raft_ref.adapter._AdapterHost(*given))

    def import_(name, *others):
        if name == "sys":
            return SimpleNamespace(**vars(sys) | {"argv": [str(path), *arguments], "stdin": stdin})
        if name == "raft_ref.adapter":
            return SimpleNamespace(**vars(raft_ref.adapter) | {"serve": serve})
        if name == "adapter":  # the file beside it
            return import_module(f"tests.peers.{path.parent.name}.adapter")
        return builtins.__import__(name, *others)

    def reply(line):
        if hosts:
            return hosts[0].reply(msgspec.json.decode(line)).encode()
        stdin[:] = [line.decode()]
        names["main"]()
        return stdout.pop().encode()

    own = {"__import__": import_, "print": lambda line, flush: stdout.append(line)}
    names = {"__name__": "__main__", "__file__": str(path), "__builtins__": vars(builtins) | own}
    exec(_compiled(path.read_text("utf-8"), path), names)  # noqa: S102 - our own
    return reply


class _LoadedAdapter(AdapterProcess):
    _on_other_line = None

    def __init__(self, command, _step_timeout):
        self._reply, self._lines, self._stderr_tail = _loaded(*_program(command)), deque(), ()
        self._is_running = True

    def _write(self, text):
        if self._is_running:
            with _ONE_AT_A_TIME:
                self._lines += map(self._reply, text.splitlines())

    def _read_line(self, position, request):
        if not self._lines:
            raise Unanswered(position, request.decode(), "the adapter was ended", ())
        return self._lines.popleft()

    def kill(self):
        self._is_running = False

    def close(self):
        self.kill()


class _LoadedCluster(Cluster, _LoadedAdapter):
    pass
