"""Finds the rules about messages that a check could not apply, since no such message was sent.

An adapter may give its messages kinds of its own, which no rule reads. A rule such as
APPEND-TRUTHFUL then holds in every run, and must not count as checked.
"""

from collections.abc import Iterable
from functools import cache

from model_check.encoding.messages import ADAPTER_TYPES, MESSAGE_TYPES
from model_check.raft.check import Setup
from model_check.stepped.setup import reported_rules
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
"""The kinds of messages with which each of these rules compares the log or the disk.
`Rule.concerns` does not list them."""


def core_kinds(sent: Iterable[str]) -> frozenset[str]:
    """Return the standard kinds of messages that the ``sent`` kinds count as. For example, the
    rules read the reply to a fetch as an AppendEntries."""
    types = [ADAPTER_TYPES[kind] for kind in sent if kind in ADAPTER_TYPES]
    return frozenset(
        kind
        for kind, base in MESSAGE_TYPES.items()
        if any(issubclass(sent_type, base) for sent_type in types)
    )


@cache
def kinds_read_by(rule_id: str) -> tuple[str, ...]:
    """Return the kinds of messages that a breach of a rule needs; empty if it needs none."""
    # A rule's concerns are the aspects of a step that it reads, such as "log" or
    # "sends_RequestVote".
    concerns = RULES_BY_ID[rule_id].concerns
    aspects = {
        kind: {"Send", f"sends_{message_type.__name__}", f"receives_{message_type.__name__}"}
        for kind, message_type in MESSAGE_TYPES.items()
    }
    # A rule that reads more than messages can be broken without any, unless the table lists it.
    if concerns.difference(*aspects.values()):
        return _ABOUT_STATE.get(rule_id, ())
    return tuple(kind for kind, words in aspects.items() if words & concerns)


def rules_without_messages(space: Setup, sent: Iterable[str]) -> tuple[str, ...]:
    """Return the ids of the rules of ``space`` that read only kinds that were never ``sent``."""
    seen = core_kinds(sent)
    rules = reported_rules(space.bounds.features, key_value=space.key_value)
    ids = [rule.id for rule in rules] if space.rules else []
    return tuple(
        rule_id for rule_id in ids if (kinds := kinds_read_by(rule_id)) and seen.isdisjoint(kinds)
    )
