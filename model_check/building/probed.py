"""The interface to a build of the Raft under test that records which of its code runs.

A *probe* is a call, inserted into a copy of the source, that sets a byte in a file when its block
runs (`probes`). Coverage, and the search for the faulty lines, both read those bytes. A
`ProbedBuild` maps them back to the source, and says which of it is *protocol code*: the Raft
itself. Shipped libraries and users' projects each have a subclass.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from model_check.building.assertions import failing_functions
from model_check.building.base import BuiltBase
from model_check.building.probes.table import ProbeTable, SourceProbe
from model_check.findings.location import CodePlace

type CodeFilter = Callable[[str, str], bool]
"""Given a file and a function's name: whether that function is protocol code. Protocol code is the
Raft itself, without generated code, test helpers and transports."""
type Blocks = Iterable[tuple[SourceProbe, int]]
"""Blocks of code, each with 1 if it has run, and otherwise 0."""


@dataclass(frozen=True, kw_only=True)
class ProbedBuild(ABC):
    """A program whose probes record the code that runs, and the sources that they refer to."""

    language: str
    command: tuple[str, ...]
    table: ProbeTable
    """It has no probes if the sources are missing, or compile only without probes."""
    root: Path
    """The directory on this machine at which the paths of the `table` begin."""
    folder: Path = Path()
    """The path of `root` in the user's repository. Locations begin with it."""
    has_only_the_raft: bool = False
    """Whether the `table` leaves out the adapter, and the program around the Raft."""
    shared_sources: Mapping[str, str] = field(default_factory=dict)
    """The files of the `table` that are no part of the target, so that a base loads them, too."""

    @abstractmethod
    def protocol_code(self, hit: Iterable[int]) -> CodeFilter:
        """Return the code to rank and to count, given the probes that some runs have ``hit``."""

    @abstractmethod
    def stack(self, printed: str, code: CodeFilter) -> list[CodePlace]:
        """Return the frames in ``code`` of the first ``printed`` stack with any, inner first."""

    @abstractmethod
    def import_path(self, file: str) -> str:
        """Return the name by which ``go tool cover`` finds a file of the `table`."""

    @abstractmethod
    def changed_blocks(self, old: Mapping[str, str], hits: bytes) -> Blocks:
        """Return the basic blocks of at least the files that differ from the sources ``old``.

        Raises:
            TargetError: if ``hits`` does not tell which of them have run.
        """

    def watching_changes(self, old: Mapping[str, str], scratch: Path) -> tuple[str, ...]:
        """Return the fastest command that has probes wherever the sources differ from ``old``."""
        return self.command

    def counted_adapter(self, hit: Iterable[int]) -> Sequence[str]:
        """Return the adapter's files that are protocol code, as no Raft was found outside them."""
        return ()

    def only_drives_the_raft(self, file: str) -> bool:
        """Return whether ``file`` is only the adapter of a Raft that is a dependency."""
        return False

    def sources_of(self, base: BuiltBase) -> Mapping[str, str] | None:
        """Return the files of ``base`` to compare with the `table`; None if they are unknown."""
        own = base.sources(self.language)
        return None if own is None else {**self.shared_sources, **own}

    def may_be_at_fault(self, file: str, function: str) -> bool:
        """Return whether a function does more than fail for its caller, as ``assert`` does."""
        return function not in failing_functions(file, self.table.sources.get(file, ""))

    def suspect_code(self, hit: Iterable[int]) -> CodeFilter:
        """Return the `protocol_code` that `may_be_at_fault`."""
        code = self.protocol_code(hit)
        return lambda *function: code(*function) and self.may_be_at_fault(*function)


def hit_probes(hits: bytes) -> list[int]:
    """Return the numbers of the probes that have set their byte in ``hits``."""
    return [number for number, hit in enumerate(hits) if hit]
