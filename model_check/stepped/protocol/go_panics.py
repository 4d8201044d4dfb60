"""Reads the report that a Go program prints when a panic ends it.

An adapter cannot recover a panic on a goroutine that its library has started. Such a panic is
described here as the Go protocol file describes a recovered one, so that both are the same finding.
"""

import re

PANIC_EXIT_CODE = 2
_MESSAGE = re.compile(r"(?m)^\t?panic: (.*?)(?: \[recovered(?:, repanicked)?\])?$")
_STACK = re.compile(r"(?m)^goroutine \d+ .*\[running.*\]:$")
_FRAME = re.compile(r"(?m)^(\S+)\(.*\)\n\t(?:.*/)?([^/\n]+:\d+)")


def uncaught_panic(stderr: str) -> str | None:
    """Return the place and the first line of the last panic in ``stderr``; None if there is none.
    The place is the innermost outside the runtime and loggers."""
    messages = [*_MESSAGE.finditer(stderr)]
    if not messages or not (stack := _STACK.search(stderr, messages[-1].end())):
        return None
    places = (
        f" at {place}"
        for function, place in _FRAME.findall(stderr, stack.end())
        if not (function == "panic" or function.startswith("runtime.") or ".Panic" in function)
    )
    return f"panic{next(places, '')}: {messages[-1][1]}"
