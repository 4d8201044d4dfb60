"""The plan of each depth: which rungs are run, in which order. It does not depend on the clock."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache

from model_check.ladder.detection import matrix
from model_check.ladder.rungs import DEPTHS, RUNGS, Depth, Rung, SubjectKind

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
