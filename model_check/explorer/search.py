"""The nearest moment at which something happens, searched for from a position of a run on."""

from __future__ import annotations

from dataclasses import replace

from model_check.explorer.address import AddressError, RunAddress
from model_check.explorer.run import SteppedCluster, following, system_of
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import Budget
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, explore_system
from raft_ref import Event, NodeState, Output
from spec.milestones import MILESTONES, RaftMilestone
from spec.properties import PROPERTIES, RaftStep
from spec.property_forms import Property, StepProperty

MOST_SECONDS = 4
VIOLATION = "violation"
GOALS = {each.name: each.description for each in MILESTONES} | {
    VIOLATION: "a property was violated"
}
"""The moments to search for: the milestones, and a violation."""


class _NotReached(StepProperty[NodeState, Event, Output]):
    """A milestone is not reached."""

    def __init__(self, milestone: RaftMilestone) -> None:
        self._milestone = milestone

    def violation(self, step: RaftStep) -> str | None:
        """The description of the milestone, if ``step`` reaches it."""
        return self._milestone.description if self._milestone.reached_by(step) else None


def nearest(address: RunAddress, goal: str) -> RunAddress:
    """``address`` with the fewest actions after its position that lead to ``goal``.

    The search stays within one more term and two more entries than there are.

    Raises:
        AddressError: if there is no such goal, or it is not found in `MOST_SECONDS`.
    """
    if goal not in GOALS:
        raise AddressError(f"there is no goal {goal!r}")
    milestone = next((each for each in MILESTONES if each.name == goal), None)
    properties: tuple[Property, ...] = (
        PROPERTIES if milestone is None else (_NotReached(milestone),)
    )
    here = replace(address, run=address.run[: address.position], at=None)
    cluster = SteppedCluster(here, properties)
    cluster.take_all(here.run)
    nodes = cluster.state.nodes
    bounds = Bounds(
        servers=address.servers,
        max_term=max(node.current_term for node in nodes) + 1,
        max_log=max(node.log.last_index for node in nodes) + 2,
        restarts="restart" in goal,
        redirects=goal == "redirect",
    )
    within = system_of(address, properties, bounds)
    system = System(within.node, within.network, within.monitor, cluster.state)
    budget = Budget(deadline=Deadline(MOST_SECONDS))
    found = explore_system(system, budget, Means(engine="reference"))
    if found.violation is None:
        where = "nearby" if found.stopped_by is None else f"within {MOST_SECONDS} seconds"
        raise AddressError(f"{GOALS[goal]!r} was not found {where}")
    return following(here, found.actions)
