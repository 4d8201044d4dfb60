"""Rungs on the reference core, on a mutant of it, or on a core of the user's."""

from __future__ import annotations

from dataclasses import dataclass

from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import Budget
from model_check.raft.check import CheckResult, Means, Setup, check
from model_check.raft.own_core import mutant_named
from model_check.studies.ladder.climb import RungFault, RungResult, Subject
from model_check.studies.ladder.rungs import Rung
from raft_ref import disk
from spec.properties import PROPERTY_NAMES


@dataclass
class CoreSubject(Subject[CheckResult]):
    """The core that `Setup.core` and `Setup.mutant` name."""

    core: str | None = None
    mutant: str | None = None
    workers: int | None = None
    kind = "core"

    def search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline
    ) -> RungResult[CheckResult]:
        """Explore within the bounds of ``rung``."""
        if rung.bounds.disk == "async" and not self._is_made_for_disks():
            return RungResult(
                rung=rung, incomplete="skipped: this core may need a synchronous disk"
            )
        setup = Setup(
            bounds=rung.bounds,
            properties=PROPERTY_NAMES,
            rules=True,
            ignored=ignored,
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
        )

    def _is_made_for_disks(self) -> bool:
        """A correct core may keep its commit index in a restart, if it writes synchronously."""
        if self.mutant is None:
            return self.core is None
        mutant = mutant_named(self.mutant)
        changed = (each.original.__module__ for each in mutant.substitutions)
        return mutant.is_of_disk or disk.__name__ in changed
