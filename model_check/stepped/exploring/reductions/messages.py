"""Guesses which messages in flight to a server behind an adapter can be dropped.

The guess is that a server goes on treating a message as it does now, if the message is of an old
term or is a reply. So such a message is *dead* if its delivery does nothing. Requests of an old
term are *equivalent* if the server only refuses them, with the same answer.
`model_check.kernel.forgetting` verifies these claims in every later state of the server.
"""

import json
from functools import lru_cache
from typing import NamedTuple

from model_check.encoding.messages import AdapterMessage, term_in, understood
from model_check.kernel.node import Equivalence
from model_check.stepped.protocol.observed import AdapterOutcome, ObservedState
from raft_ref import Candidate, role_name

DEAD = Equivalence(None)


class _Summary(NamedTuple):
    """What the guesses read of a message. It names no server and no command."""

    term: int | None
    kind: str
    """Its kind, as in "negative RequestVoteReply"."""
    numbers: tuple[int, ...]
    """Its numbers, flags, and lengths of lists."""


@lru_cache(maxsize=1 << 14)
def _summary(message: AdapterMessage) -> _Summary:
    # A number in a message of an unknown kind may be the name of a server.
    fields = json.loads(message.fields) if understood(message) else {}
    values = [fields[name] for name in sorted(fields)]
    numbers = [
        len(it) if isinstance(it, list) else it for it in values if isinstance(it, int | list)
    ]
    is_negative = fields.get("success") is False or fields.get("vote_granted") is False
    kind = f"negative {message.kind}" if is_negative else message.kind
    return _Summary(term_in(message), kind, tuple(numbers))


def _is_old(state: ObservedState, message: AdapterMessage) -> bool:
    term = _summary(message).term
    return term is not None and term < state.current_term


def may_be_dropped(state: ObservedState, message: AdapterMessage) -> bool:
    """Whether there may be a claim about ``message``, depending on what its delivery does."""
    is_current_reply = _summary(message).term == state.current_term and message.kind.endswith(
        "Reply"
    )
    # A candidate may go on to lead the term, and then reads the other replies.
    is_early = isinstance(state.role, Candidate) and message.kind != "RequestVoteReply"
    return _is_old(state, message) or (is_current_reply and not is_early)


def claim_name(state: ObservedState, message: AdapterMessage) -> str:
    """The words for the messages that are all kept once a claim about this one is refuted."""
    kind = _summary(message).kind
    if _is_old(state, message):
        return f"{kind} of an old term"
    return f"{kind} to a {role_name(state.role)}"


def equivalence(
    state: ObservedState, message: AdapterMessage, outcome: AdapterOutcome
) -> Equivalence | None:
    """The class of a message that `may_be_dropped`, and whose delivery has this ``outcome``."""
    if outcome.state != state or outcome.failure is not None:
        return None
    if not outcome.messages:
        return DEAD
    if not _is_old(state, message):
        return None
    term, kind, numbers = _summary(message)
    answers = frozenset(map(_summary, outcome.messages))
    return Equivalence((kind, answers), (term or 0, *numbers))
