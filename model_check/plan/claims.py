"""Lets parallel searches tell each other which violations they are about to report.

The searches have a fixed order, but run on several workers and mostly meet the same bugs. Only the
finding of the earliest search is reported, and shortening its run may cost as much as the search.
So a search *claims* each *label*, the name of a kind of violation, by creating an empty file, and
later searches skip that label.
"""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path


@dataclass(frozen=True)
class FindingClaims:
    """The claims in a shared ``directory``, as the search at this ``position`` of the plan sees
    them.

    A claim is only a hint. If its finding is never reported, `model_check.plan.execution` repeats
    the search that relied on it.
    """

    directory: Path
    position: int

    def add(self, labels: Iterable[str]) -> None:
        """Claim the violations with these labels."""
        with suppress(OSError):  # a worker on another machine lacks the directory
            for label in labels:
                self._file(label, self.position).touch()

    def is_taken(self, label: str) -> bool:
        """Whether a search earlier in the plan has claimed ``label``."""
        return any(self._file(label, position).exists() for position in range(self.position))

    @property
    def is_held(self) -> bool:
        """Whether this search has claimed any violation, and so may be confirming a finding."""
        return any(self.directory.glob(f"{self.position}-*"))

    def _file(self, label: str, position: int) -> Path:
        return self.directory / f"{position}-{sha256(ascii(label).encode()).hexdigest()}"
