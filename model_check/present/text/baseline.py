"""Adds to a verdict how the findings compare with the user's baseline.

A *baseline* is a file of known findings that the user accepts, so that CI fails only on new
findings. The output counts the entries that were seen again, and names the entries that were not
seen (their bugs are rare, or fixed) or that this command has added.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from model_check.findings.signature import Baseline, Signature
from model_check.present.text.answer import Caveat
from model_check.present.text.summary import count
from model_check.present.text.verdict_text import VerdictText
from model_check.stepped.describe_violation import plain_name


def baseline_rows(
    baseline: Baseline, seen: Collection[int], *, is_complete: bool | None
) -> Iterator[tuple[str, str]]:
    """Yield a row that counts the entries whose indexes are in ``seen``.

    If the search ``is_complete``, each other entry gets a row too. An entry that is not seen means
    nothing after a partial search (False) or a single run (None).
    """
    unseen = [entry for index, entry in enumerate(baseline) if index not in seen]
    if baseline:
        early = " before the search stopped" if unseen and is_complete is False else ""
        yield (
            "baseline",
            f"{len(seen)} of {count(len(baseline), 'known finding')} seen again{early}",
        )
    yield from (("not seen", str(entry)) for entry in unseen if is_complete)


def _entries_caveat(label: str, entries: Mapping[int, Signature], remark: str = "") -> Caveat:
    """Return a row that names ``entries`` by their number in the file, since their text is long."""
    names = {index + 1: plain_name(entry.violates) for index, entry in entries.items()}
    listing = ", ".join(f"{index} ({name})" for index, name in names.items())
    text = f"baseline {'entries' if len(names) > 1 else 'entry'} {listing}"
    return label, listing and text + remark, count(len(names), "known finding") + remark


def with_baseline(
    text: VerdictText, seen: Collection[int], before: Baseline, *, is_complete: bool | None
) -> VerdictText:
    """Return ``text`` with rows on its baseline, whose entries were ``before`` at the start.

    If only known findings were seen, the verdict becomes "violates": the check passes,
    but the implementation does not conform.
    """
    baseline = text.setup.baseline
    old = {*before}
    added = {index: entry for index, entry in enumerate(baseline) if entry not in old}
    known = frozenset({*seen, *added})
    rows = [*baseline_rows(baseline, known, is_complete=is_complete)]
    unseen = {
        index: entry for index, entry in enumerate(baseline) if is_complete and index not in known
    }
    # Entries steer the search away from known bugs, so even their own seed may miss them.
    missed = _entries_caveat("not seen", unseen, ": may be rare rather than fixed")
    limits = missed, _entries_caveat("added", added), *text.limits
    rows += (("added", str(entry)) for entry in added.values())
    text = replace(text, rows=(*rows, *text.rows), known=known)
    if known and text.verdict in ("conforms", "played", "not reproduced"):
        words = f"nothing new; the baseline accepts {count(len(known), 'known finding')}"
        return replace(text, verdict="violates", otherwise=words, limits=limits)
    return replace(text, limits=(*rows[:1], *limits))
