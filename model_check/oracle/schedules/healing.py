"""`model_check.drive.healing.replay` for the servers behind an adapter."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import closing
from dataclasses import replace
from typing import cast

from model_check.drive.healing.healer import Healing
from model_check.drive.healing.phase import heal
from model_check.drive.run import Run
from model_check.kernel.actions import Action
from model_check.oracle.adapter.schedule import ForeignAction, Schedule
from model_check.oracle.foreign.result import ReplayResult
from model_check.oracle.guided.adapter import AdapterServers
from model_check.oracle.learn.replay import replay_schedule
from model_check.oracle.setup import ForeignSetup
from model_check.oracle.wire.messages import ForeignMessage
from raft_ref import NodeId
from raft_ref.event_kinds import EnvironmentEvent


def foreign_healing(
    setup: ForeignSetup, actions: Iterable[ForeignAction], down: Iterable[NodeId]
) -> Healing[ForeignMessage]:
    """The healing phase after ``actions``, which must be possible, on a new process.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    taken = cast("Iterable[Action[EnvironmentEvent, ForeignMessage]]", actions)
    with closing(AdapterServers(setup)) as servers:
        return heal(Run.of(servers, taken), frozenset(down))


def replay_healed_schedule(setup: ForeignSetup, schedule: Schedule) -> ReplayResult:
    """As `replay_schedule`, with the healing phase if the schedule has one."""
    if schedule.heal is not None:
        without_rules = replace(setup, space=replace(setup.space, rules=False))
        if replay_schedule(without_rules, schedule).verdict is None:
            healed = foreign_healing(setup, schedule.actions, schedule.heal.without).run
            actions = cast("tuple[ForeignAction, ...]", tuple(it.action for it in healed.moves))
            return replay_schedule(setup, replace(schedule, actions=actions), healed.stall)
    return replay_schedule(setup, schedule)
