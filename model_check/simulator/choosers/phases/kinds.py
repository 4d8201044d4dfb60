"""Maps the name of each kind of random test run to its *chooser*, which generates the run's events.

A kind, a seed and a number identify a run, so it can be reproduced or sent to a worker process.
"""

from dataclasses import dataclass
from random import Random
from typing import Any, Literal

from model_check.simulator.choosers.phases.elections import ElectionChooser
from model_check.simulator.choosers.phases.membership import MembershipChooser
from model_check.simulator.choosers.phases.partitions import PartitionChooser
from model_check.simulator.choosers.phases.reads import ReadChooser
from model_check.simulator.choosers.phases.snapshots import SnapshotChooser
from model_check.simulator.choosers.phases.walks import WalkChooser
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage

RandomKind = Literal["random", "partitions", "elections", "snapshots", "reads", "membership"]
"""The part of Raft that a run stresses; ``random`` is a random walk over single steps."""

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
    """The identity of one random run. It depends on no other run, so any worker can take it."""

    kind: RandomKind
    seed: int
    number: int
    """The position of the run among the runs with this seed."""

    def chooser[MessageT: RoutedMessage](self, run: Run[MessageT]) -> PartitionChooser[MessageT]:
        """The seeded chooser that generates this run's moves on ``run``, which has no moves yet."""
        chance = Random(f"{self.seed}, {self.number}")  # noqa: S311 - no secret
        return _CHOOSERS[self.kind](run, chance)
