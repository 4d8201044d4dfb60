"""Defines a `PlannedSearch`: the description of one search in the fixed plan of a default check.

A search plays prepared schedules (if it has a ``plan``), takes coverage-guided random runs (if it
has ``steps``), or else explores every state within its bounds. The modules `explorations`, `runs`
and `large` list the searches, and the module `plan` orders them.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import ceil, sqrt
from typing import TYPE_CHECKING, Literal, TypeAlias, get_args

from model_check.plan.features import features_in
from model_check.raft.bounds import Bounds
from model_check.runs.guided.large import Stratum

if TYPE_CHECKING:
    from model_check.stepped.play.selection import ScheduleKind

SubjectKind: TypeAlias = Literal["core", "adapter"]
"""The kind of system under test: a Python step function, or an external implementation that is
driven through an adapter."""
Stage: TypeAlias = Literal["play", "plain", "guided", "compiled"]
"""The kind of a search, in the order in which the kinds run: played schedules; explorations small
enough for plain Python; guided random runs; and explorations by the compiled engine, which is
compiled meanwhile."""
Depth: TypeAlias = Literal["quick", "standard", "deep"]
"""The amount of work that the user chooses. Each depth includes the searches of the lesser
depths."""

DEPTHS: tuple[Depth, ...] = get_args(Depth)


@dataclass(frozen=True, kw_only=True)
class SchedulesToPlay:
    """The schedules that a search plays on an external implementation."""

    kinds: tuple[ScheduleKind, ...]
    walks: int = 1
    """The number of runs of each random kind."""
    seed: int = 0


@dataclass(frozen=True)
class PlannedSearch:
    """One search of the plan."""

    name: str
    looks_for: str
    """The bugs that it aims at, in words for the user."""
    stage: Stage
    bounds: Bounds
    plan: SchedulesToPlay | None = None
    """The runs to play, with the servers of ``bounds``."""
    steps: int = 0
    """The steps of guided runs to take, with the servers and initial voters of ``bounds``."""
    depth: Depth = "deep"
    """The least depth whose plan includes the search."""
    max_states: int | None = None
    """The number of states after which an exploration counts as done, even if there are more."""
    strata: tuple[Stratum, ...] = ()
    """The loads and sizes, if the runs are to grow some quantity, such as the log, very large."""
    is_aged: bool = False
    """Whether it follows the runs of known bugs at terms and indexes that are about to overflow."""
    simulation_seconds: float = 0
    """If not 0, the adapter takes random runs by itself, for this many seconds at the speed that it
    declares. The checker replays the unusual runs, and `steps` limits these replays."""
    max_adapter_steps: int | None = None
    """The number of an adapter's steps, including repeated ones, after which an exploration learns
    no more, and counts as done."""
    is_resized: bool = False
    """Whether it has other servers or fewer steps than when its detection of bugs was measured."""
    has_lasting_faults: bool = False
    """Whether its steps check progress while links stay cut, or a disk or a clock is faulty."""
    has_rivals: bool = False
    """Whether its runs follow only the scripts in which leaders replace each other."""

    @property
    def is_exploration(self) -> bool:
        """Whether it is an exhaustive search of the states within its bounds."""
        return self.plan is None and not self.steps

    @property
    def simulates_quorums(self) -> bool:
        """Whether it simulates a cluster in which a majority can act without some server."""
        return bool(self.simulation_seconds) and self.bounds.servers > 2

    def simulating(self, share: float) -> PlannedSearch:
        """Return this simulation with a ``share`` of its steps. The replays shrink less, since most
        new kinds of steps come early."""
        seconds, steps = self.simulation_seconds * share, ceil(self.steps * sqrt(share))
        return replace(self, simulation_seconds=seconds, steps=steps)

    def seed_from(self, seed: int) -> str:
        """Return the seed of its random runs in a check with this ``seed``."""
        return f"{seed} {self.name}"

    def is_for(self, features: frozenset[str]) -> bool:
        """Whether a Raft with these features has all that the search uses."""
        return features_in(self.bounds) <= features
