"""Replaying a schedule on a new process."""

from __future__ import annotations

from model_check.kernel.counterexample import replay
from model_check.oracle.adapter.schedule import Schedule
from model_check.oracle.foreign.finding import first_rule_violation
from model_check.oracle.foreign.result import ReplayResult
from model_check.oracle.foreign.servers import foreign_system
from model_check.oracle.learn.foreign_node import ScheduledNode
from model_check.oracle.learn.learner import Learner
from model_check.oracle.setup import ForeignSetup, judgeable


def replay_schedule(setup: ForeignSetup, schedule: Schedule) -> ReplayResult:
    """Replay ``schedule``, and check every property and rule that the observations allow.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    with Learner(setup.adapter, workers=1) as learner:
        setup = setup.declaring(learner.table.init.features)
        hidden = learner.table.hidden
        judged, _ = judgeable(setup.space.chosen_properties, hidden)
        node = ScheduledNode(learner, setup.space.bounds, schedule.actions)
        run = replay(foreign_system(node, setup.space, judged), schedule.actions)
        learner.confirm(run)
        breach = first_rule_violation(run, setup.checker(hidden)) if setup.space.rules else None
        return ReplayResult.of(setup, learner.table, run, breach)
