"""The rows on the *baseline*, the user's file of accepted findings.

They say which of its entries a check has seen again, missed or added.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping

from model_check.findings.signature import Baseline, Signature
from model_check.output.rows import count
from model_check.present.text.answer import Caveat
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
        total = count(len(baseline), "accepted finding")
        yield "baseline", f"{len(seen)} of {total} seen again{early}"
    yield from (("not seen", str(entry)) for entry in unseen if is_complete)


def entries_caveat(label: str, entries: Mapping[int, Signature], remark: str = "") -> Caveat:
    """Return a row that names ``entries`` by their number in the file, since their text is long.

    The row is the label, a text such as "baseline entries 1 (...), 3 (...)", and a shorter wording
    that only counts them. ``entries`` is keyed by index from 0.
    """
    names = {index + 1: plain_name(entry.violates) for index, entry in entries.items()}
    listing = ", ".join(f"{index} ({name})" for index, name in names.items())
    text = f"baseline {'entries' if len(names) > 1 else 'entry'} {listing}"
    return label, listing and text + remark, count(len(names), "accepted finding") + remark


def nothing_unaccepted(seen: Collection[int]) -> str:
    """Return the reason of a verdict whose violations are all accepted, by the entries ``seen``."""
    return f"nothing new; the baseline accepts {count(len(seen), 'finding')}"
