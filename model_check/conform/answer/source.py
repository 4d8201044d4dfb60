"""Words for what a check knows of the target's source: the places at which to look for a cause, the
known bugs that it matches, and the changed lines that no run has reached.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from typing import Any

from model_check.building.target import Target
from model_check.conform.outcome import CheckOutcome
from model_check.explain.locations import with_location
from model_check.explain.notes import Note
from model_check.findings.grouping import ViolationGroup
from model_check.findings.known import known_text
from model_check.findings.location import CauseLocation
from model_check.output.answer import Cause, Row
from model_check.output.rows import count
from raft_ref.support.text import listed


def located_cause(cause: Cause, group: ViolationGroup[Any], target: Target) -> Cause:
    """Return ``cause`` with all that the check has learnt about its ``group`` after the search."""
    location = group.location or CauseLocation(cause=group.number)
    cause = with_location(replace(cause, known=_known_remark(group), fails=group.fails), location)
    worst = replace(cause.worst, rows=[*cause.worst.rows, ("new", group.why_new)])
    return replace(
        cause,
        findings=[worst, *cause.findings[1:]],
        # A release has no files in the user's repository.
        location=cause.location if target.is_editable else (),
    )


def _known_remark(group: ViolationGroup[Any]) -> str:
    """Return the known bugs of a cause, or the candidates among which its runs do not decide."""
    if group.resembles_old:
        return "like an old finding"
    if group.known or not group.candidates:
        return known_text(group.known)
    return f"perhaps known bug {' or '.join(group.candidates)}"


def known_caveat(groups: Sequence[ViolationGroup[Any]]) -> Row:
    """Return the row that says how many causes are known bugs, since the text may not show all.

    A cause counts only if all its matches are confirmed. The text is empty for a single cause.
    """
    known = [it for it in groups if it.known and all(match.is_confirmed for match in it.known)]
    if len(groups) < 2 or not known:
        return "known", ""
    share = f"{len(known)} of {len(groups)} causes"
    return "known", f"{share}; --against REVISION fails only for what a change adds"


def source_notes(outcome: CheckOutcome[Any, Any]) -> Iterator[Note]:
    """Yield the notes on changed lines that no run has reached, on coverage, and on locating."""
    reached = outcome.reached_code
    if reached.unreached_lines:
        yield unreached_note(reached.unreached_lines)
    if reached.obstacle:
        text = f"whether the runs reach the changed lines was not measured: {reached.obstacle}"
        yield Note(text, "warning")
    if reached.adapter_files:
        files = listed(reached.adapter_files, 3)
        yield Note(f"the coverage includes {files}: no Raft was found outside the adapter")
    if outcome.why_unlocated:
        yield Note(f"not all causes were located in the source: {outcome.why_unlocated}")


def unreached_note(lines: Sequence[tuple[str, int]]) -> Note:
    """Return the warning on these sorted changed lines, each a file and a number."""
    places = []
    # The line number minus the position is constant in a range of lines.
    keyed = [(file, number - position, number) for position, (file, number) in enumerate(lines)]
    for (file, _), group in groupby(keyed, lambda it: it[:2]):
        first, *rest = (number for _, _, number in group)
        places.append(f"{file}:{first}-{rest[-1]}" if rest else f"{file}:{first}")
    text = f"{count(len(lines), 'changed line')}: {', '.join(places)}"
    return Note(text, "warning", label="not run")
