"""Records which blocks of a Python adapter's Raft run, in a file with a byte for each block.

The *adapter* is the program through which the checker drives that Raft. The checker reads the
bytes, called *probes*, to measure coverage and to locate bugs. They are set by a trace function.

Python imports a copy of this module as ``sitecustomize``, from ``PYTHONPATH``. So it runs in
the user's Python, which may be old and lack raft-ref. ``lines.json`` beside it has the number
of the probe at each line of each file. Until it exists, the loaded files are listed in ``loaded``.
"""

import atexit
import json
import mmap
import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from types import CodeType, FrameType
from typing import Any

_FOLDER = Path(__file__).parent
_IS_FUNCTION = 1
"""The flag ``CO_OPTIMIZED``, which the code of modules and classes lacks."""


def _list_module(event: str, arguments: tuple[object, ...]) -> None:
    if event == "exec" and isinstance(code := arguments[0], CodeType):
        with (_FOLDER / "loaded").open("ab") as file:
            file.write(os.fsencode(os.path.realpath(code.co_filename)) + b"\n")


def _tracer(probes: list[int], hits: mmap.mmap) -> Callable[[FrameType, str, object], Any]:
    """Return the trace function of a file that has these probes, by line."""

    def on_event(frame: FrameType, event: str, _: object) -> object:
        if event == "line" and (line := frame.f_lineno or 0) < len(probes):
            hits[probes[line]] = 1
        return on_event

    hits[probes[0]] = 1  # the file is loaded
    return on_event


def _trace(hits: mmap.mmap) -> None:
    files = json.loads((_FOLDER / "lines.json").read_bytes())
    tracers: dict[str, Callable[[FrameType, str, object], Any] | None] = {}

    def on_call(frame: FrameType, *_: object) -> Callable[[FrameType, str, object], Any] | None:
        code = frame.f_code
        if (name := code.co_filename) not in tracers:
            probes = files.get(os.path.realpath(name))
            tracers[name] = probes and _tracer(probes, hits)
        return tracers[name] if code.co_flags & _IS_FUNCTION else None

    threading.settrace(on_call)
    sys.settrace(on_call)
    atexit.register(sys.settrace, None)  # modules are unusable during the shutdown


def _start() -> None:
    sys.path.remove(str(_FOLDER))
    own = sys.modules.pop(__name__)
    with suppress(ImportError):
        import_module(__name__)  # the user's, which this one hides
    sys.modules[__name__] = own
    if not (_FOLDER / "lines.json").exists():
        os.environ["RAFT_REF_LOADED"] = str(_FOLDER / "loaded")  # raft_ref.aio keeps it writable
        sys.addaudithook(_list_module)
    elif path := os.environ.get("RAFT_REF_PROBES"):
        with Path(path).open("r+b") as file:
            _trace(mmap.mmap(file.fileno(), 0))


if __name__ == "sitecustomize":
    _start()
