"""Measuring which rung finds which known bug, and ordering the rungs by that.

Within a stage, the next rung is the one that finds most of the remaining bugs for each second that
it takes on the unchanged core: the greedy order for min-sum set cover. A rung is tried only as long
as it could still beat the best one, so the expensive rungs see only the few bugs that are left.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, TypeAlias, get_args

from model_check.kernel.deadline import INTERRUPT, Deadline
from model_check.kernel.explore import ignore
from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.adapter.process import STEP_TIMEOUT
from model_check.oracle.setup import ForeignSetup
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.studies.ladder.climb import Subject
from model_check.studies.ladder.core import CoreSubject
from model_check.studies.ladder.detection import MatrixCell
from model_check.studies.ladder.foreign import foreign_subject
from model_check.studies.ladder.rungs import Rung, Stage, SubjectKind
from model_check.studies.mutant_adapter import COMMAND

CellKey: TypeAlias = tuple[Rung, str | None]
MeasureCell: TypeAlias = Callable[[Rung, str | None], MatrixCell]

LIMIT = 120.0
"""Seconds after which a rung is taken not to find a bug."""


def measure_cell(kind: SubjectKind, rung: Rung, mutant: str | None) -> MatrixCell:
    """Run ``rung`` on a mutant with one worker, up to the first finding.

    Raises:
        KeyboardInterrupt: on an interrupt.
    """
    with _subject(kind, rung, mutant) as subject:
        started, deadline = _processor_time(), Deadline(LIMIT)
        faults = subject.run(rung, frozenset(), deadline).faults
        seconds = round(_processor_time() - started, 2)
    if deadline.ended == INTERRUPT:
        raise KeyboardInterrupt
    names, actions = (faults[0].names, faults[0].actions) if faults else ((), 0)
    return MatrixCell(rung.name, mutant, names, actions, seconds)


def _processor_time() -> float:
    """The processor time of this process and its children, which varies little with the load."""
    return sum(os.times()[:4])


@contextmanager
def _subject(kind: SubjectKind, rung: Rung, mutant: str | None) -> Iterator[Subject[Any]]:
    if kind == "core":
        yield CoreSubject(mutant=mutant, workers=1)
        return
    names = "snapshots", "reads", "transfer", "membership", "effective", "auto_leave"
    features = ((name, str(getattr(rung.bounds, name))) for name in names)
    options = tuple(features) if mutant is None else (("mutant", mutant),)
    adapter = Adapter(command=COMMAND, servers=3, options=options, step_timeout=STEP_TIMEOUT)
    setup = ForeignSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    with foreign_subject(setup, 1, Deadline()) as subject:
        yield subject


def is_worth_trying(rung: Rung, bug: str) -> bool:
    """Whether ``rung`` uses the features that ``bug`` needs. Played runs use all declared ones."""
    needed = MUTANTS[bug].bounds.needed_features
    return rung.bounds.needed_features == needed if rung.plan is None else rung.is_for(needed)


def measure_matrix(
    rungs: Sequence[Rung],
    bugs: Sequence[str],
    measure: MeasureCell,
    is_tried: Callable[[Rung, str], bool] = is_worth_trying,
    prefetch: Callable[[Sequence[CellKey]], None] = ignore,
) -> Iterator[MatrixCell]:
    """The cells of all rungs but the deep ones, rung by rung in the best order.

    Before each cell, ``prefetch`` gets that cell, and those that are likely to follow.
    """
    cells: dict[CellKey, MatrixCell] = {}

    def open_to(rung: Rung) -> list[str]:
        """The remaining bugs that ``rung`` finds, or may find."""
        tried = (bug for bug in bugs if is_tried(rung, bug))
        return [bug for bug in tried if (rung, bug) not in cells or cells[rung, bug].found_by]

    def at_best(rung: Rung) -> tuple[float, float]:
        seconds = max(cells[rung, None].seconds, 0.01)
        return len(open_to(rung)) / seconds, -seconds

    def measure_first(keys: Sequence[CellKey]) -> None:
        prefetch(keys)
        cells[keys[0]] = measure(*keys[0])

    for stage in get_args(Stage):
        left = [each for each in rungs if each.stage == stage != "deep"]
        for first in range(len(left)):
            measure_first([(rung, None) for rung in left[first:]])
        while left:
            best = max(left, key=at_best)
            if untried := [(best, bug) for bug in open_to(best) if (best, bug) not in cells]:
                measure_first(untried)
                continue
            left.remove(best)
            found = open_to(best)
            bugs = [bug for bug in bugs if bug not in found]
            yield from (cell for (rung, _), cell in cells.items() if rung is best)
