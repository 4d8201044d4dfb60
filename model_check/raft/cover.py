"""Finds runs of raft-ref's own Raft that together take every step which a server can take in
bounds.

They become test vectors, and are played on other implementations. A *local step* is an event at a
server in some state. Steps that differ only by renaming servers and commands count as one.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from model_check.kernel.engine.first_uses import FirstUse, first_uses
from model_check.kernel.engine.prepared import prepare
from model_check.kernel.engine.search import CompiledSearch, EngineOptions
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.explore import Budget, Figures, ignore
from model_check.kernel.interning import Memo
from model_check.kernel.monitor import Memory
from model_check.kernel.network import Replayable
from model_check.kernel.system import State
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction, RaftNode, raft_system
from model_check.support.deadline import Deadline
from raft_ref import Event, Message, NodeId, NodeState

type CoreStep = tuple[NodeId, NodeState, Event]
type RaftState = State[NodeState, tuple[Message, ...], Memory]


def cover(
    bounds: Bounds,
    on_progress: Callable[[Figures], None] = ignore,
    deadline: Deadline | None = None,
) -> tuple[tuple[RaftAction, ...], ...]:
    """Return runs that together take each local step of the core within ``bounds``, the longest
    first. Their network repeats and reorders messages.

    For each step, a shortest run to it is taken, unless another run already contains it.

    Raises: ValueError: if ``bounds`` limit how often an event happens in a run: whether a step is
    possible then depends on the history, not on the server alone. KeyboardInterrupt: if it was
    interrupted, or the deadline came: an incomplete cover is none.
    """
    if bounds.limits:
        raise ValueError("local steps cannot be covered where a run is limited, or scripted")
    deadline = deadline or Deadline()
    prepare(deadline)
    core = _Core(bounds)
    group = RenamingGroup(bounds.servers, tuple(core.node.renamings()), deadline.check)
    options = EngineOptions(workers=1, eager=True)
    search = CompiledSearch(core.system, group, options, Budget(deadline=deadline), on_progress)
    if search.run().stopped_by is not None:
        deadline.check()
        raise KeyboardInterrupt
    # For each step, the place of the first state of the search in which it is possible.
    places: dict[str, int] = {}
    for use in first_uses(search):
        deadline.check()
        for step in core.steps_of(use):
            name = core.names[step]
            places[name] = min(places.get(name, use.place), use.place)
    runs: list[tuple[RaftAction, ...]] = []
    covered: set[str] = set()
    # Late steps come first, since their runs contain many of the earlier steps.
    for name, place in sorted(places.items(), key=lambda item: (-item[1], item[0])):
        deadline.check()
        if name not in covered:
            actions, state = search.runs.run_to(place)
            run = (*actions, core.action_of(state, name))
            covered |= core.covered_by(run)
            runs.append(run)
    return tuple(runs)


def step_names(node: RaftNode) -> Memo[CoreStep, str]:
    """By local step, its name: the same for all its renamings."""
    renamings = tuple(node.renamings())

    def name(step: CoreStep) -> str:
        number, state, event = step
        return min(
            repr((each.node(number), node.rename(state, each), node.rename(event, each)))
            for each in renamings
        )

    return Memo(name)


class _Core:
    """The core within bounds, and the names of its local steps."""

    def __init__(self, bounds: Bounds) -> None:
        # With an assumption about clocks, a timeout would depend on the other servers.
        self.node = RaftNode(replace(bounds, clocks="arbitrary"))
        self.system = raft_system(self.node, Replayable(), ())
        self.names = step_names(self.node)

    def steps_of(self, use: FirstUse[NodeState, Message]) -> Iterator[CoreStep]:
        """The local steps that are possible in a state."""
        if use.message is not None:
            yield use.node, use.state, self.node.arrival(use.message)[1]
            return
        for event in self.node.events(use.node, use.state):
            yield use.node, use.state, event

    def action_of(self, state: RaftState, name: str) -> RaftAction:
        """An action that takes the step with this name."""
        actions = (action for action, *_ in self.system.successors(state))
        return next(each for each in actions if self.names[self._taken(state, each)] == name)

    def covered_by(self, run: Iterable[RaftAction]) -> set[str]:
        """The names of the steps that ``run`` takes."""
        state = self.system.initial()
        names = set()
        for action in run:
            names.add(self.names[self._taken(state, action)])
            taken = self.system.take(state, action)
            assert taken is not None, f"{action} cannot happen"
            state = taken[0]
        return names

    def _taken(self, state: RaftState, action: RaftAction) -> CoreStep:
        step = self.system.step_of(state, action)
        assert step is not None, "nothing is ever lost here"
        return step
