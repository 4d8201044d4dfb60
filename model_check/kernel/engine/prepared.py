"""Has all functions compiled before they are needed, in a separate process.

Compiling takes half a minute, during which a process does not react to signals. So another process
does it (`model_check.kernel.engine.compiling`), which can be killed, and leaves the result on disk.
It also leaves a marker there, whose name depends on the sources and the machine. While the marker
for the current ones exists, there is nothing to do.

A search does not wait for that at its start. It is interpreted, until it has turned out to be long.
"""

import hashlib
import os
import subprocess
import sys
from functools import cache
from pathlib import Path

import platformdirs

from model_check.kernel.engine.compiled import INTERPRETER, dispatcher_of
from model_check.kernel.explore import COMPILING
from model_check.support.deadline import Deadline

_CHILD = """
import sys
sys.path[:] = sys.argv[1:]
from model_check.kernel.engine.compiling import main
main()
"""
"""Gets this process's ``sys.path``, so that it imports the same modules from any directory."""
_POLL_INTERVAL = 0.05
"""Seconds between two checks of the deadline."""
MOST_INTERPRETED = 250_000
"""The work that a process interprets before it has the functions compiled: the rows that it
expands, times their pairs of nodes. This much takes a few seconds."""


def interpret_unless_prepared() -> None:
    """Use the interpreter if nothing is compiled yet."""
    INTERPRETER.is_used = not (_may_be_prepared() and is_prepared())


def _may_be_prepared() -> bool:
    """Whether a marker is in one of Numba's usual places. This is found without importing it."""
    given = os.environ.get("NUMBA_CACHE_DIR")
    usual = [Path(__file__).parent, platformdirs.user_cache_path("numba")]
    places = [Path(given)] if given else usual
    return any(any(place.glob(f"*/{source_stamp()}-*")) for place in places)


def prepare_if_worthwhile(rows: int, nodes: int, deadline: Deadline) -> None:
    """Call `prepare` if the interpreter would exceed its limit by expanding ``rows`` more rows."""
    if INTERPRETER.is_used:
        INTERPRETER.work += rows * nodes**2
        if INTERPRETER.work > MOST_INTERPRETED:
            prepare(deadline)


def prepare(deadline: Deadline) -> None:
    """Have everything compiled, unless it already is.

    If that fails, functions will be compiled when they are first called.

    Raises:
        OutOfTime: at the deadline. Functions that were compiled by then remain on disk.
    """
    if not is_prepared():
        _compile_in_child(deadline)
    INTERPRETER.is_used = False


def _compile_in_child(deadline: Deadline) -> None:
    with deadline.phase(COMPILING):
        child = subprocess.Popen(  # noqa: S603 - the interpreter that runs this
            [sys.executable, "-c", _CHILD, *sys.path],
            # Loops are over one row. To prepare vector instructions takes longer than they save.
            env=os.environ | {"NUMBA_LOOP_VECTORIZE": "0"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,  # Ctrl-C interrupts this process only, which kills the other
        )
        try:
            while child.poll() is None:
                deadline.check()
                try:
                    child.wait(_POLL_INTERVAL)
                except subprocess.TimeoutExpired:
                    continue
        finally:
            child.kill()
            child.wait()


def is_prepared() -> bool:
    """Whether everything has been compiled from the current sources for this machine."""
    return marker().exists()


def _any_function() -> None:
    """Never called. Numba is asked where and how it would compile it."""


def directory() -> Path:
    """The directory of the compiled functions, which contains nothing else."""
    return Path(dispatcher_of(_any_function).stats.cache_path)


def marker() -> Path:
    """The file whose existence says that everything is compiled."""
    processor = dispatcher_of(_any_function).targetctx.codegen().magic_tuple()
    machine = repr((sys.modules["numba"].__version__, processor))
    digest = hashlib.sha256(machine.encode()).hexdigest()[:16]
    return directory() / f"{source_stamp()}-{sys.implementation.cache_tag}-{digest}"


@cache
def source_stamp() -> str:
    """The prefix of the names of all markers for the current sources, on any machine."""
    digest = hashlib.sha256()
    for path in sorted(Path(__file__).parent.glob("*.py")):
        digest.update(path.read_bytes())
    return f"raft-ref-{digest.hexdigest()[:16]}"
