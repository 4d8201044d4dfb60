"""The places in a target's source that a report names for one cause of findings."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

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

    def __str__(self) -> str:
        return f"{self.name} ({self.file}:{self.line}{', changed' if self.changed else ''})"

    @property
    def brief(self) -> str:
        """The place without needless folders, and without a class that its Java file names."""
        parts = self.file.split("/")
        file = "/".join(parts[-2:] if parts[-1] == "mod.rs" else parts[-1:])
        name = self.name.removeprefix(file.removesuffix("java"))
        return str(structs.replace(self, name=name, file=file))


class CauseLocation(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The places to look at for one cause."""

    cause: int
    """The number of the cause in the answer, from 1."""
    functions: Sequence[CodePlace] = ()
    """The functions that most set its run apart from passing runs, the likeliest first."""
    stack: Sequence[CodePlace] = ()
    """The library's frames at a crash, the innermost first."""
    diverges_at: int | None = None
    """The first action on which the base of `--against` visibly does something else."""

    def below(self, folder: Path) -> CauseLocation:
        """Return the location with ``folder`` before each path."""
        functions, stack = (
            [structs.replace(place, file=(folder / place.file).as_posix()) for place in places]
            for places in (self.functions, self.stack)
        )
        return structs.replace(self, functions=functions, stack=stack)
