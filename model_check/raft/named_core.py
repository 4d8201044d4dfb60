"""Names the Raft code that a run's servers execute, so that the run can be repeated.

A *core* is a Raft as a pure step function: raft-ref's own, the *reference core*, or a user's. A
*mutant* is the reference core with some functions replaced, usually to plant a bug.

Reports, schedules, tests and the explorer's addresses all carry it, as the values of ``--core`` and
``--mutant``, so that each repeats its run on the same code. Nothing here imports that code;
`model_check.raft.own_core` does.
"""

import shlex
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple


class NamedCore(NamedTuple):
    """A core of the user's, or a mutant of the reference core; with neither, the reference core."""

    core: str | None = None
    mutant: str | None = None

    @classmethod
    def among(cls, settings: Mapping[str, str]) -> NamedCore:
        """Return the core that the keys ``core`` and ``mutant`` of ``settings`` name."""
        return cls(settings.get("core"), settings.get("mutant"))

    @property
    def settings(self) -> dict[str, str]:
        """The inverse of `among`."""
        return {key: name for key, name in self._asdict().items() if name is not None}

    @property
    def is_reference(self) -> bool:
        """Whether it is the unchanged reference core."""
        return not self.settings

    @property
    def is_own(self) -> bool:
        """Whether it names code of the user's, and not only a mutant of the catalogue."""
        return self.core is not None or ":" in (self.mutant or "")

    @property
    def is_catalogued(self) -> bool:
        """Whether it is a mutant of the catalogue, without any code of the user's."""
        return not (self.is_reference or self.is_own)

    @property
    def arguments(self) -> list[str]:
        """The words that name it on a command line."""
        return [f"--{key}={name}" for key, name in self.settings.items()]

    @property
    def option(self) -> str:
        """`arguments`, quoted for a shell."""
        return shlex.join(self.arguments)

    @property
    def place(self) -> str:
        """The file or module of the user's code, which may declare a variant; empty without one."""
        return (self.core or self.mutant or "").rpartition(":")[0]

    @property
    def file(self) -> Path | None:
        """The file of ``FILE.py:FUNCTION``; None for any other name."""
        return Path(self.place) if self.place.endswith(".py") else None

    def below(self, directory: Path) -> NamedCore:
        """Return this name with its relative `file` taken from ``directory``."""
        return self.among({key: str(directory / name) for key, name in self.settings.items()})

    def __str__(self) -> str:
        """The name in a sentence."""
        return self.core or (
            f"the core with {self.mutant}" if self.mutant else "the reference core"
        )
