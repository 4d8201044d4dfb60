"""A rung: one search of a ladder. `explorations` and `runs` list them, and `plan` orders them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, TypeAlias, get_args

from model_check.drive.guided.large import Stratum
from model_check.ladder.features import features_in
from model_check.raft.bounds import Bounds

if TYPE_CHECKING:
    from model_check.oracle.play.plan import ScheduleKind

SubjectKind: TypeAlias = Literal["core", "adapter"]
Stage: TypeAlias = Literal["play", "plain", "guided", "compiled"]
"""In this order: runs of the core that are played; spaces small enough for the engine in plain
Python; guided random runs; and spaces for the compiled engine, which is compiled meanwhile."""
Depth: TypeAlias = Literal["quick", "standard", "deep"]

DEPTHS: tuple[Depth, ...] = get_args(Depth)


@dataclass(frozen=True, kw_only=True)
class PlayedRuns:
    """The runs that a rung plays on an adapter."""

    kinds: tuple[ScheduleKind, ...]
    walks: int = 1
    """The number of runs of each random kind."""
    seed: int = 0


@dataclass(frozen=True)
class Rung:
    """One search of a ladder."""

    name: str
    looks_for: str
    stage: Stage
    bounds: Bounds
    plan: PlayedRuns | None = None
    """The runs to play, with the servers of ``bounds``."""
    steps: int = 0
    """The steps of guided runs to take, with the servers and initial voters of ``bounds``."""
    depth: Depth = "deep"
    """The least depth that has it."""
    max_states: int | None = None
    """An exploration is done after so many states, even if there are more."""
    strata: tuple[Stratum, ...] = ()
    """With these, its guided runs are large ones."""
    is_aged: bool = False
    """Whether its steps follow the runs of known bugs, in old clusters."""

    @property
    def is_exploration(self) -> bool:
        """Whether it explores all within its bounds."""
        return self.plan is None and not self.steps

    def is_for(self, features: frozenset[str]) -> bool:
        """Whether a Raft with these features has all that the rung uses."""
        return features_in(self.bounds) <= features
