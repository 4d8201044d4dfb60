"""Runs Python in a copy of the project, in a fork of a process that has imported the libraries.

A fault needs three runs of pytest or more, and most tests take less time than these imports.
"""

from __future__ import annotations

from collections.abc import Mapping
from multiprocessing import get_context
from pathlib import Path

import psutil

_CONTEXT = get_context("forkserver")
# Not xdist: it notes `sys.path` on import, so its workers would import the original project.
_LIBRARIES = (
    *("pytest", "hypothesis.strategies", "hypothesis.stateful", "jsonschema"),
    *("numba", "networkx", "click", "msgspec", "psutil", "jinja2", "rich.table", "coverage"),
    *("asyncio", "anyio.pytest_plugin", "execnet"),
    # Each fork imports the main module again, which needs these.
    *("libcst.matchers", "libcst.metadata", "mutmut.mutation.mutators"),
)

# A function would have to be imported, and with it the project's original.
_ENTER = """
import os, sys
os.setpgid(0, 0)  # Ctrl-C must not look like a test that fails. A new session would escape `nice`.
for descriptor in range(3):
    os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
sys.stdin = sys.__stdin__ = open(0)
os.chdir(root)
os.environ.clear()
os.environ.update(environment)
sys.dont_write_bytecode = False
sys.path[:] = [root, *(each for each in sys.path if each not in ("", original))]
sys.modules["__main__"] = type(sys)("__main__")
for name in [*sys.modules]:
    if name.partition(".")[0] in ("tests", "model_check", "raft_ref", "spec"):
        del sys.modules[name]
"""


def import_libraries() -> None:
    """Have them imported once for all forks. This has an effect only before the first."""
    _CONTEXT.set_forkserver_preload(list(_LIBRARIES))


class Fork(psutil.Process):
    """A process without input and output that runs ``code`` in the project below ``root``."""

    def __init__(self, code: str, root: Path, environment: Mapping[str, str]) -> None:
        original = str(Path(__file__).parents[2])
        names = {"root": str(root), "original": original, "environment": dict(environment)}
        self._child = _CONTEXT.Process(target=exec, args=(_ENTER + code, names))
        self._child.start()
        super().__init__(self._child.pid)

    def wait(self, timeout: float | None = None) -> int:
        """The exit code."""
        self._child.join(timeout)
        if self._child.exitcode is None:
            raise psutil.TimeoutExpired(timeout)
        return self._child.exitcode
