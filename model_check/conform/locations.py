"""Gives the causes of an outcome the places in the target's source at which to look for them.

The *target* is the Raft that ``raft-ref conform`` has checked, and a *cause* is one presumed bug.
The `Locator` finds its places by comparing the code that its run executes with that of passing
runs, and `with_locations` collects them one by one, so that those found before a timeout or an
error are kept.

`LocatingSchedule` decides when the findings of a stepped Raft are located. In a slow check, it
takes the first before the search for consequences, which may use up the budget or the patience.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from msgspec import structs

from model_check.building.base import BuiltBase
from model_check.building.errors import TargetError
from model_check.building.session import BuildSession
from model_check.building.target import target_of
from model_check.conform.observer import CheckObserver
from model_check.conform.outcome import CheckOutcome
from model_check.conform.stepped import SteppedOutcome, blamed_steps
from model_check.findings.location import CauseLocation
from model_check.locating.locator import Locator
from model_check.locating.stepped_evidence import SteppedRecorder
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.speed import SPEED
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline, OutOfTime, enforced
from model_check.support.stop_reason import limit_of

LEAST_SECONDS = 2.5
"""The least time for the passing runs with which a finding's run is compared."""
SLOW_SECONDS = 10.0
"""The duration of the searches above which a check without a budget locates a finding early.
It is also the time for the passing runs of a very slow adapter."""
COMPARISON_SHARE = 0.15
"""The share of the remaining budget after which no more passing runs are taken for comparison."""
STARTS = 2
"""The processes that locating starts at least: to try the probes, and to take the runs."""
_ERRORS = TargetError, AdapterFailed, OSError


def with_locations[OutcomeT: CheckOutcome[Any, Any]](
    outcome: OutcomeT, locations: Iterator[CauseLocation], deadline: Deadline | None = None
) -> OutcomeT:
    """Return ``outcome`` with the ``locations`` that can be found within the rest of the budget.
    An error or an interrupt only ends locating: the verdict stands, and the outcome says why."""
    found = dict[int, CauseLocation]()
    reason = ""
    try:
        with enforced(deadline and deadline.with_overtime()):
            for location in locations:
                found[location.cause] = location
    except OutOfTime:
        reason = "the budget has ended; a replay locates its cause"
    except (*_ERRORS, KeyboardInterrupt) as error:
        reason = str(error) or "interrupted"
    causes = tuple(replace(cause, location=found.get(cause.number)) for cause in outcome.causes)
    empty = [number for number, it in found.items() if it.is_empty]
    if empty and not reason:
        reason = f"nothing in the run of cause {empty[0]} points to a line of the Raft's own source"
    is_complete = len(found) - len(empty) == len(causes)
    return replace(outcome, causes=causes, why_unlocated="" if is_complete else reason)


def located(
    outcome: SteppedOutcome,
    session: BuildSession,
    observer: CheckObserver,
    base: BuiltBase | None = None,
) -> SteppedOutcome:
    """Return ``outcome`` with the locations that the worst run of each cause suggests, if the
    target has sources. With a ``base``, changed functions come first."""
    return LocatingSchedule(outcome.work.setup, session, observer, base).located(
        outcome, Deadline()
    )


class LocatingSchedule:
    """Spends the time for locating the findings of one check of the adapter of ``setup``."""

    def __init__(
        self,
        setup: AdapterSetup,
        session: BuildSession,
        observer: CheckObserver,
        base: BuiltBase | None,
    ) -> None:
        self.adapter = setup.adapter
        self._target = target_of(setup.adapter)
        self._session = session
        self._observer = observer
        self._base = base
        self._recorder: SteppedRecorder | None = None
        self._first: tuple[ReplayedViolation, CauseLocation] | None = None
        """The finding that was located early, and its location."""

    def locates_early(self, deadline: Deadline, searched_seconds: float) -> bool:
        """Whether the first finding should be located before the search for consequences."""
        is_slow = deadline.seconds is not None or searched_seconds > SLOW_SECONDS
        is_cheap = self._target.has_sources and not self._target.builds_to_probe
        return is_slow and is_cheap and bool(deadline.left != 0 and not deadline.ended)

    def locate_first(
        self, finding: ReplayedViolation, setup: AdapterSetup, deadline: Deadline
    ) -> str:
        """Locate ``finding``, and return its likeliest line; an empty string if there is none."""
        setup = replace(setup, adapter=self.adapter)
        runs = {1: (finding.run, finding.breach)} if finding.run.moments else {}
        try:
            with enforced(deadline), suppress(*_ERRORS):  # `located` reports an error
                recorder = self._recorder_for(setup, deadline)
                for location in map(recorder.locator.location, recorder.evidence(runs)):
                    self._first = finding, location
                    places = *location.stack, *location.functions
                    return next((f"{Path(it.file).name}:{it.line}" for it in places), "")
        except KeyboardInterrupt as interrupt:
            deadline.interrupted(interrupt)
        return ""

    def located(self, outcome: SteppedOutcome, deadline: Deadline) -> SteppedOutcome:
        """Return ``outcome`` with the location of each cause, as far as ``deadline`` allows."""
        if not (outcome.causes and self._target.has_sources):
            return outcome
        return with_locations(outcome, self._locations(outcome, deadline), deadline)

    def _locations(self, outcome: SteppedOutcome, deadline: Deadline) -> Iterator[CauseLocation]:
        """Yield the early location for its cause, and then those of the worst runs."""
        runs = {
            cause.number: (cause.worst.run, blamed_steps(outcome.work, cause, cause.worst).breach)
            for cause in outcome.causes
            if cause.worst.run.moments
        }
        if self._first:
            first, location = self._first
            for cause in outcome.causes:
                if any(finding.run is first.run for finding in cause.findings):
                    yield structs.replace(location, cause=cause.number)
                    if runs.get(cause.number) == (first.run, first.breach) or deadline.left == 0:
                        del runs[cause.number]
        if not runs:
            return
        if limit_of(deadline.ended) == "interrupt":
            raise KeyboardInterrupt("interrupted; a replay locates its cause")
        needed = SPEED.mean_start * (1 if self._recorder else STARTS)
        deadline.with_overtime().check(needed)
        if self._target.builds_to_probe or SPEED.is_very_slow:
            self._observer.before_slow_locating(outcome)
        recorder = self._recorder_for(outcome.work.setup, deadline)
        with self._observer.status("locating the findings in the source"):
            yield from map(recorder.locator.location, recorder.evidence(runs))

    def _recorder_for(self, setup: AdapterSetup, deadline: Deadline) -> SteppedRecorder:
        """Return the recorder. A second call reuses the passing runs, which cost the most."""
        if self._recorder is None or not (deadline.seconds or self._recorder.fits(setup)):
            build = self._target.probed_for_locating(self.adapter, self._session)
            left = deadline.left
            seconds = None if left is None else max(left * COMPARISON_SHARE, LEAST_SECONDS)
            if seconds is None and SPEED.is_very_slow:
                seconds = SLOW_SECONDS
            self._recorder = SteppedRecorder(
                Locator(build, self._base), setup, comparison_seconds=seconds
            )
        return self._recorder
