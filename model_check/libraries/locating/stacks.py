"""Finds a library's frames in the stack that a Go, Rust or Java program prints at a crash."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import groupby

from model_check.libraries.catalogue import Library
from model_check.libraries.locating.location import CodePlace
from model_check.libraries.maven import SOURCES
from model_check.libraries.probes.table import ProbeTable

MOST_FRAMES = 20
_OTHER_CRATES = re.compile(r"^/rustc/|/rustlib/|/registry/src/|/git/checkouts/|/vendor/")


def library_file(table: ProbeTable, path: str) -> str:
    """Return the library's file that rustc calls ``path``, or ``""``. Crates share file names."""
    return "" if _OTHER_CRATES.search(path) else table.file_named(path)


def library_stack(printed: str, table: ProbeTable, library: Library) -> list[CodePlace]:
    """Return the frames of protocol code in the first printed stack with any, innermost first."""
    for stack in _stacks(printed, table, library.language):
        frames = [
            CodePlace(name=function.name, file=file, line=int(line))
            for file, line in stack
            if (function := table.function_at(file, int(line)))
            and library.protocol_code.has(file, function.name)
        ]
        # Closures and recursion repeat a function.
        if frames := [next(same) for _, same in groupby(frames, lambda frame: frame.name)]:
            return frames[:MOST_FRAMES]
    return []


def _stacks(printed: str, table: ProbeTable, language: str) -> Iterator[list[tuple[str, str]]]:
    """Yield the files and lines of each stack. Files outside the library may be among them."""
    if language == "go":
        frame = rf"(?m)^\t{re.escape(table.origin)}(?:@[^/]+)?/(\S+):(\d+)"
        yield from (re.findall(frame, stack) for stack in re.split(r"(?m)^goroutine ", printed))
    elif language == "rust":
        for stack in re.split(r"(?m)^ +0: ", printed):
            frames = re.findall(r"(?m)^ +at (.+?):(\d+)", stack)
            others = ((library_file(table, path), line) for path, line in frames)
            yield [*_panic_site(printed, stack, table), *others]
    else:
        for thrown in re.split(r"(?m)^(?!\s|Caused by)", printed):
            for stack in reversed(thrown.split("\nCaused by")):  # the root cause is the last
                frames = re.findall(r"at ([\w.]+)\.[\w$]+\.[\w$<>]+\((\w+\.java):(\d+)", stack)
                yield [
                    (f"{SOURCES}/{package.replace('.', '/')}/{file}", line)
                    for package, file, line in frames
                ]


def _panic_site(printed: str, stack: str, table: ProbeTable) -> Iterator[tuple[str, str]]:
    """Yield the place in the message of a Rust panic, if its function is on the ``stack``.

    If a macro panics, the frame has the line of the macro's definition instead.
    """
    for name, line in re.findall(r"panic at (\w+\.rs):(\d+)", printed)[:1]:
        for file in table.sources:
            function = table.function_at(file, int(line)) if file.endswith(f"/{name}") else None
            if function and re.search(rf":[ :]{function.name.rpartition(':')[2]}\b", stack):
                yield file, line
