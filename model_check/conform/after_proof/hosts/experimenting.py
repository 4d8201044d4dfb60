"""Lets a Python adapter repeat recorded events with a small change in the Raft's code.

A *history* is a list of the protocol's requests, and its *baseline* the replies of the unchanged
code. The host gets three more requests:

- ``advance`` takes the ``requests``, so that later histories begin after them.
- ``record`` keeps a history under a ``name``. It returns the baseline, and the lines of the
  ``files`` that each request executes. The first ``unobserved`` requests have neither.
- ``change`` takes the history of that ``name`` with the ``source`` of one function replaced:
  in all requests, or only in the request number ``during``. It returns each reply that is the first
  since a reset to differ from the baseline; null if the code does not end, or is stopped.

The last two run in a fork of the process. Changed code must not harm anything, so it is stopped as
soon as it opens a file for writing, or uses the file system, the network or processes otherwise.
"""

import gc
import json
import os
import signal
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import cache
from types import CodeType, FrameType, FunctionType
from typing import Any, NamedTuple

Json = dict[str, Any]

LEAST_SECONDS = 0.05
SLOWDOWN = 2
"""Changed code may take this multiple of the traced baseline's processor time, and that much
more."""
MOST_WALL_SECONDS = 20
_OUTSIDE = "os.", "shutil.", "socket.", "subprocess.", "ctypes.", "mmap.", "dbm."
"""The beginnings of the audit events by which code may affect anything outside its process."""
_WRITES = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC


class _History(NamedTuple):
    requests: list[Json]
    baseline: list[str | None]
    seconds: float


def extended(host: Any) -> _ExperimentingHost:
    """Return a host that answers the requests of ``host``, and the three of this module."""
    return _ExperimentingHost(host)


class _ExperimentingHost:
    def __init__(self, host: Any) -> None:
        self._host = host
        self._histories: dict[str, _History] = {}
        self._functions = defaultdict[tuple[str, int], list[FunctionType]](list)
        """The loaded functions, by their file and first line."""

    def reply(self, request: Json) -> str:
        """Return the line that answers ``request``."""
        own = {"advance": self._advance, "record": self._record, "change": self._change}
        if request["type"] in own:
            return json.dumps(own[request["type"]](request))
        return str(self._host.reply(request))

    def _advance(self, request: Json) -> None:
        for each in request["requests"]:
            self._host._event(each)
        for function in gc.get_objects():
            if type(function) is FunctionType:
                code = function.__code__
                self._functions[_real_path(code.co_filename), code.co_firstlineno].append(function)
        gc.freeze()  # a collection in a fork would copy all memory

    def _record(self, request: Json) -> Json | None:
        recorded: Json | None = _in_fork(lambda: self._recorded(request))
        if recorded:
            history = _History(request["requests"], recorded["baseline"], recorded["seconds"])
            self._histories[request["name"]] = history
        return recorded

    def _recorded(self, request: Json) -> Json:
        start = time.process_time()
        files = {*request["files"]}
        baseline: list[str | None] = []
        lines: list[list[tuple[str, int]]] = []

        def trace(frame: FrameType, event: str, _: object) -> Any:
            if (file := _real_path(frame.f_code.co_filename)) not in files:
                return None
            if event == "line":
                executed[file, frame.f_lineno] = None
            return trace

        for number, each in enumerate(request["requests"]):
            executed: dict[tuple[str, int], None] = {}
            is_observed = number >= request["unobserved"]
            baseline.append(self._visible(each, is_observed, trace if is_observed else None))
            lines.append([*executed])
        return {"baseline": baseline, "lines": lines, "seconds": time.process_time() - start}

    def _visible(self, request: Json, is_observed: bool, trace: Any = None) -> str | None:
        """Take ``request``, and return its reply without the fingerprint; empty for an error."""
        try:
            sys.settrace(trace)
            reply = self._host._event(request)
            sys.settrace(None)
            if not is_observed:
                return None
            return json.dumps(reply | {"state": self._host._view(request["node"])["state"]})
        except Exception:
            sys.settrace(None)
            return ""

    def _change(self, request: Json) -> Any:
        return _in_fork(lambda: [*self._differences(request)])

    def _differences(self, request: Json) -> Iterator[tuple[int, str | None]]:
        history = self._histories[request["name"]]
        functions = self._functions[request["file"], request["first_line"]]
        original = functions[0].__code__
        changed = _compiled(request["source"], original)
        signal.setitimer(signal.ITIMER_PROF, LEAST_SECONDS + SLOWDOWN * history.seconds)
        sys.addaudithook(_stop_at_effect)
        has_differed = False
        for number, (each, expected) in enumerate(zip(*history[:2], strict=True)):
            has_differed &= each["type"] != "reset"
            if has_differed:
                continue
            for function in functions:
                function.__code__ = changed if request["during"] in (None, number) else original
            if (reply := self._visible(each, expected is not None)) != expected:
                has_differed = True
                yield number, reply


@cache
def _real_path(file: str) -> str:
    return os.path.realpath(file)


def _compiled(source: str, original: CodeType) -> CodeType:
    """Return the code of the function in ``source``, to take the place of ``original``. In a class
    of the same name, ``super()`` and private names keep their meaning."""
    *owners, _ = original.co_qualname.split(".")
    for owner in reversed(owners):
        source = f"class {owner}:\n" + "".join(f" {line}" for line in source.splitlines(True))
    code: CodeType = compile(source, original.co_filename, "exec")
    for name in (*owners, original.co_name):
        code = next(_inner_codes(code, name))
    return code


def _inner_codes(code: CodeType, name: str) -> Iterator[CodeType]:
    """Yield the definitions of ``name`` in ``code``. A generic one has a scope around it."""
    for each in code.co_consts:
        if getattr(each, "co_name", None) == name:
            yield each
        elif getattr(each, "co_name", None) == f"<generic parameters of {name}>":
            yield from _inner_codes(each, name)


def _stop_at_effect(event: str, arguments: tuple[Any, ...]) -> None:
    opens_database = event == "sqlite3.connect" and arguments[0] != ":memory:"
    if event.startswith(_OUTSIDE) or opens_database or (event == "open" and arguments[2] & _WRITES):
        os._exit(1)


def _in_fork(work: Callable[[], Any]) -> Any:
    """Return the result of ``work`` in a fork of this process; None if that ends otherwise."""
    reading, writing = os.pipe()
    if not (child := os.fork()):
        try:
            signal.signal(signal.SIGALRM, signal.SIG_DFL)
            signal.alarm(MOST_WALL_SECONDS)
            with open(writing, "w", encoding="ascii") as output:
                output.write(json.dumps(work()))
        finally:
            os._exit(0)
    os.close(writing)
    with open(reading, encoding="ascii") as output:
        text = output.read()
    _, status = os.waitpid(child, 0)
    return json.loads(text) if text and not status else None
