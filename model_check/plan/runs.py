"""The table of the plan's searches that take single runs, and so are not exhaustive.

The *plan* is the fixed list of searches that ``check`` and ``conform`` run. Each search has a name,
the bugs that it looks for, and its cluster. There are three servers unless the bounds say
otherwise. The large runs have their own table, in `large`.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import cycle

from model_check.plan.search import (
    Depth,
    DiskRuns,
    GuidedRuns,
    LastingFaultRuns,
    OldClusterRuns,
    PlannedSearch,
    PlayedSchedules,
    SceneRuns,
    SimulatedRuns,
    SubjectKind,
)
from model_check.raft.bounds import Bounds
from model_check.simulator.guided.scenes import SceneChoice

PLAYS = (
    PlayedSchedules(
        "partitions",
        "logs that diverge over several terms",
        Bounds(),
        kinds=("partitions",),
        walks=200,
    ),
    PlayedSchedules(
        "partitions-of-five",
        "majorities that hardly overlap",
        Bounds(servers=5),
        kinds=("partitions",),
        walks=100,
    ),
    PlayedSchedules(
        "known-runs", "the bugs of the catalogue", Bounds(), kinds=("mutants",), depth="quick"
    ),
    PlayedSchedules(
        "known-runs-of-five",
        "catalogued bugs that need five servers",
        Bounds(servers=5),
        kinds=("mutants",),
        depth="quick",
    ),
    PlayedSchedules(
        "known-changes-of-four",
        "the bug of 2015, and others that need four voters",
        Bounds(servers=4, membership="single"),
        kinds=("mutants",),
        depth="quick",
    ),
    PlayedSchedules("walks", "rare orders of events", Bounds(), kinds=("random",), walks=100),
    PlayedSchedules(
        "more-walks",
        "anything in many random runs",
        Bounds(),
        kinds=("cover", "random", "partitions"),
        walks=500,
        seed=1,
    ),
    # As one search, these runs would keep one worker busy long after the others have ended.
    *(
        PlayedSchedules(
            f"more-walks-{number}",
            "anything in many random runs",
            Bounds(),
            kinds=("random", "partitions"),
            walks=500,
            seed=1000 * number,
        )
        for number in range(2, 11)
    ),
)
"""The searches that play schedules on an adapter. The kind ``mutants`` is the mutants' recorded
runs, and ``cover`` takes each local step of the reference. The bug of 2015 is that of the
dissertation's single-server membership changes."""

AGED = tuple(
    OldClusterRuns(
        name,
        "the bugs of the catalogue, in old clusters",
        Bounds(servers=servers),
        steps=steps,
        depth="standard",
    )
    for name, servers, steps in (("old-known-runs", 3, 5_000), ("old-known-runs-of-five", 5, 1_000))
)
"""The searches that follow the mutants' runs at terms and indexes that are about to overflow."""

SCENES = (
    SceneRuns(
        "scenes",
        "the classic bugs, by every way to their situations",
        Bounds(),
        steps=3_000,
        depth="quick",
        choice=SceneChoice(is_thorough=True),
    ),
    SceneRuns(
        "scenes-of-five", "the same, on five servers", Bounds(servers=5), steps=1_400, depth="quick"
    ),
    SceneRuns(
        "scenes-of-four",
        "half of the servers that count as a majority",
        Bounds(servers=4),
        steps=50,
        depth="quick",
        choice=SceneChoice(only=("even-split",)),
    ),
    SceneRuns("more-scenes", "the classic bugs", Bounds(), steps=6_000, depth="standard"),
    SceneRuns(
        "more-scenes-of-five", "the classic bugs", Bounds(servers=5), steps=6_000, depth="standard"
    ),
)
"""The searches that play the scenes. The first shows gross bugs at once, and shows that the check
can fail."""

_BACKLOGS: Sequence[tuple[str, Depth, tuple[str, ...], int]] = (
    ("long-outage", "quick", ("catch-up",), 1_030),
    ("backlog", "quick", ("figure-8",), 270),
    ("long-backlogs", "standard", ("early-read", "overwrite", "figure-8"), 1_030),
)
BACKLOGS = tuple(
    SceneRuns(
        name,
        "limits on batches that the adapter does not expose",
        Bounds(),
        steps=2 * backlog * len(scenes),
        depth=depth,
        choice=SceneChoice(only=scenes, backlog=backlog),
    )
    for name, depth, scenes, backlog in _BACKLOGS
)
"""The searches whose scenes have a backlog beyond the batches that production uses."""

# In the next three tables, a row has a search's name, least depth, servers and steps.
_CLIENTS: Sequence[tuple[str, Depth, int, int]] = (
    ("clients", "quick", 3, 3_000),
    ("clients-of-five", "standard", 5, 10_000),
    ("more-clients", "deep", 3, 100_000),
)
_SCENES_OF_CLIENTS = SceneChoice(
    only=("early-read", "deposed-leader", "catch-up", "late-snapshot", "lost-reply", "many-lives")
)
CLIENTS = tuple(
    SceneRuns(
        name,
        "wrong answers and state machines",
        Bounds(servers=servers),
        steps=steps,
        depth=depth,
        choice=_SCENES_OF_CLIENTS,
    )
    for name, depth, servers, steps in _CLIENTS
)
"""The further plays that only an adapter with the feature ``key_value`` gets. A wrong mechanism
shows in a value only if several draws coincide."""

_DISKS: Sequence[tuple[str, Depth, int, int]] = (
    ("disk-faults", "quick", 3, 6_000),
    ("disk-faults-of-five", "standard", 5, 15_000),
    ("more-disk-faults", "deep", 3, 100_000),
)
DISKS = tuple(
    DiskRuns(
        name, "bugs in storage and recovery", Bounds(servers=servers), steps=steps, depth=depth
    )
    for name, depth, servers, steps in _DISKS
)
"""The searches that only an adapter with split writes or disk faults gets."""

_LASTING: Sequence[tuple[str, Depth, int, int]] = (
    ("lasting-faults", "quick", 3, 5_000),
    ("lasting-faults-of-five", "standard", 5, 25_000),
    ("more-lasting-faults", "deep", 3, 60_000),
    ("lasting-faults-of-four", "deep", 4, 40_000),
)
LASTING = tuple(
    LastingFaultRuns(
        name, "stalls while a fault lasts", Bounds(servers=servers), steps=steps, depth=depth
    )
    for name, depth, servers, steps in _LASTING
)
"""The searches in which a healthy majority must commit despite cut links, or a faulty disk or
clock."""

_SHAPES = (
    *((3, None), (5, 3), (2, None), (4, None), (1, None), (3, 2), (5, None), (3, None)),
    *((4, 3), (7, 5), (3, None), (3, 1), (5, None), (4, 2), (3, None), (6, None)),
)
"""The clusters of the random searches, as (servers, initial voters). All servers vote if the second
number is None, or if the members cannot change."""


_BATCHES: Mapping[Depth, int] = {"quick": 6, "standard": 10, "deep": 96}
"""The number of random searches that each ``--depth`` adds."""

_STEPS: Mapping[SubjectKind, Mapping[Depth, int]] = {
    "core": {"quick": 10_000, "standard": 8_000, "deep": 40_000},
    "adapter": {"quick": 10_000, "standard": 15_000, "deep": 40_000},
}
"""The steps of one random search. At ``standard``, a core gets fewer than an adapter, since its
plan spends more time on explorations."""


def _divisor(kind: SubjectKind, depth: Depth, servers: int) -> int:
    """Return the number by which the steps of a random search on this many servers are divided."""
    if servers == 1:  # it has few kinds of steps
        return 5
    # An even size adds only wrong quorums, at which a scene aims.
    return 2 if (kind, depth, servers % 2) == ("adapter", "quick", 0) else 1


def guided(kind: SubjectKind) -> Iterator[GuidedRuns]:
    """Yield the searches of coverage-guided random runs, which cycle through `_SHAPES`."""
    batches = (
        (depth, _STEPS[kind][depth]) for depth, count in _BATCHES.items() for _ in range(count)
    )
    for number, ((depth, steps), (servers, voters)) in enumerate(
        zip(batches, cycle(_SHAPES)), start=1
    ):
        yield GuidedRuns(
            f"random-{number}",
            "anything, in guided random runs",
            Bounds(servers=servers, voters=voters),
            steps=steps // _divisor(kind, depth, servers),
            depth=depth,
        )


_SIMULATED_SHAPES = (3, None), (5, 3), (3, 2), (4, 3), (5, None), (2, None), (3, None), (4, None)
_SIMULATIONS: Mapping[Depth, tuple[int, float, int]] = {
    "quick": (3, 8, 7_000),
    "standard": (5, 16, 14_000),
    "deep": (16, 100, 60_000),
}
"""For each ``--depth``: the number of searches that it adds, and the seconds of simulation and the
replayed steps of each. They are few and long, since each learns anew which steps are common."""
_FIRST_SIMULATIONS: Sequence[tuple[tuple[Depth, float, int], tuple[int, int | None]]] = (
    (("quick", 0.5, 500), (1, None)),
    (("quick", 2, 2_500), (2, 1)),
)
"""Brief searches on tiny clusters. Each is ((depth, seconds, replayed steps), (servers, voters)).
They meet most bugs in runs that are cheap to shorten."""
_GUIDED_BESIDE_SIMULATIONS = 1, 3, 5, 7, 8, 9, 10, 12, 16, 17, 18, 20
"""The numbers of the guided searches that simulations do not replace. These check every step, have
bursts of repeated actions, and keep each size of a cluster in the plan."""


def is_replaced_by_simulations(search: PlannedSearch) -> bool:
    """Return whether ``search`` only adds random steps, which a simulating adapter takes faster."""
    if isinstance(search, GuidedRuns):
        return int(search.name.removeprefix("random-")) not in _GUIDED_BESIDE_SIMULATIONS
    return search.name.startswith("more-walks")


def simulations() -> Iterator[SimulatedRuns]:
    """Yield the searches in which an adapter takes random runs by itself."""
    sizes = [
        (depth, seconds, steps)
        for depth, (count, seconds, steps) in _SIMULATIONS.items()
        for _ in range(count)
    ]
    for number, ((depth, seconds, steps), (servers, voters)) in enumerate(
        (*_FIRST_SIMULATIONS, *zip(sizes, cycle(_SIMULATED_SHAPES))), start=1
    ):
        yield SimulatedRuns(
            f"simulated-{number}",
            "rare steps, in the adapter's own random runs",
            Bounds(servers=servers, voters=voters),
            steps=steps,
            depth=depth,
            simulation_seconds=seconds,
        )
