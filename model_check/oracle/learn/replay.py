"""Replaying a schedule on a new process."""

from __future__ import annotations

import json
from dataclasses import replace

from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver, Lose
from model_check.kernel.counterexample import replay
from model_check.oracle.adapter.observed import ForeignReplay, leaving
from model_check.oracle.adapter.schedule import ForeignAction, Schedule
from model_check.oracle.foreign.finding import first_rule_violation
from model_check.oracle.foreign.result import ReplayResult
from model_check.oracle.foreign.servers import foreign_system
from model_check.oracle.learn.foreign_node import ScheduledNode
from model_check.oracle.learn.learner import Learner
from model_check.oracle.setup import ForeignSetup, judgeable
from model_check.oracle.wire.messages import ForeignMessage, understood


def replay_schedule(
    setup: ForeignSetup, schedule: Schedule, stall: Stall | None = None
) -> ReplayResult:
    """Replay the actions of ``schedule``, and check every property and rule that the observations
    allow. ``stall`` is the finding of a healing phase among these actions.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    with Learner(setup.adapter, workers=1) as learner:
        setup = setup.declaring(learner.table.init.features)
        hidden = learner.table.hidden
        judged, _ = judgeable(setup.space.run_properties, hidden)
        node = ScheduledNode(learner, setup.space.bounds, schedule.actions)
        system, actions = foreign_system(node, setup.space, judged), [*schedule.actions]
        while (action := _redescribed(run := replay(system, actions))) is not None:
            actions[len(run.moments)] = action
        run = replace(run, violation=run.violation or stall)
        learner.confirm(run)
        breach = first_rule_violation(run, setup.checker(hidden)) if setup.space.rules else None
        return ReplayResult.of(setup, learner.table, run, breach)


def _redescribed(run: ForeignReplay) -> ForeignAction | None:
    """The action at which ``run`` has stopped, if the adapter has sent its message with another
    description than when the schedule was saved."""
    if not isinstance(action := run.not_enabled, Deliver | Lose):
        return None
    sent = [each for it in run.moments if it.outcome for each in leaving(it.outcome.outputs)]
    if action.message in sent:
        return None
    return next((replace(action, message=it) for it in sent if _agrees(it, action.message)), None)


def _agrees(sent: ForeignMessage, saved: ForeignMessage) -> bool:
    """Whether ``sent`` differs only by added fields, or in the defaults that it spells out."""
    if replace(sent, fields=saved.fields) != saved:
        return False
    has_more: bool = json.loads(saved.fields).items() < json.loads(sent.fields).items()
    return has_more or (understood(sent) is not None and understood(sent) == understood(saved))
