"""Puts the outcome of a check into words: the headline, the grounds, and each finding.

`text_of` builds the *grounds*, a `VerdictText` with the rows and notes that back the verdict. It
starts from the text of whichever search was done, and adds what the base of ``--against``, the
baseline, the coverage and the locating have to say. `headline` is the verdict's first line, and
`describe_finding` and `explained` word one finding, in full and for the short answer.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from model_check.conform.outcome import CheckOutcome
from model_check.conform.stepped import PlanRun, RepeatedRun, SteppedOutcome
from model_check.plan.text import text_of_adapter_plan
from model_check.present.json.against import AgainstPart, against_part
from model_check.present.text.against import (
    against_caveats,
    against_rows,
    nothing_new,
    unmeasured_note,
    unreached_note,
)
from model_check.present.text.answer import word_without_findings
from model_check.present.text.baseline import baseline_rows, entries_caveat, nothing_unaccepted
from model_check.present.text.campaign import text_of_campaign
from model_check.present.text.causes import ExplainedRun, harmful_rules
from model_check.present.text.conformance import text_of_conformance
from model_check.present.text.deviations import describe_deviations
from model_check.present.text.notes import Note
from model_check.present.text.rows import as_line
from model_check.present.text.schedule import text_of_schedule
from model_check.present.text.verdict_text import (
    VerdictText,
    finding_details,
    text_of_failure,
    text_of_replay,
    verdict_on_finding,
)
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.schedules.interpreter import PlayedSchedule
from raft_ref.files.text import listed


def text_of(outcome: SteppedOutcome) -> VerdictText:
    """Return the reasons for the verdict: the searches, their limits and the accepted findings."""
    if outcome.verdict == "adapter-failed":
        assert outcome.failure is not None
        return text_of_failure(outcome.setup, outcome.failure)
    text = _with_baseline(_with_base(_text_of_searches(outcome), outcome), outcome)
    first = *notes_on_reached_code(outcome), *_notes_on_schedule(outcome)
    return replace(text, remarks=(*first, *text.remarks, *notes_on_locating(outcome)))


def _text_of_searches(outcome: SteppedOutcome) -> VerdictText:
    match searched := outcome.searched:
        case PlanRun(result, subject):
            return text_of_adapter_plan(result, subject)
        case Campaign():
            return text_of_campaign(searched)
        case Conformance():
            return text_of_conformance(searched)
        case ReplayResult():
            return text_of_replay(searched)
        case PlayedSchedule():
            return text_of_schedule(searched, outcome.saved_label)
        case _:
            assert isinstance(searched, RepeatedRun)
            return VerdictText(
                otherwise="new processes take this run in the same way",
                scope="only its determinism, on one run",
            )


def compared_base(outcome: CheckOutcome[Any]) -> AgainstPart | None:
    """Return the comparison with the base, if there is one, with the worst old violation first."""
    return against_part(*outcome.against) if outcome.against else None


def _with_base(text: VerdictText, outcome: SteppedOutcome) -> VerdictText:
    """Return ``text`` with the rows on the base, if there is one."""
    if (against := compared_base(outcome)) is None:
        return text
    new = f"{against.base} does not show these findings when it takes their runs"
    rows = [("new", new)] if outcome.causes else []
    unused = [] if rows or against.old else [("against", f"{against.base}: no finding to compare")]
    return replace(
        text,
        otherwise=nothing_new(against) if outcome.excused_by == "base" else text.otherwise,
        rows=(*rows, *against_rows(against), *text.rows),
        limits=(*rows, *unused, *against_caveats(against), *text.limits),
    )


def _with_baseline(text: VerdictText, outcome: SteppedOutcome) -> VerdictText:
    """Return ``text`` with the rows on the entries of the baseline that were seen, missed or
    added."""
    use = outcome.baseline
    added = {index: use.entries[index] for index in sorted(use.added)}
    unseen = {index: entry for index, entry in enumerate(use.entries) if index not in use.seen}
    rows = [*baseline_rows(use.entries, use.seen, is_complete=use.is_complete)]
    rows += (("added", str(entry)) for entry in added.values())
    # Entries steer the search away from accepted findings, so even their own seed may miss them.
    missed = unseen if use.is_complete else {}
    limits = (
        entries_caveat("not seen", missed, ": may be rare rather than fixed"),
        entries_caveat("added", added),
        *text.limits,
    )
    text = replace(text, rows=(*rows, *text.rows))
    if outcome.excused_by == "baseline":
        return replace(text, otherwise=nothing_unaccepted(use.seen), limits=limits)
    return replace(text, limits=(*rows[:1], *limits))


def notes_on_reached_code(outcome: CheckOutcome[Any]) -> Iterator[Note]:
    """Yield the notes on the changed lines that no run has reached, and on the code coverage."""
    reached = outcome.reached_code
    if reached.unreached_lines:
        yield unreached_note(reached.unreached_lines)
    if reached.obstacle:
        yield unmeasured_note(reached.obstacle)
    if reached.adapter_files:
        files = listed(reached.adapter_files, 3)
        yield Note(f"the coverage includes {files}: no Raft was found outside the adapter")


def notes_on_locating(outcome: CheckOutcome[Any]) -> Iterator[Note]:
    """Yield a note if locating has ended early."""
    if outcome.why_unlocated:
        yield Note(f"not all causes were located in the source: {outcome.why_unlocated}")


def _notes_on_schedule(outcome: SteppedOutcome) -> Iterator[Note]:
    """Yield which known bugs a replayed schedule is for. A replay alone does not show that the
    application is at fault, or that only other versions have the bug."""
    for bug in outcome.bugs_of_schedule:
        versions = ", ".join(bug.versions) or "this project"
        brief = f"this schedule is for a known {bug.kind} in {versions}"
        whole = f"{brief}: {bug.summary.replace('`', '')}"
        yield Note(whole, caveat=("note", whole, brief))


def all_rows(outcome: SteppedOutcome, text: VerdictText) -> list[tuple[str, str]]:
    """Return the rows of ``text`` and the code coverage, for the details and the HTML page."""
    return [*text.rows, ("coverage", str(outcome.reached_code.coverage or ""))]


def headline(outcome: SteppedOutcome, text: VerdictText) -> str:
    """Return the verdict, with the first finding if there is one. Its first word agrees with the
    exit code."""
    if outcome.findings:
        first = describe_finding(outcome, outcome.findings[0])
        return "\n".join(filter(None, (text.tolerance, first)))
    return f"{word_without_findings(outcome.verdict)}: {reason(outcome, text)}"


def reason(outcome: SteppedOutcome, text: VerdictText) -> str:
    """Return the reason for a verdict without findings; for a pass, with the allowed deviations."""
    setup = outcome.setup
    is_clean = setup.space.rules and outcome.verdict in ("conforms", "played")
    return as_line(text.otherwise + (describe_deviations(setup.profile) if is_clean else ""))


def describe_finding(outcome: SteppedOutcome, finding: Finding) -> str:
    """Return the lines that describe one of the findings, beginning with its verdict."""
    return f"{verdict_on_finding(finding)}: {details_of(outcome, finding)}"


def details_of(outcome: SteppedOutcome, finding: Finding) -> str:
    """Return the lines that describe one of the findings, with the breach to blame."""
    return finding_details(finding, outcome.cause_of(finding), outcome.blamed(finding).breach)


def explained(outcome: SteppedOutcome, finding: Finding) -> ExplainedRun:
    """Return the explanation of one of the findings, for the short answer and the HTML page."""
    harmful = harmful_rules(cause.consequence for cause in outcome.causes)
    consequence = outcome.cause_of(finding).consequence
    return ExplainedRun(finding.run, outcome.blamed(finding), consequence, harmful)
