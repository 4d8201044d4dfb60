"""The JSON reports of ``raft-ref mutants`` and ``raft-ref mutants list``.

The checker *kills* a mutant by catching its bug. *Auxiliary* properties are invariants beyond the
safety properties of the paper's Figure 3.
"""

from collections.abc import Iterable, Sequence
from typing import Annotated, Literal

from msgspec import Meta

from model_check.explain.report import BoundsPart, BreachPart, breach_part
from model_check.output.report import Count, Duration, Report, ReportPart, part_from
from model_check.raft.mutant_run import MutantRun, MutantVerdict
from model_check.raft.mutants import Mutant
from model_check.raft.mutants.mutant import MutantKind


class MutantPart(ReportPart, frozen=True, kw_only=True):
    """A change of the core: a bug, or a change that loses no safety."""

    id: str
    kind: MutantKind
    """Whether the change is a bug. `equivalent`: still Raft. `control`: loses no safety, as the
    explanation argues."""
    title: str
    """How the changed core behaves."""
    explanation: str
    rule: str
    """The rule of Figure 2 that is broken, or the section of the paper."""
    seen_in: Sequence[str]
    """Implementations that had the bug, each with a source."""
    bounds: BoundsPart
    """The bounds of the exploration."""
    expected: Sequence[str]
    """The properties that should be violated: for a bug, at least one of them; for a harmless
    mutant, these are auxiliary properties."""


class MutantRunPart(MutantPart, frozen=True, kw_only=True):
    """A mutant that was explored."""

    verdict: MutantVerdict
    """`killed`: a property was violated. `survived`: none was. `equivalent`, `control`: no property
    of Figure 3 was. `inconclusive`: a budget ran out."""
    property: str | None
    """The violated property."""
    tripped: Sequence[str]
    """Auxiliary properties that are violated while none of Figure 3 is."""
    length: Count | None
    """The number of actions of the run to the violation."""
    shortest: bool
    """Whether no run within the bounds is shorter."""
    states: Count
    seconds: Duration
    stopped_by: str | None
    breach: BreachPart | None


class MutantsReport(Report, frozen=True, kw_only=True):
    """Mutants that were explored."""

    command: Literal["mutants"] = "mutants"
    without: str | None
    """The property that was left out of the specification."""
    stopped_by: str | None
    """The reason why the command stopped before all mutants were explored."""
    mutants: Sequence[MutantRunPart]


class MutantListReport(Report, frozen=True, kw_only=True):
    """The bug catalogue."""

    command: Literal["mutants list"] = "mutants list"
    mutants: Annotated[Sequence[MutantPart], Meta(min_length=1)]


def mutants_report(
    runs: Iterable[MutantRun], without: str | None, stopped_by: str | None
) -> MutantsReport:
    """Return the report of explored mutants. ``without`` names a property that was left out."""
    return MutantsReport(
        without=without, stopped_by=stopped_by, mutants=[_run_part(run) for run in runs]
    )


def mutant_list_report(mutants: Iterable[Mutant]) -> MutantListReport:
    """Return the report that describes ``mutants``, without running them."""
    return MutantListReport(mutants=[part_from(MutantPart, mutant) for mutant in mutants])


def _run_part(run: MutantRun) -> MutantRunPart:
    found = run.result.exploration
    return part_from(
        MutantRunPart,
        run.mutant,
        verdict=run.verdict,
        property=run.killed_by,
        tripped=run.tripped,
        length=None if found.violation is None else found.depth,
        shortest=found.violation is not None and found.is_shortest,
        states=found.states,
        seconds=round(run.seconds, 3),
        stopped_by=found.stopped_by,
        breach=breach_part(run.first_breach),
    )
