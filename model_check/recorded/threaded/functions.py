"""Finds the functions of a Go library that only one of two builds has.

The key of a panic or of a blocked goroutine names a function. A change that renames, extracts or
inlines that function must not make an old finding new.
"""

from __future__ import annotations

import re
from pathlib import Path


def unshared_functions(package: str, first: Path, second: Path) -> frozenset[str]:
    """Return the names of the functions and methods of ``package`` that just one program has."""
    # For its tracebacks, a Go program holds each full name, even if it is stripped.
    name = re.compile(re.escape(package.encode()) + rb"\.(?:\(\*\w+\)\.|\w+\.)?(\w+)\0")
    in_first, in_second = (set(name.findall(path.read_bytes())) for path in (first, second))
    return frozenset(function.decode() for function in in_first ^ in_second)
