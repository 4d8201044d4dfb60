"""Plain words for the deviations from Raft that a check allows: the row "allowed".

A *deviation* is a known, safe way in which a library differs from a rule, and a *profile* is a set
of them. `ALLOWED` has a phrase for each built-in one, and `allowed_caveat` lists the phrases of a
profile in one row, so that a pass says what it has let through.
"""

from collections.abc import Mapping
from pathlib import PurePath

from model_check.output.answer import Row
from spec.monitor.deviations import Deviation
from spec.monitor.fallbacks import FALLBACKS
from spec.monitor.profiles import PAPER, PROFILES, Profile

BUILT_IN = (
    *FALLBACKS,
    *(deviation for profile in PROFILES.values() for deviation in profile.deviations),
)
"""All deviations that ship with raft-ref. Users can define more in a file."""

_LATE_COMMIT = "committing late, after a change of term or role"
_REPORTED = "learning commits from refused requests"
_LATE_READ = "finishing a read by the term and voters of its start"
_OLD_TERM = "replies that carry an old term"
_OLD_VOTE = "keeping a vote into a new term"
_LOSER = "a defeated candidate clearing its vote"
_RESUMES = "standing again in the same term"
_FORMER_LEADER = "voting at once for the former leader"
_NON_MEMBERS = "withholding a vote when either server seems to be no voter"
_AFTER_SNAPSHOT = "voting right after a snapshot"
_BY_VOTE = "learning commits from vote messages"
_SUCCESSOR = "a departing leader waking a successor that may lag"
_LEADER_AS_VOTE = "recording the elected leader as the vote"

ALLOWED: Mapping[str, str] = {
    "acknowledges-in-an-old-term": _OLD_TERM,
    "acknowledges-what-is-committed": "acking committed entries unchecked",
    "answers-a-round-in-an-old-term": _OLD_TERM,
    "candidate-refuses-pre-votes": "a candidate refusing pre-votes",
    "candidate-that-does-not-ask": "staying a candidate in an adopted term",
    "chains-joint-configurations": "two joint configurations in a row",
    "commits-a-change-by-the-old-quorum": "the old voters alone committing a change",
    "commits-older-entries-as-reported": _REPORTED,
    "commits-older-entries-known-earlier": _LATE_COMMIT,
    "commits-up-to-a-read-index": "learning commits from a read index",
    "commits-what-all-hold": "committing an old entry that all servers hold",
    "commits-what-was-claimed-earlier": _LATE_COMMIT,
    "commits-what-was-confirmed-earlier": _LATE_COMMIT,
    "commits-what-was-counted-earlier": _LATE_COMMIT,
    "confirms-a-read-after-its-term": _LATE_READ,
    "confirms-a-read-as-it-began": _LATE_READ,
    "counts-a-late-pre-vote": "counting late pre-votes",
    "empty-request-truncates": "truncating the log on a heartbeat",
    "follower-sends-its-snapshot": "followers sending snapshots",
    "half-commits": "committing with exactly half of the servers",
    "half-confirms-a-read": "confirming reads with exactly half",
    "half-keeps-a-leader": "staying leader with exactly half",
    "hands-over-once-all-is-committed": "transferring leadership to a lagging server",
    "keeps-a-claimed-commit-index": "keeping leaderCommit for use as leader",
    "keeps-a-reported-commit": _REPORTED,
    "keeps-an-old-vote": _OLD_VOTE,
    "keeps-an-old-vote-while-refusing": _OLD_VOTE,
    "keeps-the-index-of-a-read": _LATE_READ,
    "leads-with-a-reported-commit": _REPORTED,
    "learns-the-leader-from-a-rejection": "learning the leader from a rejection",
    "loser-clears-its-vote": _LOSER,
    "loser-forgets-its-vote": _LOSER,
    "moves-its-vote-to-the-leader": _LEADER_AS_VOTE,
    "names-an-earlier-leader": "redirecting clients to a former leader",
    "non-voter-does-not-vote": _NON_MEMBERS,
    "non-voter-stands": "a non-voter starting an election",
    "nonvoter-keeps-its-vote": "a non-voting candidate voting for another",
    "passes-on-a-reported-commit": _REPORTED,
    "pre-votes-after-a-snapshot": _AFTER_SNAPSHOT,
    "pre-votes-for-its-former-leader": _FORMER_LEADER,
    "pre-votes-spread-the-term": "leaving requests of old terms unanswered",
    "reads-at-the-applied-index": "reading at the applied index",
    "records-the-leader-as-its-vote": _LEADER_AS_VOTE,
    "refuses-in-the-proposed-term": "refusing a pre-vote in the proposed term",
    "refuses-pre-votes-of-strangers": _NON_MEMBERS,
    "refuses-strangers": _NON_MEMBERS,
    "removed-leader-stays": "leading after removal",
    "removed-leader-wakes-a-successor": _SUCCESSOR,
    "resumes-its-candidacy": _RESUMES,
    "resumes-its-candidacy-with-the-same-log": _RESUMES,
    "retries-without-pre-vote": "retrying an election without pre-vote",
    "rolls-back-a-joint-configuration": "rolling back a joint configuration",
    "sole-voter-commits-older-entries": "a sole voter committing old entries",
    "timeout-now-has-no-term": "obeying a TimeoutNow of any term",
    "vote-claims-a-commit": _BY_VOTE,
    "vote-confirms-the-log": _BY_VOTE,
    "votes-after-a-snapshot": _AFTER_SNAPSHOT,
    "votes-for-its-former-leader": _FORMER_LEADER,
    "wakes-a-successor": _SUCCESSOR,
}
"""The behaviour that each built-in deviation allows, by its id. Related ids share a phrase."""


def allowed_caveat(profile: Profile) -> Row:
    """Return the row "allowed", whose text is empty if ``profile`` allows nothing."""
    behaviours = "; ".join(dict.fromkeys(map(_behaviour, profile.deviations)))
    return "allowed", behaviours and f"by {_source(profile)}: {behaviours}"


def allowed_by_rule(profile: Profile) -> dict[str, str]:
    """Return the allowed behaviours in words, by the id of each rule that ``profile`` weakens."""
    by_rule: dict[str, dict[str, None]] = {}
    for deviation in profile.deviations:
        by_rule.setdefault(deviation.rule.id, {})[_behaviour(deviation)] = None
    return {rule: " or ".join(behaviours) for rule, behaviours in by_rule.items()}


def _source(profile: Profile) -> str:
    """Return what allows the deviations, to follow "by": a named profile, the default, or both.

    A check appends the deviations that it enables automatically to the name of the profile, as in
    ``etcd+half-commits``.
    """
    name, *added = PurePath(profile.name).name.split("+")
    if name == PAPER.name or name in ALLOWED:
        return "default, but not by --profile strict"
    return f"the profile {name}{' or by default' if added else ''}"


def _behaviour(deviation: Deviation) -> str:
    """Return the phrase for a deviation; for a user's own, the first sentence of its statement."""
    is_built_in = any(
        (known.id, known.statement) == (deviation.id, deviation.statement) for known in BUILT_IN
    )
    first_sentence = deviation.statement.partition(". ")[0].rstrip(".") or deviation.id
    return ALLOWED.get(deviation.id, first_sentence) if is_built_in else first_sentence
