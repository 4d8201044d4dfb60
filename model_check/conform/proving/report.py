"""The JSON report of ``raft-ref prove`` on a user's Raft."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal

from msgspec import UNSET, UnsetType

from model_check.conform.proving.answer import GENERAL_ASSUMPTIONS
from model_check.conform.proving.outcome import ProofOutcome, ProofVerdict
from model_check.conform.report.failure import failure_report
from model_check.findings.controls import ControlResult
from model_check.output.report import Count, Duration, Positive, Report, ReportPart, part_from
from model_check.proof.adapter.result import CodeLine, SizeProof
from model_check.stepped.protocol.schedule import SchedulePart, schedule_part
from model_check.stepped.setup import schedule_of
from spec.properties import FIGURE_3


class CodeLinePart(ReportPart, frozen=True, kw_only=True):
    """A line of the user's code."""

    file: str
    number: Count
    function: str


class RefusalPart(ReportPart, frozen=True, kw_only=True):
    """Code or a value that the proof cannot follow."""

    what: str
    remedy: str
    line: CodeLinePart | None


class ExampleStepPart(ReportPart, frozen=True, kw_only=True):
    """A step on which a goal fails. Its state may be one that no run reaches."""

    server: int
    event: str
    """The adapter's method."""
    state: Mapping[str, Any]
    """The server before the step, as the adapter reports it, but with `log_length` for `log`."""
    fields: Mapping[str, str]
    """The same in the user's own fields."""
    source: int | None
    kind: str | None
    """The kind of the message that is delivered."""
    message: Mapping[str, Any]


class FailedGoalPart(ReportPart, frozen=True, kw_only=True):
    """A rule that is not proved, or an exception that is not excluded."""

    rule: str | None
    error: str | None
    example: ExampleStepPart | None
    """Null if the solver has given up."""
    path: Sequence[CodeLinePart]
    """The statements that the step runs, in order."""
    traceback: Sequence[CodeLinePart]
    """The calls that lead to an exception, the outermost first."""


class SizeProofPart(ReportPart, frozen=True, kw_only=True):
    """The proof for one number of servers."""

    servers: Positive
    holds: bool
    """Whether all goals hold. That says nothing of the uncovered features."""
    failed: Sequence[FailedGoalPart]
    refusals: Sequence[RefusalPart]
    suspects: Sequence[CodeLinePart]
    """The lines that are most particular to the failing paths, the likeliest first."""
    rules: Sequence[str]
    """The rules that were goals."""
    invariants: Sequence[str]
    """The inferred invariants, in the user's fields."""
    paths: Count
    goals: Count
    replayed: Count
    """The paths of which an example has given the same result in plain Python."""
    real_steps: Count = 0
    """The steps of plain runs that were found to lie inside the proof."""
    highest_term: Count = 0
    longest_log: Count = 0
    processor_seconds: Duration


class SizeControlsPart(ReportPart, frozen=True, kw_only=True):
    """What the real runs of one size have shown. A size is proved only without `shortfalls`."""

    servers: Positive
    reached: Sequence[str]
    """The milestones that a proof needs, as far as they were reached."""
    results: Sequence[ControlResult]
    shortfalls: Sequence[str]
    """Each says what is missing, and what to do."""


class WorkerFailurePart(ReportPart, frozen=True, kw_only=True):
    """A size for which the prover's process has ended without a result."""

    servers: Positive
    reason: str
    stack: Sequence[CodeLinePart]
    """The running calls of the user's code, the outermost first."""


class ProveAdapterReport(Report, frozen=True, kw_only=True):
    """`proved` only if all goals hold for all `sizes`, and the user has allowed each `uncovered`
    feature. `violated` only with a `schedule`."""

    command: Literal["prove adapter"] = "prove adapter"
    verdict: ProofVerdict
    name: str
    """The name that the adapter gives its Raft."""
    options: Mapping[str, str]
    sizes: Sequence[Positive]
    """The numbers of servers that were to be proved."""
    properties: Sequence[str]
    assumptions: Sequence[str]
    uncovered: Sequence[str]
    """The adapter's features that the proof leaves out, whether allowed or not."""
    unshown: Sequence[str] = ()
    """What the adapter does not show, so that nothing is claimed about it."""
    inputs: Sequence[str] = ()
    """The settings, environment variables and files for whose present values the proof holds."""
    controls: Sequence[SizeControlsPart] = ()
    proofs: Sequence[SizeProofPart]
    """One for each size whose proof has ended."""
    failures: Sequence[WorkerFailurePart]
    stopped_by: str | None
    schedule: SchedulePart | UnsetType = UNSET
    """A run of a real cluster to a bug, for `conform replay`."""


def proof_report(outcome: ProofOutcome) -> Report:
    """Return the report on ``outcome``, or on the failure of its adapter."""
    if outcome.failed_start:
        return failure_report("prove adapter", outcome.failed_start)
    search = outcome.search
    schedule: SchedulePart | UnsetType = UNSET
    if search and search.causes:
        schedule = schedule_part(schedule_of(search.work.setup, search.causes[0].worst.run))
    return ProveAdapterReport(
        verdict=outcome.verdict,
        name=outcome.name,
        options=outcome.adapter.all_options,
        sizes=outcome.sizes,
        properties=FIGURE_3,
        assumptions=[*GENERAL_ASSUMPTIONS, *outcome.assumptions],
        uncovered=outcome.uncovered,
        unshown=outcome.unshown,
        inputs=outcome.inputs,
        controls=[part_from(SizeControlsPart, each) for each in outcome.controls],
        proofs=[*map(_size_part, outcome.proofs)],
        failures=[
            WorkerFailurePart(servers=servers, reason=failure.reason, stack=_lines(failure.stack))
            for servers, failure in outcome.failures.items()
        ],
        stopped_by=outcome.stopped_by,
        schedule=schedule,
    )


def _size_part(proof: SizeProof) -> SizeProofPart:
    return part_from(
        SizeProofPart,
        proof,
        failed=[
            part_from(
                FailedGoalPart, goal, path=_lines(goal.path), traceback=_lines(goal.traceback)
            )
            for goal in proof.failed
        ],
        refusals=[
            part_from(RefusalPart, refusal, line=refusal.line and refusal.line._asdict())
            for refusal in proof.refusals
        ],
        suspects=_lines(proof.suspects),
        processor_seconds=round(proof.processor_seconds, 3),
    )


def _lines(lines: Sequence[CodeLine]) -> list[CodeLinePart]:
    return [CodeLinePart(**line._asdict()) for line in lines]
