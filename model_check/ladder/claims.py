"""Telling later rungs which violations an earlier rung is about to report.

Rungs that run side by side mostly meet the same bugs. Only the finding of the earliest is reported,
and shortening a run may cost as much as the search. So the others leave that work out.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path


@dataclass(frozen=True)
class FindingClaims:
    """The claims in a shared ``directory``, as the rung at this ``place`` of the plan sees them.
    A claim is only a hint: `model_check.ladder.execution` repeats a rung that was misled.
    """

    directory: Path
    place: int

    def add(self, labels: Iterable[str]) -> None:
        """Announce findings with these labels."""
        with suppress(OSError):  # a worker on another machine lacks the directory
            for label in labels:
                self._file(label, self.place).touch()

    def is_taken(self, label: str) -> bool:
        """Whether an earlier rung has announced this label."""
        return any(self._file(label, place).exists() for place in range(self.place))

    def _file(self, label: str, place: int) -> Path:
        return self.directory / f"{place}-{sha256(ascii(label).encode()).hexdigest()}"
