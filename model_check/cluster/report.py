"""The reports of ``raft-ref cluster torture`` and ``raft-ref cluster simulate``."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, fields
from typing import Annotated, Literal

from msgspec import Meta

from model_check.cluster.checks import ClusterJudgement, ClusterVerdict, overall
from model_check.cluster.simulated import Series, Total
from model_check.output.report import Count, Duration, Report, ReportPart
from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.simulation import SimulationScale
from raft_ref.cluster.simulation.outcome import Metrics
from raft_ref.cluster.torture.fault_counts import FaultCounts
from raft_ref.cluster.torture.run import TortureOutcome, TortureScale


class OperationsPart(ReportPart, frozen=True, kw_only=True):
    """How many operations of clients ended with each outcome."""

    ok: Count
    failed: Count
    unknown: Count


def operations_part(operations: Sequence[RecordedOperation]) -> OperationsPart:
    """How many operations ended with each outcome."""
    found = Counter(each.certainty for each in operations)
    return OperationsPart(ok=found["ok"], failed=found["failed"], unknown=found["unknown"])


# --- raft-ref cluster torture --------------------------------------------------------------------

DUE_FAULTS = (
    *("kills", "restarts", "pauses", "partitions", "one_way_partitions", "storms", "resets"),
    *("lost", "repeated", "reordered", "delayed"),
    *("power_cuts", "stops", "partial_partitions", "replacements", "transfers"),
    *("snapshots", "installs"),
)
"""Faults that a run of any length should have had."""


class TortureReport(Report, frozen=True, kw_only=True):
    """A live cluster under faults."""

    command: Literal["cluster torture"] = "cluster torture"
    verdict: ClusterVerdict
    scale: TortureScale
    faults: FaultCounts
    leaders: Count
    """The number of terms that had a leader."""
    operations: OperationsPart
    never_happened: Sequence[str]
    """Faults that did not occur, so that the run says nothing about them."""
    judgements: Sequence[ClusterJudgement]
    directory: str | None
    """The directory with settings, logs and traces, if they were kept."""


def never_happened(outcome: TortureOutcome, scale: TortureScale) -> list[str]:
    """The faults that did not occur in a run, so that it says nothing about them."""
    tally = asdict(outcome.fault_counts)
    due = DUE_FAULTS if scale.servers > 1 else ("kills", "restarts", "pauses")
    missing = [name.replace("_", " ") for name in due if tally[name] == 0]
    if scale.servers > 1 and len(outcome.terms) < 2:
        missing.append("change of leader")
    return missing


def torture_report(
    scale: TortureScale,
    outcome: TortureOutcome,
    judged: Sequence[ClusterJudgement],
    directory: str | None,
) -> TortureReport:
    """The report of a run under faults."""
    return TortureReport(
        verdict=overall(judged),
        scale=scale,
        faults=outcome.fault_counts,
        leaders=len(outcome.terms),
        operations=operations_part(outcome.operations),
        never_happened=never_happened(outcome, scale),
        judgements=judged,
        directory=directory,
    )


# --- raft-ref cluster simulate -------------------------------------------------------------------

DUE_EVENTS = ("crashes", "partitions", "pauses", "lost", "repeated", "unknown")
"""Events that many simulated runs should have had."""


class WrongRunPart(ReportPart, frozen=True, kw_only=True):
    """A run in which something was violated, or could not be decided."""

    seed: Count
    judgements: Annotated[Sequence[ClusterJudgement], Meta(min_length=1)]


class SimulationReport(Report, frozen=True, kw_only=True):
    """Many simulated runs."""

    command: Literal["cluster simulate"] = "cluster simulate"
    verdict: ClusterVerdict
    scale: SimulationScale
    first_seed: Count
    runs: Count
    """The number of runs done: all, or up to the first with a violation."""
    interrupted: bool
    traces_judged: Count
    """The number of runs whose traces were judged."""
    seconds: Duration
    happened: Metrics
    operations: OperationsPart
    never_happened: Sequence[str]
    """Events that did not occur, so that the runs say nothing about them."""
    wrong: Sequence[WrongRunPart]
    directory: str | None
    """The directory with history and traces, if they were kept."""


def never_simulated(series: Series, total: Total) -> list[str]:
    """The events that did not occur in any run, so that the runs say nothing about them."""
    due: tuple[str, ...] = DUE_EVENTS if series.scale.servers > 1 else ("crashes", "pauses")
    due += ("power_cuts", "stops")
    due += ("snapshots",) if series.scale.snapshots else ()
    due += ("changes", "transfers") if series.scale.operator else ()
    if series.scale.snapshots and series.scale.operator:
        due += ("installs", "changes_during_snapshots")
    return [name for name in due if total.counts[name] == 0]


def simulation_report(
    series: Series, total: Total, seconds: float, directory: str | None
) -> SimulationReport:
    """The report of simulated runs."""
    counts = total.counts
    return SimulationReport(
        verdict=total.answer,
        scale=series.scale,
        first_seed=series.seed,
        runs=total.runs,
        interrupted=total.is_interrupted,
        traces_judged=counts["traces"],
        seconds=round(seconds, 3),
        happened=Metrics(**{each.name: counts[each.name] for each in fields(Metrics)}),
        operations=OperationsPart(
            **{name: counts[name] for name in OperationsPart.__struct_fields__}
        ),
        never_happened=never_simulated(series, total),
        wrong=[WrongRunPart(seed=each.seed, judgements=each.wrong) for each in total.wrong],
        directory=directory,
    )
