"""Finds the rules about messages that a check could not apply, since no such message was sent.

An adapter may give its messages kinds of its own, which no rule reads. A rule such as
APPEND-TRUTHFUL then holds in every run, and must not count as checked.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache

from model_check.oracle.setup import reported_rules
from model_check.oracle.wire.messages import ADAPTER_TYPES, MESSAGE_TYPES
from model_check.raft.check import Setup
from spec.rules import RULES_BY_ID

_ABOUT_STATE = {
    "FOLLOWER-CURRENT-TERM": ("AppendEntries",),
    "FOLLOWER-PREV-MATCH": ("AppendEntries",),
    "FOLLOWER-SPLICE-SOURCE": ("AppendEntries",),
    "FOLLOWER-SPLICE-CONFLICT": ("AppendEntries",),
    "VOTE-DURABLE": ("RequestVoteReply",),
    "VOTE-REQUEST-DURABLE": ("RequestVote", "AppendEntries", "raft.InstallSnapshot"),
    "ACK-DURABLE": ("AppendEntriesReply",),
}
"""The rules that compare the log or the disk with a message, which `Rule.concerns` does not say."""


def core_kinds(sent: Iterable[str]) -> frozenset[str]:
    """Return the core's kinds of messages as which the rules read the kinds that were ``sent``."""
    types = [ADAPTER_TYPES[kind] for kind in sent if kind in ADAPTER_TYPES]
    return frozenset(
        kind for kind, base in MESSAGE_TYPES.items() if any(issubclass(it, base) for it in types)
    )


@cache
def kinds_read_by(rule_id: str) -> tuple[str, ...]:
    """Return the kinds of which a step needs one to break a rule; none if it needs no message."""
    concerns = RULES_BY_ID[rule_id].concerns
    aspects = {
        kind: {"Send", f"sends_{each.__name__}", f"receives_{each.__name__}"}
        for kind, each in MESSAGE_TYPES.items()
    }
    if concerns.difference(*aspects.values()):
        return _ABOUT_STATE.get(rule_id, ())
    return tuple(kind for kind, words in aspects.items() if words & concerns)


def rules_without_messages(space: Setup, sent: Iterable[str]) -> tuple[str, ...]:
    """Return the ids of the rules of ``space`` that read none of the kinds that were ``sent``."""
    seen = core_kinds(sent)
    ids = [rule.id for rule in reported_rules(space.bounds.features)] if space.rules else []
    return tuple(it for it in ids if (kinds := kinds_read_by(it)) and seen.isdisjoint(kinds))
