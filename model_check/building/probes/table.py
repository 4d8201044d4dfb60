"""Maps the number of each *probe* in an instrumented Raft back to its block of source code.

A probe is an inserted call: number n sets byte n of a file when its block runs. The bytes mean
nothing without this table, so it is stored beside the build, with the text of the sources. Coverage
and the search for a bug's place both read it.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import msgspec

from model_check.adapters import SOURCES
from model_check.building.source_code import SourceFunction, function_at

VARIABLE = "RAFT_REF_PROBES"
"""The environment variable that names the file in which probe ``n`` sets byte ``n``."""
RUNTIMES = SOURCES / "probes"
"""The folder with each language's code that a probe calls."""
_FILE = "probes.json"


class SourceProbe(NamedTuple):
    """A block of code whose start is recorded."""

    file: str
    line: int
    """0 if the probe stands for no block."""
    last_line: int
    column: int = 0
    """This and the next two fields are known only in Go, whose cover profiles need them."""
    last_column: int = 0
    statements: int = 0
    lines: tuple[int, ...] = ()
    """The first line of each statement in a basic block of Python, Rust or Java."""


class ProbeTable(msgspec.Struct, frozen=True):
    """The library's source files in one build, and its probes in the order of their numbers."""

    sources: Mapping[str, str]
    """The text of each source file without probes, by its path in the library's package."""
    probes: Sequence[SourceProbe] = ()
    origin: str = ""
    """The path of a Go module; in other languages, the directory of a release's sources."""

    def file_named(self, path: str) -> str:
        """Return the longest path in `sources` with which ``path`` ends, or ``""``."""
        files = (file for file in self.sources if f"/{path}".endswith(f"/{file}"))
        return max(files, key=len, default="")

    def function_at(self, file: str, line: int) -> SourceFunction | None:
        """Return the library's function that has this line, if any does."""
        return function_at(file, self.sources[file], line) if file in self.sources else None

    def write(self, build: Path) -> None:
        """Store the table in the directory of a build."""
        (build / _FILE).write_bytes(msgspec.json.encode(self))


def read_probe_table(build: Path) -> ProbeTable | None:
    """Return the table of a build; None if the library has compiled only without probes."""
    path = build / _FILE
    return msgspec.json.decode(path.read_bytes(), type=ProbeTable) if path.exists() else None
