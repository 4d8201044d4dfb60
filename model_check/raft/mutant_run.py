"""Tests the model checker: searches a Raft with a planted bug, a *mutant*, and expects a violation.

``raft-ref mutants`` calls `run_mutant` for each entry of the catalogue (`mutants`). A mutant is
*killed* if the search finds a violated property. A *control* is a harmless change, for which it
must find none of Figure 3.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Literal

from model_check.kernel.explore import UNLIMITED, Budget, Figures, ignore
from model_check.kernel.means import Means
from model_check.raft.check import CheckResult, Setup, check
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.mutant import PRIMARY, Mutant
from spec.monitor.run import RuleViolation, rule_violations
from spec.properties import PROPERTY_NAMES

type MutantVerdict = Literal["killed", "survived", "equivalent", "control", "inconclusive"]
"""`killed`: it violates a property. `survived`: it violates none within the bounds. `equivalent`
and `control`: as expected, it violates none of Figure 3. `inconclusive`: a limit ended the search.
"""

WORKERS_OF_BEAM = 2
AUXILIARY = tuple(name for name in PROPERTY_NAMES if name not in PRIMARY)


@dataclass(frozen=True, slots=True)
class MutantRun:
    """The result of exploring a mutant."""

    mutant: Mutant
    verdict: MutantVerdict
    result: CheckResult
    """The exploration that decided the verdict."""
    tripped: tuple[str, ...]
    """The auxiliary properties that it violates, if it violates none of Figure 3."""
    seconds: float
    """Time for all explorations."""

    @property
    def killed_by(self) -> str | None:
        """The property that it violates; an auxiliary one only if it violates none of Figure 3."""
        violation = self.result.exploration.violation
        return None if violation is None else violation.property

    @property
    def first_breach(self) -> RuleViolation | None:
        """The first rule that its counterexample breaks: the cause of the violation."""
        run = self.result.counterexample
        if run is None:
            return None
        return next(
            rule_violations(run.initial, core_steps(run.moments), self.mutant.bounds.checker), None
        )


def run_mutant(
    mutant: Mutant,
    budget: Budget = UNLIMITED,
    on_progress: Callable[[Figures], None] = ignore,
    *,
    without: str | None = None,
) -> MutantRun:
    """Explore ``mutant`` within its bounds, and find which property it violates.

    A bug is checked against Figure 3 and LinearizableReads, or against all properties if it is
    expected to violate only auxiliary ones. So are controls and equivalent mutants: each auxiliary
    property that they violate is noted and left out, until the others hold.

    ``without`` names a property to leave out of the specification; all others are then checked.
    """
    started = time.monotonic()
    needed = mutant.violable if without is None else PROPERTY_NAMES
    names = [name for name in needed if name != without]
    tripped: list[str] = []
    first: CheckResult | None = None
    means = means_of(mutant)
    if without in mutant.expected:  # it may well survive, which takes a complete search
        means = replace(means, eager=True)
    while True:
        setup = Setup(bounds=mutant.bounds, properties=tuple(names), mutant=mutant.id)
        result = check(setup, budget, means, on_progress)
        violation = result.exploration.violation
        if without is not None or violation is None or violation.property not in AUXILIARY:
            break
        # Explore again without it: the mutant may also violate a property of Figure 3.
        first = first or result
        means = replace(means, eager=True)
        tripped.append(violation.property)
        names.remove(violation.property)
    # If nothing worse was found, the verdict rests on the first auxiliary violation.
    decided = first if first is not None and result.exploration.verdict == "holds" else result
    verdict = _verdict(mutant, decided)
    return MutantRun(mutant, verdict, decided, tuple(tripped), time.monotonic() - started)


def means_of(mutant: Mutant) -> Means:
    """How to explore ``mutant``. A beam depends on the number of workers, so that is fixed."""
    workers = None if mutant.beam is None else WORKERS_OF_BEAM
    return Means(eager=mutant.eager, beam=mutant.beam, workers=workers)


def _verdict(mutant: Mutant, decided: CheckResult) -> MutantVerdict:
    found = decided.exploration
    if found.verdict == "inconclusive":
        return "inconclusive"
    is_harmless = found.violation is None or found.violation.property in AUXILIARY
    if mutant.kind != "bug" and is_harmless:
        return mutant.kind
    return "survived" if found.violation is None else "killed"
