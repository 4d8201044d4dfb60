"""The kinds of searches in a plan, with a type for each.

The *plan* is the fixed list of searches that ``check`` and ``conform`` run. These types only
describe a search. `explorations`, `runs` and `large` list the searches, and `core` and
`adapter.searches` run them.
"""

from dataclasses import KW_ONLY, dataclass, replace
from math import ceil, sqrt
from typing import TYPE_CHECKING, Literal, Self, TypeGuard, get_args

from model_check.plan.features import features_in
from model_check.raft.bounds import Bounds
from model_check.simulator.guided.large import Stratum
from model_check.simulator.guided.scenes import SceneChoice

if TYPE_CHECKING:
    from model_check.raft.system import RaftAction
    from model_check.stepped.play.selection import ScheduleKind

SubjectKind = Literal["core", "adapter"]
"""The kind of system under test: a Python step function, or an implementation behind an adapter."""
Depth = Literal["quick", "standard", "deep"]
"""The amount of work that the user chooses. Each depth includes the lesser depths."""

DEPTHS: tuple[Depth, ...] = get_args(Depth)


@dataclass(frozen=True)
class _Search:
    """The fields that all kinds of searches have."""

    name: str
    looks_for: str
    """The bugs that it aims at, in words for the user."""
    bounds: Bounds
    """The limits of an exhaustive search. Other kinds take their servers and voters from here."""
    _: KW_ONLY
    depth: Depth = "deep"
    """The least depth whose plan includes the search."""
    is_resized: bool = False
    """Whether it has other servers or fewer steps than in the detection matrix."""

    def is_for(self, features: frozenset[str]) -> bool:
        """Return whether a Raft with these features has all that the search uses."""
        return features_in(self.bounds) <= features

    def seed_from(self, seed: int) -> str:
        """Return the seed of its random choices in a check with this ``seed``."""
        return f"{seed} {self.name}"


@dataclass(frozen=True, kw_only=True)
class ExhaustiveSearch(_Search):
    """A visit to every state within the bounds."""

    is_compiled: bool = True
    """Whether it needs the compiled engine. The smallest searches run in plain Python, while that
    engine is being compiled."""
    max_states: int | None = None
    """The number of states after which it counts as done, even if there are more."""
    max_adapter_steps: int | None = None
    """The number of an adapter's steps, including repeated steps, after which it counts as done."""


@dataclass(frozen=True, kw_only=True)
class PlayedSchedules(_Search):
    """Recorded or generated schedules, which are played on an implementation behind an adapter."""

    kinds: tuple[ScheduleKind, ...]
    walks: int = 1
    """The number of runs of each random kind."""
    seed: int = 0
    """The offset from the seed of the check."""
    vectors: tuple[tuple[RaftAction, ...], ...] = ()
    """The runs of the kind `vectors`."""


@dataclass(frozen=True, kw_only=True)
class RandomRuns(_Search):
    """The base of the kinds that take seeded runs until a number of steps is used up."""

    steps: int


@dataclass(frozen=True, kw_only=True)
class GuidedRuns(RandomRuns):
    """Coverage-guided random runs."""


@dataclass(frozen=True, kw_only=True)
class LargeRuns(RandomRuns):
    """Runs that grow some quantity, such as the log, very large."""

    strata: tuple[Stratum, ...]
    """The loads, each with its size and its share of the steps."""


@dataclass(frozen=True, kw_only=True)
class OldClusterRuns(RandomRuns):
    """The recorded runs of the mutants, at terms and indexes that are about to overflow."""


@dataclass(frozen=True, kw_only=True)
class SceneRuns(RandomRuns):
    """Plays of the scenes of `model_check.scenes`. A thorough search may exceed its `steps`, and is
    followed by the control runs. For a search with a backlog, they are an estimate."""

    choice: SceneChoice = SceneChoice()  # noqa: RUF009 - a tuple


@dataclass(frozen=True, kw_only=True)
class DiskRuns(RandomRuns):
    """Scripted runs that aim crashes, errors and damage at a server's storage operations."""


@dataclass(frozen=True, kw_only=True)
class LastingFaultRuns(RandomRuns):
    """Runs that check progress while links stay cut, or a disk or a clock is faulty."""


@dataclass(frozen=True, kw_only=True)
class SimulatedRuns(RandomRuns):
    """Random runs that an adapter takes by itself. The checker replays the unusual runs, and
    `steps` limits these replays."""

    simulation_seconds: float
    """The length of the simulation, at the speed that the adapter declares."""

    def scaled(self, share: float) -> Self:
        """Return the search with a ``share`` of its simulation. The replays shrink less, since most
        new kinds of steps come early."""
        seconds = self.simulation_seconds * share
        steps = ceil(self.steps * sqrt(share))
        return replace(self, simulation_seconds=seconds, steps=steps)


type PlannedSearch = ExhaustiveSearch | PlayedSchedules | RandomRuns
"""One search of a plan."""


def needs_compiled_engine(search: PlannedSearch) -> bool:
    """Return whether ``search`` must wait until the engine is compiled."""
    return isinstance(search, ExhaustiveSearch) and search.is_compiled


def is_thorough(search: PlannedSearch) -> bool:
    """Return whether ``search`` is the one that plays every way to every scene."""
    return isinstance(search, SceneRuns) and search.choice.is_thorough


def simulates_quorums(search: PlannedSearch) -> TypeGuard[SimulatedRuns]:
    """Return whether ``search`` simulates a cluster whose majority can act without some server."""
    return isinstance(search, SimulatedRuns) and search.bounds.servers > 2


def strata_of(search: PlannedSearch) -> tuple[Stratum, ...]:
    """Return the loads of ``search`` if its runs are large, and otherwise none."""
    return search.strata if isinstance(search, LargeRuns) else ()
