"""The rungs: batches of guided runs, and small searches for one kind of bug each.

All rules are checked in each. A rule is broken long before a property is violated, so that two
servers are often enough.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import cycle
from typing import Literal, TypeAlias, get_args

from model_check.ladder.features import ALL_FEATURES, bounds_for, features_in, pairs
from model_check.ladder.membership import SEARCHES
from model_check.oracle.play.plan import Plan
from model_check.raft.bounds import Bounds, following

SubjectKind: TypeAlias = Literal["core", "adapter"]
Stage: TypeAlias = Literal["play", "plain", "guided", "compiled"]
"""In this order: runs of the core that are played; spaces small enough for the engine in plain
Python; guided random runs; and spaces for the compiled engine, which is compiled meanwhile."""
Depth: TypeAlias = Literal["quick", "standard", "deep"]

DEPTHS: tuple[Depth, ...] = get_args(Depth)


@dataclass(frozen=True)
class Rung:
    """One search of a ladder."""

    name: str
    looks_for: str
    stage: Stage
    bounds: Bounds
    plan: Plan | None = None
    """The runs to play, with the servers of ``bounds``. A plan without kinds stands for the random
    schedules of `model_check.oracle.schedules.episodes`."""
    steps: int = 0
    """The steps of guided runs to take, with the servers and initial voters of ``bounds``."""
    depth: Depth = "deep"
    """The least depth that has it."""
    max_states: int | None = None
    """An exploration is done after so many states, even if there are more."""

    @property
    def is_exploration(self) -> bool:
        """Whether it explores all within its bounds."""
        return self.plan is None and not self.steps

    def is_for(self, features: frozenset[str]) -> bool:
        """Whether a Raft with these features has all that the rung uses."""
        return features_in(self.bounds) <= features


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
    Rung(
        "one-server",
        "a server that is a majority by itself",
        "plain",
        _within(servers=1, max_term=3, max_log=3, restarts=True, leader_timeouts=True),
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
        "compiled",
        _within(max_term=2, restarts=True),
    ),
    Rung(
        "two-entries",
        "anything in two terms with two entries",
        "compiled",
        _within(max_term=2, max_log=2),
    ),
    Rung(
        "four-terms",
        "Figure 8, and runs like it",
        "compiled",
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
        "play",
        Bounds(),
        Plan(kinds=("cover", "random", "partitions"), walks=5000, seed=1),
    ),
)

_SHAPES = (
    *((3, None), (5, 3), (2, None), (4, None), (1, None), (3, 2), (5, None), (3, None)),
    *((4, 3), (7, 5), (3, None), (3, 1), (5, None), (4, 2), (3, None), (6, None)),
)
"""Servers and initial voters. If the members cannot change, all servers vote."""
_BATCHES: Mapping[Depth, tuple[int, int]] = {
    "quick": (6, 10_000),
    "standard": (10, 16_000),
    "deep": (96, 40_000),
}
"""The batches of guided runs that each depth adds, and their steps."""


def _guided() -> Iterator[Rung]:
    batches = ((depth, steps) for depth, (count, steps) in _BATCHES.items() for _ in range(count))
    for number, ((depth, steps), (servers, voters)) in enumerate(
        zip(batches, cycle(_SHAPES)), start=1
    ):
        yield Rung(
            f"random-{number}",
            "anything, in guided random runs",
            "guided",
            Bounds(servers=servers, voters=voters),
            steps=steps // 5 if servers == 1 else steps,
            depth=depth,
        )


def _of(features: frozenset[str]) -> Rung:
    names = sorted(each.replace("_", "-") for each in features)
    return Rung(f"with-{'+'.join(names)}", " with ".join(names), "compiled", bounds_for(features))


def _covering(rungs: Sequence[Rung]) -> Iterator[Rung]:
    """A rung for each feature that `standard` lacks, and for each pair that no rung has."""
    usual = [features_in(each.bounds) for each in rungs if each.depth != "deep"]
    for name in sorted(ALL_FEATURES.difference(*usual)):
        yield replace(_of(frozenset({name})), depth="standard")
    covered = [features_in(each.bounds) for each in rungs]
    yield from (_of(pair) for pair in pairs() if not any(pair <= each for each in covered))


def _at(depths: Mapping[Depth, str], rungs: Iterable[Rung]) -> list[Rung]:
    """``rungs``, those that ``depths`` name with that depth."""
    by_name = {name: depth for depth, names in depths.items() for name in names.split()}
    return [replace(each, depth=by_name.get(each.name, each.depth)) for each in rungs]


def _ordered(*rungs: Rung) -> tuple[Rung, ...]:
    stages = get_args(Stage)
    return tuple(sorted(rungs, key=lambda it: (DEPTHS.index(it.depth), stages.index(it.stage))))


_FOR_CORES = _at(
    {
        "quick": "restarts terms votes one-server",
        "standard": "batches order extensions conflicts four-servers five-servers elections "
        "compaction snapshots reads lease-votes disks-of-three early-changes auto-leave "
        "on-apply-leaders on-apply-transfer on-apply-joint",
    },
    (*_EXPLORATIONS, *_OF_FEATURES, *_OF_THE_CORE, *_OF_MEMBERSHIP),
)
_FOR_ADAPTERS = _at(
    {
        "quick": "known-runs known-runs-of-five known-changes-of-four",
        "standard": "terms votes restarts order",
    },
    (
        *_PLAYS,
        *(replace(each, stage="compiled") for each in _EXPLORATIONS),
        *_OF_FEATURES,
        *_OF_MEMBERSHIP,
    ),
)
_MOST_STATES: Mapping[Depth, int] = {"standard": 5_000, "deep": 200_000}
"""Another implementation may have far more states than the core, even infinitely many."""

RUNGS: Mapping[SubjectKind, tuple[Rung, ...]] = {
    "core": _ordered(*_FOR_CORES, *_guided(), *_covering(_FOR_CORES)),
    "adapter": _ordered(
        *(
            replace(each, max_states=_MOST_STATES[each.depth]) if each.is_exploration else each
            for each in _FOR_ADAPTERS
        ),
        *_guided(),
    ),
}
"""In the order in which they are run; see `model_check.ladder.plan`."""
