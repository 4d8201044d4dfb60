"""Gives the causes of an outcome the places in the target's source at which to look for them.

`located` hands the worst run of each cause to a `SourceLocator`, on a build that reports which code
runs. `with_locations` collects the locations one by one, so that those found before a timeout or an
error are kept.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, TypeVar

from model_check.conform.observer import CheckObserver
from model_check.conform.outcome import CheckOutcome
from model_check.conform.stepped import SteppedOutcome
from model_check.findings.location import CauseLocation
from model_check.kernel.deadline import Deadline, OutOfTime, enforced
from model_check.stepped.protocol.process import AdapterFailed
from model_check.targets.base import BuiltBase
from model_check.targets.errors import TargetError
from model_check.targets.locating.locator import SourceLocator
from model_check.targets.session import BuildSession
from model_check.targets.target import target_of

_OutcomeT = TypeVar("_OutcomeT", bound=CheckOutcome[Any])

LEAST_SECONDS = 10.0
"""The time for locating if the search has left less of the budget."""


def with_locations(
    outcome: _OutcomeT, locations: Iterator[CauseLocation], seconds_left: float | None = None
) -> _OutcomeT:
    """Return ``outcome`` with the ``locations`` that can be found within the rest of the budget.
    An error or an interrupt only ends locating: the verdict stands, and the outcome says why."""
    deadline = None if seconds_left is None else Deadline(max(seconds_left, LEAST_SECONDS))
    found, reason = dict[int, CauseLocation](), ""
    try:
        with enforced(deadline):
            for location in locations:
                found[location.cause] = location
    except OutOfTime:
        reason = "the budget has ended; a replay locates its cause"
    except (TargetError, AdapterFailed, OSError, KeyboardInterrupt) as error:
        reason = str(error) or "interrupted"
    causes = tuple(replace(cause, location=found.get(cause.number)) for cause in outcome.causes)
    return replace(outcome, causes=causes, why_unlocated=reason)


def located(
    outcome: SteppedOutcome,
    session: BuildSession,
    observer: CheckObserver,
    base: BuiltBase | None = None,
    *,
    seconds_left: float | None = None,
) -> SteppedOutcome:
    """Return ``outcome`` with the locations that the worst run of each cause suggests, if the
    target has sources. With a ``base``, changed functions come first."""
    target, setup = target_of(outcome.setup.adapter), outcome.setup

    def locations() -> Iterator[CauseLocation]:
        if target.builds_to_probe:
            observer.before_slow_locating(outcome)
        locator = SourceLocator(target.probed_for_locating(setup.adapter, session), setup, base)
        with observer.status("locating the findings in the source"):
            runs = {
                cause.number: (cause.worst.run, outcome.blamed(cause.worst).breach)
                for cause in outcome.causes
                if cause.worst.run.moments
            }
            yield from locator.locate(runs)

    if not (outcome.causes and target.has_sources):
        return outcome
    return with_locations(outcome, locations(), seconds_left)
