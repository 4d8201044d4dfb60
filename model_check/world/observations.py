"""Says what the run of a finding shows of its cause, besides lines of the source.

For a *stall*, a cluster that does not recover, that is who waits for what, and the errors that keep
coming back. A Linux program has no lines, so it also gets the files, the failed system calls and
the output that are involved. Whatever healthy clusters show as well is left out.
"""

from collections.abc import Iterator, Sequence
from itertools import islice

from model_check.findings.location import Observation
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.world.explained_runs import ExplainedRun
from model_check.world.judges.file_calls import file_calls
from model_check.world.judges.file_histories import file_histories
from model_check.world.judges.output import is_alarming
from model_check.world.judges.recurring import ServerError, errors_in, recurring_errors
from model_check.world.judges.story import time_text
from model_check.world.judges.waits import StuckThreads, stuck_threads
from model_check.world.sources import RunFinding
from model_check.world.tally import SimilarViolations

MOST_WAITS = 3
MOST_FILES = 3
MOST_ERRORS = 2
"""The most observations of each kind, so that a finding fits one screen."""


def stuck_in(own: ExplainedRun | None, others: Sequence[ExplainedRun]) -> list[StuckThreads]:
    """Return the threads that are stuck at the end of a run; none unless it has stalled."""
    if not (own and own.stall):
        return []
    return stuck_threads(own.noted, own.faults_end, [it.noted for it in others if it.has_passed])


def stall_observations(
    own: ExplainedRun | None, others: Sequence[ExplainedRun]
) -> Iterator[Observation]:
    """Yield the waits and the recurring errors of a run; none unless it has stalled."""
    if not (own and own.stall):
        return
    for threads in stuck_in(own, others)[:MOST_WAITS]:
        yield Observation("waits", str(threads))
    healthy = [
        [error for error in errors_in(run.noted, run.printed) if error.time > run.faults_end]
        for run in others
        if run.has_passed
    ]
    errors = errors_in(own.noted, own.printed)
    for text in recurring_errors(errors, own.faults_end, own.stall.time, healthy)[:MOST_ERRORS]:
        yield Observation("error", text)


def program_observations(
    group: SimilarViolations, own: ExplainedRun, healthy: ExplainedRun
) -> Iterator[Observation]:
    """Yield all that the example of ``group`` shows of a program, given its ``own`` run."""
    finding = group.finding
    assert group.run.world is not None
    calls = file_calls(own.noted)
    histories = file_histories(calls, finding, group.lost_files or (), group.run.world.events)
    yield from (Observation("file", text) for text in islice(histories, MOST_FILES))
    if finding.rule == PROGRESS:
        yield from stall_observations(own, [healthy])
        return
    usual = {error.kind for error in errors_in(healthy.noted, healthy.printed)}
    last_words = finding.summary.partition(": ")[2]
    for text in _last_unusual([*errors_in(own.noted, named=last_words)], usual, finding):
        yield Observation("call", text)
    # The story has the warnings, and the last words of a server that crashes.
    if finding.rule != TOTALITY:
        lines = (line for line in own.printed if not is_alarming(line.text))
        for text in _last_unusual([*errors_in((), lines)], usual, finding):
            yield Observation("output", text)


def _last_unusual(errors: Sequence[ServerError], usual: set[str], finding: RunFinding) -> list[str]:
    """Return the words for the last errors of the finding's servers, of kinds that are unusual."""
    servers = {moment.server or moment.subject for moment in finding.moments}
    own = (it for it in errors if it.server in servers and it.time <= finding.time)
    last = sorted({it.kind: it for it in own if it.kind not in usual}.values())
    return [f"at {time_text(error.time)}, {error}" for error in last[-MOST_ERRORS:]]
