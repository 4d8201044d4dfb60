"""Selects the runs to play on an implementation, and groups them into jobs for workers.

The kinds are: the runs that expose the mutants of the catalogue (`mutants`), runs of the
core that together take each of its local steps (`cover`), random walks that prefer rare
steps (`random`), random runs with many changes of leader (`partitions`), and random runs for the
features of an implementation (`elections`, `snapshots`, `reads`, `membership`). The kind `vectors`
has the traces of a suite of test vectors.

If only some servers are voters at the start, the runs without changes take place among those.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Literal, get_args

from model_check.kernel.means import ADDRESS_HELP
from model_check.kernel.option import option
from model_check.raft.bounds import Bounds
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import recorded_runs
from model_check.raft.system import RaftAction
from model_check.simulator.choosers.phases.kinds import RandomKind, SeededRun
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from raft_ref.features import FEATURES

type SelectedRun = Sequence[RaftAction] | SeededRun
"""A run of the core, or one whose moves are chosen as it goes."""
GeneratedKind = Literal["mutants", "cover", RandomKind]
type ScheduleKind = Literal[GeneratedKind, "vectors"]
SCHEDULE_KINDS: tuple[GeneratedKind, ...] = get_args(GeneratedKind)
"""The kinds that need no input from the user."""
_FOR_FEATURES = {
    kind: names
    for kind in SCHEDULE_KINDS
    if (names := {name for name, each in FEATURES.items() if each.topic == kind})
}
DEFAULT_KINDS = tuple(each for each in SCHEDULE_KINDS if each not in _FOR_FEATURES)

JOB = 20
"""The number of runs that a worker gets at once."""
WALKS = 1000
"""The number of random walks, by default."""


@dataclass(frozen=True, kw_only=True)
class RunSelection:
    """The runs that a campaign plays, and the workers that play them."""

    kinds: tuple[ScheduleKind, ...] = DEFAULT_KINDS
    walks: int = option(WALKS, least=1, help="Number of runs of each random kind.")
    seed: int = option(0, least=0, help="Seed of the random runs.")
    workers: int | None = option(
        None,
        least=1,
        help="Number of adapter processes that play at the same time; by default, one per "
        "processor.",
    )
    """The findings do not depend on it."""
    engine: str = option(
        "local",
        choices=("local", "ray"),
        help="Where the adapters play. ray: on a Ray cluster, each of whose nodes needs COMMAND.",
    )
    address: str | None = option(None, help=ADDRESS_HELP, needs=("engine ray",))
    features: frozenset[str] = frozenset()
    """The features that the implementation declares."""
    voters: int | None = None
    """The number of voters at the start; by default, all servers."""
    vectors: tuple[tuple[RaftAction, ...], ...] = ()
    """The runs of the kind `vectors`."""

    def for_features(self, features: frozenset[str]) -> RunSelection:
        """Return the selection for an implementation with ``features``: random runs use them."""
        is_random = not {"random", "partitions"}.isdisjoint(self.kinds)
        added = (kind for kind, names in _FOR_FEATURES.items() if is_random and names & features)
        return replace(self, kinds=(*dict.fromkeys((*self.kinds, *added)),), features=features)

    def for_setup(self, setup: AdapterSetup) -> RunSelection:
        """Return the selection for the declared features and the initial voters of ``setup``."""
        return replace(self.for_features(setup.features), voters=setup.adapter.voters)

    def cover_bounds(self, servers: int) -> Bounds:
        """The bounds within which the runs of kind `cover` take all local steps of the core."""
        return Bounds(servers=servers, max_term=2 if servers <= 3 else 1, values=1)


@dataclass(frozen=True)
class Job:
    """Some runs to play."""

    kind: ScheduleKind
    runs: tuple[SelectedRun, ...]
    is_last: bool = False
    """Whether it is the last of its kind."""


def exposing_runs(selection: RunSelection, servers: int) -> dict[str, tuple[RaftAction, ...]]:
    """Return the recorded run of each mutant that fits the servers, voters and features."""
    return {
        name: run
        for name, run in recorded_runs().items()
        if MUTANTS[name].bounds.servers <= servers
        and len(MUTANTS[name].bounds.initial_voters) == (selection.voters or servers)
        and MUTANTS[name].bounds.needed_features <= selection.features
    }


def jobs(selection: RunSelection, servers: int, deadline: Deadline | None = None) -> Iterator[Job]:
    """The runs of a selection in jobs, in order.

    Raises:
        OutOfTime: if the deadline passes while runs are generated.
    """
    deadline = deadline or Deadline()
    for kind in selection.kinds:
        match kind:
            case "mutants":
                yield from _in_jobs(kind, list(exposing_runs(selection, servers).values()))
            case "vectors":
                yield from _in_jobs(kind, selection.vectors)
            case "cover":
                # Imported here, since the import takes a second and other plans do not need it.
                from model_check.raft.cover import cover

                with deadline.phase("generating the covering runs"):
                    covering = cover(
                        selection.cover_bounds(selection.voters or servers), deadline=deadline
                    )
                yield from _in_jobs(kind, covering)
            case _:
                for first in range(0, selection.walks, JOB):
                    numbers = range(first, min(first + JOB, selection.walks))
                    yield Job(
                        kind, tuple(SeededRun(kind, selection.seed, each) for each in numbers)
                    )


def _in_jobs(kind: ScheduleKind, runs: Sequence[tuple[RaftAction, ...]]) -> Iterator[Job]:
    for first in range(0, len(runs), JOB):
        yield Job(kind, tuple(runs[first : first + JOB]), is_last=first + JOB >= len(runs))
