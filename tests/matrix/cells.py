"""The cells of the matrix. Two sources give them all: a Raft in Python, and one in Go.

Each source takes the options ``bug`` and ``style``, and has a branch for each name below.
"""

from typing import NamedTuple

BUGS = {
    # The rules of Figure 2.
    "votes-twice": "grants a vote whatever its votedFor",
    "clears-vote": "clears its vote at each request of its term's leader",
    "votes-for-any-log": "does not compare the logs for a vote",
    "votes-by-length": "compares only the lengths of the logs",
    "votes-by-term": "compares only the last terms of the logs",
    "counts-old-votes": "counts a vote that was granted in an earlier term",
    "counts-as-follower": "goes on counting votes after it has stepped down",
    "no-own-vote": "counts its own vote, but leaves votedFor empty",
    "accepts-old-leader": "accepts AppendEntries of an earlier term",
    "skips-consistency-check": "does not compare prevLogTerm",
    "keeps-conflicts": "keeps an entry that conflicts with a new one",
    "truncates-always": "deletes the entries after the new ones, even without a conflict",
    "commits-too-far": "limits leaderCommit by its last entry, not by the last new one",
    "commits-old-terms": "commits an entry of an earlier term by counting (Figure 8)",
    "commits-by-half": "takes half of the servers, rounded down, for a majority of replicas",
    "keeps-match-index": "keeps matchIndex from the last time that it has led",
    # The missing syncs.
    "term-not-stored": "stores a term only with a vote",
    "vote-not-stored": "stores its term, but not its vote",
    "vote-not-synced": "writes its term and vote without a sync",
    "follower-not-synced": "acknowledges entries that it has written without a sync",
    "leader-not-synced": "counts its own entries, which it has written without a sync",
    # The stale reads.
    "reads-unconfirmed": "reads as a leader, without asking a majority",
    "reads-before-commit": "reads before it has committed an entry of its term",
    "reads-at-follower": "reads its own state machine as a follower",
    "reads-by-old-replies": "confirms a read by replies to requests from before the read",
}


class Style(NamedTuple):
    has_no_op: bool
    has_pre_vote: bool
    stores_commit: bool
    sends_in_parallel: bool
    """Whether several requests to one follower may be in flight."""


STYLES = {
    "paper": Style(
        has_no_op=False, has_pre_vote=False, stores_commit=False, sends_in_parallel=True
    ),
    "no-op": Style(
        has_no_op=True, has_pre_vote=False, stores_commit=False, sends_in_parallel=False
    ),
    "pre-vote": Style(
        has_no_op=True, has_pre_vote=True, stores_commit=True, sends_in_parallel=True
    ),
    "serial": Style(
        has_no_op=False, has_pre_vote=True, stores_commit=True, sends_in_parallel=False
    ),
}

KINDS = "stepped", "asyncio", "goroutines", "program", "bare-program"
"""The last two are a Linux program with states, and one with only `write` and `read`."""


class Cell(NamedTuple):
    kind: str
    style: str
    bug: str
    """Empty for the correct Raft."""
