"""The plan of each depth: which rungs are run, in which order. It does not depend on the clock."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import cache
from typing import get_args

from model_check.ladder.detection import matrix
from model_check.ladder.explorations import (
    EXPLORATIONS,
    OF_FEATURES,
    OF_MEMBERSHIP,
    OF_THE_CORE,
    covering,
)
from model_check.ladder.large import large
from model_check.ladder.rungs import DEPTHS, Depth, Rung, Stage, SubjectKind
from model_check.ladder.runs import AGED, PLAYS, guided


def _at(depths: Mapping[Depth, str], rungs: Iterable[Rung]) -> list[Rung]:
    """``rungs``, those that ``depths`` name with that depth."""
    by_name = {name: depth for depth, names in depths.items() for name in names.split()}
    return [replace(each, depth=by_name.get(each.name, each.depth)) for each in rungs]


def _ordered(*rungs: Rung) -> tuple[Rung, ...]:
    stages = get_args(Stage)
    return tuple(sorted(rungs, key=lambda it: (DEPTHS.index(it.depth), stages.index(it.stage))))


_FOR_CORES = _at(
    {
        "quick": "restarts terms votes one-server",
        "standard": "batches order extensions conflicts four-servers five-servers elections "
        "compaction snapshots reads follower-reads lease-votes disks-of-three early-changes "
        "auto-leave on-apply-leaders on-apply-transfer on-apply-joint",
    },
    (*EXPLORATIONS, *OF_FEATURES, *OF_THE_CORE, *OF_MEMBERSHIP),
)


_FOR_ADAPTERS = _at(
    {
        "quick": "known-runs known-runs-of-five known-changes-of-four",
        "standard": "terms votes restarts order",
    },
    (
        *PLAYS,
        *(replace(each, stage="compiled") for each in EXPLORATIONS),
        *OF_FEATURES,
        *OF_MEMBERSHIP,
    ),
)


_MOST_STATES: Mapping[Depth, int] = {"standard": 5_000, "deep": 200_000}
"""Another implementation may have far more states than the core, even infinitely many."""


RUNGS: Mapping[SubjectKind, tuple[Rung, ...]] = {
    "core": _ordered(*_FOR_CORES, *AGED, *guided("core"), *large("core"), *covering(_FOR_CORES)),
    "adapter": _ordered(
        *(
            replace(each, max_states=_MOST_STATES[each.depth]) if each.is_exploration else each
            for each in _FOR_ADAPTERS
        ),
        *AGED,
        *guided("adapter"),
        *large("adapter"),
    ),
}
"""In the order in which they are run."""


STEPS_A_SECOND = {"core": 5000, "adapter": 2500}
UNMEASURED = 3.0
"""The guided steps a second, and the seconds of other rungs, where there is no measurement."""


def ladder(kind: SubjectKind, depth: Depth, features: frozenset[str]) -> tuple[Rung, ...]:
    """The rungs of ``depth`` for a Raft with ``features``. A greater depth has all of them, too."""
    included = DEPTHS[: DEPTHS.index(depth) + 1]
    return tuple(each for each in RUNGS[kind] if each.depth in included and each.is_for(features))


def cost(kind: SubjectKind, rungs: Iterable[Rung]) -> float:
    """The processor seconds of ``rungs`` on the machine and the core that were measured."""
    measured = _measured(kind)
    return sum(
        each.steps / STEPS_A_SECOND[kind] if each.steps else measured.get(each.name, UNMEASURED)
        for each in rungs
    )


@cache
def _measured(kind: SubjectKind) -> dict[str, float]:
    return {cell.rung: cell.seconds for cell in matrix(kind) if cell.mutant is None}
