"""The known findings of a check, as its verdict names them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from model_check.findings.signature import Baseline, Signature
from model_check.kernel.monitor import TOTALITY
from model_check.present.text.answer import Caveat
from model_check.present.text.summary import count
from model_check.present.text.verdict_text import VerdictText


def baseline_rows(
    baseline: Baseline, seen: Collection[int], *, is_complete: bool
) -> Iterator[tuple[str, str]]:
    """One row that counts the entries that were ``seen``. Only after a complete search does the
    absence of the others mean something, and each gets a row."""
    unseen = [each for at, each in enumerate(baseline) if at not in seen]
    if baseline:
        early = " before the search stopped" * bool(unseen and not is_complete)
        yield (
            "baseline",
            f"{len(seen)} of {count(len(baseline), 'known finding')} seen again{early}",
        )
    yield from (("not seen", str(each)) for each in unseen if is_complete)


def _named(label: str, entries: Mapping[int, Signature]) -> Caveat:
    """Entries by their place in the file, since their conditions are long."""
    names = {
        at + 1: "crash" if it.violates == TOTALITY else it.violates for at, it in entries.items()
    }
    places = ", ".join(f"{at} ({name})" for at, name in names.items())
    text = f"baseline {'entries' if len(names) > 1 else 'entry'} {places}"
    return label, places and text, count(len(names), "known finding")


def with_baseline(
    text: VerdictText, seen: Collection[int], before: Baseline, *, is_complete: bool
) -> VerdictText:
    """``text`` with the entries of its baseline, which was ``before`` when the command began.
    An implementation with known findings passes, but does not conform."""
    baseline = text.setup.baseline
    added = {at: each for at, each in enumerate(baseline) if each not in before}
    known = frozenset({*seen, *added})
    rows = [*baseline_rows(baseline, known, is_complete=is_complete)]
    unseen = {at: each for at, each in enumerate(baseline) if is_complete and at not in known}
    limits = _named("not seen", unseen), _named("added", added), *text.limits
    rows += (("added", str(each)) for each in added.values())
    text = replace(text, rows=(*rows, *text.rows), known=known)
    if known and text.verdict == "conforms":
        words = f"nothing new; the baseline accepts {count(len(known), 'known finding')}"
        return replace(text, verdict="violates", otherwise=words, limits=limits)
    return replace(text, limits=(*rows[:1], *limits))
