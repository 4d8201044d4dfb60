"""Replays a saved run (a *schedule*) in which another Raft has stopped making progress.

Such a run ends with a *healing phase*: the faults stop, and the cluster must recover. Once the bug
is fixed, that phase has other messages. So only the actions before it are repeated, and the phase
is run anew. `model_check.simulator.healing.replay` does the same for raft-ref's own Raft.
"""

from collections.abc import Iterable
from contextlib import closing
from dataclasses import replace
from typing import cast

from model_check.encoding.messages import AdapterMessage
from model_check.findings.lasting_fault import LastingFault
from model_check.findings.stall import HealingWorkload
from model_check.kernel.actions import Action
from model_check.simulator.healing.exemptions import NOT_OWED
from model_check.simulator.healing.healer import Healing
from model_check.simulator.healing.phase import heal
from model_check.simulator.run import Run
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.exploring.replay import replay_schedule
from model_check.stepped.protocol.schedule import AdapterAction, Schedule
from model_check.stepped.schedules.limits import limit_in
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from raft_ref import NodeId
from raft_ref.event_kinds import EnvironmentEvent


def adapter_healing(
    setup: AdapterSetup,
    actions: Iterable[AdapterAction],
    down: Iterable[NodeId],
    workload: HealingWorkload = "all",
    fault: LastingFault | None = None,
) -> Healing[AdapterMessage]:
    """The healing phase after ``actions``, which must be possible, on a new process. The phase
    with ``workload`` is tried first.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    taken = cast("Iterable[Action[EnvironmentEvent, AdapterMessage]]", actions)
    with closing(AdapterServers(setup)) as servers:
        return heal(Run.of(servers, taken), frozenset(down), first=workload, fault=fault)


def replay_healed_schedule(setup: AdapterSetup, schedule: Schedule) -> ReplayResult:
    """Like `replay_schedule`, but also run the schedule's final fault-free phase, if it has one."""
    without_rules = replace(setup, space=replace(setup.space, rules=False))
    if schedule.heal is None or replay_schedule(without_rules, schedule).verdict is not None:
        return replay_schedule(setup, schedule)
    phase = schedule.heal
    fault = schedule.heal.despite or None
    healed = adapter_healing(setup, schedule.actions, phase.without, phase.workload, fault)
    actions = cast("tuple[AdapterAction, ...]", tuple(move.action for move in healed.run.moves))
    if healed.stall and healed.stall.is_limit:
        result = replay_schedule(setup, replace(schedule, actions=actions))
        return replace(result, availability_limits=(limit_in(setup, result.uncut, healed.stall),))
    result = replay_schedule(setup, replace(schedule, actions=actions), healed.run.stall)
    if healed.undecided is None or healed.undecided in NOT_OWED:
        return result
    return replace(result, undecided_healing=healed.undecided)
