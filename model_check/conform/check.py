"""`check`: all that ``raft-ref conform`` does between its options and its outputs.

The *target* is the Raft under test, and the *base* is its build before the user's change. A *cause*
is one presumed bug.

It builds the target, and the base of ``--against`` if there is one. A Raft with its own threads
goes to `threads`. Any other is *stepped* through its adapter: the adapter is tested, the *plan*
(the fixed list of searches) runs, and known bugs are named. Last come the code that the runs have
reached, and the location of each cause in the source.
"""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from typing import Any

from model_check.building.base import BuiltBase
from model_check.building.session import BuildSession
from model_check.building.target import Target, target_of
from model_check.conform.first_sight import FirstSightings
from model_check.conform.known_bugs import bugs_to_pass_over, with_names
from model_check.conform.locations import LocatingSchedule
from model_check.conform.measurement import Measurement
from model_check.conform.observer import CheckObserver
from model_check.conform.options import CheckOptions
from model_check.conform.outcome import BaselineUse, BaseResult, CheckOutcome
from model_check.conform.stepped import PlanRun, SteppedOutcome, outcome_of_failure, outcome_of_plan
from model_check.findings.signature import Baseline
from model_check.plan.adapter.subject import AdapterSubject, adapter_subject
from model_check.plan.baseline import entries_of_plan
from model_check.plan.checking import PlanProgress, check_by_plan
from model_check.plan.results import SearchFinding
from model_check.plan.verdict import PlanResult
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.self_test.fixed_size import declared_size
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline

MOST_UPDATES = 8
"""The maximum number of times that the plan is repeated after additions to the baseline."""


def check(
    target: Target, options: CheckOptions, session: BuildSession, observer: CheckObserver
) -> CheckOutcome[Any, Any]:
    """Build ``target``, search it for violations, and return the verdict with its causes. The
    builds last as long as ``session``.

    A fault of the adapter is an outcome, too. So is an interrupt or the end of the budget, once
    the searches have begun.

    Raises:
        TargetError: if the target or its base cannot be built or measured.
        KeyboardInterrupt: if the check is stopped before its first search.
    """
    against = options.against
    base = None if against is None else target.base(against, options.settings, session)
    if target.has_threads:
        from model_check.conform.threads import ThreadedCheck  # slow to load, and seldom needed

        return ThreadedCheck(target, options, session, observer).check(base)
    return _check_stepped(target, base, options, session, observer)


def _check_stepped(
    target: Target,
    base: BuiltBase | None,
    options: CheckOptions,
    session: BuildSession,
    observer: CheckObserver,
) -> SteppedOutcome:
    adapter = target.adapter(options.settings, session)
    setup = AdapterSetup(
        adapter=adapter,
        space=options.space,
        profile=options.profile or target.first_profile(adapter.options),
        baseline=options.baseline.entries,
        allow_untested=options.allow_untested,
    )
    try:
        measurement = Measurement(target, options, base, session)
        setup = base.compared_in(setup, session) if base else setup
        measured = replace(setup, adapter=replace(adapter, command=measurement.command))
        locator = LocatingSchedule(setup, session, observer, base)
        deadline = options.deadline()
        result, subject = _run_plan(measured, options, session, observer, deadline, locator)
    except AdapterFailed as failed:
        if not options.keeps_servers and (size := declared_size(failed)):
            settings = replace(options.settings, servers=size)
            options = replace(options, settings=settings, keeps_servers=True)
            return _check_stepped(target, base, options, session, observer)
        return outcome_of_failure(setup, failed)
    # Reports and replays name the user's command, and locating must not add to the coverage.
    subject.given = replace(subject.given, adapter=adapter)
    is_complete = not result.unfinished_searches
    outcome = replace(
        outcome_of_plan(result, subject),
        against=BaseResult(base.name, result.old) if base else None,
        baseline=BaselineUse.of(
            options.baseline.entries, subject.baseline, result.accepted, is_complete=is_complete
        ),
    )
    if outcome.verdict == "adapter-failed":
        return outcome
    outcome = replace(outcome, reached_code=measurement.finish(fails=outcome.status == "failed"))
    return locator.located(outcome, deadline)


def _run_plan(
    setup: AdapterSetup,
    options: CheckOptions,
    session: BuildSession,
    observer: CheckObserver,
    deadline: Deadline,
    locator: LocatingSchedule,
) -> PlanRun:
    """Test the adapter, run the plan, and name the causes."""
    # A stored run has its own cluster and settings, and more conditions than a baseline should.
    is_plain = not (options.keeps_servers or setup.adapter.options or options.baseline.path)
    known_bugs = bugs_to_pass_over(setup, options.plan, session, uses_stored_runs=is_plain)
    limit = options.profile or target_of(setup.adapter).limiting_profile

    def run_with(baseline: Baseline) -> PlanRun:
        with ExitStack() as stack:
            with observer.status("testing the adapter"):
                given = replace(setup, baseline=baseline)
                subject = stack.enter_context(adapter_subject(given, deadline, options.seed))
            if options.keeps_servers:
                subject.fixed_servers = setup.adapter.servers
            else:
                subject.refuse_undeclared_size()
            subject.known_bugs = known_bugs
            subject.added = options.added

            def place_of_first(
                found: PlanResult[ReplayedViolation], on_phase: Callable[[str], None]
            ) -> str:
                seconds = sum(search.seconds for search in found.results)
                # After a finding that risks no data, the time goes to the search for a worse one.
                if options.baseline.extend or all(it.is_safe for it in found.search_findings):
                    return ""
                first = next(it for it in found.search_findings if not it.is_safe).counterexample
                # The headline of a crash has its line.
                if first.is_failure or not locator.locates_early(deadline, seconds):
                    return ""
                name = first.violation.property
                on_phase(f"found {name}; locating it in the source")
                place = locator.locate_first(first, subject.setup, deadline)
                return place and f"{name}, perhaps at {place}"

            progress = observer.searching()
            if options.sightings:
                show = partial(_show_finding, options.sightings, locator.adapter)
                subject.on_sight = None if options.plan.uses_ray else show
                progress = _showing_findings(progress, show, subject)
            result = check_by_plan(
                subject, options.plan, deadline, progress, limit=limit, locate=place_of_first
            )
        return PlanRun(result, subject)

    result, subject = options.baseline.checked(
        run_with,
        lambda run: entries_of_plan(run.result, deadline),
        deadline,
        observer.say,
        most_updates=MOST_UPDATES,
    )
    return PlanRun(with_names(result, subject, session, deadline), subject)


@contextmanager
def _showing_findings(
    phase: AbstractContextManager[PlanProgress],
    show: Callable[[AdapterSetup, SearchFinding[ReplayedViolation]], None],
    subject: AdapterSubject,
) -> Iterator[PlanProgress]:
    """Provide the progress of ``phase``, which also shows the findings of each search."""

    def on_search(so_far: PlanResult[ReplayedViolation]) -> None:
        for finding in so_far.results[-1].findings:
            show(subject.setup, finding)
        progress.on_search(so_far)

    with phase as progress:
        yield progress._replace(on_search=on_search)


def _show_finding(
    sightings: FirstSightings,
    adapter: Adapter,
    setup: AdapterSetup,
    found: SearchFinding[ReplayedViolation],
) -> None:
    """Add a finding to the ``sightings``. Its replay names the user's ``adapter``."""
    setup = replace(setup, adapter=adapter)
    name = f"{found.names[0]}.txt"
    run = schedule_text(setup, found.counterexample.run).encode()
    sightings.add(
        f"a violation of {found.names[0]}", name, run, [*sightings.replay_command(setup, name)]
    )
