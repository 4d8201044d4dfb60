"""Adds to a verdict how it compares with the *base* of ``--against``: the build before a change.

A violation that the base shows too is *old*, and does not fail the check. To save time, some
occurrences are only *presumed* old, since they resemble an old one.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from model_check.present.json.against import AgainstPart
from model_check.present.text.answer import AnswerRow, Caveat
from model_check.present.text.summary import count, plain_name
from model_check.present.text.verdict_text import VerdictText


def nothing_new(against: AgainstPart) -> str:
    """Return the reason of a verdict with old violations alone."""
    return f"nothing new against {against.base}"


def against_rows(against: AgainstPart | None) -> Iterator[AnswerRow]:
    """Yield the verbose rows: the base, and each old violation with its evidence."""
    if against is not None:
        yield "against", against.base
        for old in against.old:
            evidence = ", ".join(f"{name} {number:,}" for name, number in old.evidence.items())
            yield (
                "old",
                f"{plain_name(old.violates)}{old.detail and f' ({old.detail})'}: {evidence}",
            )


def against_caveats(against: AgainstPart | None) -> Iterator[Caveat]:
    """Yield the rows of the default output on the old violations. Each row is a label, a text, and
    briefer wordings of that text."""
    if against is None:
        return
    names = dict.fromkeys(plain_name(old.violates) for old in against.old)
    kinds = f"{count(len(against.old), 'kind')} of violation"
    whole = f"{kinds} that {against.base} has too"
    if names:
        yield "old", f"{whole}: {', '.join(names)}", whole, kinds
    if presumed := sum(old.evidence.get("presumed", 0) for old in against.old):
        brief = f"{count(presumed, 'occurrence')} only presumed old"
        yield "old", f"{brief}, which the base has not shown", brief


def with_base(text: VerdictText, against: AgainstPart) -> VerdictText:
    """Return ``text`` with rows on its base. If all violations are old, the verdict becomes
    "violates": the check passes, but the implementation does not conform."""
    new = f"{against.base} does not show these findings when it takes their runs"
    rows = [("new", new)] if text.findings else []
    text = replace(
        text,
        against=against,
        rows=(*rows, *against_rows(against), *text.rows),
        limits=(*rows, *against_caveats(against), *text.limits),
    )
    if against.old and text.verdict == "conforms":
        return replace(text, verdict="violates", otherwise=nothing_new(against))
    return text
