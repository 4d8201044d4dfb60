"""The known findings of a check, as its verdict names them."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace

from model_check.oracle.baseline.signature import Baseline
from model_check.present.text.summary import count
from model_check.present.text.verdict_text import VerdictText


def baseline_rows(baseline: Baseline, seen: Collection[int]) -> Iterator[tuple[str, str]]:
    """One row that counts the entries that were ``seen``, and a row for each other entry."""
    if baseline:
        yield "baseline", f"{len(seen)} of {count(len(baseline), 'known finding')} seen again"
    yield from (("not seen", str(each)) for at, each in enumerate(baseline) if at not in seen)


def with_baseline(text: VerdictText, seen: Collection[int], before: Baseline) -> VerdictText:
    """``text`` with the entries of its baseline, which was ``before`` when the command began.
    An implementation with known findings passes, but does not conform."""
    baseline = text.setup.baseline
    added = {at: each for at, each in enumerate(baseline) if each not in before}
    known = frozenset({*seen, *added})
    rows = *baseline_rows(baseline, known), *(("added", str(each)) for each in added.values())
    text = replace(text, rows=(*rows, *text.rows), limits=(*rows, *text.limits), known=known)
    if known and text.verdict == "conforms":
        words = f"nothing new; the baseline accepts {count(len(known), 'known finding')}"
        return replace(text, verdict="violates", otherwise=words)
    return text
