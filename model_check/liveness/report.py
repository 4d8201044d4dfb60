"""The reports of ``raft-ref liveness``, ``conform liveness`` and ``mutants liveness``."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Literal

from model_check.explain.report import BoundsPart
from model_check.kernel.explore import Verdict
from model_check.liveness.assumptions import Assumptions, Fairness
from model_check.liveness.dead_ends import DeadEnds
from model_check.liveness.known import KnownCase
from model_check.liveness.lasso import LassoStep
from model_check.liveness.marks import FailureKind
from model_check.liveness.mutants import LivenessBugRun, LivenessBugVerdict
from model_check.liveness.search import LivenessVerdict
from model_check.liveness.step_bugs import StepBugRun
from model_check.liveness.table import LivenessCell, LivenessTable
from model_check.liveness.timing import StimulusKind
from model_check.liveness.wording import assumption_rows
from model_check.output.report import Count, Duration, Positive, Report, ReportPart, part_from
from model_check.raft.setup import NetworkName
from model_check.stepped.describe import describe_action
from raft_ref.types import RoleName, role_name


class LassoStepPart(ReportPart, frozen=True, kw_only=True):
    """A step between two quiet states."""

    kind: StimulusKind
    server: Positive | None
    target: Positive | None
    """The server that is to take over, or the number of a change of the members."""
    actions: Sequence[str]
    """Its events, deliveries and losses, in words."""
    roles: Sequence[RoleName]
    terms: Sequence[Count]
    committing: Positive | None
    """The leader that would commit a request afterwards; null also before the links change."""


class LivenessFailurePart(ReportPart, frozen=True, kw_only=True):
    """A fair run without a leader that stays and commits: the stem, then the cycle for ever."""

    kind: FailureKind
    fairness: Fairness
    is_permanent: bool
    """Whether it is known that no order of timeouts leads from the cycle to a stable leader."""
    stem: Sequence[LassoStepPart]
    cycle: Sequence[LassoStepPart]
    terms: Sequence[Sequence[Count]]
    """The terms of the servers after each lap of the replay."""


class LivenessCellPart(ReportPart, frozen=True, kw_only=True):
    """One kind of server under one set of assumptions."""

    column: str
    """The features of the core, or the name of the implementation."""
    verdict: LivenessVerdict
    assumptions: Assumptions
    assumptions_in_words: Mapping[str, str]
    has_term_quotient: bool
    """Whether terms are unbounded; otherwise `terms_before` and `terms_after` apply."""
    stopped_by: str | None
    """The reason why there may be further kinds of failure."""
    states: Count
    transitions: Count
    changes: Count
    """The most changes of the members that a run has committed."""
    seconds: Duration
    reproduce: str
    failures: Sequence[LivenessFailurePart]


class LivenessReport(Report, frozen=True, kw_only=True):
    """Liveness in one topology or in many."""

    command: Literal["liveness", "conform liveness"]
    verdict: LivenessVerdict
    subject: str
    topologies: str
    """How the topologies were chosen; empty if they were given."""
    cells: Sequence[LivenessCellPart]


class KnownCasePart(ReportPart, frozen=True, kw_only=True):
    """A question with a known answer."""

    id: str
    expected: Sequence[FailureKind]
    as_known: bool
    found: LivenessCellPart


class KnownCasesReport(Report, frozen=True, kw_only=True):
    """The known failures and their cures."""

    command: Literal["liveness known"] = "liveness known"
    stopped_by: str | None
    cases: Sequence[KnownCasePart]


class LivenessBugPart(ReportPart, frozen=True, kw_only=True):
    """A mutant that keeps safety, beside the unchanged core."""

    id: str
    title: str
    seen_in: Sequence[str]
    verdict: LivenessBugVerdict
    broken: Sequence[str]
    """The rules that its counterexample breaks."""
    found: LivenessCellPart
    of_core: LivenessCellPart


class StepBugPart(ReportPart, frozen=True, kw_only=True):
    """A mutant that a single step shows, and the rule or property that this step breaks."""

    id: str
    verdict: LivenessBugVerdict
    broken: str | None


class LivenessBugsReport(Report, frozen=True, kw_only=True):
    """The bugs that cost liveness."""

    command: Literal["mutants liveness"] = "mutants liveness"
    stopped_by: str | None
    mutants: Sequence[LivenessBugPart]
    by_step: Sequence[StepBugPart]


class DeadEndsReport(Report, frozen=True, kw_only=True):
    """Whether a commit is always still possible."""

    command: Literal["liveness dead-ends"] = "liveness dead-ends"
    verdict: Verdict
    stopped_by: str | None
    mutant: str | None
    bounds: BoundsPart
    network: NetworkName
    max_edges: Positive
    states: Count
    edges: Count
    judged: Count
    """States whose terms and logs are all below the bounds."""
    dead_ends: Count
    seconds: Duration
    actions: Sequence[str] | None
    """A shortest run to a dead end, in words."""


def liveness_report(command: str, table: LivenessTable) -> LivenessReport:
    """The report of a table."""
    return part_from(LivenessReport, table, command=command, cells=[*map(_cell_part, table.cells)])


def known_report(
    found: Iterable[tuple[KnownCase, LivenessCell]], stopped_by: str | None
) -> KnownCasesReport:
    """The report of known cases."""
    cases = [
        part_from(KnownCasePart, case, as_known=case.is_reproduced_by(cell), found=_cell_part(cell))
        for case, cell in found
    ]
    return KnownCasesReport(stopped_by=stopped_by, cases=cases)


def step_bug_part(run: StepBugRun) -> StepBugPart:
    """A mutant that a single step shows, as a part of a report."""
    return part_from(StepBugPart, run, id=run.bug.id)


def bug_part(run: LivenessBugRun) -> LivenessBugPart:
    """A mutant as a part of a report."""
    cells = {"found": _cell_part(run.cell), "of_core": _cell_part(run.of_core)}
    return part_from(
        LivenessBugPart, run.bug.mutant, verdict=run.verdict, broken=run.broken, **cells
    )


def dead_ends_report(found: DeadEnds) -> DeadEndsReport:
    """The report of a search for dead ends."""
    return part_from(
        DeadEndsReport,
        found,
        mutant=found.setup.mutant,
        bounds=found.setup.described_bounds(),
        network=found.setup.network,
        actions=found.run and [describe_action(each.action) for each in found.run.moments],
    )


def _cell_part(cell: LivenessCell) -> LivenessCellPart:
    failures = [
        part_from(
            LivenessFailurePart,
            each,
            stem=[*map(_step_part, each.lasso.stem)],
            cycle=[*map(_step_part, each.lasso.cycle)],
            terms=each.lasso.terms,
        )
        for each in cell.result.failures
    ]
    return part_from(
        LivenessCellPart,
        cell.result,
        column=cell.column,
        assumptions_in_words=dict(assumption_rows(cell.result)),
        reproduce=cell.command,
        failures=failures,
    )


def _step_part(step: LassoStep) -> LassoStepPart:
    return part_from(
        LassoStepPart,
        step.stimulus,
        actions=[describe_action(each.action) for each in step.moments],
        roles=[role_name(each.role) for each in step.states],
        terms=[each.current_term for each in step.states],
        committing=step.committing,
    )
