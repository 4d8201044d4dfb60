"""The environments that the plain ``raft-ref liveness`` adds to its table of topologies.

One graph with losses, transfers, changes, snapshots and reads together would be too large. So each
variation has one of them, with the few losses and dead links that it needs to go wrong.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from model_check.kernel.explore import UNLIMITED, Budget, ignore
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.servers import WINDOW
from model_check.liveness.table import LivenessCell, LivenessColumn, core_column, features_in
from model_check.liveness.topology import topologies_with_quorum
from model_check.support.deadline import enforced


class Variation(NamedTuple):
    """An environment in which the core with the features ``all`` is live."""

    features: str
    """The words that are added to those of a column."""
    assumptions: Assumptions
    dead: tuple[str, ...] = ("none", "3")
    """It is checked with each of these."""


_LOSS = Assumptions(max_losses=1)
_LOSSES = Assumptions(max_losses=2)
_IDLE = replace(_LOSS, max_log=0)
_FULL_WINDOW = Assumptions(servers=2, max_log=1 + WINDOW, max_losses=WINDOW)
_LATE = Assumptions(max_log=2, dead_before="3")
_REPLACEMENT = Assumptions(servers=2, members="1,1+2,2")

VARIATIONS = (
    Variation("", _LOSSES, tuple(map(str, topologies_with_quorum(3)))),
    Variation("", replace(_IDLE, max_losses=0, flaky="1-3"), ("none",)),
    Variation("", replace(_LOSS, dead_before="1-2"), ("2", "3")),
    Variation("transfer", replace(_LOSS, max_transfers=1)),
    Variation("transfer", replace(_LOSS, transfer_to=2), ("3",)),
    Variation("read-index", _LOSSES, ("3",)),
    Variation("read-index,follower-reads", replace(_LOSS, servers=2), ("none",)),
    Variation("snapshots", _LOSSES, ("none",)),
    Variation("snapshots", _LOSS, ("3",)),
    Variation("snapshots", _LATE, ("none", "1")),
    Variation("pipelining,conflict-hints", _FULL_WINDOW, ("none",)),
    Variation("pipelining,snapshots", _LATE, ("1",)),
    Variation("single", replace(_LOSS, members="1+2+3,1+2"), ("none",)),
    Variation("single", Assumptions(members="1+2,1+2+L3,1+2+3"), ("none",)),
    Variation("single,read-index", replace(_REPLACEMENT, max_losses=1), ("none",)),
    # With more losses, this variant has a dead end; see `known`.
    Variation("single,on-apply", replace(_REPLACEMENT, max_losses=1, max_log=0), ("none",)),
    Variation("joint", replace(_IDLE, servers=2, members="1+2,2", max_losses=2), ("none",)),
    Variation("joint-manual,read-index", Assumptions(members="1+2+3,1+L3"), ("2",)),
)


def variation_cells(
    sets: Sequence[str],
    mutant: str | None,
    budget: Budget = UNLIMITED,
    on_progress: Callable[[str], None] = ignore,
) -> Iterator[LivenessCell]:
    """Check each variation on the core or a mutant, with each of these sets of features."""
    for given in sets:
        columns: dict[tuple[int, str], LivenessColumn] = {}
        for features, assumed, topologies in VARIATIONS:
            words = dict.fromkeys(filter(None, f"{given},{features}".split(",")))
            key = assumed.servers, ",".join(words).removeprefix("none,")
            if assumed.configurations and "snapshots" in features_in(key[1]):
                continue  # see `Reconfigurations`
            if key not in columns:  # it keeps the steps that it knows
                columns[key] = core_column(*key, mutant)
            for dead in topologies:
                on_progress(f"variation {key[1]}: dead links {dead}")
                with enforced(budget.deadline):
                    cell = columns[key].check(replace(assumed, dead=dead), budget)
                yield cell
