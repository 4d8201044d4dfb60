"""The result of a ladder as text: plain ``raft-ref check`` and ``raft-ref conform``."""

from __future__ import annotations

from collections.abc import Iterator

from model_check.kernel.explore import Verdict
from model_check.oracle.learn.finding import Finding, verdict_on
from model_check.oracle.setup import judged_vacuously
from model_check.present.text.departures import describe_departures, notes_on_departures
from model_check.present.text.summary import as_rows, count, describe_vacuous, describe_violation
from model_check.present.text.verdict_text import VerdictText, describe_adapter, describe_rules
from model_check.raft.check import CheckResult
from model_check.studies.ladder.climb import Climb, F, RungResult
from model_check.studies.ladder.foreign import ForeignSubject
from raft_ref.features import MEMBERSHIP

CORE_VERDICTS: dict[str, Verdict] = {
    "passed": "holds",
    "failed": "violated",
    "inconclusive": "inconclusive",
}


def describe_rung(result: RungResult[F]) -> str:
    """The findings of a rung, its size, and why it was not completed."""
    names = ", ".join(name for each in result.faults for name in each.names)
    unit = "states" if result.rung.plan is None else "steps"
    size = f"{result.size:,} {unit}, in {result.seconds:.1f} s" if result.size else ""
    return "; ".join(filter(None, (names and f"violates {names}", size, result.incomplete)))


def describe_last_rung(so_far: Climb[F]) -> str:
    """One line of progress, with the verdict so far."""
    last, found = so_far.results[-1], so_far.detection
    line = f"[{len(so_far.results)}/{len(so_far.planned)}] {last.rung.name}: {describe_rung(last)}"
    known = len(found.found) + len(found.missed)
    power = f"; no violation so far (detection: {len(found.found)} of {known} known bugs)"
    if so_far.subject.tolerated is not None:
        line += f"; with the profile {so_far.subject.profile.name}"
    return line if so_far.faults else line + power


def _otherwise(result: Climb[F]) -> str:
    return result.doubt or f"no violation in {count(len(result.completed), 'completed rung')}"


def _rows(result: Climb[F]) -> Iterator[tuple[str, str]]:
    yield "findings", ", ".join(name for each in result.faults for name in each.names)
    yield "detection", "" if result.faults else str(result.detection)
    yield "completed", ", ".join(each.rung.name for each in result.completed)
    for reason in dict.fromkeys(each.incomplete for each in result.results if each.incomplete):
        names = ", ".join(each.rung.name for each in result.results if each.incomplete == reason)
        yield "incomplete", f"{names}: {reason}"
    rest = ", ".join(each.name for each in result.planned[len(result.results) :])
    yield "not begun", rest and f"{rest}: stopped by {result.stopped_by or 'the first finding'}"
    yield "bounds", f"each rung has its own: see raft-ref check rungs --of {result.subject.kind}"


def describe_core_finding(finding: CheckResult) -> str:
    """The violated property or rule, in one line."""
    found = finding.exploration
    assert found.violation is not None
    return f"violated: {describe_violation(found.violation, found.depth)}"


def summary_of_core_ladder(result: Climb[CheckResult]) -> str:
    """The verdict, the detection power, and the rungs."""
    headline = f"{CORE_VERDICTS[result.outcome]}: {_otherwise(result)}"
    if result.faults:
        headline = describe_core_finding(result.faults[0].finding)
    elif result.outcome == "passed":
        headline += describe_departures(result.subject.profile)
    rows = [*_rows(result)]
    if not result.faults and MEMBERSHIP.isdisjoint(result.subject.features):
        rows.append(("members", "fixed in all these rungs; --feature adds membership changes"))
    return "\n".join([headline, *as_rows(rows), *notes_on_profile(result)])


def notes_on_profile(result: Climb[F]) -> Iterator[str]:
    """The tolerated departures, and why, if the user has not asked for them."""
    profile, fault = result.subject.profile, result.subject.tolerated
    if fault is not None:
        yield (
            f"note: a run of {count(fault.actions, 'action')} breaks {fault.names[-1]} in a way "
            f"that exploration has shown to be safe, so the profile {profile.name} was used; "
            "--profile paper shows that run as a finding"
        )
    yield from notes_on_departures(profile)


def text_of_foreign_ladder(result: Climb[Finding], subject: ForeignSubject) -> VerdictText:
    """The verdict, the detection power, the rungs, and every finding."""
    setup, findings = subject.setup, tuple(each.finding for each in result.faults)
    rows = (
        *describe_adapter(subject.init.name, setup),
        *_rows(result),
        ("network", setup.space.network),
        ("rules", describe_rules(setup, result.unjudged)),
    )
    return VerdictText(
        setup=setup,
        name=subject.init.name,
        verdict=verdict_on(findings, conforms=result.outcome == "passed"),
        otherwise=_otherwise(result),
        rows=rows,
        unjudged=result.unjudged,
        notes=tuple(_notes(result, subject)),
        findings=findings,
        hidden=subject.tested.hidden,
    )


def _notes(result: Climb[Finding], subject: ForeignSubject) -> Iterator[str]:
    yield from (f"warning: {each}" for each in subject.tested.warnings)
    yield from notes_on_profile(result)
    if subject.failure is not None:
        yield f"warning: the adapter has failed, too: {subject.failure.reason}"
    if result.outcome != "passed":
        return
    space = subject.setup.space
    if space.network != "replayable":
        yield (
            "note: detection was measured on the replayable network; bugs that need a message "
            f"to be repeated or overtaken may not show on {space.network}"
        )
    vacuous = judged_vacuously(space, subject.tested.hidden, result.reached)
    yield from describe_vacuous(vacuous, "these rungs")
