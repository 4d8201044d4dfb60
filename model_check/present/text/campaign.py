"""The result of ``raft-ref conform play`` (a `Campaign`, or batch of runs) as text.

An action is skipped if the implementation has sent no matching message or lacks the event. So the
text also says how much of the runs was really played.
"""

from __future__ import annotations

from collections.abc import Iterator

from model_check.explain.advice import advice_after_stop
from model_check.explain.bounds import NETWORK_FAULTS, describe_servers
from model_check.explain.exploration import describe_vacuous, reached_rows
from model_check.explain.notes import Note, notes_on_unsent
from model_check.output.rows import count
from model_check.present.text.answer import FIRST_ONLY
from model_check.present.text.verdict_text import (
    CHECK_ADAPTER,
    VerdictText,
    describe_adapter,
    describe_rules,
    note_on_unconfirmed,
    notes_on_setup,
    notes_on_stop,
)
from model_check.stepped.coverage import Coverage, describe_shortfalls
from model_check.stepped.play.campaign import Campaign, CampaignProgress
from model_check.stepped.protocol.observed import describe_undelivered


def text_of_campaign(campaign: Campaign) -> VerdictText:
    """Return the words on what was played, checked and reached."""
    setup, progress = campaign.setup, campaign.progress
    rules = describe_rules(setup, campaign.unjudged, sent=campaign.sent, provided=campaign.provided)
    rows = (
        *describe_adapter(campaign.name, setup),
        ("servers", describe_servers(setup.space)),
        ("played", _describe_runs(campaign)),
        *coverage_rows(progress),
        ("steps", f"{progress.steps:,}, in {progress.seconds:.1f} s"),
        ("properties", ", ".join(campaign.judged)),
        ("rules", rules),
        *reached_rows(progress.reached, campaign.milestones),
    )
    counts, space = dict(coverage_rows(progress)), setup.space
    limits = (
        ("deliveries", counts["deliveries"] if progress.deliveries_left_out else ""),
        ("unsupported", counts["unsupported"]),
        ("other kinds", counts["other kinds"]),
    )
    return VerdictText(
        otherwise=_reason_without_findings(campaign),
        rows=rows,
        remarks=(*_notes(campaign), *notes_on_setup(setup)),
        scope=f"{count(sum(progress.runs.values()), 'run')} on "
        f"{count(space.bounds.servers, 'server')}, {NETWORK_FAULTS[space.network]}",
        limits=(FIRST_ONLY,) if campaign.findings else limits,
        advice="raft-ref conform explore tries all runs within bounds",
        advice_if_undecided=advice_after_stop(campaign.stopped_by, CHECK_ADAPTER),
    )


def _reason_without_findings(campaign: Campaign) -> str:
    """Return the words that follow the verdict in the headline if there are no findings."""
    if campaign.unconfirmed is not None:
        return f"stopped by {campaign.stopped_by}, before a finding could be reproduced"
    if campaign.stopped_by is not None:
        return f"stopped by {campaign.stopped_by}; no violation in what was played"
    if campaign.shortfalls:
        return describe_shortfalls(campaign.shortfalls)
    return "no violation found in the runs that were played"


def _notes(campaign: Campaign) -> Iterator[Note]:
    if campaign.findings:
        yield from notes_on_stop(campaign.stopped_by)
    yield from note_on_unconfirmed(campaign.unconfirmed)
    for shortfall in campaign.shortfalls:
        yield Note(str(shortfall))
    yield from describe_vacuous(campaign.vacuous, "these runs")
    if not campaign.findings:
        yield from notes_on_unsent(campaign.without_messages, campaign.vacuous, campaign.unjudged)
    if campaign.progress.undelivered:
        yield Note(describe_undelivered(campaign.progress.undelivered))


def _describe_runs(campaign: Campaign) -> str:
    runs = ", ".join(f"{number:,} {kind}" for kind, number in campaign.progress.runs.items())
    return f"{runs} ({campaign.progress.actions:,} actions); seed {campaign.selection.seed}"


def coverage_rows(coverage: Coverage) -> Iterator[tuple[str, str]]:
    """Yield rows that count skipped deliveries, unsupported events, and unknown messages."""
    unmatched = coverage.deliveries_left_out - coverage.deliveries_gone
    skipped = f"{unmatched:,} skipped: no matching message"
    gone = f"; {coverage.deliveries_gone:,} skipped: the message is not in flight any more"
    rest = gone if coverage.deliveries_gone else ""
    total = coverage.deliveries
    yield "deliveries", f"{total:,}, of which {skipped}{rest}" if total else ""
    unsupported = (f"{number:,} {name}" for name, number in sorted(coverage.unsupported.items()))
    yield "unsupported", ", ".join(unsupported)
    yield "other kinds", ", ".join(f"{coverage.sent[kind]:,} {kind}" for kind in coverage.unknown)


def describe_progress(progress: CampaignProgress) -> str:
    """Return the status line: the runs played so far, and the steps checked per second."""
    runs = ", ".join(f"{number:,} {kind}" for kind, number in progress.runs.items())
    speed = progress.steps / max(progress.seconds, 1e-9)
    return f"{runs}: {progress.steps:,} steps judged ({speed:,.0f}/s)"
