"""Replays a saved run in which a core has stopped making progress.

Once the bug is fixed, the final fault-free phase has other messages, and may be longer. So only the
actions before the phase are repeated, and the phase is run anew.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import cast

from model_check.findings.stall import HealingWorkload
from model_check.kernel.actions import Action
from model_check.kernel.counterexample import replay
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.check import RaftReplay, Setup
from model_check.raft.system import AnyDiskAction
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.healing.phase import heal
from model_check.simulator.run import Run
from raft_ref import Message, NodeId
from raft_ref.event_kinds import EnvironmentEvent


def replay_healed(
    setup: Setup,
    actions: Sequence[AnyDiskAction],
    down: Iterable[NodeId] = (),
    workload: HealingWorkload = "all",
) -> RaftReplay:
    """Take ``actions`` on a core, and then a healing phase without the servers that are ``down``.

    The phase with ``workload`` is tried first. The run ends early at any other violation, or at an
    action that is not enabled.
    """
    before = replay(setup.system(), actions)
    if before.violation is not None or before.not_enabled is not None:
        return before
    bounds = setup.bounds
    features = bounds.features.union([ASYNC_DISK] if bounds.disk == "async" else [])
    servers = CoreServers(setup, Swarm(features=features, required=features))
    taken = cast("Sequence[Action[EnvironmentEvent, Message]]", actions)
    healed = heal(Run.of(servers, taken), frozenset(down), first=workload).run
    whole = cast("list[AnyDiskAction]", [move.action for move in healed.moves])
    run = replay(servers.setup.system(), whole)
    return replace(run, violation=run.violation or healed.stall)
