"""The verdict on an implementation as text, for a terminal and for a page."""

from __future__ import annotations

import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import repeat, zip_longest

import click

from model_check.findings.cost import Cost
from model_check.libraries.catalogue import arguments_of, choice_of
from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.describe import server_name
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.foreign.result import ForeignResult, ReplayResult
from model_check.oracle.schedules.writer import schedule_text
from model_check.oracle.setup import ForeignSetup, reported_rules
from model_check.present.pytest_file import Redoing, as_foreign_pytest
from model_check.present.text.answer import Caveat
from model_check.present.text.crashes import harm_of_failure
from model_check.present.text.departures import describe_departures, notes_on_departures
from model_check.present.text.rows import as_line
from model_check.present.text.runs import Rendering, as_mermaid, as_table
from model_check.present.text.severity import risk_of, severity_of
from model_check.present.text.summary import (
    as_rows,
    count,
    describe_servers,
    describe_unreproduced,
    describe_violation,
)
from model_check.present.text.tables import show_table
from raft_ref.entry.github import annotation
from spec.describe import describe_undecidable

MOST_ACTIONS = 100
"""Those that a terminal shows of a run, unless it is the first."""


@dataclass(frozen=True, kw_only=True)
class VerdictText:
    """A verdict on an implementation, and what it rests on."""

    setup: ForeignSetup
    name: str
    """The name that the adapter gives the implementation."""
    verdict: str
    otherwise: str
    """The headline if there are no findings."""
    rows: tuple[tuple[str, str], ...]
    """Labels and texts: what was checked, how, and how much of it."""
    unjudged: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The properties and rules that could not be checked, and what was not observable."""
    notes: tuple[str, ...] = ()
    """Notes to read before relying on the verdict."""
    findings: tuple[Finding, ...] = ()
    costs: tuple[Cost | None, ...] = ()
    """One for each finding, if consequences were looked for."""
    hidden: frozenset[str] = frozenset()
    """The fields of a server's state that the adapter does not show."""
    known: frozenset[int] = frozenset()
    """The entries of the baseline that have accepted a violation."""
    scope: str = ""
    """For the default answer, as are the next three: the work that was done, in a few words."""
    effort: str = ""
    """Follows `scope` if there is room."""
    limits: tuple[Caveat, ...] = ()
    """The rows that weaken the verdict."""
    advice: str = ""
    """The next step after a pass."""

    @property
    def costed(self) -> list[tuple[Finding, Cost | None]]:
        """Each finding with its cost."""
        return [*zip(self.findings, self.costs or repeat(None), strict=False)]

    @property
    def headline(self) -> str:
        """The verdict, with the first finding if there is one."""
        if self.findings:
            return describe_finding(*self.costed[0])
        is_clean = self.setup.space.rules and self.verdict in ("conforms", "played")
        departures = describe_departures(self.setup.profile) if is_clean else ""
        return as_line(f"{self.verdict}: {self.otherwise}{departures}")


def verdict_text(
    judged: ForeignResult,
    otherwise: str,
    rows: Iterable[tuple[str, str]],
    notes: Iterable[str] = (),
) -> VerdictText:
    """The text of a verdict, with what every result of judging an implementation has."""
    return VerdictText(
        setup=judged.setup,
        name=judged.name,
        verdict=judged.verdict or "not reproduced",
        otherwise=otherwise,
        rows=tuple(rows),
        unjudged=judged.unjudged,
        notes=(
            *notes,
            *(notes_on_departures(judged.setup.profile) if judged.setup.space.rules else ()),
        ),
        findings=judged.findings,
        hidden=judged.hidden,
    )


def show_verdict(text: VerdictText, rendering: Rendering) -> None:
    """Print everything, with the run of every finding."""
    unjudged = [
        f"not judged: {name}, since {describe_undecidable(lacking, text.hidden)}"
        for name, lacking in text.unjudged.items()
    ]
    lines = [text.headline, *as_rows(text.rows), *map(as_line, (*unjudged, *text.notes))]
    click.echo("\n".join(lines), err=rendering != "table")
    show_findings(text, rendering)


def show_findings(text: VerdictText, rendering: Rendering) -> None:
    """Print the runs. The headline has described the first finding already."""
    for number, (finding, cost) in enumerate(text.costed):
        is_first = number == 0
        if not is_first:
            click.echo(f"\n{describe_finding(finding, cost)}", err=rendering != "table")
        if rendering == "table":
            if is_first:
                click.echo()
            show_table(as_table(finding.run, None if is_first else MOST_ACTIONS))
        elif rendering == "mermaid":  # a file holds one diagram: the others are beside it
            click.echo(as_mermaid(finding.run), nl=False, err=not is_first)
    if rendering == "pytest" and text.findings:
        click.echo(_as_pytest(text.setup, text.findings), nl=False)


def _as_pytest(setup: ForeignSetup, findings: Sequence[Finding]) -> str:
    runs = [
        Redoing(finding.violation, schedule_text(setup, finding.run), setup.profile.name)
        for finding in findings
    ]
    return as_foreign_pytest(runs, arguments_of(setup.adapter))


def describe_cost(cost: Cost | None) -> Iterator[str]:
    """The row that says what a finding costs, if that is known."""
    return as_rows([("consequence", f"{cost} (cause {cost.cause})" if cost else "")])


def describe_finding(finding: Finding, cost: Cost | None = None) -> str:
    """The violated property or rule, its cost, and the first rule that was broken on the way."""
    violation, actions = finding.violation, len(finding.run.moments)
    if finding.is_failure:
        # What a server died of may be a whole stack; the run shows it.
        first, *_ = violation.explanation.splitlines() or [""]
        words = f"failed-step: after {actions} actions: {as_line(first)}"
        if cost is None:
            harm = harm_of_failure(first)
            words = "\n".join([words, *as_rows([("consequence", harm)])])
    else:
        words = f"violates: {describe_violation(violation, actions)}"
        if cost is None and severity_of(finding.labels) == "minor":
            words = "\n".join([words, *as_rows([("safe", risk_of(finding.labels))])])
    words, breach = "\n".join([words, *describe_cost(cost)]), finding.breach
    if breach is None or finding.is_broken_rule:
        return words
    return (
        f"{words}\n  {'broken first':<12} {breach.rule.id} by action {breach.action}: "
        f"{server_name(breach.node)}: {as_line(str(breach.mismatch))}\n"
        f"  {'':<12} {breach.rule.statement} ({breach.rule.citation})"
    )


def annotate(text: VerdictText, *, err: bool) -> None:
    """Print each finding as an annotation for GitHub; without any, a verdict that fails the job."""
    if text.findings:
        failures = [describe_finding(*each) for each in text.costed]
    elif text.verdict == "adapter-failed":
        failures = [describe_failure(text)]
    elif text.verdict == "violates":  # with known findings only
        click.echo(annotation("baseline", text.otherwise, is_error=False), err=err)
        return
    else:
        failures = [] if text.verdict == "conforms" else [text.headline]
    for failure, cost in zip_longest(failures, text.costs):
        verdict, _, details = failure.partition(": ")
        click.echo(annotation(verdict, details, is_error=cost is None or cost.fails), err=err)


def describe_adapter(name: str, setup: ForeignSetup) -> Iterator[tuple[str, str]]:
    """The implementation and its options."""
    yield "adapter", f"{choice_of(setup.adapter) or name} ({describe_command(setup.adapter)})"
    yield "options", _describe_options(setup)
    yield "features", ", ".join(sorted(setup.features))


def describe_command(adapter: Adapter) -> str:
    """The adapter's command, or the options that name its library."""
    return shlex.join(arguments_of(adapter)).removeprefix("-- ")


def _describe_options(setup: ForeignSetup) -> str:
    return ", ".join(f"{name}={value}" for name, value in setup.adapter.options)


def notes_on_stop(stopped_by: str | None) -> Iterator[str]:
    """The meaning of early termination for the findings."""
    if stopped_by is not None:
        yield (
            f"note: stopped by {stopped_by}: a run may have actions that it does not need, and "
            "there may be more to find"
        )


def note_on_unconfirmed(finding: Finding | None) -> Iterator[str]:
    """The finding that was not confirmed, and why it does not count."""
    if finding is not None:
        yield (
            f"note: {finding.violation.property} was violated after {len(finding.run.moments)} "
            f"actions, and there was no time to do it again on a fresh process, so it does not "
            f"count: give it more --budget, or do it again with --save-schedule and "
            "raft-ref conform replay"
        )


def describe_rules(
    setup: ForeignSetup, unjudged: Mapping[str, tuple[str, ...]], steps: int | None = None
) -> str:
    """How many rules were checked, on how many steps, with which profile."""
    if not setup.space.rules:
        return ""
    rules = reported_rules(setup.features)
    judged = sum(rule.id not in unjudged for rule in rules)
    which = f"all {judged}" if judged == len(rules) else f"{judged} of {len(rules)}"
    where = "" if steps is None else f", on {steps:,} steps"
    return f"{which}{where}; profile {setup.profile.name}"


# --- what comes of a schedule that was done again ------------------------------------------------


def text_of_replay(redone: ReplayResult) -> VerdictText:
    """The result of replaying a schedule."""
    setup, run = redone.setup, redone.run
    space = setup.space
    _, _, otherwise = describe_unreproduced(run).partition(": ")
    if run.not_enabled is not None:
        otherwise += "; run raft-ref conform again, which adapts its runs to what your servers send"
    rows = (
        *describe_adapter(redone.name, setup),
        ("servers", describe_servers(space)),
        ("done again", f"{len(run.moments)} actions of a schedule"),
        ("properties", ", ".join(redone.judged)),
        ("rules", describe_rules(setup, redone.unjudged)),
    )
    return replace(
        verdict_text(redone, otherwise, rows),
        scope=f"one run of {len(run.moments)} actions on {count(len(run.initial), 'server')}",
        advice="raft-ref conform searches other runs",
    )


def show_replay(text: VerdictText, rendering: Rendering) -> None:
    """Print the result of replaying a schedule, without what the schedule says."""
    library = as_rows([("library", str(choice_of(text.setup.adapter) or ""))])
    click.echo("\n".join([text.headline, *library]), err=rendering != "table")
    show_findings(text, rendering)


# --- when nothing can be said of the implementation ----------------------------------------------


def text_of_failure(setup: ForeignSetup, failed: AdapterFailed) -> VerdictText:
    """How the adapter failed."""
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
    """How the adapter failed, with the last request and reply."""
    return "\n".join([text.headline, *as_rows(text.rows)])
