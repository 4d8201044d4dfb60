"""Measures which search of the plan is the first to find each harmful mutant, and in what time.

A *mutant* is the reference Raft with a planted bug. ``raft-ref mutants detection`` stores these
results as the *detection matrix*, from which a passed check says how many such bugs it would have
found. A *cell* of the matrix is the result of one search on one mutant. The cells of the unchanged
core give the times from which checks estimate their remaining time. So a measurement on Ray needs
machines of one kind.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.core import CoreSubject
from model_check.plan.detection import MatrixCell
from model_check.plan.features import features_in
from model_check.plan.search import (
    ExhaustiveSearch,
    LastingFaultRuns,
    PlannedSearch,
    RandomRuns,
    SubjectKind,
)
from model_check.plan.subject import Subject
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, Setup
from model_check.raft.feature_bounds import DECLARED_BOUNDS
from model_check.raft.monitored import core_steps
from model_check.raft.mutants import MUTANTS
from model_check.raft.situations import Situation, situation_of, state_class_of
from model_check.stepped.confirming.finding import ReplayedViolation, monitored_steps
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.protocol.process import STEP_TIMEOUT
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import INTERRUPT, Deadline
from raft_ref.features import WAYS_TO_SEND

type MeasureCell = Callable[[PlannedSearch, str | None], MatrixCell]

SECONDS_PER_CELL = 120.0
"""Seconds after which a search is taken not to find a mutant."""


def measure_cell(kind: SubjectKind, search: PlannedSearch, mutant: str | None) -> MatrixCell:
    """Run ``search`` on a mutant with one worker, up to the first finding.

    Raises:
        KeyboardInterrupt: on an interrupt.
    """
    with _subject(kind, search, mutant) as subject:
        started = _processor_time()
        deadline = Deadline(SECONDS_PER_CELL)
        findings = subject.run(search, frozenset(), deadline).findings
        seconds = round(_processor_time() - started, 2)
    if deadline.ended == INTERRUPT:
        raise KeyboardInterrupt
    if not findings:
        return MatrixCell(search.name, mutant, (), 0, seconds)
    first = findings[0]
    return MatrixCell(
        search.name,
        mutant,
        first.names,
        first.actions,
        seconds,
        _last_situation(first.counterexample),
    )


def _last_situation(finding: CheckResult | ReplayedViolation) -> Situation | None:
    """Return the class of the step that shows ``finding``: the server's role, the event, and so on.
    Pending reads are ignored."""
    if isinstance(finding, ReplayedViolation):
        *_, step = monitored_steps(finding.run)
    else:
        assert finding.counterexample is not None
        *_, step = core_steps(finding.counterexample.moments)
    if step is None:
        return None
    return situation_of(state_class_of(step.before, has_reads=False), step.before, step.event)


def _processor_time() -> float:
    """The processor time of this process and its children, which varies little with the load."""
    times = os.times()
    return times.user + times.system + times.children_user + times.children_system


@contextmanager
def _subject(
    kind: SubjectKind, search: PlannedSearch, mutant: str | None
) -> Iterator[Subject[Any]]:
    """Give the mutant as a subject: called directly, or behind the adapter protocol."""
    if kind == "core":
        yield CoreSubject(mutant=mutant)
        return
    features = ((name, str(getattr(search.bounds, name))) for name in DECLARED_BOUNDS)
    options = tuple(features) if mutant is None else (("mutant", mutant),)
    adapter = Adapter(command=COMMAND, servers=3, options=options, step_timeout=STEP_TIMEOUT)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    with adapter_subject(setup, Deadline()) as subject:
        yield subject


def is_worth_trying(search: PlannedSearch, bug: str) -> bool:
    """Whether the features of ``search`` fit ``bug``. An exhaustive search must need the same
    features as the bug; random and replayed runs use whatever features the mutant declares."""
    if isinstance(search, LastingFaultRuns):  # it checks no rule, and each mutant breaks a rule
        return False
    bounds = MUTANTS[bug].bounds
    has_other_features = search.bounds.needed_features != bounds.needed_features
    if isinstance(search, ExhaustiveSearch) and has_other_features:
        return False
    return search.is_for(features_in(bounds) | WAYS_TO_SEND)


def measure_matrix(
    searches: Sequence[PlannedSearch], bugs: Sequence[str], measure: MeasureCell
) -> Iterator[MatrixCell]:
    """Yield the cells of each search: on the unchanged core, and on the bugs not yet found."""
    for search in searches:
        tried = [bug for bug in bugs if is_worth_trying(search, bug)]
        # The unchanged core is run only for its time, which for guided runs follows from the steps.
        for mutant in tried if isinstance(search, RandomRuns) else [None, *tried]:
            cell = measure(search, mutant)
            bugs = [bug for bug in bugs if bug != cell.mutant or not cell.found_by]
            yield cell
