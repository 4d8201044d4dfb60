"""Condenses what a crashed server printed to one line that begins with the place in its source.

The text (``failure``) is a panic, exception or stack trace of the implementation under test, which
may be written in any language.
"""

import re

from model_check.findings.crashes import without_traceback
from raft_ref.support.text import abridged

_PLACE = re.compile(
    r"(?<![^\s\"'(])(?P<directory>[^\s\"'()]*/)?"
    r"(?P<file>[\w-]+\.(?:rs|go|java|kt|scala|py|[cm]?js|ts|rb|erl|exs?|cc?|cpp|h|hpp|cs|zig))"
    r"(?::|\", line )(?P<line>\d+)"
)
"""A source location: ``src/raft.rs:12``, or in Python ``"raft.py", line 12``."""
_RUNTIME = re.compile(r"/src/runtime/|/rustc/|\bjava\.base/|/lib/python[\d.]+/(?!site-)")
"""A stack frame in the runtime or standard library of Go, Rust, Java or Python."""
PYTHON_TRACEBACK = "most recent call last"
_PYTHON_FRAME = re.compile(r'File "(.+)", line (\d+), in (.+)(?:\n[ |]{4,}+(?!File ")(.+))?')
_PYTHON_EXCEPTION = re.compile(
    r'(?m)^([ |]*)  File ".+\n(?:\1  .*\n)*+\1(?:[\w<>]+\.)*(?P<text>\w.*)'
)
"""The line after the frames of a traceback, without the module of the exception's class."""
_JAVA_PACKAGE = re.compile(r"(?<![\w.])(?:[a-z]\w*\.){2,}(?=[A-Z])")
"""The package before a Java class, such as ``java.lang.``."""
_MESSAGE_WIDTH = 160
"""The number of characters that are kept of an exception's text of several lines."""


def crash_line(failure: str) -> str:
    r"""Return the message of ``failure``, after its innermost source location outside the runtime.

    The location is not repeated if the message has it near its start.

    >>> crash_line("panic: no entry\n  /go/src/runtime/panic.go:7\n  /me/log.go:9")
    'at log.go:9: panic: no entry'
    """
    first, *stack = failure.splitlines() or [""]
    if any(PYTHON_TRACEBACK in line for line in (first, *stack)):
        stack.reverse()  # Python prints the innermost frame and the message last
        if stack and first.startswith("Traceback"):
            first = stack[0]
        elif "\n" in (message := without_traceback(failure).strip()):
            first = abridged(" ".join(message.split()), _MESSAGE_WIDTH)
    own_frames = [line for line in (first, *stack) if not _RUNTIME.search(line)]
    own_frames.sort(key=lambda line: "/site-packages/" in line)  # a dependency comes last
    found = next(filter(None, map(_PLACE.search, own_frames)), None)
    location = f"{found['file']}:{found['line']}" if found else ""
    first = abridged(first, 2 * _MESSAGE_WIDTH)  # a message may dump a whole data structure
    return first if location in first[:40] else f"at {location}: {first}"


def crash_rows(failure: str) -> list[tuple[str, str]]:
    """Return the labelled rows that follow the `crash_line`.

    A Python traceback has one row for each frame. The innermost is first, as in the row ``stack``.
    """
    lines = [line.strip() for line in failure.splitlines()]
    frames = [
        f"{file}:{line} in {function}{code and f': {code}'}"
        for file, line, function, code in reversed(_PYTHON_FRAME.findall(failure))
    ]
    if not frames:
        return [("output", line) for line in lines[1:]]
    raised = dict.fromkeys(found["text"] for found in _PYTHON_EXCEPTION.finditer(failure))
    others = [("exception", text) for text in raised if not lines[0].startswith(text)]
    return [*others, *(("traceback", frame) for frame in dict.fromkeys(frames))]


def brief_crash_line(failure: str) -> str:
    """Return the `crash_line` without directories and Java packages."""
    return _JAVA_PACKAGE.sub("", _PLACE.sub(r"\g<file>:\g<line>", crash_line(failure)))
