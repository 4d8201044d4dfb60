"""The operations on one key that are not placed yet, as linked lists of events.

An operation can be removed and put back in constant time (Lowe 2017; the list is that of Wing and
Gong 1993; see `model_check.linearizability.search`).
"""

from collections.abc import Hashable, Iterator, Sequence

from model_check.linearizability.history import ClientOperation, Completed, Pending, Time


class TimelineEvent[A: Hashable, R]:
    """An invocation, a response, or the head of a list."""

    __slots__ = ("next", "number", "operation", "previous", "response", "time")

    def __init__(
        self,
        time: Time = 0,
        number: int = -1,
        operation: ClientOperation[A, R] | None = None,
        response: TimelineEvent[A, R] | None = None,
    ) -> None:
        self.time = time
        self.number = number
        """For an invocation, the number of its operation; for a response, its position among all
        events."""
        self.operation = operation
        """None for a response."""
        self.response = response
        """None for the invocation of an operation whose outcome is unknown."""
        self.previous = self
        self.next: TimelineEvent[A, R] | None = None

    def lift(self) -> None:
        """Remove the event from its list."""
        self.previous.next = self.next
        if self.next is not None:
            self.next.previous = self.previous

    def unlift(self) -> None:
        """Undo the last `lift` that has not been undone."""
        self.previous.next = self
        if self.next is not None:
            self.next.previous = self


class Timeline[A: Hashable, R]:
    """The events of all operations that are not placed. Operations must be sorted by invocation."""

    def __init__(self, operations: Sequence[ClientOperation[A, R]]) -> None:
        completed = [each for each in operations if isinstance(each, Completed)]
        pending = [each for each in operations if isinstance(each, Pending)]
        self._completed = _linked(_events(completed))
        self._pending: TimelineEvent[A, R] = _linked(
            [TimelineEvent(each.invoked, number, each) for number, each in enumerate(pending)]
        )

    @property
    def is_done(self) -> bool:
        """Whether all completed operations are placed."""
        return self._completed.next is None

    def next_response(self) -> TimelineEvent[A, R]:
        """The first response. Its operation takes effect before any that is invoked later."""
        event = self._completed.next
        while event is not None and event.operation is not None:
            event = event.next
        assert event is not None, "a completed operation that is not placed has a response"
        return event

    def minimal(self) -> Iterator[TimelineEvent[A, R]]:
        """The invocations that no response precedes: the operations that may take effect next.

        Completed operations come first, since pending ones are rarely needed. Of pending operations
        with the same action, only the first is given, since it can stand in for any other.
        """
        event = self._completed.next
        while event is not None and event.operation is not None:
            yield event
            event = event.next
        if event is None:
            return
        pending = self._pending.next
        actions = set[Hashable]()
        while pending is not None and pending.time <= event.time:
            assert pending.operation is not None
            if pending.operation.action not in actions:
                actions.add(pending.operation.action)
                yield pending
            pending = pending.next

    @staticmethod
    def lift(event: TimelineEvent[A, R]) -> None:
        """Remove an operation, which has been placed, given its invocation."""
        event.lift()
        if event.response is not None:
            event.response.lift()

    @staticmethod
    def unlift(event: TimelineEvent[A, R]) -> None:
        """Undo the last `lift` that has not been undone."""
        if event.response is not None:
            event.response.unlift()
        event.unlift()


def _events[A: Hashable, R](completed: Sequence[Completed[A, R]]) -> list[TimelineEvent[A, R]]:
    """The invocations and responses, sorted by time. At equal times, invocations come first."""
    events: list[TimelineEvent[A, R]] = []
    for number, operation in enumerate(completed):
        response: TimelineEvent[A, R] = TimelineEvent(operation.responded)
        events += [TimelineEvent(operation.invoked, number, operation, response), response]
    events.sort(key=lambda event: (event.time, event.operation is None))
    for place, event in enumerate(events):
        if event.operation is None:
            event.number = place
    return events


def _linked[A: Hashable, R](events: Sequence[TimelineEvent[A, R]]) -> TimelineEvent[A, R]:
    """The head of a list of ``events``."""
    head: TimelineEvent[A, R] = TimelineEvent()
    last = head
    for event in events:
        last.next = event
        event.previous = last
        last = event
    return head
