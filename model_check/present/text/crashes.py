"""The text of a crashed server, with its place in the source first."""

from __future__ import annotations

import re

from model_check.drive.failures import NO_ANSWER
from model_check.findings.cost import CONSEQUENCES, SURVIVED, THROWS
from model_check.kernel.monitor import TOTALITY
from model_check.oracle.foreign.step import kind_of_failure

_PLACE = re.compile(
    r"(?<![^\s\"'(])(?P<directory>[^\s\"'()]*/)?"
    r"(?P<file>[\w-]+\.(?:rs|go|java|kt|scala|py|[cm]?js|ts|rb|erl|exs?|cc?|cpp|h|hpp|cs|zig))"
    r"(?::|\", line )(?P<line>\d+)"
)
_RUNTIME = re.compile(r"/src/runtime/|/rustc/|\bjava\.base/|/lib/python[\d.]+/(?!site-)")
_JAVA_PACKAGE = re.compile(r"(?<![\w.])(?:[a-z]\w*\.){2,}(?=[A-Z])")


def harm_of_failure(failure: str) -> str:
    """The consequence of a failed step for its server."""
    if failure.startswith(SURVIVED):
        return THROWS
    return "hangs a server" if NO_ANSWER in kind_of_failure(failure) else CONSEQUENCES[TOTALITY]


def crash_line(failure: str) -> str:
    """The first line of ``failure``, after the innermost place that the whole text names."""
    first, *stack = failure.splitlines() or [""]
    if any("most recent call last" in each for each in (first, *stack)):
        stack.reverse()
        first = stack[0] if stack and first.startswith("Traceback") else first
    own = (each for each in (first, *stack) if not _RUNTIME.search(each))
    found = next(filter(None, map(_PLACE.search, own)), None)
    place = f"{found['file']}:{found['line']}" if found else ""
    return first if place in first[:40] else f"at {place}: {first}"


def brief_crash_line(failure: str) -> str:
    """The `crash_line` without directories and Java packages."""
    return _JAVA_PACKAGE.sub("", _PLACE.sub(r"\g<file>:\g<line>", crash_line(failure)))
