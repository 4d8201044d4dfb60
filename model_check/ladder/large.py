"""The rungs of large runs. Each size is a little above a round one."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from model_check.drive.choosers import loads
from model_check.drive.guided.large import Stratum
from model_check.ladder.features import ALL_FEATURES
from model_check.ladder.rungs import Depth, Rung, SubjectKind
from model_check.raft.bounds import ASYNC_DISK, Bounds

_COSTLY = frozenset({ASYNC_DISK, "max_size_per_append"})
"""These multiply the time of a burst, and so are left to the smaller ones."""
_VARIANTS = frozenset({"lease_reads", "members_on_apply"})
_MOST = ALL_FEATURES - _COSTLY - _VARIANTS

_full = partial(Stratum, on=_MOST, off=_COSTLY | _VARIANTS)
_plain = partial(Stratum, off=ALL_FEATURES)
_few = partial(_plain, on=frozenset({"snapshots", "conflict_hints"}))
"""Without hints, a leader would take thousands of steps to find where two logs match."""
_other = partial(Stratum, on=ALL_FEATURES - {"read_index", "single_server_changes", "noop"})
_drawn = partial(Stratum, is_unlimited=False)

_Batch = tuple[Bounds, Sequence[Stratum]]
_THREE = Bounds()

_STANDARD: Sequence[_Batch] = (
    (Bounds(servers=7), [_plain(loads.QUORUMS, 2, 400), _full(loads.QUORUMS, 2, 900)]),
    (Bounds(servers=8), [_full(loads.QUORUMS, 2, 900)]),
    (Bounds(servers=9), [_full(loads.QUORUMS, 2, 1_100), _other(loads.QUORUMS, 2, 700)]),
    (Bounds(servers=5), [_full(loads.ENTRIES, 70, 1_500, is_unlimited=False)]),
    (Bounds(servers=4, voters=3), [_other(loads.ENTRIES, 270, 2_000)]),
    (
        _THREE,
        [
            _full(loads.TERMS, 70, 1_500),
            _full(loads.CHANGES, 35, 500),
            _full(loads.SNAPSHOTS, 70, 500),
            _full(loads.ROUNDS, 270, 1_000),
            _full(loads.COMMITS, 270, 1_200),
            _full(loads.WRITES, 70, 500),
            _full(loads.OWN_WRITES, 270, 500),
            _full(loads.ENTRIES, 530, 1_500, is_unlimited=False),
        ],
    ),
    (
        _THREE,
        [
            _full(loads.RESTARTS, 270, 400),
            _full(loads.TIMEOUTS, 130, 250),
            _plain(loads.TIMEOUTS, 1_050, 1_300),
            _full(loads.HEARTBEATS, 1_050, 1_300),
            _full(loads.EARLY_READS, 270, 450),
            _full(loads.FORWARDED_READS, 270, 1_000),
            _full(loads.READS, 2_100, 2_550),
        ],
    ),
    (_THREE, [_full(loads.ENTRIES, 2_100, 5_900)]),
    (
        _THREE,
        [
            _plain(loads.ENTRIES, 135, 2_200),
            _full(loads.ENTRIES_AFTER_CHANGE, 1_050, 1_300),
            _few(loads.ENTRIES, 1_050, 1_800),
        ],
    ),
)

_LOADS = dict.fromkeys(each.load for _, strata in _STANDARD for each in strata)
_BATCHES: Mapping[Depth, Sequence[_Batch]] = {
    "quick": [(_THREE, [_full(loads.ENTRIES, 135, 1_200), _full(loads.READS, 135, 300)])],
    "standard": _STANDARD,
    "deep": [
        *((_THREE, [_full(each, 2_100, 10_000), _drawn(each, 270, 5_000)]) for each in _LOADS),
        *((Bounds(servers=it), [_drawn(loads.ENTRIES, 270, 5_000)] * 4) for it in range(2, 10)),
        (_THREE, [_full(loads.ENTRIES, 4_200, 40_000)]),
    ],
}
"""The servers and the strata of the rungs that each depth adds. Small sizes come first, since their
findings are faster to shorten."""


MOST_ADDED = 400
SMALLER_SIZE, FEWER_STEPS = 270, 1_200


def smaller(rung: Rung) -> Rung:
    """``rung`` for an adapter that sends a whole log with each reply."""
    strata = (
        it._replace(size=min(it.size, SMALLER_SIZE), steps=min(it.steps, FEWER_STEPS))
        for it in rung.strata
    )
    return replace(rung, strata=tuple(strata))


def _for_adapters(strata: Sequence[Stratum]) -> list[Stratum]:
    """Their features cannot be turned off, and each exchange takes more steps. The large strata
    have steps to spare."""
    return [
        each._replace(steps=each.steps + min(MOST_ADDED, (each.steps - each.size) // 2))
        if each.size <= SMALLER_SIZE and each.load not in (loads.ENTRIES, loads.QUORUMS)
        else each
        for each in strata
        if each.off != ALL_FEATURES
    ]


def large(kind: SubjectKind) -> Iterator[Rung]:
    """The rungs of all depths."""
    batches = ((depth, *each) for depth, own in _BATCHES.items() for each in own)
    for number, (depth, bounds, own) in enumerate(batches, start=1):
        strata = own if kind == "core" or depth == "quick" else _for_adapters(own)
        yield Rung(
            f"large-{number}",
            "limits on sizes and counts, in large runs",
            "guided",
            bounds,
            steps=sum(each.steps for each in strata),
            depth=depth,
            strata=tuple(strata),
        )
