"""The kinds of random runs."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import Any, Literal, TypeAlias

from model_check.drive.choosers.phases.elections import ElectionChooser
from model_check.drive.choosers.phases.membership import MembershipChooser
from model_check.drive.choosers.phases.partitions import PartitionChooser
from model_check.drive.choosers.phases.reads import ReadChooser
from model_check.drive.choosers.phases.snapshots import SnapshotChooser
from model_check.drive.choosers.phases.walks import WalkChooser
from model_check.drive.run import Run
from model_check.drive.servers import M

RandomKind: TypeAlias = Literal[
    "random", "partitions", "elections", "snapshots", "reads", "membership"
]

_CHOOSERS: dict[RandomKind, type[PartitionChooser[Any]]] = {
    "random": WalkChooser,
    "partitions": PartitionChooser,
    "elections": ElectionChooser,
    "snapshots": SnapshotChooser,
    "reads": ReadChooser,
    "membership": MembershipChooser,
}


@dataclass(frozen=True)
class SeededRun:
    """A random run. It depends on no other, so any worker can take it."""

    kind: RandomKind
    seed: int
    number: int

    def chooser(self, run: Run[M]) -> PartitionChooser[M]:
        """The chooser of its moves, for a ``run`` that has none yet."""
        chance = Random(f"{self.seed}, {self.number}")  # noqa: S311 - no secret
        return _CHOOSERS[self.kind](run, chance)
