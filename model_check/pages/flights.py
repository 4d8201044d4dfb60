"""Matches each message's arrival in a Raft run with its sending, to draw it as an arrow.

A run is a list of *moments*: each is an action, such as a delivery, with the messages that it
sends. A delivery names only the message, and equal messages may be sent several times. So these
functions choose the sending, and list the messages that are still in flight. Actions are given by
their place in ``moments``, from 0.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from model_check.kernel.actions import Deliver, Lose
from model_check.stepped.describe import AnyMessage, AnyMoment
from raft_ref import NodeId


def server_of(moment: AnyMoment) -> NodeId:
    """The server at which an action happens."""
    if isinstance(moment.action, Deliver | Lose):
        return moment.action.message.destination
    return moment.action.node


def arrivals(moments: Sequence[AnyMoment]) -> Iterator[tuple[int | None, int, AnyMessage]]:
    """Yield each delivered or lost message as (sending action, receiving action, message).

    The sending action is None if a trace, or a part of a run, lacks it.
    """
    sent: dict[AnyMessage, list[int]] = {}
    gone: Counter[AnyMessage] = Counter()
    for place, moment in enumerate(moments):
        if isinstance(moment.action, Deliver | Lose):
            message = moment.action.message
            senders = sent.get(message, [])
            # Copies of a message are taken to arrive in the order in which they were sent.
            yield senders[: gone[message] + 1][-1] if senders else None, place, message
            gone[message] = min(gone[message] + 1, len(senders))
        for message in _sent_in(moment):
            sent.setdefault(message, []).append(place)


def in_flight(moments: Sequence[AnyMoment]) -> dict[tuple[int, NodeId], list[AnyMessage]]:
    """The messages that have neither arrived nor been lost, by sending action and receiver."""
    waiting: dict[AnyMessage, list[int]] = {}
    for place, moment in enumerate(moments):
        if isinstance(moment.action, Deliver | Lose):
            del waiting.get(moment.action.message, [])[:1]
        for message in _sent_in(moment):
            waiting.setdefault(message, []).append(place)
    found: dict[tuple[int, NodeId], list[AnyMessage]] = {}
    for message, senders in waiting.items():
        for place in senders:
            found.setdefault((place, message.destination), []).append(message)
    return found


def _sent_in(moment: AnyMoment) -> tuple[AnyMessage, ...]:
    return () if moment.outcome is None else moment.outcome.messages
