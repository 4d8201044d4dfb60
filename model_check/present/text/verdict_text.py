"""The parts of the text on a check of another Raft that all kinds of search share.

Each kind of search turns its result into a `VerdictText`: labelled rows, notes and advice, but no
verdict yet. `model_check.conform.output` combines that with the verdict and the causes of the
check. This module has the common rows and notes (`describe_adapter`, `describe_rules`), the verbose
lines on a finding (`finding_details`), and the whole text for a replay (`text_of_replay`) and for
an adapter that has failed (`text_of_failure`).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from model_check.explain.bounds import describe_servers
from model_check.explain.crashes import PYTHON_TRACEBACK, crash_line
from model_check.explain.deviations import notes_on_deviations
from model_check.explain.notes import Note
from model_check.explain.severity import risk_of
from model_check.explain.stalls import stall_rows
from model_check.explain.statements import describe_violation, why_unreproduced
from model_check.findings.grouping import ViolationGroup
from model_check.findings.known import known_text
from model_check.findings.settings import settings_phrase
from model_check.findings.severity import severity_of
from model_check.findings.stall import Stall
from model_check.output.rows import as_line, as_rows, count
from model_check.present.text.answer import Caveat
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.describe import server_name
from model_check.stepped.describe_violation import violation_clause, violation_title
from model_check.stepped.message_rules import rules_without_messages
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import settings_of
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.timers import timer_rules
from model_check.stepped.setup import AdapterSetup, reported_rules
from model_check.targets.target import target_of
from spec.monitor.run import RuleViolation

MAY_BE_FIXED = "the saved run no longer fits, so the bug may be fixed; raft-ref conform checks that"
CHECK_ADAPTER = "remove the cause in the first line; raft-ref adapter test checks your adapter"
"""The advice for a check that was not stopped, but whose runs reached too little for a verdict."""


@dataclass(frozen=True, kw_only=True)
class VerdictText:
    """The grounds of a verdict, in words but not yet laid out."""

    otherwise: str
    """The reason that follows the verdict in the headline if there are no findings."""
    rows: tuple[tuple[str, str], ...] = ()
    """Labels and texts: what was checked, how, and how much of it."""
    remarks: tuple[Note, ...] = ()
    """The notes and warnings to read before relying on the verdict."""
    tolerance: str = ""
    """The first line if there are findings, but ``--fail-on`` tolerates them all."""
    why_new: str = ""
    """The evidence that a base lacks all causes, as words that follow its name."""
    scope: str = ""
    """The work that was done, in a few words. Only the default output uses this and the following
    fields."""
    effort: str = ""
    """More detail on the work, which is appended to `scope` if there is room."""
    limits: tuple[Caveat, ...] = ()
    """The rows that say why the check covers less than the verdict suggests."""
    advice: str = ""
    """The next step after a pass."""
    advice_if_undecided: str = CHECK_ADAPTER
    """The next step if the check has neither passed nor found anything."""

    @property
    def notes(self) -> tuple[str, ...]:
        """The `remarks` as lines."""
        return tuple(map(str, self.remarks))


def notes_on_setup(setup: AdapterSetup) -> Iterable[Note]:
    """Return the notes on the allowed deviations, if rules are checked."""
    return notes_on_deviations(setup.profile) if setup.space.rules else ()


def describe_cause(cause: ViolationGroup[Any]) -> Iterator[str]:
    """Yield the lines that name the consequence and the known bugs of a cause, if it has any."""
    consequence = f"{cause.consequence} (cause {cause.number})" if cause.consequence else ""
    return as_rows([("consequence", consequence), ("known", known_text(cause.known))])


def verdict_on_finding(finding: ReplayedViolation) -> str:
    """Return ``failed`` if a server crashed or hung, and ``violates`` for other findings."""
    return "failed" if finding.is_failure else "violates"


def finding_details(
    finding: ReplayedViolation,
    cause: ViolationGroup[ReplayedViolation],
    blamed: RuleViolation | None,
) -> str:
    """Describe a finding: its violation, consequence, ``blamed`` breach and first broken rule."""
    violation, actions, breach = finding.violation, len(finding.run.moments), finding.breach
    if finding.is_failure:
        # The explanation may be a whole stack trace, which the table of the run shows.
        first, *_ = violation.explanation.splitlines() or [""]
        has_traceback = PYTHON_TRACEBACK in violation.explanation
        placed = crash_line(violation.explanation) if has_traceback else first
        lines = [f"{violation_title(violation, actions)}: {as_line(placed)}"]
    else:
        lines = [describe_violation(violation, actions)]
        if cause.consequence is None and severity_of(finding.labels) == "minor":
            lines += as_rows([("safe", risk_of(finding.labels))])
    if isinstance(violation, Stall):  # the first line has the evidence
        lines += as_rows(row for row in stall_rows(finding.run, violation) if row[0] != "evidence")
    lines += describe_cause(cause)
    lines += as_rows([("run", settings_phrase(settings_of(finding.run.initial)))])
    if blamed is not None and blamed.rule.id not in finding.labels:
        lines += _describe_breach("cause", blamed)
    if breach is not None and not finding.is_broken_rule:
        lines += _describe_breach("broken first", breach)
    return "\n".join(lines)


def _describe_breach(label: str, breach: RuleViolation) -> list[str]:
    return [
        f"  {label:<12} {breach.rule.id} by action {breach.action}: "
        f"{server_name(breach.node)}: {as_line(str(breach.mismatch))}",
        f"  {'':<12} {breach.rule.statement} ({breach.rule.citation})",
    ]


def describe_adapter(name: str, setup: AdapterSetup) -> Iterator[tuple[str, str]]:
    """Yield the rows that name the implementation, its options and its features."""
    title = target_of(setup.adapter).title or name
    yield "adapter", f"{title} ({describe_command(setup.adapter)})"
    yield "options", _describe_options(setup)
    yield "features", ", ".join(sorted(setup.features))


def describe_command(adapter: Adapter) -> str:
    """Return the adapter's command line, or the options that name its shipped library."""
    return f"{target_of(adapter).description}{project_file_phrase(adapter)}"


def project_file_phrase(adapter: Adapter) -> str:
    """Return the words that name the project file after an adapter, if the check used one."""
    return adapter.project_file and f", with {adapter.project_file}"


def _describe_options(setup: AdapterSetup) -> str:
    return ", ".join(f"{name}={value}" for name, value in setup.adapter.options)


def notes_on_stop(stopped_by: str | None) -> Iterator[Note]:
    """Yield a note that the findings may be unshortened and incomplete, if the search stopped."""
    if stopped_by is not None:
        yield Note(
            f"stopped by {stopped_by}: a run may have actions that it does not need, and "
            "there may be more to find"
        )


def note_on_unconfirmed(finding: ReplayedViolation | None) -> Iterator[Note]:
    """Yield a note on a finding that does not count, since there was no time to reproduce it."""
    if finding is not None:
        yield Note(
            f"{violation_clause(finding.violation)} after {len(finding.run.moments)} "
            f"actions, but there was no time to do it again on a fresh process, so it does not "
            f"count: let the check run longer, or do it again with --save-schedule and "
            "raft-ref conform replay"
        )


def describe_rules(
    setup: AdapterSetup,
    unjudged: Mapping[str, tuple[str, ...]],
    steps: int | None = None,
    *,
    sent: Iterable[str] | None = None,
    provided: frozenset[str] = frozenset(),
) -> str:
    """Return how many rules were checked, on how many steps, and with which allowed deviations.
    A rule about messages counts only if one of its kinds was ``sent``, and a timer rule only if its
    report is ``provided``."""
    if not setup.space.rules:
        return ""
    rules = reported_rules(setup.features, key_value=setup.space.key_value)
    rules += timer_rules(provided)
    unsent = () if sent is None else rules_without_messages(setup.space, sent)
    judged = sum(rule.id not in unjudged and rule.id not in unsent for rule in rules)
    which = f"all {judged}" if judged == len(rules) else f"{judged} of {len(rules)}"
    where = "" if steps is None else f", on {steps:,} steps"
    return f"{which}{where}; profile {setup.profile.name}"


# --- replays -------------------------------------------------------------------------------------


def text_of_replay(replay: ReplayResult, *, shows_length: bool = True) -> VerdictText:
    """Return the text for a replayed schedule; with a row on its length if ``shows_length``."""
    setup, run = replay.setup, replay.run
    reason = replay.undeclared or replay.undecided_healing or why_unreproduced(run)
    has_diverged = run.not_enabled is not None and not replay.undeclared
    if has_diverged:
        reason += "; run raft-ref conform again, which adapts its runs to what your servers send"
    length = [("done again", f"{len(run.moments)} actions of a schedule")] if shows_length else []
    rules = describe_rules(setup, replay.unjudged, sent=replay.sent, provided=replay.provided)
    rows = (
        *describe_adapter(replay.name, setup),
        ("servers", describe_servers(setup.space)),
        *length,
        ("properties", ", ".join(replay.judged)),
        ("rules", rules),
    )
    return VerdictText(
        otherwise=reason,
        rows=rows,
        remarks=tuple(notes_on_setup(setup)),
        scope=f"one run of {count(len(run.moments), 'action')} "
        f"on {count(len(run.initial), 'server')}",
        advice="raft-ref conform searches other runs",
        advice_if_undecided=MAY_BE_FIXED if has_diverged else "search again with raft-ref conform",
    )


# --- failures of the adapter itself --------------------------------------------------------------


def text_of_failure(setup: AdapterSetup, failed: AdapterFailed) -> VerdictText:
    """Return the text for an adapter that broke the protocol, so that its Raft was not checked."""
    is_quoted = re.match(r"error \d+ at init: ", failed.reason)  # the reason has the whole reply
    rows = (
        ("request", failed.request),
        ("reply", "" if is_quoted else failed.reply or ("none" if failed.request else "")),
        *(("stderr", line) for line in failed.stderr),
        ("adapter", describe_command(setup.adapter)),
        ("options", _describe_options(setup)),
    )
    return VerdictText(otherwise=failed.reason, rows=rows)


def describe_failure(text: VerdictText) -> str:
    """Return how the adapter failed, with the last request and reply."""
    return "\n".join([f"adapter-failed: {as_line(text.otherwise)}", *as_rows(text.rows)])
