"""The places in a target's source that a report names for one cause of findings.

The *target* is the Raft under test, and a *cause* is one presumed bug. `model_check.locating` finds
the places. The docstrings of the structs become descriptions in the JSON schemas.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Literal, NamedTuple

from msgspec import Struct, structs


class CodePlace(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A line in a function of the library."""

    name: str
    """The name of the function, such as `raft.Step` or `RaftLog::append`."""
    file: str
    """The path from the root of the checkout, or of the release's package."""
    line: int
    changed: bool = False
    """Whether the function differs from that in the base of `--against`."""
    reason: str = ""
    """This line's part in the run, such as `closed raft.log without a sync`; empty if only
    statistics name it."""

    def __str__(self) -> str:
        place = f"{self.name} ({self.file}:{self.line}{', changed' if self.changed else ''})"
        return f"{place} {self.reason}".rstrip()

    @property
    def brief(self) -> str:
        """The place without needless folders, and without a class that its Java file names."""
        parts = self.file.split("/")
        file = "/".join(parts[-2:] if parts[-1] == "mod.rs" else parts[-1:])
        name = self.name.removeprefix(file.removesuffix("java"))
        return str(structs.replace(self, name=name, file=file))


class Clue(NamedTuple):
    """A call that has a known part in a finding, with its stack as the program prints it."""

    stack: str
    reason: str
    is_of_error: bool = False
    """Whether the call has failed, so that the function to look at is the one that handles that."""
    is_of_wait: bool = False
    """Whether the call has not returned, so that the function to look at is the Raft's caller of a
    general helper, such as a transport."""
    operation: str = ""
    """A pattern for names. The innermost function with such a name precedes its helpers."""


class Observation(Struct, frozen=True, forbid_unknown_fields=True):
    """A fact of a run that helps to find a cause, but is no place in the source."""

    kind: Literal["waits", "error", "file", "call", "output"]
    """A thread that is stuck, an error that keeps coming back, the last calls on a file, a system
    call that has failed, or a printed line."""
    text: str


class CauseLocation(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The places to look at for one cause."""

    cause: int
    """The number of the cause in the answer, from 1."""
    functions: Sequence[CodePlace] = ()
    """The places with a known part in its run. For a stepped Raft, the functions follow that most
    set that run apart from passing runs."""
    stack: Sequence[CodePlace] = ()
    """The library's frames at a crash, the innermost first."""
    diverges_at: int | None = None
    """The first action on which the base of `--against` visibly does something else."""
    observations: Sequence[Observation] = ()
    """For a Raft with goroutines or a Linux program, what else its run shows of the cause."""

    @property
    def is_empty(self) -> bool:
        """Whether it says nothing about the cause."""
        return not (self.functions or self.stack or self.observations)

    def below(self, folder: Path) -> CauseLocation:
        """Return the location with ``folder`` before each path."""
        functions, stack = (
            [structs.replace(place, file=(folder / place.file).as_posix()) for place in places]
            for places in (self.functions, self.stack)
        )
        return structs.replace(self, functions=functions, stack=stack)
