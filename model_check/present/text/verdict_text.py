"""The text of a verdict on a Raft implementation, shared by all ``raft-ref conform`` commands.

Each command turns its result into a `VerdictText`. This module prints that in full (``--verbose``).
The one-screen default output, the HTML page and GitHub annotations are made from it, too.

The *adapter* is the program through which the checker drives the implementation. A *finding* is a
run that violates a property, breaks a rule, or crashes a server; its `Cost` is the worst
consequence that a further search found, such as a lost commit. A *schedule* is a saved run.

The text is a headline, labelled rows on what was checked, notes, and each finding's run. The
headline describes the first finding. Without findings, it gives a verdict and its reason. These
verdicts pass:

- "conforms": a search has found no violation.
- "played": a schedule that the user wrote has run to its end without a violation.
- "not reproduced": a replayed run no longer shows its violation.
- "violates" without findings: each violation is in the user's list of accepted findings
  (``known``), or also occurs before the user's change (``against``).
"""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import repeat

import click

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.cost import CONSEQUENCES, Cost
from model_check.findings.known import known_text
from model_check.findings.location import CauseLocation
from model_check.findings.settings import SettingValue, settings_phrase
from model_check.findings.severity import severity_of
from model_check.present.json.against import AgainstPart
from model_check.present.pytest_file import Redoing, as_foreign_pytest
from model_check.present.text.answer import Caveat, word_without_findings
from model_check.present.text.availability import availability_lines
from model_check.present.text.causes import ExplainedRun
from model_check.present.text.crashes import PYTHON_TRACEBACK, crash_line
from model_check.present.text.departures import describe_departures, notes_on_departures
from model_check.present.text.locations import location_rows
from model_check.present.text.notes import Note
from model_check.present.text.rows import as_line
from model_check.present.text.runs import Rendering, as_mermaid, as_table
from model_check.present.text.severity import risk_of
from model_check.present.text.summary import (
    as_rows,
    count,
    describe_servers,
    describe_violation,
    why_unreproduced,
)
from model_check.present.text.tables import show_table
from model_check.stepped.confirming.finding import Finding, monitored_steps
from model_check.stepped.confirming.result import ForeignResult, ReplayResult
from model_check.stepped.describe import server_name
from model_check.stepped.describe_violation import violation_clause, violation_title
from model_check.stepped.message_rules import rules_without_messages
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import settings_of
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.timers import timer_rules
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.setup import ForeignSetup, reported_rules
from model_check.targets.catalogue import choice_of
from model_check.targets.coverage.meter import CodeCoverage
from model_check.targets.projects.file import project_of
from spec.describe import describe_undecidable
from spec.monitor.run import RuleViolation

MOST_ACTIONS = 100
"""Maximum number of rows in the table of a run. The first finding's run is always shown whole."""


MAY_BE_FIXED = "the saved run no longer fits, so the bug may be fixed; raft-ref conform checks that"
CHECK_ADAPTER = "check the adapter's events and declared features; raft-ref adapter test helps"
"""The advice for a check that was not stopped, but whose runs reached too little for a verdict."""


@dataclass(frozen=True, kw_only=True)
class VerdictText:
    """A verdict on an implementation with its evidence, in words but not yet laid out."""

    setup: ForeignSetup
    name: str
    """The name that the adapter gives the implementation."""
    verdict: str
    otherwise: str
    """The reason that follows the verdict in the headline if there are no findings."""
    rows: tuple[tuple[str, str], ...]
    """Labels and texts: what was checked, how, and how much of it."""
    unjudged: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The properties and rules that could not be checked, and what was not observable."""
    remarks: tuple[Note, ...] = ()
    """The notes and warnings to read before relying on the verdict."""
    findings: tuple[Finding, ...] = ()
    costs: tuple[Cost | None, ...] = ()
    """The consequence of each finding, in the same order; empty if none were searched for."""
    hidden: frozenset[str] = frozenset()
    """The fields of a server's state that the adapter does not show."""
    known: frozenset[int] = frozenset()
    """The indexes of the entries of the baseline (the user's accepted findings) that were seen."""
    availability_limits: tuple[AvailabilityLimit, ...] = ()
    code_coverage: CodeCoverage | None = None
    against: AgainstPart | None = None
    located: Mapping[int, CauseLocation] = field(default_factory=dict)
    """The places in a library's source, by the index of the worst finding of each *cause*: a group
    of findings that probably come from one bug."""
    scope: str = ""
    """The work that was done, in a few words. Only the default output uses this and the following
    fields."""
    simplest_settings: tuple[SettingValue, ...] = ()
    """Simpler settings than those of a replayed run, with which its violation remains."""
    effort: str = ""
    """More detail on the work, which is appended to `scope` if there is room."""
    limits: tuple[Caveat, ...] = ()
    """The rows that say why the check covers less than the verdict suggests."""
    advice: str = ""
    """The next step after a pass."""
    advice_if_undecided: str = CHECK_ADAPTER
    """The next step if the check has neither passed nor found anything."""
    tolerance: str = ""
    """The first line if there are findings, but ``--fail-on`` tolerates them all."""
    saved_runs: Mapping[int, str] = field(default_factory=dict)
    """The files in the directory of ``--save-schedule``, by the index of their finding."""

    @property
    def all_rows(self) -> list[tuple[str, str]]:
        """The `rows` and the code coverage, for the verbose text and the HTML page."""
        return [*self.rows, ("coverage", str(self.code_coverage or ""))]

    @property
    def locations(self) -> list[CauseLocation]:
        """The values of `located`, for the JSON report."""
        return [*self.located.values()]

    @property
    def notes(self) -> tuple[str, ...]:
        """The `remarks` as lines, for the verbose text, the HTML page and the JSON report."""
        return tuple(map(str, self.remarks))

    @property
    def costed(self) -> list[tuple[Finding, Cost | None]]:
        """Each finding, paired with its consequence if that is known."""
        return [*zip(self.findings, self.costs or repeat(None), strict=False)]

    def blamed(self, finding: Finding, cost: Cost | None) -> RuleViolation | None:
        """Return the breach that the violation of ``finding`` needs, if there is one."""
        return explain(self.setup, self.hidden, finding, cost).breach

    def describe(self, finding: Finding, cost: Cost | None) -> str:
        """Return the lines that describe one of its findings, with the breach to blame."""
        return describe_finding(finding, cost, self.blamed(finding, cost))

    @property
    def headline(self) -> str:
        """The verdict, with the first finding if there is one."""
        if self.findings:
            return "\n".join(filter(None, (self.tolerance, self.describe(*self.costed[0]))))
        return f"{word_without_findings(self.verdict)}: {self.reason}"

    @property
    def first_word(self) -> str:
        """The verdict with which the `headline` begins. It agrees with the exit code."""
        return self.headline.partition(":")[0]

    @property
    def reason(self) -> str:
        """The reason for a verdict without findings; for a pass, with the *departures*: the
        deviations from Raft's rules that the setup's *profile* allows."""
        is_clean = self.setup.space.rules and self.verdict in ("conforms", "played")
        departures = describe_departures(self.setup.profile) if is_clean else ""
        return as_line(self.otherwise + departures)


def verdict_text(
    judged: ForeignResult,
    otherwise: str,
    rows: Iterable[tuple[str, str]],
    notes: Iterable[Note] = (),
) -> VerdictText:
    """Return a `VerdictText` with a command's own words, and the fields that all results share."""
    return VerdictText(
        setup=judged.setup,
        name=judged.name,
        verdict=judged.verdict or "not reproduced",
        otherwise=otherwise,
        rows=tuple(rows),
        unjudged=judged.unjudged,
        remarks=(
            *notes,
            *(notes_on_departures(judged.setup.profile) if judged.setup.space.rules else ()),
        ),
        findings=judged.findings,
        hidden=judged.hidden,
    )


def show_verdict(text: VerdictText, rendering: Rendering) -> None:
    """Print the verbose text, and the run of every finding.

    If the runs are rendered as a diagram or a test file, the text goes to standard error, so that
    standard output can be saved as that file.
    """
    unjudged = [
        f"not judged: {name}, since {describe_undecidable(lacking, text.hidden)}"
        for name, lacking in text.unjudged.items()
    ]
    rows = as_rows(text.all_rows)
    lines = [text.headline, *rows, *map(as_line, (*unjudged, *text.notes))]
    click.echo("\n".join(lines), err=rendering != "table")
    show_findings(text, rendering)


def show_findings(text: VerdictText, rendering: Rendering) -> None:
    """Print the run of each finding, after its description unless the headline has given that."""
    for line in availability_lines(text.availability_limits):
        click.echo(line, err=rendering != "table")
    for number, (finding, cost) in enumerate(text.costed):
        is_first = number == 0
        if not is_first:
            click.echo(f"\n{text.describe(finding, cost)}", err=rendering != "table")
        for line in as_rows(location_rows(text.located.get(number))):
            click.echo(line, err=rendering != "table")
        if rendering == "table":
            if is_first:
                click.echo()
            show_table(as_table(finding.run, None if is_first else MOST_ACTIONS))
        elif rendering == "mermaid":  # a file holds one diagram, so the others go to stderr
            click.echo(as_mermaid(finding.run), nl=False, err=not is_first)
    if rendering == "pytest" and text.findings:
        click.echo(_as_pytest(text.setup, text.findings), nl=False)


def _as_pytest(setup: ForeignSetup, findings: Sequence[Finding]) -> str:
    runs = [
        Redoing(finding.violation, schedule_text(setup, finding.run), setup.profile.name)
        for finding in findings
    ]
    return as_foreign_pytest(runs, setup.adapter.arguments)


def describe_cost(cost: Cost | None) -> Iterator[str]:
    """Yield the line that names the consequence of a finding, if that is known."""
    return as_rows(
        [
            ("consequence", f"{cost} (cause {cost.cause})" if cost else ""),
            ("known", known_text(cost.known) if cost else ""),
        ]
    )


def explain(
    setup: ForeignSetup,
    hidden: frozenset[str],
    finding: Finding,
    cost: Cost | None = None,
    harmful: Collection[str] = (),
) -> ExplainedRun:
    """Return the run of ``finding`` with the step to blame. The ``hidden`` fields are unseen."""
    run = finding.run
    # A search does not name the rules that it has reported already, so a run may have a breach
    # although its finding has none. In a replay, that means that the baseline accepts them all.
    has_none = finding.breach is None and (cost is None or not setup.space.rules)
    if has_none or (finding.is_broken_rule and finding.label not in CONSEQUENCES):
        return ExplainedRun(run, finding.breach, cost, harmful)
    checker = setup.checker_of(run, hidden)
    return ExplainedRun.of(run, [*monitored_steps(run)], checker, cost, harmful)


def describe_finding(
    finding: Finding, cost: Cost | None = None, blamed: RuleViolation | None = None
) -> str:
    """Return the lines that describe a finding, beginning with its verdict."""
    return f"{verdict_on_finding(finding)}: {finding_details(finding, cost, blamed)}"


def verdict_on_finding(finding: Finding) -> str:
    """Return ``failed`` if a server crashed or hung, and ``violates`` for other findings."""
    return "failed" if finding.is_failure else "violates"


def finding_details(
    finding: Finding, cost: Cost | None, blamed: RuleViolation | None = None
) -> str:
    """Return what a finding violates, its consequence, the breach that it is ``blamed`` on, and the
    first rule that its run breaks."""
    violation, actions, breach = finding.violation, len(finding.run.moments), finding.breach
    if finding.is_failure:
        # The explanation may be a whole stack trace, which the table of the run shows.
        first, *_ = violation.explanation.splitlines() or [""]
        has_traceback = PYTHON_TRACEBACK in violation.explanation
        placed = crash_line(violation.explanation) if has_traceback else first
        lines = [f"{violation_title(violation, actions)}: {as_line(placed)}"]
    else:
        lines = [describe_violation(violation, actions)]
        if cost is None and severity_of(finding.labels) == "minor":
            lines += as_rows([("safe", risk_of(finding.labels))])
    lines += describe_cost(cost)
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


def describe_adapter(name: str, setup: ForeignSetup) -> Iterator[tuple[str, str]]:
    """Yield the rows that name the implementation, its options and its features."""
    yield "adapter", f"{choice_of(setup.adapter) or name} ({describe_command(setup.adapter)})"
    yield "options", _describe_options(setup)
    yield "features", ", ".join(sorted(setup.features))


def describe_command(adapter: Adapter) -> str:
    """Return the adapter's command line, or the options that name its shipped library."""
    project = project_of(adapter)
    words = project.table.adapter if project else shlex.join(adapter.arguments).removeprefix("-- ")
    return f"{words}{project_file_phrase(adapter)}"


def project_file_phrase(adapter: Adapter) -> str:
    """Return the words that name the project file after an adapter, if the check used one."""
    return adapter.project_file and f", with {adapter.project_file}"


def _describe_options(setup: ForeignSetup) -> str:
    return ", ".join(f"{name}={value}" for name, value in setup.adapter.options)


def notes_on_stop(stopped_by: str | None) -> Iterator[Note]:
    """Yield a note that the findings may be unshortened and incomplete, if the search stopped."""
    if stopped_by is not None:
        yield Note(
            f"stopped by {stopped_by}: a run may have actions that it does not need, and "
            "there may be more to find"
        )


def note_on_unconfirmed(finding: Finding | None) -> Iterator[Note]:
    """Yield a note on a finding that does not count, since there was no time to reproduce it."""
    if finding is not None:
        yield Note(
            f"{violation_clause(finding.violation)} after {len(finding.run.moments)} "
            f"actions, but there was no time to do it again on a fresh process, so it does not "
            f"count: give it more --budget, or do it again with --save-schedule and "
            "raft-ref conform replay"
        )


def describe_rules(
    setup: ForeignSetup,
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
    rules = [*reported_rules(setup.features), *timer_rules(provided)]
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
    rows = (
        *describe_adapter(replay.name, setup),
        ("servers", describe_servers(setup.space)),
        *length,
        ("properties", ", ".join(replay.judged)),
        (
            "rules",
            describe_rules(setup, replay.unjudged, sent=replay.sent, provided=replay.provided),
        ),
    )
    return replace(
        verdict_text(replay, reason, rows),
        availability_limits=replay.availability_limits,
        scope=f"one run of {count(len(run.moments), 'action')} "
        f"on {count(len(run.initial), 'server')}",
        advice="raft-ref conform searches other runs",
        advice_if_undecided=MAY_BE_FIXED if has_diverged else "search again with raft-ref conform",
    )


def show_replay(text: VerdictText, rendering: Rendering) -> None:
    """Print the verdict and the run of a replay, without the setup, which the schedule has."""
    library = as_rows([("library", str(choice_of(text.setup.adapter) or ""))])
    click.echo("\n".join([text.headline, *library]), err=rendering != "table")
    show_findings(text, rendering)


# --- failures of the adapter itself --------------------------------------------------------------


def text_of_failure(setup: ForeignSetup, failed: AdapterFailed) -> VerdictText:
    """Return the text for an adapter that broke the protocol, so that its Raft was not checked."""
    rows = (
        ("request", failed.request),
        ("reply", failed.reply or ("none" if failed.request else "")),
        *(("stderr", line) for line in failed.stderr),
        ("adapter", describe_command(setup.adapter)),
        ("options", _describe_options(setup)),
    )
    return VerdictText(
        setup=setup,
        name="the adapter",
        verdict="adapter-failed",
        otherwise=failed.reason,
        rows=rows,
    )


def show_failure(text: VerdictText, *, err: bool) -> None:
    """Print how the adapter failed, with the last request and reply."""
    click.echo(describe_failure(text), err=err)


def describe_failure(text: VerdictText) -> str:
    """Return how the adapter failed, with the last request and reply."""
    return "\n".join([text.headline, *as_rows(text.rows)])
