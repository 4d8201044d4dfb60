"""The fixed plan of a default check: which searches run at each ``--depth``, and in which order.

The plan is called the *ladder*, and each search in it a *rung*. There is one plan for a *core*
(Raft as a Python step function), and one for an external implementation behind an *adapter*. A plan
does not depend on the clock, so a pass means the same on every machine.

A rung takes coverage-guided random runs (if it has ``steps``), *plays* prepared schedules (if it
has a ``plan``), or explores all states within its bounds. Some adapters can *simulate*: take random
runs by themselves, which is much faster. In their plan, simulations replace most other random runs.

Each depth adds to the one before. For example, ``quick`` gives a core four small explorations, six
batches of guided runs and one batch of large runs. An adapter plays the recorded runs of catalogued
bugs in place of the explorations. The rungs come from these tables:

- `EXPLORATIONS` and ``OF_...``: explorations of small clusters, each aimed at one kind of bug.
- `covering` (cores only): explorations of the features, and pairs of them, that those leave out.
- `PLAYS` (adapters only): the runs of catalogued bugs, partitions, and random schedules (*walks*).
- `AGED`: the runs of catalogued bugs, at terms and indexes that are about to overflow.
- `guided`: random runs on one to seven servers.
- `RIVALS` (adapters only): scripts in which a leader is replaced, and returns.
- `large`: runs that pass size limits, such as a batch of over 1,024 entries.
- `LASTING` (adapters only): progress while links stay cut, or a disk or a clock is faulty.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from math import ceil
from typing import get_args

from model_check.plan.detection import matrix
from model_check.plan.explorations import (
    EXPLORATIONS,
    OF_FEATURES,
    OF_MEMBERSHIP,
    OF_THE_CORE,
    covering,
)
from model_check.plan.large import large
from model_check.plan.rungs import DEPTHS, Depth, Rung, Stage, SubjectKind
from model_check.plan.runs import (
    AGED,
    LASTING,
    PLAYS,
    RIVALS,
    guided,
    is_plain_guided,
    is_replaced_by_simulations,
    simulations,
)
from model_check.raft.bounds import Bounds


def _with_depths(depths: Mapping[Depth, str], rungs: Iterable[Rung]) -> list[Rung]:
    """Return ``rungs``, each with the depth under which ``depths`` lists its name, or its own."""
    by_name = {name: depth for depth, names in depths.items() for name in names.split()}
    return [replace(rung, depth=by_name.get(rung.name, rung.depth)) for rung in rungs]


def _ordered(*rungs: Rung) -> tuple[Rung, ...]:
    """Return ``rungs`` sorted by depth, and then by the kind of search."""
    stages = get_args(Stage)
    return tuple(
        sorted(rungs, key=lambda rung: (DEPTHS.index(rung.depth), stages.index(rung.stage)))
    )


# The strings list the names of rungs. A rung that is not listed runs only at `deep`.
_FOR_CORES = _with_depths(
    {
        "quick": "restarts terms votes one-server",
        "standard": "batches order extensions conflicts four-servers five-servers elections "
        "compaction snapshots reads follower-reads lease-votes disks-of-three early-changes "
        "auto-leave on-apply-leaders on-apply-transfer on-apply-joint",
    },
    (*EXPLORATIONS, *OF_FEATURES, *OF_THE_CORE, *OF_MEMBERSHIP),
)


_FOR_ADAPTERS = _with_depths(
    {
        "quick": "known-runs known-runs-of-five known-changes-of-four",
        "standard": "terms votes restarts order",
    },
    (
        *PLAYS,
        *(replace(rung, stage="compiled") for rung in EXPLORATIONS),
        *OF_FEATURES,
        *OF_MEMBERSHIP,
    ),
)


_MOST_STATES: Mapping[Depth, int] = {"standard": 5_000, "deep": 200_000}
"""The limit on the states of one exhaustive search behind an adapter. An external implementation
may have far more states than the core, even infinitely many."""
_MOST_ADAPTER_STEPS = 1_000_000
"""The limit on the adapter's steps in one exhaustive search of ``deep``. States do not measure the
work: a server is led to each of its states by repeating all events before it."""
_MOST_ADAPTER_STEPS_BESIDE_SIMULATIONS = 20_000
"""The limit on the steps in such a search if the adapter simulates. A search that is cut gives no
certainty, so the time is better spent on simulation."""
_MOST_WALKS_BESIDE_SIMULATIONS = 100
"""The limit on the played random runs of each kind in one rung, for an adapter that simulates."""
_GUIDED_SHARE = 0.15
"""The share of its guided steps that ``quick`` takes on a shipped library."""


def _limited(rung: Rung) -> Rung:
    """Return ``rung`` with the limits that an exploration needs behind an adapter."""
    if not rung.is_exploration:
        return rung
    bounds = rung.bounds
    if bounds.servers == 1:
        # Pre-votes do not raise the term, so its bound does not limit timeouts. Each timeout may
        # queue another message from the server to itself.
        bounds = replace(bounds, max_election_timeouts=2 * bounds.max_term)
    steps = _MOST_ADAPTER_STEPS if rung.depth == "deep" else None
    return replace(
        rung, bounds=bounds, max_states=_MOST_STATES[rung.depth], max_adapter_steps=steps
    )


def _beside_simulations(rung: Rung) -> Rung:
    """Return ``rung`` with the lower limit that it has if the adapter simulates."""
    if rung.plan is not None:
        walks = min(rung.plan.walks, _MOST_WALKS_BESIDE_SIMULATIONS)
        return replace(rung, plan=replace(rung.plan, walks=walks))
    if rung.max_adapter_steps is None:
        return rung
    # One server has few states, so a higher limit may let its exploration finish.
    factor = 3 if rung.bounds.servers == 1 else 1
    return replace(rung, max_adapter_steps=factor * _MOST_ADAPTER_STEPS_BESIDE_SIMULATIONS)


RUNGS: Mapping[SubjectKind, tuple[Rung, ...]] = {
    "core": _ordered(*_FOR_CORES, *AGED, *guided("core"), *large("core"), *covering(_FOR_CORES)),
    "adapter": _ordered(
        *map(_limited, _FOR_ADAPTERS),
        *AGED,
        RIVALS,
        *guided("adapter"),
        *large("adapter"),
        *LASTING,
    ),
}
"""All rungs of both plans, in the order in which they are run."""

WITH_SIMULATIONS = _ordered(
    *simulations(),
    *(
        _beside_simulations(rung)
        for rung in RUNGS["adapter"]
        if not is_replaced_by_simulations(rung)
    ),
)
"""The plan for an adapter that takes random runs by itself."""


STEPS_A_SECOND = {"core": 5000, "adapter": 2500}
"""The assumed speed of guided random runs."""
STEPS_OF_A_WALK = 1800
"""The assumed steps of one played random run of each kind, including those for features."""
EXPLORED_STEPS_A_SECOND = 5000
"""The assumed speed at which an exploration uses up its limit on an adapter's steps."""
MOST_EXPLORATION_SECONDS = 20.0
"""The assumed time after which such an exploration has reached its limit on states."""
UNMEASURED_SECONDS = 3.0
"""The assumed time of any other rung that has no stored measurement."""


def ladder(
    kind: SubjectKind, depth: Depth, features: frozenset[str], *, simulates: bool = False
) -> tuple[Rung, ...]:
    """Return the rungs up to ``depth`` that apply to a Raft with these ``features``."""
    included = DEPTHS[: DEPTHS.index(depth) + 1]
    rungs = WITH_SIMULATIONS if simulates else RUNGS[kind]
    return tuple(rung for rung in rungs if rung.depth in included and rung.is_for(features))


def with_servers(rungs: Sequence[Rung], servers: int) -> tuple[Rung, ...]:
    """Return the plan for a Raft that runs only with this many ``servers``.

    Random runs are resized, and so are played runs unless the plan has them at that size.
    Explorations and runs in old clusters are made for their size, so the others are dropped.
    """
    played = {rung.plan.kinds for rung in rungs if rung.plan and rung.bounds.servers == servers}
    usual = Bounds().servers

    def can_resize(rung: Rung) -> bool:
        if rung.plan:
            return rung.bounds.servers == usual and rung.plan.kinds not in played
        # These runs let a server fall behind while a majority goes on.
        needs_three = rung.strata or rung.has_lasting_faults or rung.has_rivals
        return not (rung.is_exploration or rung.is_aged or (needs_three and servers < usual))

    def resized(rung: Rung) -> Rung:
        # If members can change, spare servers stay, and a tiny cluster gives the initial voters.
        has_spares = rung.bounds.voters or rung.bounds.servers < min(usual, servers)
        voters = min(len(rung.bounds.initial_voters), servers - 1) if has_spares else 0
        bounds = replace(rung.bounds, servers=servers, voters=voters or None)
        return replace(rung, bounds=bounds, is_resized=True)

    return tuple(
        rung if rung.bounds.servers == servers else resized(rung)
        for rung in rungs
        if rung.bounds.servers == servers or can_resize(rung)
    )


def for_library(rungs: Sequence[Rung], depth: Depth, quick_share: float) -> tuple[Rung, ...]:
    """Return the plan for a shipped library, trimmed by what each search finds of its real bugs.

    Its adapter checks the library's promises in each simulated step, so most bugs show early.
    ``quick`` therefore takes only ``quick_share`` of the simulated steps, and few guided steps.
    ``deep`` adds only explorations of one server: its larger ones have too many states to finish.
    """

    def reduced(rung: Rung) -> Rung:
        if rung.simulation_seconds and rung.bounds.servers > 3:
            # Its runs are long, and so the costliest to replay and to shorten. All servers vote,
            # since a short search would seldom add the spare ones.
            bounds = replace(rung.bounds, voters=None)
            return replace(rung.simulating(quick_share / 2), bounds=bounds)
        if rung.simulation_seconds:
            return rung.simulating(quick_share)
        if is_plain_guided(rung):
            return replace(rung, steps=ceil(rung.steps * _GUIDED_SHARE), is_resized=True)
        return rung

    if depth == "quick":
        return tuple(map(reduced, rungs))
    return tuple(rung for rung in rungs if not rung.max_adapter_steps or rung.bounds.servers == 1)


def likeliest_first(rungs: Sequence[Rung]) -> tuple[Rung, ...]:
    """Return ``rungs`` in the order for a check that ends at its first finding.

    It begins with a simulation of three or more servers, which shows most bugs within seconds. A
    whole check begins with the searches whose runs are the cheapest to shorten.
    """
    first = next((rung for rung in rungs if rung.simulates_quorums), None)
    return tuple(sorted(rungs, key=lambda rung: rung is not first))


def estimated_seconds(kind: SubjectKind, rungs: Iterable[Rung]) -> float:
    """Return the processor time that ``rungs`` take on the reference Raft, on the machine of the
    stored measurements."""
    return sum(_seconds_of(kind, rung) for rung in rungs)


def _seconds_of(kind: SubjectKind, rung: Rung) -> float:
    """Estimate the time of one rung. For example, 10,000 guided steps of an adapter take 4 s."""
    if rung.steps:
        return rung.steps / STEPS_A_SECOND[kind] + rung.simulation_seconds
    if rung.max_adapter_steps:
        return min(rung.max_adapter_steps / EXPLORED_STEPS_A_SECOND, MOST_EXPLORATION_SECONDS)
    if rung.plan and rung.plan.walks > 1:
        return rung.plan.walks * STEPS_OF_A_WALK / STEPS_A_SECOND[kind]
    return _measured_seconds(kind).get(rung.name, UNMEASURED_SECONDS)


@cache
def _measured_seconds(kind: SubjectKind) -> dict[str, float]:
    return {cell.rung: cell.seconds for cell in matrix(kind) if cell.mutant is None}
