"""*Leaps*: many like events at one server, which a run takes as one move and does not check.

A checked step reads the whole log, so a thousand commands would take seconds. In a leap, the server
really takes each event, but only its last state is read, and all its messages are lost. Servers can
leap if their ``events`` have `Leap`. Before a run is reported, it is `unfolded` and checked.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, cast

from model_check.kernel.actions import Action, Occur
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage
from raft_ref import ClientRequest, NodeId
from raft_ref.event_kinds import EnvironmentEvent


@dataclass(frozen=True, slots=True, eq=False)
class Leap:
    """The event of a move that stands for these ``events``."""

    events: tuple[EnvironmentEvent, ...]


def can_leap[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId, event: EnvironmentEvent
) -> bool:
    """Return whether ``node`` can take ``event`` many times as a leap. It cannot if its events
    leave work, such as a write, or if their messages would block a link."""
    state = run.states[node - 1]
    is_offered = {Leap, type(event)} <= run.servers.events
    is_plain = getattr(state, "disk", None) is None and not run.servers.custom_events
    return is_offered and is_plain and run.network != "fifo"


def leap[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId, event: EnvironmentEvent, count: int
) -> RunMove[MessageT]:
    """Return the move by which ``node`` takes ``event`` this often. Each command is a new one."""
    events = (event,) * count
    if isinstance(event, ClientRequest):
        first = run.requests.last_command + 1
        events = tuple(ClientRequest(f"v{number}") for number in range(first, first + count))
    return RunMove(node, cast(EnvironmentEvent, Leap(events)))


def events_of(event: Any) -> tuple[Any, ...]:
    """Return the events that ``event`` stands for."""
    return event.events if isinstance(event, Leap) else (event,)


def unfolded[MessageT](
    actions: Iterable[Action[EnvironmentEvent, MessageT]],
) -> Iterator[Action[EnvironmentEvent, MessageT]]:
    """Yield ``actions``, with the single events in place of each leap."""
    for action in actions:
        if isinstance(action, Occur):
            yield from (Occur(action.node, event) for event in events_of(action.event))
        else:
            yield action


def unfolded_run[MessageT: RoutedMessage](run: Run[MessageT]) -> Run[MessageT]:
    """Return a copy of ``run`` without leaps, to be replayed but not continued."""
    other = run.copy()
    other.moves = [
        move._replace(event=event) for move in run.moves for event in events_of(move.event)
    ]
    return other
