"""The table of the searches for bugs at size limits, such as a batch of over 1,024 entries.

Each search has a cluster and a list of strata. A `Stratum` is a load, a size and a budget of steps:
``(loads.ENTRIES, 2_100, 5_900)`` appends 2,100 entries and then makes the servers use them, in
5,900 steps. Most sizes are a little above a power of two, since limits in code tend to be round
numbers.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from model_check.plan.features import ALL_FEATURES
from model_check.plan.search import Depth, LargeRuns, SubjectKind
from model_check.raft.bounds import ASYNC_DISK, Bounds
from model_check.simulator.choosers import loads
from model_check.simulator.guided.large import Stratum

_COSTLY = frozenset({ASYNC_DISK, "max_size_per_append"})
"""The features that make a large run many times slower, and so are left to smaller runs."""
_VARIANTS = frozenset({"lease_reads", "members_on_apply"})
"""The features that are alternatives to the usual reads and membership changes."""
_MOST = ALL_FEATURES - _COSTLY - _VARIANTS

_most_features = partial(Stratum, on=_MOST, off=_COSTLY | _VARIANTS)
_no_features = partial(Stratum, off=ALL_FEATURES)
_few_features = partial(_no_features, on=frozenset({"snapshots", "conflict_hints"}))
"""A stratum with snapshots and conflict hints only. Without hints, a leader would take thousands of
steps to find where two logs match."""
_other_variants = partial(
    Stratum, on=ALL_FEATURES - {"read_index", "single_server_changes", "noop"}
)
_drawn_settings = partial(Stratum, is_unlimited=False)
"""A stratum with random features, and random limits on batches and windows."""

_Batch = tuple[Bounds, Sequence[Stratum]]
"""The cluster and the strata of one search."""
_THREE = Bounds()

_STANDARD: Sequence[_Batch] = (
    (
        Bounds(servers=7),
        [_no_features(loads.QUORUMS, 2, 400), _most_features(loads.QUORUMS, 2, 900)],
    ),
    (Bounds(servers=8), [_most_features(loads.QUORUMS, 2, 900)]),
    (
        Bounds(servers=9),
        [_most_features(loads.QUORUMS, 2, 1_100), _other_variants(loads.QUORUMS, 2, 700)],
    ),
    (Bounds(servers=5), [_most_features(loads.ENTRIES, 70, 1_500, is_unlimited=False)]),
    (Bounds(servers=4, voters=3), [_other_variants(loads.ENTRIES, 270, 2_000)]),
    (
        _THREE,
        [
            _most_features(loads.TERMS, 70, 1_500),
            _most_features(loads.CHANGES, 35, 500),
            _most_features(loads.SNAPSHOTS, 70, 500),
            _most_features(loads.ROUNDS, 270, 1_000),
            _most_features(loads.COMMITS, 270, 1_200),
            _most_features(loads.WRITES, 70, 500),
            _most_features(loads.OWN_WRITES, 270, 500),
            _most_features(loads.ENTRIES, 530, 1_500, is_unlimited=False),
        ],
    ),
    (
        _THREE,
        [
            _most_features(loads.RESTARTS, 270, 400),
            _most_features(loads.TIMEOUTS, 130, 250),
            _no_features(loads.TIMEOUTS, 1_050, 1_300),
            _most_features(loads.HEARTBEATS, 1_050, 1_300),
            _most_features(loads.EARLY_READS, 270, 450),
            _most_features(loads.FORWARDED_READS, 270, 1_000),
            _most_features(loads.READS, 2_100, 2_550),
        ],
    ),
    (_THREE, [_most_features(loads.ENTRIES, 2_100, 5_900)]),
    (
        _THREE,
        [
            _no_features(loads.ENTRIES, 135, 2_200),
            _most_features(loads.ENTRIES_AFTER_CHANGE, 1_050, 1_300),
            _few_features(loads.ENTRIES, 1_050, 1_800),
        ],
    ),
)

_LOADS = dict.fromkeys(stratum.load for _, strata in _STANDARD for stratum in strata)
_BATCHES: Mapping[Depth, Sequence[_Batch]] = {
    "quick": [
        (_THREE, [_most_features(loads.ENTRIES, 135, 1_200), _most_features(loads.READS, 135, 300)])
    ],
    "standard": _STANDARD,
    "deep": [
        *(
            (_THREE, [_most_features(load, 2_100, 10_000), _drawn_settings(load, 270, 5_000)])
            for load in _LOADS
        ),
        *(
            (Bounds(servers=servers), [_drawn_settings(loads.ENTRIES, 270, 5_000)] * 4)
            for servers in range(2, 10)
        ),
        (_THREE, [_most_features(loads.ENTRIES, 4_200, 40_000)]),
    ],
}
"""The searches that each ``--depth`` adds. Small sizes come first, since their findings are faster
to shorten."""


MOST_ADDED_STEPS = 400
"""The most steps that `_for_adapters` adds to a stratum."""
SMALLER_SIZE = 270
FEWER_STEPS = 1_200
"""The limits on the size and the steps of a stratum in a `smaller` search."""


def smaller(search: LargeRuns) -> LargeRuns:
    """Return ``search`` with capped sizes and steps, for an adapter that cannot raise the limits on
    batches and windows to thousands of entries."""
    strata = (
        stratum._replace(
            size=min(stratum.size, SMALLER_SIZE), steps=min(stratum.steps, FEWER_STEPS)
        )
        for stratum in search.strata
    )
    return replace(search, strata=tuple(strata))


def _for_adapters(strata: Sequence[Stratum]) -> list[Stratum]:
    """Return ``strata`` adjusted to an implementation behind an adapter.

    Its features cannot be turned off, so strata that turn off all features are dropped. It needs
    more steps for each exchange, so small strata get more; the large strata have steps to spare.
    """
    return [
        stratum._replace(
            steps=stratum.steps + min(MOST_ADDED_STEPS, (stratum.steps - stratum.size) // 2)
        )
        if stratum.size <= SMALLER_SIZE and stratum.load not in (loads.ENTRIES, loads.QUORUMS)
        else stratum
        for stratum in strata
        if stratum.off != ALL_FEATURES
    ]


def large(kind: SubjectKind) -> Iterator[LargeRuns]:
    """Yield the searches of all depths, for a core or for an adapter."""
    batches = ((depth, *batch) for depth, listed in _BATCHES.items() for batch in listed)
    for number, (depth, bounds, listed) in enumerate(batches, start=1):
        strata = listed if kind == "core" or depth == "quick" else _for_adapters(listed)
        yield LargeRuns(
            f"large-{number}",
            "limits on sizes and counts, in large runs",
            bounds,
            steps=sum(stratum.steps for stratum in strata),
            depth=depth,
            strata=tuple(strata),
        )
