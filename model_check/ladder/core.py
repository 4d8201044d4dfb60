"""Rungs on the reference core, on a mutant of it, or on a core of the user's."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Self, cast

from model_check.drive.consequences.guides import ClusterShape
from model_check.drive.core import CoreServers, Swarm, bounds_with, events_with
from model_check.drive.run import Run
from model_check.kernel.contracts import ContractError
from model_check.kernel.counterexample import replay
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import Budget, Exploration
from model_check.kernel.means import Means
from model_check.kernel.monitor import TOTALITY
from model_check.ladder.features import ALL_FEATURES, features_in
from model_check.ladder.guided import GuidedRung
from model_check.ladder.rungs import Rung
from model_check.ladder.subject import ObservedRun, RungFault, RungResult, Subject
from model_check.ladder.watchdog import watchdog
from model_check.raft.bounds import ASYNC_DISK, Bounds
from model_check.raft.check import CheckResult, Setup, check
from model_check.raft.fallbacks import is_cleared
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.own_core import CALLED, mutant_named, never_called
from model_check.raft.system import AnyDiskAction
from raft_ref import Message, disk
from raft_ref.features import MEMBERSHIP, WAYS_TO_SEND, supported
from spec.extensions.disk.evidence import disk_of
from spec.milestones import RaftMilestone, reachable_milestones
from spec.monitor.profiles import ON_APPLY, PAPER, PROFILES, VARIANT_FEATURES, Profile
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID

SHORTEST_WITHIN = 500_000
"""The states that the search for a shortest run may store."""


@dataclass
class CoreSubject(Subject[CheckResult]):
    """The core that `Setup.core` and `Setup.mutant` name."""

    core: str | None = None
    mutant: str | None = None
    profile: Profile = PAPER
    declared: frozenset[str] = frozenset()
    """The features that the user names. Most guided runs have them."""
    excluded: frozenset[str] = frozenset()
    seed: int = 0
    kind = "core"

    def __post_init__(self) -> None:
        self._was_called = False
        """Whether a step has called the function that the user has replaced."""
        self.features = self._features()

    @property
    def is_reference(self) -> bool:
        """Whether it is the unchanged core."""
        return self.core is None and self.mutant is None

    @property
    def _own(self) -> frozenset[str]:
        """The features that it is written for, as opposed to those that it merely has."""
        if self.mutant is None:
            return self.declared
        return self.declared | features_in(mutant_named(self.mutant).bounds)

    def _features(self) -> frozenset[str]:
        """With one function replaced, the core still has all its features. But a correct function
        may rely on a synchronous disk, as by keeping the commit index in a restart."""
        on = self._own | WAYS_TO_SEND
        if self.is_reference:
            on = ALL_FEATURES
        elif self.mutant is not None:
            changed = (each.original.__module__ for each in mutant_named(self.mutant).substitutions)
            on |= {ASYNC_DISK} if disk.__name__ in changed else set()
            on |= set() if self.mutant in ALL_MUTANTS else ALL_FEATURES - {ASYNC_DISK}
        if self._variant is not None:
            on -= VARIANT_FEATURES - self._variant
        return supported(on - self.excluded)

    @property
    def _variant(self) -> frozenset[str] | None:
        """The variant of membership to which the profile limits it, if there is one."""
        profile = self.profile
        if profile.membership is None or all(map(profile.covers, (MEMBERSHIP, VARIANT_FEATURES))):
            return None
        variants = profile.membership, *profile.other_variants
        alone = (replace(profile, membership=each, other_variants=()) for each in variants)
        return next((each.membership for each in alone if each.covers(self._own)), None)

    @property
    def _swarm(self) -> Swarm:
        required = set() if self.is_reference else self._own & {ON_APPLY, ASYNC_DISK}
        required |= (self._variant or set()) & {ON_APPLY}
        stressed = self._own - WAYS_TO_SEND
        features = self.features
        return Swarm(features=features, stressed=stressed, required=features & required)

    @property
    def milestones(self) -> Sequence[RaftMilestone]:
        """Those of its features."""
        return reachable_milestones(self.features, has_disk=ASYNC_DISK in self.features)

    @property
    def events(self) -> frozenset[type]:
        """Those of its features."""
        return events_with(self.features)

    @property
    def promised(self) -> frozenset[str]:
        """All its features."""
        return self.features

    def shortfalls(self) -> Iterator[str]:
        """That the user's function was never called."""
        if self.mutant is not None and self.mutant not in ALL_MUTANTS and not self._was_called:
            yield never_called(self.mutant)

    def learn_from(self, other: Self) -> None:
        """Also whether the user's function was called."""
        super().learn_from(other)
        self._was_called |= other._was_called
        self.features = self._features()

    def run(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool = False
    ) -> RungResult[CheckResult]:
        """A fallback may tolerate a guided run only once shortening has turned features off."""
        result = super().run(rung, ignored, deadline, goes_on=goes_on)
        for fault in result.faults if rung.steps else ():
            features = fault.finding.setup.bounds.features
            if not fault.is_shortened and any(
                each.weakened.issuperset(fault.names)
                and {*each.departures} <= {*self.fallbacks}
                and not each.covers(features)
                and is_cleared(fault.finding, replace(each, membership=None))
                for each in PROFILES.values()
            ):
                why = f"no time to find out whether a departure from {fault.names[0]} is harmless"
                others = tuple(each for each in result.faults if each is not fault)
                result = replace(result, faults=others, incomplete=why)
        return result

    @watchdog()
    def search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool = False
    ) -> RungResult[CheckResult]:
        """Take the guided runs of ``rung``, or explore within its bounds."""
        self.features = self._features()  # the profile may have changed
        setup = self._setup_for(rung.bounds, ignored)
        CALLED.discard(self.mutant or "")
        try:
            if rung.steps:
                servers = CoreServers(setup, self._swarm)
                return GuidedRung(self, rung, servers, _confirmed, deadline).result(goes_on=goes_on)
            return self._explore(rung, setup, deadline)
        finally:
            self._was_called |= self.mutant in CALLED

    def _setup_for(self, bounds: Bounds, ignored: frozenset[str]) -> Setup:
        return Setup(
            bounds=bounds,
            properties=PROPERTY_NAMES,
            rules=True,
            ignored=ignored,
            profile=self.profile.name,
            core=self.core,
            mutant=self.mutant,
            has_fallbacks=True,
        )

    def _explore(self, rung: Rung, setup: Setup, deadline: Deadline) -> RungResult[CheckResult]:
        if not self.profile.covers(rung.bounds.features):
            return RungResult.skipped(rung, "the profile is for another variant")
        is_on_append = rung.bounds.membership != "none" and rung.bounds.effective == "append"
        if is_on_append and ON_APPLY in self._swarm.required:
            return RungResult.skipped(rung, "this core changes members on apply")
        is_plain = rung.stage == "plain"
        means = Means(engine="reference") if is_plain else Means(workers=1, eager=True)
        result = check(setup, Budget(deadline=deadline), means)
        found, violation = result.exploration, result.exploration.violation
        return RungResult(
            rung=rung,
            faults=()
            if violation is None
            else (RungFault((violation.property,), found.depth, result, deadline.ended is None),),
            incomplete=found.stopped_by and f"stopped by {found.stopped_by}",
            size=found.states,
            reached=found.reached,
            source=result,
        )

    def obeys(self, finding: CheckResult, profile: Profile) -> bool:
        """Everything of a core is observed."""
        return profile.covers(self._own) and is_cleared(finding, profile)

    def observed(self, finding: CheckResult) -> ObservedRun:
        """With the features of the finding."""
        run, checker = finding.counterexample, finding.setup.bounds.checker
        assert run is not None
        return ObservedRun(run, [*core_steps(run.moments)], replace(checker, profile=self.profile))

    def servers_like(self, finding: CheckResult, shape: ClusterShape) -> CoreServers:
        """With the features and the age of the finding, and its sizes of messages and windows."""
        own, features = finding.setup.bounds, features_in(finding.setup.bounds)
        sizes = Bounds(max_entries=own.max_entries, window=own.window, max_size=own.max_size)
        bounds = bounds_with(sizes, features)
        has_spares = shape.voters < shape.servers and not features.isdisjoint(MEMBERSHIP)
        bounds = replace(bounds, servers=shape.servers, voters=shape.voters if has_spares else None)
        swarm = Swarm(features=features, required=features)
        return CoreServers(
            replace(self._setup_for(bounds, frozenset()), age=finding.setup.age), swarm
        )

    def confirmed(self, run: Run[Message]) -> RungFault[CheckResult]:
        """By the kernel."""
        return _confirmed(run)

    def shortest(self, fault: RungFault[CheckResult], deadline: Deadline) -> RungFault[CheckResult]:
        """Search the same bounds breadth-first, without reductions, for this fault alone."""
        if fault.finding.exploration.is_shortest:
            return fault
        setup = fault.finding.setup
        names = frozenset(PROPERTY_NAMES).union(each.id for each in setup.bounds.checker.rules)
        result = check(
            replace(setup, ignored=names.difference(fault.names)),
            Budget(max_states=SHORTEST_WITHIN, deadline=deadline),
            Means(workers=1),
        )
        found = result.exploration
        if found.violation is None or found.violation.property not in fault.names:
            return fault
        return RungFault(fault.names, found.depth, result)


def _confirmed(run: Run[Message]) -> RungFault[CheckResult]:
    """``run`` as the kernel replays it, within the smallest bounds that hold it."""
    name, setup = run.violated or "", run.servers.setup
    actions = cast("list[AnyDiskAction]", [each.action for each in run.moves])
    others = frozenset({*PROPERTY_NAMES, *RULES_BY_ID} - {name})
    needed = (replace(setup, ignored=ignored) for ignored in (setup.ignored - {TOTALITY}, others))
    for setup in needed:  # in a shortened run, something else may be violated first
        replayed = replay(setup.system(), actions)
        if run.stall and replayed.violation is None and replayed.not_enabled is None:
            replayed = replace(replayed, violation=run.stall)
        if replayed.violation is not None and replayed.violation.property == name:
            break
    else:
        raise ContractError(
            f"a run violated {name}, but not when it was taken again: the core must be a pure "
            "function, without global variables, clocks or randomness"
        )
    states = [each.outcome.state for each in replayed.moments if each.outcome is not None]
    bounds = replace(
        setup.bounds,
        max_term=max(0, *(each.current_term for each in states)),
        max_log=max(0, *(each.log.last_index for each in states)),
        max_rounds=max(1, *(run.servers.reads(each).round for each in states)),
        max_writes=max(1, *(len(own.writes) if (own := disk_of(it)) else 0 for it in states)),
    )
    found = Exploration(
        verdict="violated",
        violation=replayed.violation,
        actions=[each.action for each in replayed.moments],
        depth=len(replayed.moments),
        is_shortest=False,
        notes=["a guided random run found this"],
    )
    result = CheckResult(replace(setup, bounds=bounds), "reference", found, replayed)
    return RungFault((name,), found.depth, result)
