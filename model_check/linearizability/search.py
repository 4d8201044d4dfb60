"""The search for a linearization of the operations on one key.

The algorithm is that of J. Wing and C. Gong ("Testing and Verifying Concurrent Objects", 1993):
place any operation that may come next if the model gives the result that was observed, and
backtrack when there is none. As proposed by G. Lowe ("Testing for Linearizability", 2017), it
remembers which operations had been placed in which state, and does not search from there again.

An operation of unknown outcome may be placed anywhere after its invocation, or nowhere. If all of
these choices were tried, each such operation would double the search. So they are only placed
directly before a completed operation that needs them: an order from which some of them could be
removed without changing what follows is never tried. No linearization is missed, since one with the
fewest such operations has none that could be removed.
"""

import time
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Literal, NamedTuple

from model_check.linearizability.history import ClientOperation, Completed, Pending
from model_check.linearizability.models import Model
from model_check.linearizability.timeline import Timeline, TimelineEvent

CLOCK_INTERVAL = 1024
"""The number of steps of the search between two checks of the deadline."""


class SearchState[S: Hashable](NamedTuple):
    """Which operations are placed, and the state that they lead to.

    Completed operations are numbered by their invocation, and so are pending ones.
    """

    prefix: int
    """All completed operations with a lower number are placed; the one with this number is not."""
    window: int
    """Bit i is set if the completed operation with the number ``prefix + i`` is placed."""
    pending: int
    """Bit i is set if the pending operation with the number i is placed."""
    state: S
    base: S
    """The state before the pending operations that were placed last, or the same as ``state``."""

    @property
    def placed(self) -> int:
        """The number of completed operations that are placed."""
        return self.prefix + self.window.bit_count()

    def with_completed(self, number: int, state: S) -> SearchState[S]:
        """The search state after placing a completed operation."""
        window = self.window | 1 << (number - self.prefix)
        # The number of consecutive set bits at the low end, by which the prefix grows.
        full = (~window & (window + 1)).bit_length() - 1
        return SearchState(self.prefix + full, window >> full, self.pending, state, state)

    def with_pending(self, number: int, state: S) -> SearchState[S]:
        """The search state after placing a pending operation."""
        return self._replace(pending=self.pending | 1 << number, state=state)


@dataclass(frozen=True, slots=True)
class _SearchFrame[A: Hashable, S: Hashable, R]:
    """One level of the search: its state, the event that led there, and the next candidates."""

    configuration: SearchState[S]
    candidates: Iterator[TimelineEvent[A, R]]
    event: TimelineEvent[A, R] | None = None
    parent: _SearchFrame[A, S, R] | None = None

    def events(self) -> list[TimelineEvent[A, R]]:
        """The invocations of the operations placed so far."""
        placed: list[TimelineEvent[A, R]] = []
        frame: _SearchFrame[A, S, R] | None = self
        while frame is not None:
            if frame.event is not None:
                placed.append(frame.event)
            frame = frame.parent
        placed.reverse()
        return placed


@dataclass(frozen=True, slots=True)
class Ordered[A: Hashable, R]:
    """A linearization: an order that explains every result."""

    order: tuple[ClientOperation[A, R], ...]


@dataclass(frozen=True, slots=True)
class RejectedOperation[A: Hashable, R]:
    """An operation that cannot come next, since its result would be ``expected``."""

    operation: Completed[A, R]
    expected: R


@dataclass(frozen=True, slots=True)
class Impasse[A: Hashable, S: Hashable, R]:
    """There is no linearization. This is the partial one with which the search got furthest."""

    order: tuple[ClientOperation[A, R], ...]
    """The partial linearization."""
    state: S
    """The state that it leads to."""
    refusals: tuple[RejectedOperation[A, R], ...]
    """The completed operations that could come next, by the time of their response. To get any
    further, the first one would have to be placed."""
    unknown: tuple[ClientOperation[A, R], ...]
    """The operations of unknown outcome that could come next, but do not help."""


type Resource = Literal["states", "seconds"]


@dataclass(frozen=True, slots=True)
class Exhausted:
    """The budget was exhausted before the search ended."""

    resource: Resource


class LinearizationSearch[A: Hashable, S: Hashable, R]:
    """The search for a linearization of ``operations``, which are sorted by their invocation."""

    def __init__(self, operations: Sequence[ClientOperation[A, R]], model: Model[A, S, R]) -> None:
        self._model = model
        self._timeline = Timeline(operations)
        state = model.initial()
        self._frame: _SearchFrame[A, S, R] = _SearchFrame(
            SearchState(0, 0, 0, state, state), self._timeline.minimal()
        )
        self._visited = {self._frame.configuration}
        self._furthest = self._frame
        self._progress = (-1, -1, 0)

    @property
    def configurations(self) -> int:
        """The number of distinct search states visited."""
        return len(self._visited)

    def run(
        self, max_states: int | None = None, deadline: float | None = None
    ) -> Ordered[A, R] | Impasse[A, S, R] | Exhausted:
        """Search until a linearization is found, or there is none.

        Gives up after ``max_states`` search states, or at ``deadline``, a time of `time.monotonic`.
        """
        for number in count(1):
            if self._timeline.is_done:
                return Ordered(_operations(self._frame))
            if max_states is not None and len(self._visited) > max_states:
                return Exhausted("states")
            if (
                deadline is not None
                and number % CLOCK_INTERVAL == 0
                and time.monotonic() > deadline
            ):
                return Exhausted("seconds")
            has_moved = self._advance()
            if not has_moved:
                has_moved = self._retreat()
            if not has_moved:
                break
        return self._impasse()

    def _advance(self) -> bool:
        """Place the next candidate that leads to a new search state. Returns False if there is
        none."""
        frame = self._frame
        for event in frame.candidates:
            after = self._after(frame.configuration, event)
            if after is not None and after not in self._visited:
                self._visited.add(after)
                self._timeline.lift(event)
                self._frame = _SearchFrame(after, self._timeline.minimal(), event, frame)
                return True
        return False

    def _retreat(self) -> bool:
        """Remove the operation that was placed last. Returns False if none is placed."""
        frame = self._frame
        self._keep_if_furthest(frame)
        if frame.event is None or frame.parent is None:
            return False
        self._timeline.unlift(frame.event)
        self._frame = frame.parent
        return True

    def _after(self, before: SearchState[S], event: TimelineEvent[A, R]) -> SearchState[S] | None:
        """The search state after an operation.

        None if its result would differ, or if the pending operations before it are superfluous.
        """
        operation = event.operation
        assert operation is not None
        state, result = self._model.apply(before.state, operation.action)
        if isinstance(operation, Completed):
            if result != operation.result or self._is_superfluous(before, operation, state):
                return None
            return before.with_completed(event.number, state)
        changes_nothing = state in (before.state, before.base)
        if changes_nothing or self._is_superfluous(before, operation, state):
            return None
        return before.with_pending(event.number, state)

    def _is_superfluous(
        self, before: SearchState[S], operation: ClientOperation[A, R], after: S
    ) -> bool:
        """Whether ``operation`` has the same effect without the pending operations placed last."""
        if before.state == before.base:
            return False
        state, result = self._model.apply(before.base, operation.action)
        return state == after and (isinstance(operation, Pending) or result == operation.result)

    def _keep_if_furthest(self, frame: _SearchFrame[A, S, R]) -> None:
        """Remember a dead end if it explains more than all before it, or as much more simply."""
        configuration = frame.configuration
        response = self._timeline.next_response()
        simplicity = -configuration.pending.bit_count()
        progress = (response.number, configuration.placed, simplicity)
        if progress > self._progress:
            self._furthest = frame
            self._progress = progress

    def _impasse(self) -> Impasse[A, S, R]:
        """The furthest dead end. Called after the search, when no operation is placed any more."""
        for event in self._furthest.events():
            self._timeline.lift(event)
        state = self._furthest.configuration.state
        refusals: list[RejectedOperation[A, R]] = []
        unknown: list[ClientOperation[A, R]] = []
        for event in self._timeline.minimal():
            operation = event.operation
            if isinstance(operation, Completed):
                refusals.append(
                    RejectedOperation(operation, self._model.apply(state, operation.action)[1])
                )
            elif operation is not None:
                unknown.append(operation)
        refusals.sort(key=lambda each: each.operation.responded)
        return Impasse(_operations(self._furthest), state, tuple(refusals), tuple(unknown))


def _operations[A: Hashable, S: Hashable, R](
    frame: _SearchFrame[A, S, R],
) -> tuple[ClientOperation[A, R], ...]:
    placed = (event.operation for event in frame.events())
    return tuple(operation for operation in placed if operation is not None)
