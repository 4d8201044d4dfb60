"""Picks the message of another Raft that best stands in for a message of raft-ref's own (the
*core*).

Runs that expose bugs are recorded on the core, and then played on the Raft under test
(`translation`). That one may batch or number its entries differently. So where the run delivers
"the AppendEntries from S1 to S2 with entry 3", `most_similar` chooses among the messages that are
really in flight.
"""

from collections.abc import Iterable
from dataclasses import replace

from model_check.encoding.messages import AdapterMessage, understood
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    RequestVote,
    RequestVoteReply,
    Term,
    TimeoutNow,
)
from spec.observation.extensions.pulling import Fetch, paper_type

type Similarity = tuple[bool, int]
"""How similar two messages are; a greater one is more similar.

First, whether they have the same effect: both grant or both refuse, both carry entries or neither
does, both acknowledge entries or neither does. Then minus the distance between the log indexes that
they name, and between their rounds.
"""

_FAR = 1 << 53
"""Added to the distance between an acknowledgement and a refusal, so that any two acknowledgements
are more similar."""
_ROUND = 1 << 20
"""The distance between consecutive read rounds, which outweighs a distance of indexes."""


def most_similar(
    wanted: Message, sent: Iterable[AdapterMessage], first_term: Term
) -> tuple[AdapterMessage, Similarity] | None:
    """The message in ``sent`` that is most similar to ``wanted``; of equally similar ones the last.

    Only messages of the same kind and term, between the same servers, are considered. The terms of
    an implementation start at its ``first_term``, those of the core at 0. A message of pulling
    counts as the kind that it extends.
    """
    best: tuple[AdapterMessage, Similarity] | None = None
    for message in sent:
        if (message.source, message.destination) != (wanted.source, wanted.destination):
            continue
        known = understood(message)
        if known and paper_type(known) is type(wanted) and known.term == wanted.term + first_term:
            similarity = _similarity(wanted, known)
            if best is None or similarity >= best[1]:
                best = message, similarity
    return best


def shifted(message: Message, entries: int) -> Message:
    """``message`` of the core, with the indexes that are compared counted after this many initial
    ``entries``, such as a configuration."""
    match message:
        case AppendEntries(prev_log_index=index):
            return replace(message, prev_log_index=index + entries)
        case AppendEntriesReply(success=True, match_index=index):
            return replace(message, match_index=index + entries)
        case InstallSnapshot(last_included_index=index):
            return replace(message, last_included_index=index + entries)
        case _:
            return message


def _similarity(wanted: Message, known: Message) -> Similarity:
    match wanted, known:
        case RequestVote() | PreVote(), RequestVote() | PreVote():
            return True, -abs(wanted.last_log_index - known.last_log_index)
        case TimeoutNow(), TimeoutNow():
            return True, 0
        case ReadIndex() | ReadIndexReply(), ReadIndex() | ReadIndexReply():
            return True, -abs(wanted.id - known.id)
        case InstallSnapshot(), InstallSnapshot():
            return True, -abs(wanted.last_included_index - known.last_included_index)
        case RequestVoteReply() | PreVoteReply(), RequestVoteReply() | PreVoteReply():
            return wanted.vote_granted == known.vote_granted, 0
        case AppendEntries(), AppendEntries():
            ends = (each.prev_log_index + len(each.entries) for each in (wanted, known))
            distance = abs(next(ends) - next(ends)) + _between_rounds(wanted.round, known.round)
            return bool(wanted.entries) == bool(known.entries), -distance
        case AppendEntriesReply(), Fetch(last_log_index=index):
            # It also stands for a rejection: only the leader finds out whether it matches.
            acknowledges = wanted.success and bool(wanted.match_index) == bool(index)
            distance = abs(wanted.match_index - index) + _between_rounds(wanted.round, known.round)
            return acknowledges, -distance
        case AppendEntriesReply(), AppendEntriesReply():
            is_same = wanted.success == known.success
            acknowledges = bool(wanted.match_index) == bool(known.match_index)
            distance = abs(wanted.match_index - known.match_index)
            distance += _between_rounds(wanted.round, known.round)
            return is_same and acknowledges, -distance if is_same else -_FAR - distance
        case _:
            raise AssertionError("messages of different kinds are not compared")


def _between_rounds(wanted: int, known: int) -> int:
    """The distance between two read rounds. If none is wanted (0), a round only breaks a tie."""
    return _ROUND * abs(wanted - known) if wanted else min(known, 1)
