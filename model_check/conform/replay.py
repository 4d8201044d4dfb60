"""Checks a stepped Raft on the one run of a schedule.

A *schedule* is a saved run, and a *stepped* Raft is one whose every step the checker chooses. This
module does the work of ``raft-ref conform replay`` and ``raft-ref schedule``.

A saved run may violate several things, and a plain replay ends at the first. `replay` aims at the
violation that the schedule's heading names: it plays the run again with earlier violations ignored,
or with a baseline, past those that it accepts. Harmless deviations from the rules are allowed as
the run needs them. A schedule that was saved for nondeterminism is instead played on several
processes, which are compared.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial

from model_check.building.target import target_of
from model_check.conform.outcome import BaselineUse, CheckOutcome
from model_check.conform.stepped import (
    RepeatedRun,
    SteppedOutcome,
    SteppedWork,
    outcome_of_failure,
    outcome_of_search,
)
from model_check.findings.promises import promise_label_in
from model_check.findings.signature import Baseline
from model_check.raft.bounds import Bounds
from model_check.stepped.confirming.accepted import ReplayBaseline
from model_check.stepped.confirming.determinism import RunInputs, first_difference
from model_check.stepped.confirming.fallbacks import with_fallbacks
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.confirming.saved import at_last_breach, up_to_finding
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import DETERMINISM, Schedule
from model_check.stepped.schedules.healing import replay_healed_schedule
from model_check.stepped.schedules.interpreter import PlayedSchedule, play_schedule
from model_check.stepped.schedules.steps import TextSchedule
from model_check.stepped.servers.simplest import simplest_settings
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from spec.monitor.fallbacks import Fallbacks, open_question

SIMPLIFYING_SECONDS = 20.0
"""The time limit on the search for simpler settings than those of a replayed run."""


def replay(
    setup: AdapterSetup,
    schedule: Schedule | TextSchedule,
    *,
    baseline: Baseline = (),
    fallbacks: Fallbacks = (),
) -> SteppedOutcome:
    """Play ``schedule`` on its `scheduled_setup`, past the findings that ``baseline`` accepts.
    ``fallbacks`` are the deviations that the check may allow by itself."""
    saved = saved_label(schedule)
    accepted = ReplayBaseline(baseline)
    try:
        if isinstance(schedule, Schedule) and saved == DETERMINISM:
            return _on_several_processes(setup, schedule)
        outcome = outcome_of_search(_played(setup, schedule, accepted, fallbacks))
    except AdapterFailed as failed:
        return outcome_of_failure(setup, failed)
    use = BaselineUse(entries=baseline, seen=frozenset(accepted.seen))
    return replace(outcome, baseline=use, work=replace(outcome.work, saved_label=saved))


def saved_label(schedule: Schedule | TextSchedule) -> str:
    """Return the name of the violation for which ``schedule`` was saved, as its heading has it."""
    return promise_label_in(schedule.finding) or schedule.finding.partition(":")[0]


def _played(
    setup: AdapterSetup,
    schedule: Schedule | TextSchedule,
    accepted: ReplayBaseline,
    fallbacks: Fallbacks,
) -> ReplayResult | PlayedSchedule:
    """Return the run with one finding at most, preferably that for which it was saved."""
    saved = saved_label(schedule)

    def result_of[ResultT](
        play: Callable[[AdapterSetup], ResultT], run_in: Callable[[ResultT], ReplayResult]
    ) -> tuple[ResultT, ReplayResult]:
        first = with_fallbacks(play, setup, fallbacks, run_in)
        if accepted.entries:
            result = accepted.played_on(play, first, run_in)
            shown = accepted.without_accepted(run_in(result), saved)
        else:
            result = up_to_finding(saved, play, first, run_in)
            shown = at_last_breach(saved, run_in(result))
        question = open_question(setup.profile, shown.setup.profile)
        return result, replace(shown, open_question=question)

    if isinstance(schedule, TextSchedule):
        played, shown = result_of(partial(play_schedule, schedule=schedule), lambda it: it.replay)
        return played.with_replay(shown, schedule)
    _, shown = result_of(partial(replay_healed_schedule, schedule=schedule), lambda it: it)
    # An accepted crash ends the run before its last action.
    if shown.verdict is None and (left := schedule.actions[len(shown.run.moments) :]):
        return replace(shown, run=replace(shown.run, not_enabled=left[0]))
    return shown


def _on_several_processes(setup: AdapterSetup, schedule: Schedule) -> SteppedOutcome:
    """Replay a run that has shown nondeterminism, and compare the processes."""
    if difference := first_difference(RunInputs.of(setup.adapter, schedule.actions)):
        return outcome_of_failure(setup, difference)
    work = SteppedWork(setup=setup, searched=RepeatedRun(len(schedule.actions)))
    return CheckOutcome(target=target_of(setup.adapter), work=work, search_verdict="not reproduced")


def with_simplest_settings(outcome: SteppedOutcome) -> SteppedOutcome:
    """Return the ``outcome`` of a replay with the simplest settings that keep its finding."""
    work = outcome.work
    with suppress(AdapterFailed):  # the answer then names the run's own settings
        for finding in work.findings:
            simplest = simplest_settings(work.setup, finding, Deadline(SIMPLIFYING_SECONDS))
            return replace(outcome, work=replace(work, simplest_settings=simplest))
    return outcome


def scheduled_setup(schedule: Schedule | TextSchedule, named: AdapterSetup) -> AdapterSetup:
    """The setup of ``schedule``, with the adapter, properties and rules of the command line."""
    network = schedule.network
    adapter = named.adapter
    return replace(
        named,
        adapter=replace(
            adapter,
            servers=schedule.servers,
            options=tuple(sorted({**schedule.options, **dict(adapter.options)}.items())),
        ),
        space=replace(
            named.space,
            bounds=Bounds(servers=schedule.servers, voters=schedule.voters),
            age=schedule.age,
            network=network.name,
            max_in_flight=network.max_in_flight,
            loss=network.loss,
        ),
    )
