"""Words for ``--against``, which compares a check with a *base*: the code before a change.

A violation is *old* if the base has it too, and then does not fail the check. To save time, some
occurrences are only *presumed* old, since they resemble an old one. `against_rows` lists the old
violations for ``--verbose``, and `against_caveats` for the default output. The two notes warn of
changed lines that no run has tested.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby

from model_check.explain.notes import Note
from model_check.output.rows import count
from model_check.present.json.against import AgainstPart
from model_check.present.text.answer import AnswerRow, Caveat
from model_check.present.text.layout import NOT_RUN
from model_check.stepped.describe_violation import plain_name
from raft_ref.files.text import listed


def nothing_new(against: AgainstPart) -> str:
    """Return the reason of a verdict with old violations alone."""
    return f"nothing new against {against.base}"


def against_rows(against: AgainstPart | None) -> Iterator[AnswerRow]:
    """Yield the verbose rows: the base, and each old violation with its evidence."""
    if against is not None:
        yield "against", against.base
        for old in against.old:
            evidence = ", ".join(f"{name} {number:,}" for name, number in old.evidence.items())
            detail = f" ({old.detail})" if old.detail else ""
            yield "old", f"{plain_name(old.violates)}{detail}: {evidence}"


def against_caveats(against: AgainstPart | None) -> Iterator[Caveat]:
    """Yield the default output's rows on old violations: a label, then ever shorter wordings."""
    if against is None:
        return
    counts = Counter(plain_name(old.violates) for old in against.old)
    names = [name if kinds == 1 else f"{name} ({kinds} kinds)" for name, kinds in counts.items()]
    kinds = f"{count(len(against.old), 'kind')} of violation"
    whole = f"{kinds} that {against.base} has too"
    if names:
        yield "old", f"{whole}: {', '.join(names)}", whole, kinds
    if presumed := sum(old.evidence.get("presumed", 0) for old in against.old):
        brief = f"{count(presumed, 'occurrence')} only presumed old"
        yield "old", f"{brief}, which the base has not shown", brief


def unreached_note(lines: Sequence[tuple[str, int]]) -> Note:
    """Return the warning on these sorted changed lines, each a file and a number."""
    places = []
    # Group by file and by line number minus position, which is constant in a run of lines.
    for _, group in groupby(enumerate(lines), lambda it: (it[1][0], it[1][1] - it[0])):
        (file, first), *rest = (line for _, line in group)
        places.append(f"{file}:{first}-{first + len(rest)}" if rest else f"{file}:{first}")
    changed = count(len(lines), "changed line")
    return Note(
        f"no run has reached these changed lines: {', '.join(places)}",
        "warning",
        caveat=(NOT_RUN, *(f"{changed}: {listed(places, most)}" for most in (8, 3, 1))),
    )


def unmeasured_note(obstacle: str) -> Note:
    """Return the warning that the reached lines are unknown because of this ``obstacle``."""
    text = f"whether the runs reach the changed lines was not measured: {obstacle}"
    brief = "changed lines not measured"
    return Note(text, "warning", caveat=("warning", text, f"{brief}: {obstacle}"))
