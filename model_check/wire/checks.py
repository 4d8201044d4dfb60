"""Explains the rules that are checked on a recording of Raft messages, and collects violations.

The checks are in other modules, and all report to one `WireFindings`.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

type Citation = tuple[int, str]
"""A piece of evidence: a line number in the recording, and a remark on what that line shows."""

ELECTION_REMARK = "it starts an election"
"""The remark in a citation of the RequestVote with which a server starts an election."""

_MOST_NOTES = 10
_OR_MISSTATES = "The server has lost entries, or misstates its log"

REASONS: Mapping[str, str] = {
    "ElectionSafety": "Only the one leader of a term sends entries and snapshots of that term "
    "(§5.2). Two senders can put different entries at one index.",
    "APPEND-LEADER": "Only the leader of a term sends entries and snapshots of that term (§5.2). "
    "A former leader that builds a request with its new term overwrites the real leader's entries.",
    "ELECT-QUORUM": "A candidate leads only with the votes of a majority, granted for its current "
    "term (§5.2). With fewer, or with votes of an earlier term, two servers can win one term.",
    "ELECT-CANDIDATE": "A server starts as a follower, and leads only after a new election (§5.2, "
    "Figure 4). A leader can lose an entry in a crash after sending it, and if it then leads the "
    "same term again, it can create a different entry with the same index and term.",
    "PREVOTE-QUORUM": "A server that asks for pre-votes starts an election only once a majority "
    "has granted them, or its leader has told it to (dissertation §9.6). Otherwise it can depose "
    "a working leader, although no data is at risk (§5.2).",
    "VOTE-ONCE": "A server votes for at most one candidate in a term, and a candidate has voted "
    "for itself (§5.2). A second vote can give a majority to two candidates.",
    "RESTART-VOTE": "A server stores its vote before it replies, and keeps it across a restart "
    "(§5.2, Figure 2). If it forgets the vote, it can elect a second leader of that term.",
    "RESTART-TERM": "A server stores its term before it shows it, and keeps it across a restart "
    "(§5.1, Figure 2). If it falls back, it can vote twice, or follow a deposed leader.",
    "VOTE-GRANT-TERM": "A server refuses a candidate whose term is below its own (§5.1). It no "
    "longer knows how it voted in that term.",
    "FOLLOWER-CURRENT-TERM": "A server refuses a leader whose term is below its own (§5.1). "
    "Otherwise a deposed leader can commit entries that its successor lacks.",
    "LogMatching": "An index and a term identify one entry, and all entries before it (§5.3). "
    "Followers compare only these two numbers, so they cannot notice the difference.",
    "LEADER-APPEND-ONLY": "A leader never changes an entry of its log, and its requests show that "
    "log (§5.3). This one has changed an entry, misstates its term, or lets a request share "
    "memory with a log that changes.",
    "APPEND-TRUTHFUL": "A request shows the log that its sender had as leader, in which terms "
    "never fall and none is above the leader's (§5.3). A request that is built, or shares memory "
    "with the log, after its sender was deposed can show another.",
    "COMMIT-QUORUM": "A leader commits an entry only when a majority has acknowledged it in the "
    "leader's term (§5.3). A reply acknowledges the entries of its own request, and no later ones.",
    "COMMIT-CURRENT-TERM": "A leader commits entries of earlier terms only together with one of "
    "its own term (§5.4.2). Until then, a later leader can overwrite them even though a majority "
    "holds them, as in Figure 8.",
    "LeaderCompleteness": "Every later leader has every committed entry (§5.4). Here an entry was "
    "committed too early, was lost, or a server with a stale log won an election.",
    "FOLLOWER-PREV-MATCH": "A follower accepts entries only if it has the entry before them "
    "(§5.3). Otherwise the leader counts it for entries that it does not hold.",
    "ACK-CONFIRMED": "A follower acknowledges only entries that a request of this term has matched "
    "with the leader's log (§5.3). Otherwise the leader counts it for entries that it lacks.",
    "FOLLOWER-SPLICE-CONFLICT": "A follower deletes entries if, and only if, they conflict with "
    "the leader's, since a commit may rest on those that it has acknowledged (§5.3). This one has "
    "let a late AppendEntries truncate its log, has kept stale entries, or misstates its log.",
    "SNAPSHOT-KEEPS": "A snapshot keeps the index and term of its last entry, and later entries "
    f"stay if, and only if, the log has that entry (§7). {_OR_MISSTATES}: by a snapshot that was "
    "installed wrongly or not persisted, or by a late AppendEntries.",
    "RESTART-LOG": "A server stores entries before it acknowledges them, and keeps them across a "
    f"restart (§5.3, Figure 2). {_OR_MISSTATES}: they were not persisted, or a late "
    "AppendEntries has truncated the log, before or after the restart.",
    "VOTE-UP-TO-DATE": "A server votes only for a log that is at least as up-to-date as its own "
    "(§5.4.1). This one compares the logs wrongly, has lost entries that it acknowledged, or has "
    "kept stale entries after them.",
    "StateMachineSafety": "All servers apply the same command at an index (§5.4.3). These state "
    "machines have diverged.",
    "APPLY-COMMITTED": "A server applies only entries that it knows to be committed (§5.3). Any "
    "other entry can still be overwritten.",
    "COMMIT-CONFIRMED": "A follower commits only up to the last entry that a request has matched "
    "with the leader's log (§5.3, Figure 2). Its later entries may be those of another leader.",
}
"""The explanation that users see with a violation, by the name of the rule or property: what it
requires, and what goes wrong without it."""

type WithheldTopic = Literal[
    "quorums", "hidden-change", "replaced-entry", "start", "snapshot", "resumed-term", "pre-votes"
]
"""The kind of evidence that a check lacks: who the voters are, whether they have changed without a
message that shows it, whether an acknowledged entry was replaced, what preceded the wire, whether a
snapshot was installed, what a restarted leader has kept, or which round a pre-vote belongs to."""


class WireViolation(NamedTuple):
    """A violation of a rule, with the lines of the recording that prove it."""

    rule: str
    key: str
    line: int
    summary: str
    citations: tuple[Citation, ...]
    alternative: str = ""
    """Another cause that the messages allow."""


OWN_VOTE_CLEARED = "loser-clears-its-vote", "loser-forgets-its-vote"
VOTE_MOVED = "moves-its-vote-to-the-leader"
COMMITTED_BY_ALL = "commits-what-all-hold"
RECOGNISED_DEVIATIONS = frozenset({*OWN_VOTE_CLEARED, VOTE_MOVED, COMMITTED_BY_ALL})
"""The built-in deviations that break a rule of the wire, and whose conditions messages show."""


@dataclass
class Allowance:
    """The ids of the deviations that a check allows, and of those that a run has needed."""

    allowed: frozenset[str] = frozenset()
    used: set[str] = field(default_factory=set)

    def allows(self, *deviations: str) -> bool:
        """Return whether one of ``deviations`` is allowed, and note that it is needed."""
        chosen = [name for name in deviations if name in self.allowed][:1]
        self.used.update(chosen)
        return bool(chosen)


class WireFindings:
    """The earliest violation of each rule, the withheld possible violations, and notes for the
    user."""

    def __init__(self, allowance: Allowance | None = None) -> None:
        self.allowance = allowance or Allowance()
        self.violations: dict[str, WireViolation] = {}
        self.withheld: dict[WithheldTopic, str] = {}
        """By topic, the first reason why a possible violation could not be decided."""
        self.notes: dict[str, str] = {}

    def add(
        self,
        rule: str,
        line: int,
        summary: str,
        *citations: Citation | None,
        key: str,
        alternative: str = "",
    ) -> None:
        """Record a violation at ``line``, unless the same rule is violated earlier.

        ``key`` is the stable name of this way to break the rule; users' files of accepted findings
        store it, so it never changes. Citations that are None or have line 0 are dropped. A line
        that is cited twice keeps its first remark.
        """
        if rule not in self.violations or line < self.violations[rule].line:
            by_line = dict(citation for citation in reversed(citations) if citation and citation[0])
            cited = tuple(sorted(by_line.items()))
            self.violations[rule] = WireViolation(rule, key, line, summary, cited, alternative)

    def withhold(self, topic: WithheldTopic, reason: str) -> None:
        """Record missing evidence. The verdict becomes `inconclusive`, unless a violation is
        proved."""
        self.withheld.setdefault(topic, reason)

    def note(self, text: str, *, topic: str = "") -> None:
        """Record a remark for the user that does not affect the verdict. Only the first
        remark on a ``topic`` is kept."""
        if len(self.notes) < _MOST_NOTES:
            self.notes.setdefault(topic or text, text)
