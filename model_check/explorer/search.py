"""Finds the shortest way to a goal for a reader who steps through a Raft run in the explorer.

The search begins at the *position*, the moment of the run that the page shows. The *core* is
raft-ref's own Raft.

A goal is a violation of a property, or a milestone, such as the election of a leader. `nearest`
runs the model checker with the position as its initial state, in bounds just beyond it, for at most
`MOST_SECONDS`. To find a milestone, it checks the property "this is never reached": the
counterexample is the way there.

The smallest bounds in which the core reaches each milestone are known. A search takes the entries
and events that they need. It does not take more terms, since each multiplies the states; it then
says how many are needed.
"""

import json
from dataclasses import replace
from typing import NamedTuple

from model_check.explorer.moves import AddressError, Moves
from model_check.explorer.run import LivePosition, moves_for, retaken
from model_check.explorer.scenarios import SCENARIOS
from model_check.explorer.subjects import AnySystem
from model_check.kernel.explore import Budget
from model_check.kernel.means import EngineName, Means, explore_system
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.vacuity import SMALLEST_BOUNDS
from model_check.support.deadline import Deadline
from raft_ref import Event, Leader, NodeState, Output
from spec.milestones import RaftMilestone
from spec.observation.extensions.disk import disk_of
from spec.properties import RaftStep
from spec.property_forms import StepProperty

MOST_SECONDS = 10
VIOLATION = "violation"


class SearchAnswer(NamedTuple):
    """The moves to a goal, and what was searched. No moves if it was not found."""

    moves: Moves
    note: str


class _NotReached(StepProperty[NodeState, Event, Output]):
    """A property that reaching a milestone violates, so that a search stops there."""

    def __init__(self, milestone: RaftMilestone) -> None:
        self._milestone = milestone

    def violation(self, step: RaftStep) -> str | None:
        """The description of the milestone, if ``step`` reaches it."""
        return self._milestone.description if self._milestone.reached_by(step) else None


def goals(position: LivePosition) -> dict[str, str]:
    """The moments to search for, with their descriptions: a violation, and the milestones."""
    named = {each.name: each.description for each in position.subject.setup.bounds.milestones}
    return {VIOLATION: "a property was violated"} | named


def nearest(position: LivePosition, goal: str, engine: EngineName) -> SearchAnswer:
    """The fewest moves from ``position`` to ``goal``, within bounds just beyond the position.

    Raises:
        AddressError: if there is no such goal.
    """
    if goal not in goals(position):
        raise AddressError(f"there is no goal {goal!r}")
    bounds = _bounds(position, goal)
    needed = _smallest(goal).max_term
    lacking = _too_few_terms(goal, needed, bounds) if needed > bounds.max_term else ""
    if lacking and position.subject.kind == "core":  # other servers may need fewer
        return SearchAnswer((), lacking)
    if engine == "compiled":
        # Imported here, since a browser has no compiler. Compiling does not count as searching.
        from model_check.kernel.engine.prepared import prepare

        prepare(Deadline())
    means = Means(engine=engine, workers=1, symmetry=False)  # a position is not symmetric
    budget = Budget(deadline=Deadline(MOST_SECONDS))
    found = explore_system(_system(position, goal, bounds), budget, means)
    searched = (
        f"The {engine} engine searched {found.states:,} states, with terms to {bounds.max_term}, "
        f"logs to {bounds.max_log}, and {'any' if bounds.restarts else 'no'} restarts."
    )
    if position.subject.setup.additions.variant.bound is not None:
        searched += " It took only steps that end within the bound of your variant."
    if found.violation is not None:
        has_failed = found.violation.property == TOTALITY
        what = "a server failed" if has_failed else goals(position)[goal]
        note = f"After step {position.number + len(found.actions)}, {what}. {searched}"
        return SearchAnswer(moves_for(position, found.actions), note)
    searched = f"{searched} {lacking}".rstrip()
    if found.stopped_by is None:
        return SearchAnswer((), f"No run from here leads there within the bounds. {searched}")
    return SearchAnswer((), f"Not found before the search was stopped; it may exist. {searched}")


def _smallest(goal: str) -> Bounds:
    """Return the smallest bounds in which three servers of the core reach ``goal``, if known."""
    return Bounds(**json.loads(SMALLEST_BOUNDS.read_text("utf-8")).get(goal, {}))


def _too_few_terms(goal: str, needed: int, bounds: Bounds) -> str:
    scenario = goal.replace("_", "-")
    return (
        f"Three servers of the core need {needed} terms for that, and from here a search goes only "
        f"to term {bounds.max_term}. Take the run further first"
        + (f", or open the scenario {scenario}." if scenario in SCENARIOS else ".")
    )


def _bounds(position: LivePosition, goal: str) -> Bounds:
    """Return bounds of one more term, entry and round than the position has; at least two terms."""
    given = position.subject.setup.bounds
    if position.subject.kind == "rules":
        return given
    smallest = _smallest(goal)
    last = max(each.log.last_index for each in position.servers)
    term = max(1, *(each.current_term for each in position.servers))
    disks = map(disk_of, position.servers)
    leaders = (each.role for each in position.servers if isinstance(each.role, Leader))
    return replace(
        given,
        max_term=min(given.max_term, term + 1),
        max_log=min(given.max_log, max(last + 1, smallest.max_log)),
        max_rounds=1 + max((each.reads.round for each in leaders), default=0),
        values=2 if goal == VIOLATION else 1,
        max_writes=1 + max((len(disk.writes) for disk in disks if disk), default=0),
        restarts=goal == VIOLATION or smallest.restarts or "restart" in goal,
        learners=given.learners and (goal == VIOLATION or "learner" in goal),
        redirects=goal == VIOLATION or smallest.redirects,
    )


def _system(position: LivePosition, goal: str, bounds: Bounds) -> AnySystem:
    """A system that begins at ``position``, in which reaching ``goal`` is a violation."""
    wanted = [_NotReached(each) for each in bounds.milestones if each.name == goal]
    within = position.subject.system(bounds, wanted)
    if goal == VIOLATION:
        return System(within.node, within.network, position.system.monitor, position.state)
    start = position.state._replace(memory=within.monitor.initial())
    if bounds.assumptions:  # they depend on the run so far
        start, _ = retaken(position, position.subject.system(position.subject.setup.bounds, wanted))
    return System(within.node, within.network, within.monitor, start)
