"""Turns a violation that the compiled search has found into a counterexample: a list of actions.

To save memory, a stored state has only its *row* of numbers and the number of its parent. So `Runs`
follows the parents back to the initial state. It then goes forward on the system itself, in Python,
and picks at each state an action that leads to the next row.
"""

from collections.abc import Hashable, Iterable, Sequence

from model_check.kernel.actions import Action, Deliver
from model_check.kernel.engine.compiled import Int32s
from model_check.kernel.engine.layout import NO_PARENT
from model_check.kernel.engine.storage import StoredStates
from model_check.kernel.engine.tables import Tables
from model_check.kernel.explore import require_first
from model_check.kernel.monitor import Violation
from model_check.kernel.system import State, Successor, System


def deliveries_first[E: Hashable, M: Hashable, S: Hashable, Q: Hashable, H: Hashable](
    steps: Iterable[Successor[E, M, S, Q, H]],
) -> list[Successor[E, M, S, Q, H]]:
    """``steps`` with the deliveries first. A run is easier to read if one exchange of messages ends
    before the next one begins."""
    return sorted(steps, key=lambda step: not isinstance(step[0], Deliver))


class Runs[S: Hashable, E: Hashable, O: Hashable, M: Hashable, Q: Hashable, H: Hashable]:
    """Reconstructs the runs that lead to the states in ``partitions``."""

    def __init__(
        self,
        system: System[S, E, O, M, Q, H],
        tables: Tables[S, E, O, M, Q, H],
        partitions: Sequence[StoredStates],
    ) -> None:
        self._system = system
        self._tables = tables
        self._partitions = partitions
        self._known: dict[int, tuple[list[Action[E, M]], State[S, Q, H]]] = {}
        """By state number: the run to the state, and the state to which it leads."""

    def run_to_violation(self, rank: int, number: int) -> tuple[Violation, list[Action[E, M]]]:
        """A run to a violation of this rank, by a step from the state with this number."""
        return self._violating(rank, *self.run_to(number))

    def first_run_through(
        self, rank: int, ancestors: Sequence[Int32s]
    ) -> tuple[Violation, list[Action[E, M]]]:
        """The first run to a violation of this rank, in the order of `deliveries_first`.

        ``ancestors`` are the rows that such runs pass, for each level after the initial state.
        """
        actions = []
        state = self._system.initial()
        for rows in ancestors:
            steps = deliveries_first(self._system.successors(state))
            action, state = self._step_to(state, steps, set(map(tuple, rows.tolist())))
            actions.append(action)
        return self._violating(rank, actions, state)

    def _violating(
        self, rank: int, actions: list[Action[E, M]], state: State[S, Q, H]
    ) -> tuple[Violation, list[Action[E, M]]]:
        candidates = (
            (action, violation)
            for action, _, violation, _ in self._system.successors(state)
            if violation is not None and self._system.monitor.rank(violation) == rank
        )
        last, violation = require_first(candidates, state)
        return violation, [*actions, last]

    def run_to(self, number: int) -> tuple[list[Action[E, M]], State[S, Q, H]]:
        """A run to the state with this number, and the state to which it leads.

        The run is a shortest one if the search was breadth-first. With symmetry reduction, a row
        represents its whole orbit, and the run leads to any state in it.
        """
        path = [number]
        while path[-1] not in self._known and self._parent(path[-1]) != NO_PARENT:
            path.append(self._parent(path[-1]))
        actions, state = self._known.setdefault(path.pop(), ([], self._system.initial()))
        for each in reversed(path):
            action, state = self._step_to(state, self._system.successors(state), {self._row(each)})
            actions = [*actions, action]
            self._known[each] = actions, state
        return actions, state

    def _step_to(
        self,
        state: State[S, Q, H],
        steps: Iterable[Successor[E, M, S, Q, H]],
        rows: set[tuple[int, ...]],
    ) -> tuple[Action[E, M], State[S, Q, H]]:
        candidates = (
            (action, after)
            for action, after, violation, _ in steps
            if violation is None and after is not state and self._row_of(after) in rows
        )
        return require_first(candidates, state)

    def _parent(self, number: int) -> int:
        place, owner = divmod(number, len(self._partitions))
        return int(self._partitions[owner].parents_of(place, place + 1)[0])

    def _row(self, number: int) -> tuple[int, ...]:
        place, owner = divmod(number, len(self._partitions))
        return tuple(self._partitions[owner].row(place).tolist())

    def _row_of(self, state: State[S, Q, H]) -> tuple[int, ...]:
        return tuple(self._tables.canonical(self._tables.row(state))[0].tolist())
