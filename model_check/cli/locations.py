"""Adds to the verdict on a Raft the places in its source at which to look for each cause."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from model_check.cli.options.building import build_session
from model_check.conform.observer import CheckObserver
from model_check.conform.stepped import SteppedOutcome
from model_check.findings.location import CauseLocation
from model_check.kernel.deadline import Deadline, OutOfTime, enforced
from model_check.stepped.protocol.process import AdapterFailed
from model_check.targets.base import BuiltBase
from model_check.targets.errors import TargetError
from model_check.targets.locating.locator import SourceLocator
from model_check.targets.target import target_of

LEAST_SECONDS = 10.0
"""The time for locating if the search has left less of the budget."""


def located(
    outcome: SteppedOutcome,
    observer: CheckObserver,
    base: BuiltBase | None = None,
    *,
    seconds_left: float | None = None,
) -> SteppedOutcome:
    """Return ``outcome`` with the location of each cause, or with the reason why some lack it.

    ``seconds_left`` is the rest of ``--budget``.
    """
    if not outcome.causes or not target_of(outcome.setup.adapter).has_sources:
        return outcome
    deadline = None if seconds_left is None else Deadline(max(seconds_left, LEAST_SECONDS))
    found, reason = dict[int, CauseLocation](), ""
    try:
        with enforced(deadline):
            for location in _locations(outcome, observer, base):
                found[location.cause] = location
    except OutOfTime:
        reason = "the budget has ended; a replay locates its cause"
    except (TargetError, AdapterFailed, OSError, KeyboardInterrupt) as error:
        reason = str(error) or "interrupted"
    causes = tuple(replace(cause, location=found.get(cause.number)) for cause in outcome.causes)
    return replace(outcome, causes=causes, why_unlocated=reason)


def _locations(
    outcome: SteppedOutcome, observer: CheckObserver, base: BuiltBase | None
) -> Iterator[CauseLocation]:
    """Yield the location of each cause, by the run of its worst finding."""
    target = target_of(adapter := outcome.setup.adapter)
    if target.builds_to_probe:
        observer.before_slow_locating(outcome)
    locator = SourceLocator(target.probed(adapter, build_session()), outcome.setup, base)
    with observer.status("locating the findings in the source"):
        runs = {
            cause.number: (cause.worst.run, outcome.blamed(cause.worst).breach)
            for cause in outcome.causes
            if cause.worst.run.moments
        }
        yield from locator.locate(runs)
