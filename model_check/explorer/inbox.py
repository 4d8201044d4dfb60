"""Chooses the messages that the explorer offers a reader to deliver to a Raft server.

A run soon has many messages in flight, and most would change nothing. Those are *folded*: hidden
until the reader asks for all.

A message has no effect if its receiver would stay as it is, and a reply would at most tell a
follower of a newer term. So a rejection that deposes a leader, or repairs a log, is an effect.
A request that a rule makes its receiver refuse is shown, too: the refusal is what Raft is about.
"""

from collections import Counter
from dataclasses import dataclass

from model_check.encoding.messages import AdapterMessage, understood
from model_check.explorer.choices import Choice, arrival_of, messages_for
from model_check.explorer.run import LivePosition, outcomes_of
from model_check.pages.captions import has_local_effect
from model_check.stepped.describe import AnyMessage
from raft_ref import (
    AppendEntries,
    Follower,
    InstallSnapshot,
    NodeId,
    PreVote,
    ReadIndex,
    RequestVote,
    TimeoutNow,
)

SHOWN = 3
EXAMINED = 12
"""By default: the most messages, and refusals, to show; and the most whose effect is computed."""
_REQUESTS = RequestVote, PreVote, AppendEntries, InstallSnapshot, TimeoutNow, ReadIndex


@dataclass(frozen=True, slots=True)
class Arrivals:
    """The messages that may arrive at a server."""

    shown: tuple[Choice, ...]
    without_effect: tuple[Choice, ...]
    blocked: tuple[Choice, ...]
    """Those that cannot arrive now."""
    delivered: tuple[Choice, ...]
    """Those that may arrive once more."""
    more: int
    """The number of messages that are left out."""


def inbox_of(position: LivePosition, server: NodeId, *, whole: bool, folds: bool) -> Arrivals:
    """Return the next messages to ``server``, or all if ``whole``. ``folds`` hides no-ops."""
    flying, delivered = messages_for(position, server)
    count = len(flying) + len(delivered)
    on_link = Counter(each.message.source for each in flying)
    shown = list[Choice]()
    without_effect = list[Choice]()
    blocked = list[Choice]()
    refused = list[Choice]()
    for sent in flying if whole else flying[:EXAMINED]:
        choice = arrival_of(position, sent)
        # On an ordered link, even a message without an effect must arrive before those behind it.
        clears_the_way = position.system.network.keeps_order and on_link[sent.message.source] > 1
        if not folds:
            shown.append(choice)
        elif not choice.steps:
            blocked.append(choice)
        elif clears_the_way or has_effect(position, sent.message):
            shown.append(choice)
        elif choice.reason and _is_request(sent.message) and (whole or len(refused) < SHOWN):
            refused.append(choice)
        else:
            without_effect.append(choice)
    if not whole:
        shown = shown[:SHOWN]
        delivered = []
    shown += refused
    again = tuple(arrival_of(position, each) for each in delivered)
    more = count - len(shown) - len(without_effect) - len(blocked) - len(again)
    return Arrivals(tuple(shown), tuple(without_effect), tuple(blocked), again, more)


def _is_request(message: AnyMessage) -> bool:
    read = understood(message) if isinstance(message, AdapterMessage) else message
    return isinstance(read, _REQUESTS)


def has_effect(position: LivePosition, message: AnyMessage, *, is_reply: bool = False) -> bool:
    """Return whether the arrival of ``message`` may change a server now; True if unknown.

    It looks one reply ahead, and no further; ``is_reply`` marks that second call.
    """
    node = position.system.node
    server, event = node.arrival(message)
    state = position.servers[server - 1]
    outcomes = outcomes_of(node, server, state, event)
    if not outcomes or any(has_local_effect(state, each) for each in outcomes):
        return True
    if position.subject.kind == "rules":  # such a server sends all that it may in every step
        return False
    replies = (reply for each in outcomes for reply in each.messages)
    return any(
        is_reply or has_effect(position, each, is_reply=True)
        for each in replies
        if not _is_old_follower(position, each.destination, state.current_term)
    )


def _is_old_follower(position: LivePosition, server: NodeId, term: int) -> bool:
    state = position.servers[server - 1]
    is_known = "role" not in position.subject.checker.unobserved
    return is_known and isinstance(state.role, Follower) and state.current_term < term
