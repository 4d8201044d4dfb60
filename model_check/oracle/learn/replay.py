"""Replaying a schedule on a new process."""

from __future__ import annotations

from dataclasses import replace

from model_check.kernel.counterexample import replay
from model_check.oracle.adapter.schedule import Schedule
from model_check.oracle.foreign.finding import first_rule_violation
from model_check.oracle.foreign.result import ReplayResult
from model_check.oracle.foreign.servers import foreign_system
from model_check.oracle.learn.foreign_node import ScheduledNode
from model_check.oracle.learn.learner import Learner
from model_check.oracle.setup import ForeignSetup, judgeable
from model_check.oracle.stall import Stall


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
        judged, _ = judgeable(setup.space.chosen_properties, hidden)
        node = ScheduledNode(learner, setup.space.bounds, schedule.actions)
        run = replay(foreign_system(node, setup.space, judged), schedule.actions)
        run = replace(run, violation=run.violation or stall)
        learner.confirm(run)
        breach = first_rule_violation(run, setup.checker(hidden)) if setup.space.rules else None
        return ReplayResult.of(setup, learner.table, run, breach)
