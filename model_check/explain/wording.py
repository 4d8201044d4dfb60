"""Wordings for a reader who knows Raft but not this tool.

`plain_mismatch` says how a step breaks a rule, with a phrase in place of a formula. `name_list`
keeps a long list of rules short by counting them per topic, as in "9 rules on votes (6), acks (3)".
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from model_check.output.answer import Row
from spec.rule_forms import Mismatch
from spec.rules import RULES_BY_ID

BROKEN_CONDITIONS: Mapping[str, str] = {
    "change.is_settled_in_term == true": "changes the members before it has committed in its term",
    "election.learns_term == true": "stays in an older term than the sender of a pre-vote request",
    "election.refusal_keeps_term == true": "enters the term of a pre-vote that was refused",
    "sent.candidate == after.vote": "asks for votes without having voted for itself",
    "sent.commit_index <= after.commit_index": "calls an entry committed that it has not committed",
    "sent.commit_is_in_log == true": "calls an entry committed that is not in its log",
    "sent.commit_message_term == after.term": "announces a commit in a term other than its own",
    "sent.empty_request_index >= after.inherited_index": "sends an empty AppendEntries that "
    "stops short of the entries of earlier terms",
    "sent.grant_is_due == true": "grants a vote that no up-to-date candidate has just asked for",
    "sent.read_index_is_committed == true": "hands out a read index that it has not committed",
    "sent.read_is_of_leader == true": "answers a read that it has not confirmed as the leader",
}
"""What a server does when it breaks a side condition, by the formula of the condition.

A check may allow a deviation from a rule that is safe only as long as a side condition holds.
"""

MOST_RULES = 8
"""The number of rules that a list names by their ids."""

_TOPICS = {
    "acknowledgement": "acks",
    "apply": "applying",
    "client": "redirects",
    "contact": "leader contact",
    "membership": "membership",
    "prevote": "pre-votes",
}
"""The name of a group of rules in a list, for groups whose plural would not be clear."""


def plain_mismatch(mismatch: Mismatch) -> str:
    """Return how a step breaks a rule, with words in place of the formula of a side condition."""
    kind, _, deviation = mismatch.key.partition("/")
    if kind != "side-condition":
        return str(mismatch)
    condition = mismatch.expected
    observed = mismatch.observed
    if behaviour := BROKEN_CONDITIONS.get(condition):
        return f"it {behaviour}, which an allowed deviation relies on never happening"
    return (
        f"it breaks the condition {condition} of your deviation {deviation} (observed {observed})"
    )


def unjudged_rows(reasons: Mapping[str, str]) -> Iterator[Row]:
    """Yield a row for each reason why rules and properties could not be checked. ``reasons`` maps
    each name to its reason."""
    names_by_reason: dict[str, list[str]] = {}
    for name, reason in reasons.items():
        names_by_reason.setdefault(reason, []).append(name)
    for reason, names in names_by_reason.items():
        yield "not judged", f"{name_list(names)}, since {reason}"


def by_topic(rules: Iterable[str]) -> str:
    """Return the topics of the rules with these ids, the most frequent first.

    >>> by_topic(["ACK-TERM", "VOTE-ONCE", "VOTE-SELF"])
    'votes (2), acks (1)'
    """
    groups = (RULES_BY_ID[rule].group for rule in rules)
    topics = Counter(_TOPICS.get(group, f"{group}s") for group in groups).most_common()
    return ", ".join(f"{topic} ({number})" for topic, number in topics)


def name_list(names: Sequence[str]) -> str:
    """Return a list of properties and rules. More than `MOST_RULES` rules are counted by topic, so
    the caller must name them in a section of its answer.

    >>> name_list(["LogMatching", "VOTE-ONCE"])
    'LogMatching, VOTE-ONCE'
    """
    rules = [name for name in names if name in RULES_BY_ID]
    if len(rules) <= MOST_RULES:
        return ", ".join(names)
    properties = [name for name in names if name not in RULES_BY_ID]
    return ", ".join([*properties, f"{len(rules)} rules on {by_topic(rules)}"])
