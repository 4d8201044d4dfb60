"""The record of the first run of a sample. Tests that are written later do not change it."""

from __future__ import annotations

from pathlib import Path

import msgspec

from tests.mutation.faults import Change
from tests.mutation.search import Fate

FIRST_RUNS = Path(__file__).parent / "first_runs"


class Trial(msgspec.Struct, forbid_unknown_fields=True, omit_defaults=True):
    """One fault of the sample."""

    package: str
    fault: Change
    fate: Fate
    test: str | None = None
    equivalent: str | None = None
    """Added afterwards to a survivor that changes no result: the argument for that."""


class FirstRun(msgspec.Struct, forbid_unknown_fields=True):
    """A sample, and what became of the faults that have been tried."""

    seed: int
    size: int
    """Faults for each package."""
    seconds: float
    """The option ``--seconds``."""
    source: str
    """A digest of the source and the tests, so that a run is only continued on the same."""
    trials: list[Trial] = []

    def save(self) -> None:
        """Write the file of this seed."""
        FIRST_RUNS.mkdir(exist_ok=True)
        text = msgspec.json.format(msgspec.json.encode(self), indent=1)
        path_of(self.seed).write_bytes(text + b"\n")


def path_of(seed: int) -> Path:
    """The file of the first run of ``seed``."""
    return FIRST_RUNS / f"{seed}.json"


def load(seed: int) -> FirstRun | None:
    """The first run of ``seed``, if it has had one."""
    path = path_of(seed)
    return msgspec.json.decode(path.read_bytes(), type=FirstRun) if path.exists() else None
