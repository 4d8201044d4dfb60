"""Converts a schedule into a run that the explorer can step through.

A JSON schedule lists exact actions. A text schedule only describes its messages, so `on_adapter`
plays it once, without checks, and keeps the actions that were taken. `on_core` does the same
through the core's own adapter, and converts the messages back into the core's.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import filterfalse
from typing import Any

from model_check.encoding.messages import understood
from model_check.findings.stall import Stall
from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import Moment
from model_check.raft.custom_events import as_custom
from model_check.stepped.protocol import core as mutant_adapter
from model_check.stepped.protocol.schedule import Schedule
from model_check.stepped.schedules.interpreter import play_once
from model_check.stepped.schedules.steps import EventStep, TextSchedule
from model_check.stepped.setup import AdapterSetup
from model_check.web.explorer.address import UNBOUNDED, ClusterAddress, cluster_of
from model_check.web.explorer.moves import AddressError
from model_check.web.explorer.recordings import setup_for
from model_check.web.explorer.run import SubjectAction
from raft_ref import ClientRequest, ContactLost, TransferTimeout
from spec.monitor.profiles import PAPER


def on_adapter(schedule: Schedule | TextSchedule, setup: AdapterSetup) -> Sequence[SubjectAction]:
    """The actions of ``schedule``, up to an expectation that is not met.

    Raises:
        AddressError: if a step cannot be taken.
        AdapterFailed: if the adapter is at fault.
    """
    if isinstance(schedule, Schedule):
        return schedule.actions
    unchecked = replace(setup, space=replace(setup.space, properties=(), rules=False))
    played = play_once(unchecked, _with_known_commands(schedule))
    if played.verdict == "inconclusive":
        raise AddressError(played.reason)
    run = played.replay.run
    healed = run.violation.begins if isinstance(run.violation, Stall) else len(run.moments)
    kept = (*run.moments[:healed], *filterfalse(_is_idle_timer, run.moments[healed:]))
    return [moment.action for moment in kept]


def _is_idle_timer(moment: Moment[Any, Any, Any, Any]) -> bool:
    """A healing phase also fires timers that do not run, which the explorer does not offer."""
    event = moment.action.event if isinstance(moment.action, Occur) else None
    is_same = moment.outcome is not None and moment.outcome.state == moment.before
    return is_same and isinstance(event, ContactLost | TransferTimeout)


def on_core(
    schedule: TextSchedule, mutant: str | None
) -> tuple[ClusterAddress, Sequence[SubjectAction]]:
    """The cluster of ``schedule``, and its actions on the core or a mutant.

    Raises:
        AddressError: if the core has no such option, or a step cannot be taken.
    """
    schedule = replace(schedule, options=schedule.core | ({"mutant": mutant} if mutant else {}))
    try:
        _, bounds = mutant_adapter.configured(schedule.servers, schedule.options, schedule.voters)
    except ValueError as error:
        raise AddressError(str(error)) from None
    setup = setup_for(schedule, mutant_adapter.COMMAND, PAPER)
    bounds = replace(bounds, max_writes=UNBOUNDED.max_writes)
    actions = [
        each if isinstance(each, Occur) else replace(each, message=understood(each.message))
        for each in on_adapter(schedule, setup)
    ]
    return cluster_of(replace(setup.space, bounds=bounds, mutant=mutant)), actions


def _with_known_commands(schedule: TextSchedule) -> TextSchedule:
    """Clients of the explorer send ``v1``, ``v2``, ...: other commands get such names."""
    requests = {
        line.number: (line.step, line.step.event.command)
        for line in schedule.lines
        if isinstance(line.step, EventStep) and isinstance(line.step.event, ClientRequest)
    }
    used = dict.fromkeys(command for _, command in requests.values())
    free = (each for each in UNBOUNDED.commands if each not in used)
    names = {each: each if each in UNBOUNDED.commands else next(free, each) for each in used}
    steps = {
        number: replace(step, event=ClientRequest(names[command]))
        for number, (step, command) in requests.items()
        if not as_custom(step.event)
    }
    lines = [line._replace(step=steps.get(line.number, line.step)) for line in schedule.lines]
    return replace(schedule, lines=lines)
