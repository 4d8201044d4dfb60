"""Reads the names of the functions in a compiled Go program, without running it.

The check of a Go Raft with goroutines needs them twice. `has_snapshots` guesses whether the Raft
may compact its log. `unshared_functions` serves ``--against``, which compares two builds. A panic
or a blocked goroutine is identified by the function in which it occurs. A change that renames,
extracts or inlines that function must not make an old finding new.
"""

import re
from pathlib import Path

_FOREIGN = re.compile(
    rb"(?:runtime|internal/|net[./]|os[./]|crypto/|text/|vendor/|raftref/|encoding/|slices\."
    rb"|compress/|google\.golang\.org/"
    rb"|golang\.org/x/)"
)
"""Matches the names in Go's own packages, in gRPC and in the kit."""
_FUNCTION = re.compile(rb"[\w./%-]+\.[\w.()*\[\]-]+")


def has_snapshots(program: Path) -> bool:
    """Return whether the Raft in ``program`` may have snapshots, judging by its functions' names.
    A program that is not in Go may."""
    content = program.read_bytes() if program.is_file() else b""
    for match in re.finditer(rb"[Ss]nap(?!py)|[Cc]heckpoint|[Cc]ompact", content):
        start = content.rfind(b"\0", max(match.start() - 300, 0), match.start()) + 1
        name = content[start : content.find(b"\0", match.end())] if start else b""
        if _FUNCTION.fullmatch(name) and not _FOREIGN.match(name):
            return True
    return b"\0runtime.main\0" not in content


def unshared_functions(package: str, first: Path, second: Path) -> frozenset[str]:
    """Return the names of the functions and methods of ``package`` that just one program has."""
    # For its tracebacks, a Go program holds each full name, even if it is stripped.
    name = re.compile(re.escape(package.encode()) + rb"\.(?:\(\*\w+\)\.|\w+\.)?(\w+)\0")
    in_first, in_second = (set(name.findall(path.read_bytes())) for path in (first, second))
    return frozenset(function.decode() for function in in_first ^ in_second)
