"""The allowed deviations of a profile in plain words."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import PurePath

from model_check.present.text.answer import Caveat
from model_check.present.text.wording import by_topic
from spec.monitor.departures import Departure
from spec.monitor.fallbacks import FALLBACKS
from spec.monitor.profiles import PAPER, PROFILES, Profile

BUILT_IN = *FALLBACKS, *(it for each in PROFILES.values() for it in each.departures)

_LATE_COMMIT = "committing late, after a change of term or role"
_LATE_READ = "finishing a read by the term and voters of its start"
_OLD_TERM = "replies that carry an old term"
_OLD_VOTE = "keeping a vote into a new term"
_LOSER = "a defeated candidate clearing its vote"
_FORMER_LEADER = "voting at once for the former leader"
_NON_MEMBERS = "refusing candidates that are no voters"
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
    "keeps-an-old-vote": _OLD_VOTE,
    "keeps-an-old-vote-while-refusing": _OLD_VOTE,
    "keeps-the-index-of-a-read": _LATE_READ,
    "learns-the-leader-from-a-rejection": "learning the leader from a rejection",
    "loser-clears-its-vote": _LOSER,
    "loser-forgets-its-vote": _LOSER,
    "moves-its-vote-to-the-leader": _LEADER_AS_VOTE,
    "names-an-earlier-leader": "redirecting clients to a former leader",
    "non-voter-does-not-vote": "a non-voter ignoring candidates",
    "non-voter-stands": "a non-voter starting an election",
    "nonvoter-keeps-its-vote": "a non-voting candidate voting for another",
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
"""By the id of a built-in deviation: the behaviour that it allows."""


def allowed_caveat(profile: Profile) -> Caveat:
    """Each behaviour that ``profile`` allows; or more briefly, the topics of its rules."""
    rules = [each.rule.id for each in profile.departures]
    start = f"{len(rules)} deviation{'s' * (len(rules) > 1)} in "
    behaviours = "; ".join(dict.fromkeys(map(_behaviour, profile.departures)))
    whole = behaviours and f"by {_source(profile)}: {behaviours}"
    topics = by_topic(rules), by_topic(rules, counted=False)
    return "allowed", whole, *(start + each for each in topics)


def allowed_by_rule(profile: Profile) -> dict[str, str]:
    """The words of `allowed_caveat` for each rule that ``profile`` weakens."""
    found: dict[str, dict[str, None]] = {}
    for each in profile.departures:
        found.setdefault(each.rule.id, {})[_behaviour(each)] = None
    return {rule: " or ".join(behaviours) for rule, behaviours in found.items()}


def _source(profile: Profile) -> str:
    """A check joins the deviations that it adds by default to the profile's name, with +."""
    name, *added = PurePath(profile.name).name.split("+")
    if name == PAPER.name or name in ALLOWED:
        return "default, but not by --profile paper"
    return f"the profile {name}{' or by default' * bool(added)}"


def _behaviour(departure: Departure) -> str:
    is_built_in = any(
        (it.id, it.statement) == (departure.id, departure.statement) for it in BUILT_IN
    )
    own = departure.statement.partition(". ")[0].rstrip(".") or departure.id
    return ALLOWED.get(departure.id, own) if is_built_in else own
