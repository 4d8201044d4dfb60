"""Puts the outcome of any check into words: the headline, the grounds, and each cause.

`text_of` builds the *grounds*, a `VerdictText` with the rows and notes that back the verdict. It
starts from the `CheckView` of the outcome, and adds what the base of ``--against``, the baseline,
the coverage and the locating have to say.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from model_check.conform.check import AnyOutcome
from model_check.conform.output.views import view_of
from model_check.conform.stepped import SteppedOutcome
from model_check.explain.deviations import describe_deviations
from model_check.explain.notes import Note, note_rows
from model_check.output.rows import as_line
from model_check.present.json.against import AgainstPart, against_part
from model_check.present.text.against import (
    against_caveats,
    against_rows,
    nothing_new,
    unmeasured_note,
    unreached_note,
)
from model_check.present.text.answer import word_without_findings
from model_check.present.text.availability import availability_caveat
from model_check.present.text.baseline import baseline_rows, entries_caveat, nothing_unaccepted
from model_check.present.text.known import known_caveat
from model_check.present.text.verdict_text import VerdictText
from raft_ref.files.text import listed


def text_of(outcome: AnyOutcome) -> VerdictText:
    """Return the reasons for the verdict: the searches, their limits and the accepted findings."""
    text = view_of(outcome).grounds()
    if outcome.verdict == "adapter-failed":
        return text
    text, notes = _with_baseline(_with_base(text, outcome), outcome), [*_notes_on_source(outcome)]
    coverage = "coverage", str(outcome.reached_code.coverage or "")
    known = known_caveat(cause.known for cause in outcome.causes)
    stalls = availability_caveat(outcome.availability_limits)
    return replace(
        text,
        rows=(*text.rows, coverage),
        remarks=(*notes, *text.remarks),
        limits=(known, coverage, stalls, *text.limits, *note_rows(notes)),
    )


def compared_base(outcome: AnyOutcome) -> AgainstPart | None:
    """Return the comparison with the base, if there is one, with the worst old violation first."""
    return against_part(*outcome.against) if outcome.against else None


def _with_base(text: VerdictText, outcome: AnyOutcome) -> VerdictText:
    """Return ``text`` with the rows on the base, if there is one."""
    if (against := compared_base(outcome)) is None:
        return text
    rows = [("new", f"{against.base} {text.why_new}")] if outcome.causes and text.why_new else []
    has_compared = outcome.causes or against.old
    unused = [] if has_compared else [("against", f"{against.base}: no finding to compare")]
    return replace(
        text,
        otherwise=nothing_new(against) if outcome.excused_by == "base" else text.otherwise,
        rows=(*rows, *against_rows(against), *text.rows),
        limits=(*rows, *unused, *against_caveats(against), *text.limits),
    )


def _with_baseline(text: VerdictText, outcome: AnyOutcome) -> VerdictText:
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


def _notes_on_source(outcome: AnyOutcome) -> Iterator[Note]:
    """Yield the notes on changed lines that no run has reached, on coverage, and on locating."""
    reached = outcome.reached_code
    if reached.unreached_lines:
        yield unreached_note(reached.unreached_lines)
    if reached.obstacle:
        yield unmeasured_note(reached.obstacle)
    if reached.adapter_files:
        files = listed(reached.adapter_files, 3)
        yield Note(f"the coverage includes {files}: no Raft was found outside the adapter")
    if outcome.why_unlocated:
        yield Note(f"not all causes were located in the source: {outcome.why_unlocated}")


def headline(outcome: AnyOutcome, text: VerdictText) -> str:
    """Return the verdict in full. Its first word agrees with the exit code."""
    if outcome.causes:
        return "\n".join(filter(None, (text.tolerance, view_of(outcome).headline(is_brief=False))))
    reason = text.otherwise
    is_clean = outcome.verdict in ("conforms", "played")
    if is_clean and isinstance(outcome, SteppedOutcome) and outcome.setup.space.rules:
        reason += describe_deviations(outcome.setup.profile)
    return f"{word_without_findings(outcome.verdict)}: {as_line(reason)}"
