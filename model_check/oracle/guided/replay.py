"""Replaying a run that ends with a healing phase.

Once a bug is mended, the phase has other messages, and may be longer. So it is not repeated action
by action: the run up to it is healed anew.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import closing
from dataclasses import replace
from typing import cast

from model_check.kernel.actions import Action
from model_check.kernel.counterexample import replay
from model_check.oracle.adapter.schedule import ForeignAction, Schedule
from model_check.oracle.foreign.result import ReplayResult
from model_check.oracle.guided.adapter import AdapterServers
from model_check.oracle.guided.core import CoreServers, Swarm
from model_check.oracle.guided.healing import Healing, heal
from model_check.oracle.guided.run import Run
from model_check.oracle.learn.replay import replay_schedule
from model_check.oracle.setup import ForeignSetup
from model_check.oracle.wire.messages import ForeignMessage
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.system import AnyDiskAction
from raft_ref import Message, NodeId
from raft_ref.event_kinds import EnvironmentEvent


def replay_healed(
    setup: Setup, actions: Sequence[AnyDiskAction], down: Iterable[NodeId] = ()
) -> RaftReplay:
    """Take ``actions`` on a core, and then a healing phase without the servers that are ``down``.

    The run ends early at any other violation, or at an action that is not enabled.
    """
    before = replay(setup.system(), actions)
    if before.violation is not None or before.not_enabled is not None:
        return before
    bounds = setup.bounds
    features = bounds.features.union([ASYNC_DISK] if bounds.disk == "async" else [])
    servers = CoreServers(setup, Swarm(features=features, required=features))
    taken = cast("Sequence[Action[EnvironmentEvent, Message]]", actions)
    healed = heal(Run.of(servers, taken), frozenset(down)).run
    whole = cast("list[AnyDiskAction]", [each.action for each in healed.moves])
    run = replay(servers.setup.system(), whole)
    return replace(run, violation=run.violation or healed.stall)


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
