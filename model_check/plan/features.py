"""Derives the bounds of a small exhaustive search for any set of optional Raft features.

With this, the default check covers each feature and each pair of features, such as snapshots with
lease reads, even if no search was written for them.
"""

from dataclasses import replace
from itertools import combinations

from model_check.raft.bounds import ASYNC_DISK, Bounds, following
from model_check.simulator.core import bounds_with
from raft_ref.features import EXCLUSIVE, FEATURES, NEEDS, all_events_of, supported

ALL_FEATURES = frozenset({*FEATURES, ASYNC_DISK})
"""All optional features of the reference Raft. Asynchronous disk writes count as a feature."""


def features_in(bounds: Bounds) -> frozenset[str]:
    """Return the features that ``bounds`` turn on, including `ASYNC_DISK`."""
    return bounds.features.union([ASYNC_DISK] if bounds.disk == "async" else [])


def pairs() -> list[frozenset[str]]:
    """All pairs of features that can be on together."""
    every = map(frozenset, combinations(sorted(ALL_FEATURES), 2))
    return [pair for pair in every if pair not in map(frozenset, EXCLUSIVE)]


def bounds_for(features: frozenset[str]) -> Bounds:
    """Return bounds that exercise ``features``, with the features that they depend on.

    Their script fixes the order of local events, each with its server: server 1 is elected and uses
    the features, and then server 2 starts an election. All message deliveries are explored.

    >>> bounds_for(frozenset({"snapshots"})).script
    ('timeout 1', 'request 1', 'compact 1', 'heartbeat 1', 'timeout 2')
    """
    # A feature that needs one of several others gets the first of them.
    on = features.union(NEEDS[name][0] for name in features - supported(features))
    events = all_events_of(on)
    changes = "change" in events
    is_async = ASYNC_DISK in on
    lines = {
        "timeout 1": True,
        "request 1": True,
        "change 1": changes,
        "compact 1": "compact" in events,
        "heartbeat 1": bool(on & {"snapshots", "lease_reads", "pipelining"}),
        "read 1": "read" in events and "follower_reads" not in on,
        "read 2": "follower_reads" in on,
        "restart 2": is_async,
        "timeout 2": not (changes and is_async),
        "writes": is_async,
    }
    # `voters` is the target of a change: servers 1 and 2, or server 2 alone. With asynchronous
    # disks, a change must leave two voters, since a sole voter may commit in memory.
    servers, voters = (3, "1+2") if changes and is_async else (2, "2")
    script = ", ".join(line for line in lines if lines[line])
    shape = following(script, servers=servers, disk="async" if is_async else "sync")
    # A no-op takes one more entry, and `max_size` 2 fits one command.
    shape = replace(shape, max_term=2, max_log=shape.max_log + ("noop" in on), max_size=2)
    bounds = replace(bounds_with(shape, on), learners=False)
    return replace(bounds, configurations=(voters,)) if changes else bounds
