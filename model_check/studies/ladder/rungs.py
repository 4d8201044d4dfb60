"""The rungs: small searches, each for one kind of bug.

All rules are checked in each. A rule is broken long before a property is violated, so that two
servers are often enough.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal, TypeAlias

from model_check.oracle.play.plan import Plan
from model_check.raft.bounds import Bounds, following
from model_check.studies.ladder.membership import SEARCHES

SubjectKind: TypeAlias = Literal["core", "adapter"]
Stage: TypeAlias = Literal["play", "plain", "compiled", "deep"]
"""In this order: runs that are played; spaces small enough for the explorer in plain Python; those
for the compiled one; and those that take minutes."""

DEPTHS: Mapping[str, float] = {"quick": 20, "standard": 120, "deep": 1200}
"""Budgets by name, in seconds. Deep rungs need more than the standard one."""


@dataclass(frozen=True)
class Rung:
    """One search of a ladder."""

    name: str
    looks_for: str
    stage: Stage
    bounds: Bounds
    plan: Plan | None = None
    """The runs to play, with the servers of ``bounds``; None to explore within these bounds. A plan
    without kinds stands for the random schedules of `model_check.oracle.schedules.episodes`."""

    def is_for(self, features: frozenset[str]) -> bool:
        """Whether a Raft with these features has all that the rung uses."""
        return self.bounds.needed_features <= features


_within = partial(Bounds, values=1)
_scripted = partial(following, max_log=2)

_EXPLORATIONS = (
    Rung(
        "restarts",
        "state that a crash loses",
        "plain",
        _within(servers=2, restarts=True, redirects=True),
    ),
    Rung(
        "votes",
        "two candidates in one term",
        "plain",
        _within(max_log=0, heartbeats=False, max_election_timeouts=2),
    ),
    Rung(
        "terms",
        "messages of other terms",
        "plain",
        _within(servers=2, max_term=2, max_election_timeouts=2, heartbeats=False),
    ),
    Rung("order", "entries that arrive late or twice", "compiled", Bounds(servers=2, max_log=2)),
    Rung(
        "elections",
        "elections among crashes",
        "compiled",
        _within(max_term=2, max_log=0, restarts=True, max_election_timeouts=3),
    ),
    Rung(
        "leader-change", "a second leader", "compiled", _within(max_term=2, max_election_timeouts=2)
    ),
    Rung(
        "conflicts",
        "logs that conflict",
        "compiled",
        _scripted("timeout 1, request 1, request 1, timeout 2, request 2, heartbeats"),
    ),
    Rung(
        "leader-returns",
        "a leader that is elected again",
        "compiled",
        _scripted("timeout 1, request 1, request 1, timeout 2, request 2, timeout 1, request 1"),
    ),
    Rung(
        "three-terms",
        "entries of earlier terms",
        "compiled",
        _within(max_term=3, heartbeats=False, max_election_timeouts=3, only_timeout=(1, 2)),
    ),
    Rung(
        "four-servers",
        "half taken for a majority",
        "compiled",
        _within(servers=4, heartbeats=False, only_timeout=(1,)),
    ),
    Rung(
        "five-servers",
        "votes that are miscounted",
        "compiled",
        _within(servers=5, max_term=2, max_log=0, heartbeats=False, only_timeout=(1,)),
    ),
    Rung(
        "two-terms",
        "anything in two terms with one entry",
        "deep",
        _within(max_term=2, restarts=True),
    ),
    Rung(
        "two-entries",
        "anything in two terms with two entries",
        "deep",
        _within(max_term=2, max_log=2),
    ),
    Rung(
        "four-terms",
        "Figure 8, and runs like it",
        "deep",
        _within(max_term=4, heartbeats=False, max_election_timeouts=4, only_timeout=(1, 2)),
    ),
)

_OF_FEATURES = (
    Rung(
        "compaction",
        "code that forgets that a log may be compacted",
        "compiled",
        _scripted(
            "timeout 1, request 1, request 1, restart 1, timeout 2, heartbeats, compactions",
            servers=2,
            snapshots=True,
        ),
    ),
    Rung(
        "snapshots",
        "snapshots that arrive late or twice",
        "compiled",
        _scripted(
            "timeout 1, request 1, compact 1, request 1, heartbeat 1, compact 2",
            snapshots=True,
            max_entries=2,
        ),
    ),
    Rung(
        "snapshot-conflicts",
        "a snapshot that conflicts with a log",
        "compiled",
        _scripted(
            "timeout 1, request 1, request 1, timeout 2, request 2, compact 2, request 2",
            snapshots=True,
        ),
    ),
    Rung(
        "snapshot-terms",
        "a snapshot of an earlier term",
        "compiled",
        _scripted(
            "timeout 1, request 1, compact 1, restart 1, timeout 1, request 1, compact 1",
            snapshots=True,
        ),
    ),
    Rung(
        "snapshot-gaps",
        "a follower that lacks the entries before a snapshot",
        "compiled",
        _scripted(
            "timeout 1, request 1, restart 1, timeout 1, request 1, compact 1, heartbeat 1",
            snapshots=True,
        ),
    ),
    Rung(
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
    Rung(
        "leases",
        "leases that last too long",
        "compiled",
        _within(servers=2, max_term=2, max_election_timeouts=2, reads="lease"),
    ),
    Rung(
        "lease-votes",
        "votes within a lease",
        "compiled",
        _scripted(
            "timeout 3, timeout 1, heartbeat 1, restart 3, timeout 2", max_term=2, reads="lease"
        ),
    ),
    Rung(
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
    Rung(
        "snapshots-transfer",
        "a transfer among compacted logs",
        "compiled",
        _scripted("timeout 1, request 1, compactions", max_term=2, snapshots=True, transfer=True),
    ),
    Rung(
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

_OF_MEMBERSHIP = tuple(
    Rung(name, looks_for, "compiled", bounds) for name, (looks_for, bounds) in SEARCHES.items()
)

_OF_THE_CORE = (
    Rung(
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
    Rung(
        "batches",
        "several entries in one message",
        "compiled",
        Bounds(servers=2, max_log=2, max_entries=2),
    ),
    Rung(
        "extensions",
        "pipelining and conflict hints",
        "compiled",
        _within(
            servers=2, max_term=2, max_log=2, window=2, conflict_hints=True, max_election_timeouts=2
        ),
    ),
    Rung(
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
    Rung(
        "disks-of-three",
        "a follower that writes a term and entries at once",
        "compiled",
        _within(disk="async", max_writes=2, restarts=True, only_timeout=(1,)),
    ),
)

_PLAYS = (
    Rung(
        "episodes",
        "leaders that are cut off, whatever their messages",
        "play",
        Bounds(),
        Plan(kinds=(), walks=60),
    ),
    Rung(
        "partitions",
        "logs that diverge over several terms",
        "play",
        Bounds(),
        Plan(kinds=("partitions",), walks=200),
    ),
    Rung(
        "partitions-of-five",
        "majorities that hardly overlap",
        "play",
        Bounds(servers=5),
        Plan(kinds=("partitions",), walks=100),
    ),
    Rung("known-runs", "the bugs of the catalogue", "play", Bounds(), Plan(kinds=("mutants",))),
    Rung(
        "known-runs-of-five",
        "known bugs that need five servers",
        "play",
        Bounds(servers=5),
        Plan(kinds=("mutants",)),
    ),
    Rung(
        "known-changes-of-four",
        "the bug of 2015, and others that need four voters",
        "play",
        Bounds(servers=4, membership="single"),
        Plan(kinds=("mutants",)),
    ),
    Rung(
        "walks",
        "rare orders of events",
        "play",
        Bounds(),
        Plan(kinds=("random",), walks=100),
    ),
    Rung(
        "more-walks",
        "anything in many random runs",
        "deep",
        Bounds(),
        Plan(kinds=("cover", "random", "partitions"), walks=5000, seed=1),
    ),
)

RUNGS: Mapping[SubjectKind, tuple[Rung, ...]] = {
    "core": (*_EXPLORATIONS, *_OF_FEATURES, *_OF_THE_CORE, *_OF_MEMBERSHIP),
    # Another implementation may have far more states than the core.
    "adapter": (
        *_PLAYS,
        *_OF_FEATURES,
        *_OF_MEMBERSHIP,
        *(
            replace(each, stage="compiled") if each.stage == "plain" else each
            for each in _EXPLORATIONS
        ),
    ),
}
"""In no particular order; see `model_check.studies.ladder.detection.ladder`."""

USUAL_FEATURES = frozenset(name for each in _OF_FEATURES for name in each.bounds.needed_features)
"""The features whose rungs are run on the reference core without being asked for."""
RUNG_FEATURES = USUAL_FEATURES.union(*(each.bounds.needed_features for each in _OF_MEMBERSHIP))
"""The features that have rungs of their own."""
