"""Rungs on the reference core, on a mutant of it, or on a core of the user's."""

from __future__ import annotations

from dataclasses import dataclass, replace

from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import Budget
from model_check.raft.check import CheckResult, Means, Setup, check
from model_check.raft.monitored import core_steps
from model_check.raft.own_core import mutant_named
from model_check.studies.ladder.climb import RungFault, RungResult, Subject
from model_check.studies.ladder.rungs import USUAL_FEATURES, Rung
from raft_ref import disk
from spec.monitor.profiles import PAPER, VARIANT_FEATURES, Profile
from spec.monitor.run import rule_violations
from spec.properties import PROPERTY_NAMES

SHORTEST_WITHIN = 500_000
"""The states that the search for a shortest run may store."""


@dataclass
class CoreSubject(Subject[CheckResult]):
    """The core that `Setup.core` and `Setup.mutant` name."""

    core: str | None = None
    mutant: str | None = None
    workers: int | None = None
    profile: Profile = PAPER
    features: frozenset[str] = frozenset()
    """Those that the user declares. The unchanged core also has `USUAL_FEATURES`, a mutant those
    of its bounds."""
    kind = "core"

    def __post_init__(self) -> None:
        if self.mutant is not None:
            self.features |= mutant_named(self.mutant).bounds.needed_features
        elif self.is_reference:
            self.add_features(USUAL_FEATURES)

    def add_features(self, features: frozenset[str]) -> None:
        """Add these; of membership changes, only the variant that the profile is for."""
        self.features |= features
        if not self.profile.covers(self.features):
            self.features = (self.features - VARIANT_FEATURES).union(self.profile.membership or ())

    @property
    def is_reference(self) -> bool:
        """Whether it is the unchanged core, which has all features."""
        return self.core is None and self.mutant is None

    def search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline
    ) -> RungResult[CheckResult]:
        """Explore within the bounds of ``rung``."""
        if rung.bounds.disk == "async" and not self._is_made_for_disks():
            return RungResult(
                rung=rung, incomplete="skipped: this core may need a synchronous disk"
            )
        if not self.profile.covers(rung.bounds.features):
            return RungResult(rung=rung, incomplete="skipped: the profile is for another variant")
        is_on_append = rung.bounds.membership != "none" and rung.bounds.effective == "append"
        if is_on_append and "members_on_apply" in self.features and not self.is_reference:
            return RungResult(rung=rung, incomplete="skipped: this core changes members on apply")
        setup = Setup(
            bounds=rung.bounds,
            properties=PROPERTY_NAMES,
            rules=True,
            ignored=ignored,
            profile=self.profile.name,
            core=self.core,
            mutant=self.mutant,
        )
        is_plain = rung.stage == "plain"
        means = Means(engine="reference") if is_plain else Means(workers=self.workers, eager=True)
        result = check(setup, Budget(deadline=deadline), means)
        found, violation = result.exploration, result.exploration.violation
        return RungResult(
            rung=rung,
            faults=()
            if violation is None
            else (RungFault((violation.property,), found.depth, result),),
            incomplete=found.stopped_by and f"stopped by {found.stopped_by}",
            size=found.states,
            reached=found.reached,
            source=result,
        )

    def obeys(self, finding: CheckResult, profile: Profile) -> bool:
        """Everything of a core is observed."""
        run, checker = finding.counterexample, finding.setup.bounds.checker
        assert run is not None
        steps = core_steps(run.moments)
        return not any(rule_violations(run.initial, steps, replace(checker, profile=profile)))

    def shortest(self, fault: RungFault[CheckResult], deadline: Deadline) -> RungFault[CheckResult]:
        """Search the same bounds breadth-first, without reductions, for this fault alone."""
        if fault.finding.exploration.is_shortest:
            return fault
        setup = fault.finding.setup
        names = frozenset(PROPERTY_NAMES).union(each.id for each in setup.bounds.checker.rules)
        result = check(
            replace(setup, ignored=names.difference(fault.names)),
            Budget(max_states=SHORTEST_WITHIN, deadline=deadline),
            Means(workers=self.workers),
        )
        found = result.exploration
        if found.violation is None or found.violation.property not in fault.names:
            return fault
        return RungFault(fault.names, found.depth, result)

    def _is_made_for_disks(self) -> bool:
        """A correct core may keep its commit index in a restart, if it writes synchronously."""
        if self.mutant is None:
            return self.core is None
        mutant = mutant_named(self.mutant)
        changed = (each.original.__module__ for each in mutant.substitutions)
        return mutant.is_of_disk or disk.__name__ in changed
