"""Tells a finding in a user's own Raft as a story: what happened, in the order of time."""

from __future__ import annotations

import re
from collections.abc import Sequence

from model_check.findings.cause import Cause
from model_check.findings.consequence import CLIENT_ANSWERS, CONSEQUENCES
from model_check.findings.severity import severity_of
from model_check.findings.stall import PROGRESS
from model_check.findings.visibility import UNSEEN_REASONS
from model_check.kernel.monitor import TOTALITY
from model_check.present.text.answer import AnswerCause, AnswerRow, KeyStep
from model_check.present.text.locations import location_rows
from model_check.present.text.severity import risk_of
from model_check.present.text.summary import STATEMENTS, count
from model_check.recorded.threaded.causes import FindingGroup, runs_of
from model_check.recorded.threaded.sources import Crash, RunFinding
from model_check.recorded.threaded.world.story import EventKind, StoryEvent, story_of, time_text
from model_check.recorded.wire.report import WireFinding
from raft_ref.files.text import shortened

_HARM_WORDS = {
    **CONSEQUENCES,
    CLIENT_ANSWERS: "loses an acknowledged write",
    PROGRESS: "does not recover from its faults",
}
_WAIT = re.compile(r"^(\S+ after the faults have ended|in \S+(?= without server)),? ")
_WEIGHTS: dict[EventKind, int] = {
    "command": 0,
    "ending": 1,
    "election": 2,
    "fault": 2,
    "evidence": 3,
    "violation": 4,
}


def harm_words(finding: RunFinding) -> str:
    """Return the worst that the run of ``finding`` shows, as words that follow "a run"."""
    harm = finding.harm or finding
    if harm.rule not in _HARM_WORDS:
        return f"breaks {harm.rule}"
    needs_minority = harm.signature.key.startswith("majority-")
    words = "stops with a healthy majority" if needs_minority else _HARM_WORDS[harm.rule]
    words += f" ({harm.rule})"
    return f"{words}, after it breaks {finding.rule}" if finding.harm else words


def whole_story(group: FindingGroup) -> list[StoryEvent]:
    """Return all events of the example of ``group``, up to its worst violation."""
    return story_of(group.finding, group.run.world.events if group.run.world else ())


def story_steps(events: Sequence[StoryEvent]) -> list[KeyStep]:
    """Return ``events`` as steps, of which the answer drops commands first."""
    return [
        KeyStep(
            time_text(event.time),
            event.text,
            f"violates {event.violates}" if event.violates not in ("", TOTALITY) else "",
            _WEIGHTS[event.kind] + event.is_decisive,
        )
        for event in events
    ]


def told_cause(cause: Cause[FindingGroup], runs: int, *, is_brief: bool) -> AnswerCause:
    """Return a cause with the story of its example. The check has made this many ``runs``."""
    group, finding = cause.worst, cause.worst.finding
    harm = finding.harm or finding
    others = {rule for each in cause.findings for rule in (each.finding.rule, *each.also)}
    seen = (
        f"in {runs_of(cause.findings):,} of {runs:,} runs"
        + ", all after a loss of unsynced data" * bool(group.needs & group.run.unusual)
    )
    if others := others - {finding.rule}:
        seen += f"; also as {', '.join(sorted(others))}"
    rows: list[AnswerRow] = [
        # The run shows only the order of the two. Another bug may have done the harm.
        ("earlier", finding.summary if finding.harm else ""),
        ("risk", "" if harm.rule in CONSEQUENCES else risk_of([finding.rule])),
        _rule_row(finding),
        ("or", finding.evidence.alternative if isinstance(finding.evidence, WireFinding) else ""),
        *_place_rows(cause, is_brief=is_brief),
        ("seen", seen if runs > 1 else ""),
        ("story", _extent(group)),
    ]
    return AnswerCause(
        severity=severity_of([finding.rule, harm.rule], unseen=UNSEEN_REASONS),
        title=harm.summary,
        summary=f"{finding.rule}: {finding.summary}",
        briefer=[
            f"{finding.rule}: {shortened(_WAIT.sub('', finding.summary).partition(';')[0], 70)}",
            f"{finding.rule}, and then {harm.rule}" if finding.harm else finding.rule,
        ],
        rows=rows,
        steps=story_steps(whole_story(group)),
    )


def _rule_row(finding: RunFinding) -> AnswerRow:
    if isinstance(finding.evidence, WireFinding):
        return "rule", f"{finding.rule}: {finding.evidence.explanation}"
    statement = "" if finding.rule == TOTALITY else STATEMENTS.get(finding.rule, "")
    first_sentence = re.split(r"(?<=\)\.) ", " ".join(statement.split()))[0]
    return "property", statement and f"{finding.rule}: {first_sentence}"


def _place_rows(cause: Cause[FindingGroup], *, is_brief: bool) -> list[AnswerRow]:
    """Return the places in the source. A stack that was not located is shown as Go printed it."""
    rows = dict(location_rows(cause.location, is_brief=is_brief))
    for finding in (cause.worst.finding, cause.worst.finding.harm):
        if finding and isinstance(finding.evidence, Crash):
            frames = [f"{frame.function} ({frame.place})" for frame in finding.evidence.stack]
            if finding.rule == PROGRESS:
                rows |= {"stack": "", "blocked in": ", ".join(frames)}
            elif not rows.get("stack"):
                rows["stack"] = " < ".join(frames)
    return [*rows.items()]


def _extent(group: FindingGroup) -> str:
    """Return the size of the example's run."""
    if not (group.run.world and (schedule := group.run.world.schedule)):
        return ""
    faults = len(schedule.faults)
    commands = count(schedule.commands, "command")
    size = f"{count(faults, 'fault')} and {commands}"
    servers, spares = count(group.run.world.servers, "server"), group.run.world.spares
    servers += f" and {count(spares, 'spare')}" if spares else ""
    return f"{servers}, {size}, and then a fault-free phase:"
