"""Runs of a cluster as text: ``raft-ref cluster``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict

from model_check.cluster.checks import ClusterJudgement, overall
from model_check.cluster.report import never_happened, never_simulated, operations_part
from model_check.cluster.simulated import CheckedRun, Series, Total
from model_check.output.rows import as_rows
from raft_ref.cluster.simulation import SETTLE_TIME
from raft_ref.cluster.torture.fault_counts import FaultCounts
from raft_ref.cluster.torture.power import can_record
from raft_ref.cluster.torture.run import TortureOutcome, TortureScale


def simulation_lines(series: Series, total: Total, seconds: float) -> Iterator[str]:
    """The verdict on a series of simulated runs, and what happened in them."""
    for each in total.wrong:
        yield from _wrong_lines(each)
    if total.is_interrupted:
        yield f"inconclusive: stopped by an interrupt after {total.runs:,} of {series.runs:,} runs"
    if total.adequacy.untested:
        yield f"inconclusive: {total.adequacy.reason}"
    if total.answer == "holds":
        last = series.seed + total.runs - 1
        if total.runs == 1:
            yield f"holds: 1 run, of the seed {last}"
        else:
            yield f"holds: {total.runs:,} runs, of the seeds from {series.seed} to {last}"
    scale, counts = series.scale, {name: f"{count:,}" for name, count in total.counts.items()}
    yield from as_rows(
        [
            (
                "each run",
                f"{scale.servers} servers, {scale.clients} clients, {scale.session_clients} in a "
                "session, "
                f"{scale.seconds:g} s of simulated time, and {SETTLE_TIME:g} s in peace",
            ),
            ("servers", _listed(counts, "crashes", "power_cuts", "stops", "pauses", "partitions")),
            ("messages", _listed(counts, "frames", "lost", "repeated")),
            ("disks", _listed(counts, "writes", "snapshots", "installs")),
            ("operator", _listed(counts, "changes", "changes_during_snapshots", "transfers")),
            ("operations", _listed(counts, "ok", "failed", "unknown")),
            ("traces", f"{counts.get('traces', 0)} judged"),
            ("time", f"{seconds:.1f} s, {60 * total.runs / seconds:,.0f} runs a minute"),
        ]
    )
    missing = never_simulated(series, total)
    if missing:
        yield f"warning: this says little; never happened: {', '.join(missing)} (--runs, --seconds)"


def _wrong_lines(judged: CheckedRun) -> Iterator[str]:
    for each in judged.wrong:
        yield f"{each.answer}: seed {judged.seed}: {each.question}: {each.reason}"
        yield from each.details


def _listed(counts: dict[str, str], *names: str) -> str:
    return ", ".join(f"{counts.get(name, '0')} {name.replace('_', ' ')}" for name in names)


def judgement_lines(judgement: ClusterJudgement) -> Iterator[str]:
    """The answer to one question about a run."""
    took = f", in {judgement.seconds:.1f} s" if judgement.seconds >= 1 else ""
    yield f"{judgement.answer}: {judgement.question}: {judgement.reason}{took}"
    yield from judgement.details


def torture_headline(judged: Sequence[ClusterJudgement]) -> str:
    """The worst answer, with the first check that has it."""
    answer = overall(judged)
    if answer == "holds":
        return f"holds: the cluster passes all {len(judged)} checks of this run"
    first, *others = (each.question for each in judged if each.answer == answer)
    result = "fails" if answer == "violated" else "has no result for"
    more = f", and {len(others)} more" if others else ""
    return f"{answer}: this run {result} the check that {first}{more}"


def torture_lines(
    scale: TortureScale, outcome: TortureOutcome, judged: Sequence[ClusterJudgement]
) -> Iterator[str]:
    """The verdict on a run under faults, and what happened in it."""
    ended, counts = operations_part(outcome.operations), outcome.fault_counts
    yield torture_headline(judged)
    for judgement in judged:
        yield from (f"  {line}" for line in judgement_lines(judgement))
    yield ""
    yield from as_rows(
        [
            ("ran", f"{scale.servers} servers, {scale.seconds:g} s, seed {scale.seed}"),
            *fault_rows(outcome.fault_counts),
            ("snapshots", f"{counts.snapshots:,} taken, {counts.installs:,} sent and installed"),
            ("leaders", f"in {len(outcome.terms):,} terms"),
            (
                "operations",
                f"{ended.ok:,} ok, {ended.failed:,} failed, {ended.unknown:,} of unknown outcome",
            ),
        ]
    )
    missing = never_happened(outcome, scale)
    if missing:
        yield f"warning: this says little; never happened: {', '.join(missing)} (--seconds)"
    if scale.servers > 1 and not outcome.fault_counts.power_cuts and not can_record():
        yield "warning: power cuts need Linux, and strace with the right to trace"


def fault_rows(tally: FaultCounts) -> list[tuple[str, str]]:
    """How many faults of each kind were injected."""
    counts = {name: f"{count:,}" for name, count in asdict(tally).items()}
    return [
        (
            "servers",
            "{kills} kills, {power_cuts} power cuts, {stops} stops, {restarts} restarts, "
            "{pauses} pauses".format(**counts),
        ),
        (
            "network",
            "{partitions} partitions, {one_way_partitions} one-way ones, {partial_partitions} "
            "partial ones, {storms} storms, {resets} connections reset".format(**counts),
        ),
        (
            "messages",
            "{messages}, of them {lost} lost, {repeated} repeated, {reordered} overtaken, "
            "{delayed} delayed".format(**counts),
        ),
        ("operator", "{replacements} servers replaced, {transfers} transfers".format(**counts)),
    ]
