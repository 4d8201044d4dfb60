"""The table of the small exhaustive searches in the default check, each aimed at one kind of bug.

Each `PlannedSearch` is one search of the fixed plan: its name, what it looks for, its engine (plain
Python or compiled), and the bounds within which it visits every state. There are three servers
unless the bounds say otherwise. Every step is checked against Raft's rules for a single server. A
rule is broken long before a safety property is violated, so two servers are often enough.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from model_check.plan.features import ALL_FEATURES, bounds_for, features_in, pairs
from model_check.plan.membership import SEARCHES
from model_check.plan.search import PlannedSearch
from model_check.raft.bounds import Bounds, following

_within = partial(Bounds, values=1)
"""Bounds in which all clients send the same command, which keeps the state space small."""


_scripted = partial(following, max_log=2)
"""Bounds that fix the order of local events, while all message deliveries are explored.

For example, ``timeout 1, request 1, heartbeats`` lets server 1 time out and then get a command. A
plural without a server allows that event at any time.
"""


EXPLORATIONS = (
    PlannedSearch(
        "restarts",
        "state that a crash loses",
        "plain",
        _within(servers=2, restarts=True, redirects=True),
    ),
    PlannedSearch(
        "votes",
        "two candidates in one term",
        "plain",
        _within(max_log=0, heartbeats=False, max_election_timeouts=2),
    ),
    PlannedSearch(
        "terms",
        "messages of other terms",
        "plain",
        _within(servers=2, max_term=2, max_election_timeouts=2, heartbeats=False),
    ),
    PlannedSearch(
        "one-server",
        "a server that is a majority by itself",
        "plain",
        _within(servers=1, max_term=3, max_log=3, restarts=True, leader_timeouts=True),
    ),
    PlannedSearch(
        "order", "entries that arrive late or twice", "compiled", Bounds(servers=2, max_log=2)
    ),
    PlannedSearch(
        "elections",
        "elections among crashes",
        "compiled",
        _within(max_term=2, max_log=0, restarts=True, max_election_timeouts=3),
    ),
    PlannedSearch(
        "leader-change", "a second leader", "compiled", _within(max_term=2, max_election_timeouts=2)
    ),
    PlannedSearch(
        "conflicts",
        "logs that conflict",
        "compiled",
        _scripted("timeout 1, request 1, request 1, timeout 2, request 2, heartbeats"),
    ),
    PlannedSearch(
        "leader-returns",
        "a leader that is elected again",
        "compiled",
        _scripted("timeout 1, request 1, request 1, timeout 2, request 2, timeout 1, request 1"),
    ),
    PlannedSearch(
        "three-terms",
        "entries of earlier terms",
        "compiled",
        _within(max_term=3, heartbeats=False, max_election_timeouts=3, only_timeout=(1, 2)),
    ),
    PlannedSearch(
        "four-servers",
        "half taken for a majority",
        "compiled",
        _within(servers=4, heartbeats=False, only_timeout=(1,)),
    ),
    PlannedSearch(
        "five-servers",
        "votes that are miscounted",
        "compiled",
        _within(servers=5, max_term=2, max_log=0, heartbeats=False, only_timeout=(1,)),
    ),
    PlannedSearch(
        "two-terms",
        "anything in two terms with one entry",
        "compiled",
        _within(max_term=2, restarts=True),
    ),
    PlannedSearch(
        "two-entries",
        "anything in two terms with two entries",
        "compiled",
        _within(max_term=2, max_log=2),
    ),
    PlannedSearch(
        "four-terms",
        "Figure 8, and runs like it",
        "compiled",
        _within(max_term=4, heartbeats=False, max_election_timeouts=4, only_timeout=(1, 2)),
    ),
)
"""The searches of basic Raft: elections, replication and restarts."""


OF_FEATURES = (
    PlannedSearch(
        "compaction",
        "code that forgets that a log may be compacted",
        "compiled",
        _scripted(
            "timeout 1, request 1, request 1, restart 1, timeout 2, heartbeats, compactions",
            servers=2,
            snapshots=True,
        ),
    ),
    PlannedSearch(
        "snapshots",
        "snapshots that arrive late or twice",
        "compiled",
        _scripted(
            "timeout 1, request 1, compact 1, request 1, heartbeat 1, compact 2",
            snapshots=True,
            max_entries=2,
        ),
    ),
    PlannedSearch(
        "snapshot-conflicts",
        "a snapshot that conflicts with a log",
        "compiled",
        _scripted(
            "timeout 1, request 1, request 1, timeout 2, request 2, compact 2, request 2",
            snapshots=True,
        ),
    ),
    PlannedSearch(
        "snapshot-terms",
        "a snapshot of an earlier term",
        "compiled",
        _scripted(
            "timeout 1, request 1, compact 1, restart 1, timeout 1, request 1, compact 1",
            snapshots=True,
        ),
    ),
    PlannedSearch(
        "snapshot-gaps",
        "a follower that lacks the entries before a snapshot",
        "compiled",
        _scripted(
            "timeout 1, request 1, restart 1, timeout 1, request 1, compact 1, heartbeat 1",
            snapshots=True,
        ),
    ),
    PlannedSearch(
        "reads",
        "reads at new and deposed leaders",
        "compiled",
        _scripted(
            "timeout 1, request 1, request 1, timeout 2, reads",
            servers=2,
            reads="index",
            max_rounds=2,
            redirects=True,
        ),
    ),
    PlannedSearch(
        "follower-reads",
        "read indexes that arrive late or twice",
        "compiled",
        _scripted(
            "timeout 1, request 1, read 2, request 1, restart 2, read 2",
            servers=2,
            reads="index",
            follower_reads=True,
            max_rounds=2,
        ),
    ),
    PlannedSearch(
        "leases",
        "leases that last too long",
        "compiled",
        _within(servers=2, max_term=2, max_election_timeouts=2, reads="lease"),
    ),
    PlannedSearch(
        "lease-votes",
        "votes within a lease",
        "compiled",
        _scripted(
            "timeout 3, timeout 1, heartbeat 1, restart 3, timeout 2", max_term=2, reads="lease"
        ),
    ),
    PlannedSearch(
        "snapshots-reads",
        "reads from a compacted log",
        "compiled",
        _scripted(
            "timeout 1, request 1, request 1, timeout 2, reads, compactions",
            servers=2,
            snapshots=True,
            reads="index",
        ),
    ),
    PlannedSearch(
        "snapshots-transfer",
        "a transfer among compacted logs",
        "compiled",
        _scripted("timeout 1, request 1, compactions", max_term=2, snapshots=True, transfer=True),
    ),
    PlannedSearch(
        "leases-transfer",
        "a lease that outlasts a transfer",
        "compiled",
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


OF_MEMBERSHIP = tuple(
    PlannedSearch(name, looks_for, "compiled", bounds)
    for name, (looks_for, bounds) in SEARCHES.items()
)
"""The searches with membership changes."""


OF_THE_CORE = (
    PlannedSearch(
        "snapshots-disks",
        "a snapshot among outstanding writes",
        "compiled",
        _scripted(
            "timeout 1, request 1, request 1, compactions, writes",
            servers=2,
            snapshots=True,
            disk="async",
            max_writes=2,
        ),
    ),
    PlannedSearch(
        "batches",
        "several entries in one message",
        "compiled",
        Bounds(servers=2, max_log=2, max_entries=2),
    ),
    PlannedSearch(
        "extensions",
        "pipelining and conflict hints",
        "compiled",
        _within(
            servers=2, max_term=2, max_log=2, window=2, conflict_hints=True, max_election_timeouts=2
        ),
    ),
    PlannedSearch(
        "disks",
        "promises that leave before they are durable",
        "compiled",
        _within(
            servers=2,
            max_term=2,
            max_election_timeouts=2,
            disk="async",
            max_writes=2,
            restarts=True,
        ),
    ),
    PlannedSearch(
        "disks-of-three",
        "a follower that writes a term and entries at once",
        "compiled",
        _within(disk="async", max_writes=2, restarts=True, only_timeout=(1,)),
    ),
)
"""The searches that need settings of the Python core, and do not run on other implementations."""


def _search_for_features(features: frozenset[str]) -> PlannedSearch:
    names = sorted(feature.replace("_", "-") for feature in features)
    return PlannedSearch(
        f"with-{'+'.join(names)}", " with ".join(names), "compiled", bounds_for(features)
    )


def covering(searches: Sequence[PlannedSearch]) -> Iterator[PlannedSearch]:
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
