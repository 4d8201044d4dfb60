"""A subject, on which rungs are run, and the result of one rung."""

from __future__ import annotations

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Generic, NamedTuple, Self, TypeVar

from model_check.kernel.counterexample import Replay
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.monitor import TOTALITY
from model_check.ladder.rungs import Rung, SubjectKind
from model_check.oracle.consequences.guides import ClusterShape
from model_check.oracle.cost import Cost
from model_check.oracle.guided.run import Run
from model_check.oracle.guided.search import GuidedSearch, Reach
from model_check.oracle.guided.servers import M, Servers
from model_check.oracle.guided.shortening import shortened
from model_check.oracle.play.campaign import Campaign
from model_check.raft.check import CheckResult
from model_check.raft.mutants import MUTANTS
from model_check.raft.setup import NetworkName
from spec.milestones import RaftMilestone
from spec.monitor.checker import RuleChecker
from spec.monitor.fallbacks import FALLBACKS, Accusation, Fallbacks, clearing
from spec.monitor.profiles import PAPER, Profile
from spec.monitor.run import MonitoredStep

F = TypeVar("F")
"""A finding, with its run."""
RESERVE, RESERVED_SHARE = 5.0, 0.1
"""Guided runs end so many seconds before the budget does, but by at most this share of it, so that
a late finding can still be shortened."""


@dataclass(frozen=True)
class RungFault(Generic[F]):
    """A violated property, a broken rule, or a failed step."""

    names: tuple[str, ...]
    """That which the last action violates; then the rule broken first, if it is another."""
    actions: int
    finding: F
    is_shortened: bool = True
    cost: Cost | None = None
    """Known once the ladder has ended; see `model_check.ladder.costs`."""


class ObservedRun(NamedTuple):
    """A run, its steps, and the checker of all rules that bind its servers."""

    run: Replay[Any, Any, Any, Any]
    steps: Sequence[MonitoredStep | None]
    checker: RuleChecker


@dataclass(frozen=True, kw_only=True)
class RungResult(Generic[F]):
    """The result of one rung."""

    rung: Rung
    faults: tuple[RungFault[F], ...] = ()
    incomplete: str | None = None
    """Why the rung does not count as completed."""
    is_skipped: bool = False
    """Whether it does not apply to the subject. No amount of time would complete it."""
    doubt: str | None = None
    """A potential violation that there was no time to confirm or refute."""
    remark: str | None = None
    """How a completed rung falls short of an exhaustive search."""
    size: int = 0
    """The states explored, or the steps taken."""
    reached: Mapping[str, int] = field(default_factory=dict)
    reach: Reach | None = None
    """What its guided runs have reached."""
    unjudged: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    seconds: float = 0.0
    source: CheckResult | Campaign | None = None
    """The exploration of a core, or the campaign, that these figures are from."""

    @classmethod
    def skipped(cls, rung: Rung, why: str) -> Self:
        """The result of a rung that does not apply."""
        return cls(rung=rung, incomplete=f"skipped: {why}", is_skipped=True)

    @property
    def is_done(self) -> bool:
        """Whether nothing is left to do of it."""
        return self.incomplete is None or self.is_skipped


class Subject(ABC, Generic[F]):
    """A core or an implementation. Workers get copies of it; see `learn_from`."""

    kind: SubjectKind
    profile: Profile = PAPER
    features: frozenset[str] = frozenset()
    """The features that it is checked with; ``async_disk`` counts as one."""
    seed: int = 0
    network: NetworkName = "replayable"
    fallbacks: Fallbacks = FALLBACKS
    tolerated: tuple[RungFault[F], ...] = ()
    """The faults because of which `profile` has some of the fallbacks."""
    _start: Profile | None = None
    """The profile without those, once it has some."""

    @abstractmethod
    def search(self, rung: Rung, ignored: frozenset[str], deadline: Deadline) -> RungResult[F]:
        """Run ``rung`` up to a fault, without the ``ignored`` properties and rules."""

    @abstractmethod
    def obeys(self, finding: F, profile: Profile) -> bool:
        """Whether ``profile`` fits the subject, and tolerates what ``finding`` violates."""

    def shortest(self, fault: RungFault[F], deadline: Deadline) -> RungFault[F]:
        """``fault`` of an exploration, with the shortest run that a small search finds."""
        return fault

    def learn_from(self, other: Self) -> None:
        """Take over what a copy has found out about the subject while it ran a rung."""
        for fault in other.tolerated:
            self.clears(fault)

    def adopted(self, result: RungResult[F], other: Self) -> RungResult[F]:
        """The ``result`` of a copy, after `learn_from`. A fault that the copy has cleared counts
        after all if its fallback was not explored together with those in force here."""
        self.learn_from(other)
        faults = (each for each in other.tolerated if not self.clears(each))
        return replace(result, faults=(*faults, *result.faults))

    # --- what a verdict needs ------------------------------------------------------------------

    @property
    def is_reference(self) -> bool:
        """Whether it is the unchanged core."""
        return False

    @property
    def milestones(self) -> Sequence[RaftMilestone]:
        """The milestones that it can reach."""
        return ()

    @property
    def events(self) -> frozenset[type]:
        """The classes of the events that must have an effect on it."""
        return frozenset()

    @property
    def promised(self) -> frozenset[str]:
        """The features that must have an effect."""
        return frozenset()

    def shortfalls(self) -> Iterator[str]:
        """Reasons of its own why finding no fault means nothing."""
        return iter(())

    def invisible(self) -> frozenset[str]:
        """The known bugs that the rungs may not show in this subject: a departure may excuse the
        step by which they were found."""
        weakened = self.profile.weakened
        return frozenset(each.id for each in MUTANTS.values() if each.breaks in weakened)

    # --- what a search for consequences needs ---------------------------------------------------

    def observed(self, finding: F) -> ObservedRun:
        """The run of ``finding`` as the rules see it."""
        raise NotImplementedError

    def configuration_of(self, finding: F) -> Hashable:
        """All of ``finding`` that `servers_like` depends on."""
        return None

    def servers_like(self, finding: F, shape: ClusterShape) -> Servers[Any] | None:
        """The servers of ``finding`` in another number, with all checks; None if they do not
        start."""
        return None

    def confirmed(self, run: Run[Any]) -> RungFault[F]:
        """The violation of a run on such servers, repeated by independent means."""
        raise NotImplementedError

    # --- running a rung ------------------------------------------------------------------------

    def run(self, rung: Rung, ignored: frozenset[str], deadline: Deadline) -> RungResult[F]:
        """`search`, without the faults that fallbacks clear. These are in force from now on, and if
        there are no other faults, the search is repeated."""
        while True:
            profile, result = self.profile, self.search(rung, ignored, deadline)
            faults = tuple(filter(None, map(self.uncleared, result.faults)))
            if self.profile == profile:
                return result
            if faults:
                return replace(result, faults=faults)

    def uncleared(self, fault: RungFault[F]) -> RungFault[F] | None:
        """What is left of ``fault`` once the fallbacks that it needs are in force."""
        return None if self.clears(fault) else fault

    def clears(self, fault: RungFault[F]) -> bool:
        """Put a profile in force that tolerates ``fault`` as well, if the fallbacks give one."""
        start, faults = self._start or self.profile, (*self.tolerated, fault)
        accusations = [Accusation(it.names[0], partial(self.obeys, it.finding)) for it in faults]
        found = clearing(start, self.fallbacks, accusations)
        if found is not None and found != self.profile:
            self._start, self.profile, self.tolerated = start, found, faults
        return found is not None

    def complete(
        self, rung: Rung, known: frozenset[str], deadline: Deadline, *, stop_at_first: bool
    ) -> RungResult[F]:
        """`run` again after each new fault, without what it violates, so that it hides no other."""
        started = time.monotonic()
        last: RungResult[F] = RungResult(rung=rung)
        faults: list[RungFault[F]] = []
        try:
            with enforced(deadline):
                while True:
                    last = self.run(rung, known, deadline)
                    new = [each for each in last.faults if not known.issuperset(each.names)]
                    faults += new
                    known = known.union(*(each.names for each in new))
                    if stop_at_first or not new:
                        break
                    deadline.check()
                if not rung.steps:
                    faults = [self.shortest(each, deadline) for each in faults]
        except KeyboardInterrupt as interrupt:
            last = replace(last, incomplete=f"stopped by {deadline.interrupted(interrupt)}")
        if last.faults and deadline.ended is None:
            is_failure = last.faults[0].names[0] == TOTALITY
            why = "a server failed on a step" if is_failure else "stopped at the first finding"
            last = replace(last, incomplete=why)
        return replace(last, faults=tuple(faults), seconds=time.monotonic() - started)

    def guided(
        self,
        rung: Rung,
        servers: Servers[M],
        confirmed: Callable[[Run[M]], RungFault[F]],
        deadline: Deadline,
    ) -> RungResult[F]:
        """The guided runs of ``rung`` on ``servers``, up to a fault. ``confirmed`` repeats a run
        with a violation by independent means."""
        reserve = min(RESERVE, RESERVED_SHARE * (deadline.seconds or 0))
        seed = f"{self.seed} {rung.name}"
        search = GuidedSearch(servers, seed, partial(deadline.check, reserve), heals=True)
        faults: tuple[RungFault[F], ...] = ()
        incomplete, reach = None, search.reach
        try:
            run = search.violating_run(rung.steps)
        except KeyboardInterrupt as interrupt:
            run, incomplete = None, f"stopped by {deadline.interrupted(interrupt)}"
        if run is not None and run.violated in servers.setup.ignored:  # a failure, shown before
            incomplete = "a server failed on a step"
        elif run is not None:
            shortest = shortened(run, deadline)
            with deadline.finishing():
                fault = confirmed(shortest)
            faults = (replace(fault, is_shortened=deadline.ended is None),)
        return RungResult(
            rung=rung,
            faults=faults,
            incomplete=incomplete,
            size=reach.steps,
            reached=reach.milestones,
            reach=reach,
            unjudged=reach.undecided,
        )
