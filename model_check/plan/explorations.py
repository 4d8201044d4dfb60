"""The table of the plan's small exhaustive searches, each aimed at one kind of bug.

There are three servers unless the bounds say otherwise. Every step is checked against Raft's rules
for a single server. A rule is broken long before a safety property is violated, so two servers are
often enough.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from model_check.plan.features import ALL_FEATURES, bounds_for, features_in, pairs
from model_check.plan.search import ExhaustiveSearch
from model_check.raft.bounds import Bounds, following

_within = partial(Bounds, values=1)
"""Bounds in which all clients send the same command, which keeps the state space small."""


_scripted = partial(following, max_log=2)
"""Bounds that fix the order of local events, while all message deliveries are explored.

For example, ``timeout 1, request 1, heartbeats`` lets server 1 time out and then get a command. A
plural without a server allows that event at any time.
"""


EXPLORATIONS = (
    ExhaustiveSearch(
        "restarts",
        "state that a crash loses",
        _within(servers=2, restarts=True, redirects=True),
        is_compiled=False,
    ),
    ExhaustiveSearch(
        "votes",
        "two candidates in one term",
        _within(max_log=0, heartbeats=False, max_election_timeouts=2),
        is_compiled=False,
    ),
    ExhaustiveSearch(
        "terms",
        "messages of other terms",
        _within(servers=2, max_term=2, max_election_timeouts=2, heartbeats=False),
        is_compiled=False,
    ),
    ExhaustiveSearch(
        "one-server",
        "a server that is a majority by itself",
        _within(servers=1, max_term=3, max_log=3, restarts=True, leader_timeouts=True),
        is_compiled=False,
    ),
    ExhaustiveSearch("order", "entries that arrive late or twice", Bounds(servers=2, max_log=2)),
    ExhaustiveSearch(
        "elections",
        "elections among crashes",
        _within(max_term=2, max_log=0, restarts=True, max_election_timeouts=3),
    ),
    ExhaustiveSearch(
        "leader-change", "a second leader", _within(max_term=2, max_election_timeouts=2)
    ),
    ExhaustiveSearch(
        "conflicts",
        "logs that conflict",
        _scripted("timeout 1, request 1, request 1, timeout 2, request 2, heartbeats"),
    ),
    ExhaustiveSearch(
        "leader-returns",
        "a leader that is elected again",
        _scripted("timeout 1, request 1, request 1, timeout 2, request 2, timeout 1, request 1"),
    ),
    ExhaustiveSearch(
        "three-terms",
        "entries of earlier terms",
        _within(max_term=3, heartbeats=False, max_election_timeouts=3, only_timeout=(1, 2)),
    ),
    ExhaustiveSearch(
        "four-servers",
        "half taken for a majority",
        _within(servers=4, heartbeats=False, only_timeout=(1,)),
    ),
    ExhaustiveSearch(
        "five-servers",
        "votes that are miscounted",
        _within(servers=5, max_term=2, max_log=0, heartbeats=False, only_timeout=(1,)),
    ),
    ExhaustiveSearch(
        "two-terms", "anything in two terms with one entry", _within(max_term=2, restarts=True)
    ),
    ExhaustiveSearch(
        "two-entries", "anything in two terms with two entries", _within(max_term=2, max_log=2)
    ),
    ExhaustiveSearch(
        "four-terms",
        "Figure 8, and runs like it",
        _within(max_term=4, heartbeats=False, max_election_timeouts=4, only_timeout=(1, 2)),
    ),
)
"""The searches of basic Raft: elections, replication and restarts."""


OF_FEATURES = (
    ExhaustiveSearch(
        "compaction",
        "code that forgets that a log may be compacted",
        _scripted(
            "timeout 1, request 1, request 1, restart 1, timeout 2, heartbeats, compactions",
            servers=2,
            snapshots=True,
        ),
    ),
    ExhaustiveSearch(
        "snapshots",
        "snapshots that arrive late or twice",
        _scripted(
            "timeout 1, request 1, compact 1, request 1, heartbeat 1, compact 2",
            snapshots=True,
            max_entries=2,
        ),
    ),
    ExhaustiveSearch(
        "snapshot-conflicts",
        "a snapshot that conflicts with a log",
        _scripted(
            "timeout 1, request 1, request 1, timeout 2, request 2, compact 2, request 2",
            snapshots=True,
        ),
    ),
    ExhaustiveSearch(
        "snapshot-terms",
        "a snapshot of an earlier term",
        _scripted(
            "timeout 1, request 1, compact 1, restart 1, timeout 1, request 1, compact 1",
            snapshots=True,
        ),
    ),
    ExhaustiveSearch(
        "snapshot-gaps",
        "a follower that lacks the entries before a snapshot",
        _scripted(
            "timeout 1, request 1, restart 1, timeout 1, request 1, compact 1, heartbeat 1",
            snapshots=True,
        ),
    ),
    ExhaustiveSearch(
        "reads",
        "reads at new and deposed leaders",
        _scripted(
            "timeout 1, request 1, request 1, timeout 2, reads",
            servers=2,
            reads="index",
            max_rounds=2,
            redirects=True,
        ),
    ),
    ExhaustiveSearch(
        "follower-reads",
        "read indexes that arrive late or twice",
        _scripted(
            "timeout 1, request 1, read 2, request 1, restart 2, read 2",
            servers=2,
            reads="index",
            follower_reads=True,
            max_rounds=2,
        ),
    ),
    ExhaustiveSearch(
        "leases",
        "leases that last too long",
        _within(servers=2, max_term=2, max_election_timeouts=2, reads="lease"),
    ),
    ExhaustiveSearch(
        "lease-votes",
        "votes within a lease",
        _scripted(
            "timeout 3, timeout 1, heartbeat 1, restart 3, timeout 2", max_term=2, reads="lease"
        ),
    ),
    ExhaustiveSearch(
        "snapshots-reads",
        "reads from a compacted log",
        _scripted(
            "timeout 1, request 1, request 1, timeout 2, reads, compactions",
            servers=2,
            snapshots=True,
            reads="index",
        ),
    ),
    ExhaustiveSearch(
        "snapshots-transfer",
        "a transfer among compacted logs",
        _scripted("timeout 1, request 1, compactions", max_term=2, snapshots=True, transfer=True),
    ),
    ExhaustiveSearch(
        "leases-transfer",
        "a lease that outlasts a transfer",
        _scripted(
            "timeout 1, request 1, heartbeats, reads",
            servers=2,
            max_term=2,
            reads="lease",
            transfer=True,
        ),
    ),
)
"""The searches that need snapshots, reads or leadership transfer."""


OF_THE_CORE = (
    ExhaustiveSearch(
        "snapshots-disks",
        "a snapshot among outstanding writes",
        _scripted(
            "timeout 1, request 1, request 1, compactions, writes",
            servers=2,
            snapshots=True,
            disk="async",
            max_writes=2,
        ),
    ),
    ExhaustiveSearch(
        "batches", "several entries in one message", Bounds(servers=2, max_log=2, max_entries=2)
    ),
    ExhaustiveSearch(
        "extensions",
        "pipelining and conflict hints",
        _within(
            servers=2, max_term=2, max_log=2, window=2, conflict_hints=True, max_election_timeouts=2
        ),
    ),
    ExhaustiveSearch(
        "disks",
        "promises that leave before they are durable",
        _within(
            servers=2,
            max_term=2,
            max_election_timeouts=2,
            disk="async",
            max_writes=2,
            restarts=True,
        ),
    ),
    ExhaustiveSearch(
        "disks-of-three",
        "a follower that writes a term and entries at once",
        _within(disk="async", max_writes=2, restarts=True, only_timeout=(1,)),
    ),
)
"""The searches that need settings of the Python core, and do not run on other implementations."""


def _search_for_features(features: frozenset[str]) -> ExhaustiveSearch:
    names = sorted(feature.replace("_", "-") for feature in features)
    return ExhaustiveSearch(f"with-{'+'.join(names)}", " with ".join(names), bounds_for(features))


def covering(searches: Sequence[ExhaustiveSearch]) -> Iterator[ExhaustiveSearch]:
    """Yield generated searches that fill the gaps of ``searches``: for each feature that no search
    below ``--depth deep`` has, and for each pair of features that no search combines."""
    usual = [features_in(search.bounds) for search in searches if search.depth != "deep"]
    for name in sorted(ALL_FEATURES.difference(*usual)):
        yield replace(_search_for_features(frozenset({name})), depth="standard")
    covered = [features_in(search.bounds) for search in searches]
    yield from (
        _search_for_features(pair)
        for pair in pairs()
        if not any(pair <= features for features in covered)
    )
