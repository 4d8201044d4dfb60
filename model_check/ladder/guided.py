"""A rung of guided runs: the search, and the shortening and confirmation of its findings."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from typing import Generic

from model_check.drive.failures import TOO_MANY, is_known
from model_check.drive.guided.continuing import ContinuingSearch
from model_check.drive.guided.search import GuidedSearch, SearchCoverage
from model_check.drive.run import Run
from model_check.drive.servers import M, Servers
from model_check.drive.shorten import shortened_within
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import without_garbage_collection
from model_check.ladder.aged import OldClusterSearch
from model_check.ladder.rungs import Rung
from model_check.ladder.subject import F, RungFault, RungResult, Subject
from spec.rules import RULES_BY_ID

RESERVE, RESERVED_SHARE = 5.0, 0.1
"""Guided runs end so many seconds before the budget does, but by at most this share of it, so that
a late finding can still be shortened."""
HURRY = 0.6
"""In this last share of a budget, a finding does not wait for a better witness."""


class GuidedRung(Generic[F, M]):
    """The guided runs of ``rung`` on ``servers``. ``confirmed`` repeats a run with a violation by
    independent means."""

    def __init__(
        self,
        subject: Subject[F],
        rung: Rung,
        servers: Servers[M],
        confirmed: Callable[[Run[M]], RungFault[F]],
        deadline: Deadline,
    ) -> None:
        self._subject, self._rung, self._deadline = subject, rung, deadline
        self._servers: Servers[M] = servers
        self._confirmed: Callable[[Run[M]], RungFault[F]] = confirmed
        self._seed = f"{subject.seed} {rung.name}"
        reserve = min(RESERVE, RESERVED_SHARE * (deadline.seconds or 0))
        self.before_each = partial(deadline.check, reserve)
        self._faults: dict[str, RungFault[F]] = {}
        self._deferred: set[str] = set()

    def result(self, *, goes_on: bool) -> RungResult[F]:
        """All faults if it ``goes_on``, and otherwise the first."""
        given = self._servers, self._seed, self.before_each
        if self._rung.is_aged:
            return self.surveyed(OldClusterSearch(*given, self._subject.features), goes_on=goes_on)
        if goes_on or self._subject.baseline:  # only a survey goes on after a known finding
            return self.surveyed(ContinuingSearch(*given), goes_on=goes_on)
        return self._first()

    def _first(self) -> RungResult[F]:
        search = GuidedSearch(self._servers, self._seed, self.before_each, heals=True)
        try:
            run = search.violating_run(self._rung.steps, self._rung.strata)
        except KeyboardInterrupt as interrupt:
            return self._result(search.reach, f"stopped by {self._deadline.interrupted(interrupt)}")
        if run is not None and is_known(run.label, self._servers.setup.ignored):
            return self._result(search.reach, "a server failed on a step")
        self._add([run] if run else [])
        return self._result(search.reach, None)

    def surveyed(self, survey: ContinuingSearch[M], *, goes_on: bool) -> RungResult[F]:
        """The `result` of the runs of ``survey``."""
        try:
            if self._finds_a_departure(survey, goes_on=goes_on):
                return RungResult(rung=self._rung)
            why = TOO_MANY if survey.is_given_up else None
        except KeyboardInterrupt as interrupt:
            why = self._deadline.interrupted(interrupt)
        self._add_witnesses(survey)
        result = self._result(survey.reach, why and f"stopped by {why}")
        return replace(result, has_gone_on=goes_on or not result.faults)

    @without_garbage_collection()
    def _finds_a_departure(self, survey: ContinuingSearch[M], *, goes_on: bool) -> bool:
        """Take the runs, unless one needs a fallback: that changes the rules for all of them."""
        subject, deadline = self._subject, self._deadline
        for labels in survey.discoveries(self._rung.steps, self._rung.strata):
            for run in (survey.witnesses[each] for each in labels if subject.may_clear(each)):
                # A departure may be for fewer features than a run of a core has drawn.
                fault = self._fault(run, shortens=subject.kind == "core")
                if subject.takes_fallback(fault):
                    return True
            if labels and not goes_on:
                break
            if subject.claims:
                subject.claims.add(labels)
            if deadline.seconds and (deadline.left or 0) < HURRY * deadline.seconds:
                self._add_witnesses(survey)
        return False

    def _add_witnesses(self, survey: ContinuingSearch[M]) -> None:
        """Rules come first, since the finding of a property also stands for a rule in its run."""
        self._add(sorted(survey.witnesses.values(), key=lambda run: run.label not in RULES_BY_ID))

    def _add(self, runs: Iterable[Run[M]]) -> None:
        claims = self._subject.claims
        for run in (each for each in runs if each.label not in self._faults):
            if claims and claims.is_taken(run.label):
                self._deferred.add(run.label)
            else:
                self._faults[run.label] = self._fault(run)

    def _fault(self, run: Run[M], *, shortens: bool = True) -> RungFault[F]:
        shortest, is_minimal = shortened_within(run, self._deadline) if shortens else (run, False)
        with self._deadline.finishing():
            return replace(self._confirmed(shortest), is_shortened=is_minimal)

    def _result(self, reach: SearchCoverage, incomplete: str | None) -> RungResult[F]:
        return RungResult(
            rung=self._rung,
            faults=(*self._faults.values(),),
            incomplete=incomplete,
            size=reach.steps,
            reached=reach.milestones,
            reach=reach,
            known=frozenset(reach.known),
            deferred=frozenset(self._deferred),
            unjudged=reach.undecided,
        )
