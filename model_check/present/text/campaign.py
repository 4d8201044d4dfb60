"""The result of playing runs on an implementation, as text: ``raft-ref conform play``."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from model_check.oracle.adapter.observed import describe_undelivered
from model_check.oracle.coverage import Coverage, describe_shortfalls
from model_check.oracle.play.campaign import Campaign, CampaignProgress
from model_check.present.text.answer import FIRST_ONLY
from model_check.present.text.summary import count, describe_servers, describe_vacuous, reached_rows
from model_check.present.text.verdict_text import (
    VerdictText,
    describe_adapter,
    describe_rules,
    note_on_unconfirmed,
    notes_on_stop,
    verdict_text,
)

FOR_ALL_RUNS = " (for all runs within bounds: raft-ref conform explore)"


def text_of_campaign(campaign: Campaign) -> VerdictText:
    """The verdict, what was played, checked and reached, and every finding."""
    setup, progress = campaign.setup, campaign.progress
    rows = (
        *describe_adapter(campaign.name, setup),
        ("servers", describe_servers(setup.space)),
        ("played", _describe_runs(campaign)),
        *coverage_rows(progress),
        ("steps", f"{progress.steps:,}, in {progress.seconds:.1f} s"),
        ("properties", ", ".join(campaign.judged)),
        ("rules", describe_rules(setup, campaign.unjudged)),
        *reached_rows(progress.reached, campaign.milestones),
    )
    counts, space = dict(coverage_rows(progress)), setup.space
    limits = (
        ("deliveries", counts["deliveries"] if progress.deliveries_left_out else ""),
        ("unsupported", counts["unsupported"]),
        ("other kinds", counts["other kinds"]),
    )
    return replace(
        verdict_text(campaign, _otherwise(campaign), rows, _notes(campaign)),
        scope=f"{count(sum(progress.runs.values()), 'run')} on "
        f"{count(space.bounds.servers, 'server')}, {space.network} network",
        limits=(FIRST_ONLY,) if campaign.findings else limits,
        advice="raft-ref conform explore tries all runs within bounds",
    )


def _otherwise(campaign: Campaign) -> str:
    if campaign.unconfirmed is not None:
        return f"stopped by {campaign.stopped_by}, before what was found had been done again"
    if campaign.stopped_by is not None:
        return f"stopped by {campaign.stopped_by}; no violation in what was played"
    if campaign.shortfalls:
        return describe_shortfalls(campaign.shortfalls)
    return "no run that was played violates anything" + FOR_ALL_RUNS


def _notes(campaign: Campaign) -> Iterator[str]:
    if campaign.findings:
        yield from notes_on_stop(campaign.stopped_by)
    yield from note_on_unconfirmed(campaign.unconfirmed)
    for each in campaign.shortfalls:
        yield f"note: {each}"
    yield from describe_vacuous(campaign.vacuous, "these runs")
    if campaign.progress.undelivered:
        yield f"note: {describe_undelivered(campaign.progress.undelivered)}"


def _describe_runs(campaign: Campaign) -> str:
    runs = ", ".join(f"{number:,} {kind}" for kind, number in campaign.progress.runs.items())
    return f"{runs} ({campaign.progress.actions:,} actions); seed {campaign.plan.seed}"


def coverage_rows(cover: Coverage) -> Iterator[tuple[str, str]]:
    """How much of the runs could be played."""
    skipped = f"{cover.deliveries_left_out - cover.deliveries_gone:,} skipped: no matching message"
    gone = f"; {cover.deliveries_gone:,} skipped: the message is not in flight any more"
    rest = gone if cover.deliveries_gone else ""
    yield "deliveries", f"{cover.deliveries:,}, of which {skipped}{rest}" * bool(cover.deliveries)
    unsupported = (f"{number:,} {name}" for name, number in sorted(cover.unsupported.items()))
    yield "unsupported", ", ".join(unsupported)
    yield "other kinds", ", ".join(f"{cover.sent[kind]:,} {kind}" for kind in cover.unknown)


def describe_progress(progress: CampaignProgress) -> str:
    """The runs played so far, and how fast."""
    runs = ", ".join(f"{number:,} {kind}" for kind, number in progress.runs.items())
    speed = progress.steps / max(progress.seconds, 1e-9)
    return f"{runs}: {progress.steps:,} steps judged ({speed:,.0f}/s)"
