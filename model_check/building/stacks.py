"""Reads the stack that a Raft under test prints at a crash, to name the lines of its source.

There is an entry point for each kind of build: `library_stack`, `project_stack`, and
`stack_without_sources` for a jar. Each splits the output into stacks (goroutines, exceptions or
backtraces), and maps the frames to source files. The result is the first stack with frames in the
*protocol code*, the part of the target that implements Raft, as the filter ``has`` defines it.

The `ProbeTable` has the target's source files, and finds the function at a line.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import groupby
from operator import eq
from pathlib import Path

from model_check.building.maven import SOURCES
from model_check.building.probed import CodeFilter
from model_check.building.probes.table import ProbeTable
from model_check.findings.location import CodePlace

MOST_FRAMES = 20
_OTHER_CRATES = re.compile(r"^/rustc/|/rustlib/|/registry/src/|/git/checkouts/|/vendor/")
_FRAMES = {
    "go": r"^(?P<symbol>.+)\(.*\)\n\t(?P<path>.+\.go):(?P<line>\d+)",
    "rust": r"^(?P<symbol>.+)\n +at (?P<path>.+?):(?P<line>\d+)",
    "java": r"at (?:\S*/)?(?P<symbol>(?P<package>(?:\w+\.)*)[\w$]+\.[^.(]+)"
    r"\((?P<path>\w+\.java):(?P<line>\d+)",
    "python": r'File "(?P<path>.+)", line (?P<line>\d+), in (?P<symbol>.+)',
}
"""The pattern of one frame, by language."""
_NEXT_STACK = {
    "go": "^goroutine ",
    "rust": "^ +0:(?= )",
    "java": r"^(?!\s|Caused by)",
    "python": "^Traceback ",
}
"""The pattern at which another stack begins, by language."""


def library_file(table: ProbeTable, path: str) -> str:
    """Return the library's file that rustc calls ``path``, or ``""``. Crates share file names."""
    return "" if _OTHER_CRATES.search(path) else table.file_named(path)


def library_stack(
    printed: str, table: ProbeTable, language: str, has: CodeFilter
) -> list[CodePlace]:
    """Return the frames that the protocol code ``has``, innermost first, from the first
    ``printed`` stack with such frames. raft-ref has compiled the program, and knows its paths."""
    stacks = (_places(stack, table) for stack in _stacks(printed, table, language))
    return _first_with_protocol_code(stacks, has)


def stack_without_sources(printed: str, package: str, has: CodeFilter) -> list[CodePlace]:
    """Return the `library_stack` of a compiled jar: the frames in the group of its ``package``."""
    folder = f"{SOURCES}/{package.partition(':')[0].replace('.', '/')}/"
    stacks = (
        [frame for frame in stack if frame.file.startswith(folder)]
        for stack in _java_stacks(printed)
    )
    return _first_with_protocol_code(stacks, has)


def project_stack(
    printed: str, table: ProbeTable, language: str, has: CodeFilter
) -> list[CodePlace]:
    """Return the `library_stack` of a program that the user's own commands have built.

    The user's build decides how paths are printed. So a frame is matched by its function, its line
    and the end of its path.
    """
    stacks = []
    for thrown in re.split(f"(?m){_NEXT_STACK[language]}", printed):
        # The root cause comes last in Java, and in Go if a deferred call has panicked again.
        for stack in reversed(re.split(r"\nCaused by|\npanic\(", thrown)):
            sites = [*_panic_site(printed, stack, table)] + [
                (_file_of(frame, table), frame["line"])
                for frame in re.finditer(f"(?m){_FRAMES[language]}", stack)
            ]
            stacks.append(_places(reversed(sites) if language == "python" else sites, table))
    return _first_with_protocol_code(stacks, has)


def _file_of(frame: re.Match[str], table: ProbeTable) -> str:
    """Return the source file of a ``frame``, or ``""``.

    A candidate has the same file name, and the frame's function at the frame's line. The candidate
    whose folders agree best with the end of the printed path wins.
    """
    path = Path(frame.groupdict().get("package", "").replace(".", "/"), frame["path"])
    names = re.findall(r"\w+", frame["symbol"])
    files = []
    for file in (file for file in table.sources if Path(file).name == path.name):
        if function := table.function_at(file, int(frame["line"])):
            body = "\n".join(table.sources[file].split("\n")[function.line : function.last_line])
            # Python calls a nested function by its own name alone.
            is_nested = f"def {frame['symbol']}(" in body
            if is_nested or re.split(r"\W", function.name)[-1] in names:
                files.append(file)

    def similarity(file: str) -> tuple[int, int]:
        parts = Path(file).parts
        return sum(map(eq, reversed(parts), reversed(path.parts), strict=False)), -len(parts)

    return max(files, key=similarity, default="")


def _places(sites: Iterable[tuple[str, str]], table: ProbeTable) -> list[CodePlace]:
    """Return the ``sites``, each a file and a line, that are in the library's functions."""
    return [
        CodePlace(name=function.name, file=file, line=int(line))
        for file, line in sites
        if (function := table.function_at(file, int(line)))
    ]


def _first_with_protocol_code(
    stacks: Iterable[list[CodePlace]], has: CodeFilter
) -> list[CodePlace]:
    for stack in stacks:
        frames = [frame for frame in stack if has(frame.file, frame.name)]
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
        for places in _java_stacks(printed):
            yield [(place.file, str(place.line)) for place in places]


def _java_stacks(printed: str) -> Iterator[list[CodePlace]]:
    """Yield the frames of each exception. A lambda has the name of the method around it."""
    frame = r"at ([\w.]+)\.[\w$]+\.(?:lambda\$)?([\w<>]+)[\w$]*\((\w+)\.java:(\d+)"
    for thrown in re.split(r"(?m)^(?!\s|Caused by)", printed):
        for stack in reversed(thrown.split("\nCaused by")):  # the root cause is the last
            yield [
                CodePlace(
                    name=f"{stem}.{method.replace('<init>', stem)}",
                    file=f"{SOURCES}/{package.replace('.', '/')}/{stem}.java",
                    line=int(line),
                )
                for package, method, stem, line in re.findall(frame, stack)
            ]


def _panic_site(printed: str, stack: str, table: ProbeTable) -> Iterator[tuple[str, str]]:
    """Yield the place in the message of a Rust panic, if its function is on the ``stack``.

    If a macro panics, the frame has the line of the macro's definition instead.
    """
    for name, line in re.findall(r"panic at (\w+\.rs):(\d+)", printed)[:1]:
        for file in table.sources:
            function = table.function_at(file, int(line)) if Path(file).name == name else None
            if function and re.search(rf":[ :]{function.name.rpartition(':')[2]}\b", stack):
                yield file, line
