"""Measuring which rung is the first to find each known bug, and how long the rungs take."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, TypeAlias

from model_check.kernel.deadline import INTERRUPT, Deadline
from model_check.kernel.explore import ignore
from model_check.ladder.core import CoreSubject
from model_check.ladder.detection import MatrixCell
from model_check.ladder.features import features_in
from model_check.ladder.foreign import foreign_subject
from model_check.ladder.rungs import Rung, SubjectKind
from model_check.ladder.subject import Subject
from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.adapter.core import COMMAND
from model_check.oracle.adapter.process import STEP_TIMEOUT
from model_check.oracle.foreign.finding import Finding, monitored_steps
from model_check.oracle.setup import ForeignSetup
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, Setup
from model_check.raft.feature_bounds import DECLARED_BOUNDS
from model_check.raft.monitored import core_steps
from model_check.raft.mutants import MUTANTS
from model_check.raft.situations import Situation, situation_of, state_class_of
from raft_ref.features import WAYS_TO_SEND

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
    if not faults:
        return MatrixCell(rung.name, mutant, (), 0, seconds)
    first = faults[0]
    return MatrixCell(
        rung.name, mutant, first.names, first.actions, seconds, _last_situation(first.finding)
    )


def _last_situation(finding: CheckResult | Finding) -> Situation | None:
    """The situation of the step that shows a finding. Whether reads were pending is left open."""
    if isinstance(finding, Finding):
        *_, step = monitored_steps(finding.run)
    else:
        assert finding.counterexample is not None
        *_, step = core_steps(finding.counterexample.moments)
    if step is None:
        return None
    return situation_of(state_class_of(step.before, has_reads=False), step.before, step.event)


def _processor_time() -> float:
    """The processor time of this process and its children, which varies little with the load."""
    return sum(os.times()[:4])


@contextmanager
def _subject(kind: SubjectKind, rung: Rung, mutant: str | None) -> Iterator[Subject[Any]]:
    if kind == "core":
        yield CoreSubject(mutant=mutant)
        return
    features = ((name, str(getattr(rung.bounds, name))) for name in DECLARED_BOUNDS)
    options = tuple(features) if mutant is None else (("mutant", mutant),)
    adapter = Adapter(command=COMMAND, servers=3, options=options, step_timeout=STEP_TIMEOUT)
    setup = ForeignSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    with foreign_subject(setup, Deadline()) as subject:
        yield subject


def is_worth_trying(rung: Rung, bug: str) -> bool:
    """Whether ``rung`` uses the features that ``bug`` needs. Runs use all declared ones."""
    bounds = MUTANTS[bug].bounds
    if rung.is_exploration and rung.bounds.needed_features != bounds.needed_features:
        return False
    return rung.is_for(features_in(bounds) | WAYS_TO_SEND)


def measure_matrix(
    rungs: Sequence[Rung],
    bugs: Sequence[str],
    measure: MeasureCell,
    prefetch: Callable[[Sequence[CellKey]], None] = ignore,
) -> Iterator[MatrixCell]:
    """The cells of each rung: on the unchanged core, and on the bugs that no earlier one finds.

    Before each cell, ``prefetch`` gets that cell, and those that follow in its rung.
    """
    for rung in rungs:
        tried = (bug for bug in bugs if is_worth_trying(rung, bug))
        # The time of guided runs follows from their steps.
        keys: list[CellKey] = [(rung, bug) for bug in (*([] if rung.steps else [None]), *tried)]
        for place, key in enumerate(keys):
            prefetch(keys[place:])
            cell = measure(*key)
            bugs = [bug for bug in bugs if bug != cell.mutant or not cell.found_by]
            yield cell
