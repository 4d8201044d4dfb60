"""Checks a stepped Raft by one search that the user has chosen, instead of the plan.

A *stepped* Raft is one whose every step the checker chooses, and the *plan* is the fixed list of
searches of the default check. `play` serves ``conform play``, and `explore` ``conform explore``. If
a finding is only a known, harmless deviation from the paper, both allow that deviation and search
again.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from model_check.adequacy import LEADER_COMPLETENESS
from model_check.conform.baseline import GivenBaseline
from model_check.conform.observer import CheckObserver
from model_check.conform.outcome import BaselineUse
from model_check.conform.stepped import SteppedOutcome, outcome_of_failure, outcome_of_search
from model_check.findings.signature import Baseline
from model_check.kernel.explore import Budget
from model_check.kernel.means import Means
from model_check.plan.baseline import entries_of_runs
from model_check.stepped.confirming.fallbacks import with_fallbacks
from model_check.stepped.coverage import Untested
from model_check.stepped.exploring.exploration import Conformance, conform
from model_check.stepped.play.campaign import Campaign, run_campaign
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline, enforced
from spec.monitor.fallbacks import fallbacks_for, with_conditional
from spec.monitor.profiles import Profile

MOST_UPDATES = 50
"""Playing ends at its first finding, so an update of the baseline may need many passes."""
STATES_OF_SECOND_TERM = 2_000_000
"""The states that a search of two terms may store if the user has not asked for it."""


def play(
    setup: AdapterSetup,
    runs: RunSelection,
    deadline: Deadline,
    observer: CheckObserver,
    *,
    baseline: GivenBaseline,
    limit: Profile | None,
) -> SteppedOutcome:
    """Play ``runs`` of the reference core on the servers of ``setup``. ``limit`` decides which
    deviations the check may allow by itself."""

    def played(setup: AdapterSetup) -> Campaign:
        with observer.playing() as on_progress, enforced(deadline):
            return run_campaign(setup, runs, on_progress, deadline)

    def played_with(entries: Baseline) -> Campaign:
        # An exploration for the consequence of a new breach could show that of an accepted breach.
        given = replace(setup, baseline=entries, escalates=baseline.path is None)
        return _allowing_deviations(played, given, limit)

    try:
        result = baseline.checked(
            played_with, entries_of_runs, deadline, observer.say, most_updates=MOST_UPDATES
        )
    except AdapterFailed as failed:
        return outcome_of_failure(setup, failed)
    use = BaselineUse.of(
        baseline.entries,
        result.setup.baseline,
        result.progress.accepted,
        is_complete=not (result.findings or result.stopped_by),
    )
    return replace(outcome_of_search(result), baseline=use)


def explore(
    setup: AdapterSetup,
    budget: Budget,
    means: Means,
    observer: CheckObserver,
    *,
    table: Path | None,
    limit: Profile | None,
) -> SteppedOutcome:
    """Explore all states within the bounds of ``setup``. The file ``table`` caches the answers of
    the adapter. If the default of one term is too little for a verdict, two terms follow.

    Raises:
        TableError: if that file cannot be used.
    """

    def explored(budget: Budget, means: Means, setup: AdapterSetup) -> Conformance:
        with observer.exploring() as on_progress, enforced(budget.deadline):
            return conform(setup, budget, means, table, on_progress)

    try:
        result = _allowing_deviations(partial(explored, budget, means), setup, limit)
        if _needs_second_term(result):
            space = replace(setup.space, bounds=replace(setup.space.bounds, max_term=2))
            setup = replace(setup, space=space, has_default_terms=False)
            budget = replace(budget, max_states=budget.max_states or STATES_OF_SECOND_TERM)
            means = replace(means, reduce=True)
            result = _allowing_deviations(partial(explored, budget, means), setup, limit)
    except AdapterFailed as failed:
        return outcome_of_failure(setup, failed)
    return outcome_of_search(result)


def _needs_second_term(result: Conformance) -> bool:
    """Whether the default of one term has left Leader Completeness untested, and nothing else is
    open."""
    is_untested = [isinstance(each, Untested) for each in result.shortfalls] == [True]
    return result.setup.has_default_terms and is_untested and LEADER_COMPLETENESS in result.judged


def _allowing_deviations[ResultT: (Conformance, Campaign)](
    search: Callable[[AdapterSetup], ResultT], setup: AdapterSetup, limit: Profile | None
) -> ResultT:
    """Repeat ``search`` with the harmless deviations from the paper that its findings call for."""
    return with_fallbacks(
        search, setup, with_conditional(fallbacks_for(limit)), lambda result: result
    )
