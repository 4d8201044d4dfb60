"""The keys that the harness for hashicorp/raft gave in 0.4.0, and that other checks have replaced.

A *key* is the stable name of the way in which a rule is broken, and the *harness* is the program
that runs that library's cluster. A user's *baseline*, the file of accepted findings, may still have
these keys. Each still accepts the findings that now report the same behaviour.
"""

_SUCCESSORS = {
    "asks-before-term-stored": ["VOTE-REQUEST-TRUTHFUL/request-vote-term"],
    "non-voter-stands": ["CAMPAIGN-MEMBER"],
    "stale-snapshot": ["SNAPSHOT-SOURCE/new-snapshot", "ACK-CONFIRMED/ack-index/InstallSnapshot"],
    "accepts-before-term-stored": ["ACK-TERM", "FOLLOWER-CURRENT-TERM/append-term"],
    "previous-entry-not-held": ["FOLLOWER-PREV-MATCH", "ACK-CONFIRMED"],
    "acknowledges-before-stored": ["ACK-CONFIRMED"],
    "votes-before-term-stored": ["VOTE-TRUTHFUL", "VOTE-GRANT-TERM/grant-term"],
    "grants-to-older-log": ["{rule}/candidate-last-entry", "{rule}/precandidate-last-entry"],
    "grants-in-contact": ["{rule}"],
    "term-without-election": ["TERM-ADOPT", "PREVOTE-NO-EFFECT/new-term"],
    "change-before-own-commit": ["MEMBERS-OWN-TERM"],
    "change-before-last-commit": ["MEMBERS-ONE"],
    "leads-without-majority": ["ELECT-QUORUM/votes"],
    "commit-falls": ["COMMIT-MONOTONIC"],
    "commits-missing-entry": ["COMMIT-CONFIRMED/commit-index", "COMMIT-QUORUM/leader-commit-index"],
    "commits-without-majority": ["COMMIT-QUORUM/replicas"],
    "reported-members": ["MEMBERS-LATEST"],
    "leader-channel": ["MinorPromise/leader-ch"],
    "no-leader": ["Progress/no-leader"],
}
"""By former key, the beginnings of ``RULE/KEY`` today. ``{rule}`` is the former rule."""


def is_successor(former: tuple[str, str], present: tuple[str, str]) -> bool:
    """Return whether the ``present`` rule and key report what the ``former`` ones did.

    >>> is_successor(("Progress", "no-leader"), ("Progress", "no-leader/votes-refused"))
    True
    """
    rule, key = former
    beginnings = (f"{text.format(rule=rule)}/" for text in _SUCCESSORS.get(key, ()))
    return f"{'/'.join(present)}/".startswith(tuple(beginnings))
