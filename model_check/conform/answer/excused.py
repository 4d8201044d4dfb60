"""Words for the violations that do not fail a check, because they are not new.

With ``--against``, a violation is *old* if the *base*, the code before a change, has it too. To
save time, some occurrences are only *presumed* old, since they resemble an old one. With
``--baseline``, a violation is *accepted* if it matches an entry of the user's file.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from model_check.conform.outcome import BaselineUse, BaseResult, CheckOutcome
from model_check.findings.signature import Baseline
from model_check.output.answer import Answer, Row, Section
from model_check.output.rows import count
from model_check.stepped.describe_violation import plain_name

_NOT_IN_BASELINE = (
    "the baseline lacks this; conform --against REVISION tells whether it is an old bug"
)


def with_base(answer: Answer, outcome: CheckOutcome[Any, Any]) -> Answer:
    """Return ``answer`` with the old violations, if the check had a base."""
    base = outcome.against
    if base is None:
        return answer
    if outcome.excused_by == "base":
        answer = replace(answer, headline=f"nothing new against {base.name}")
    caveats = [*base_caveats(base)]
    if not (outcome.causes or base.old):
        caveats.append(("against", f"{base.name}: no finding to compare"))
    section = Section(rows=[*_old_rows(base)])
    return replace(
        answer, caveats=[*caveats, *answer.caveats], sections=[section, *answer.sections]
    )


def base_caveats(base: BaseResult) -> Iterator[Row]:
    """Yield the rows that name the old violations, and count those that are only presumed."""
    kinds = base.evidence_by_kind()
    counts = Counter(plain_name(kind.violates) for kind in kinds)
    names = [name if number == 1 else f"{name} ({number} kinds)" for name, number in counts.items()]
    if names:
        total = count(len(kinds), "kind")
        yield "old", f"{total} of violation that {base.name} has too: {', '.join(names)}"
    presumed = sum(evidence.get("presumed", 0) for evidence in kinds.values())
    if presumed:
        occurrences = count(presumed, "occurrence")
        yield "old", f"{occurrences} only presumed old, which the base has not shown"


def _old_rows(base: BaseResult) -> Iterator[Row]:
    """Yield each kind of old violation with its evidence."""
    for kind, evidence in base.evidence_by_kind().items():
        numbers = ", ".join(f"{name} {number:,}" for name, number in evidence.items())
        detail = f" ({kind.detail})" if kind.detail else ""
        yield "old", f"{plain_name(kind.violates)}{detail}: {numbers}"


def with_baseline(answer: Answer, outcome: CheckOutcome[Any, Any]) -> Answer:
    """Return ``answer`` with the entries of the baseline that were seen, missed or added."""
    use = outcome.baseline
    if not use.entries:
        return answer
    added = sorted(use.added)
    # An entry that is not seen means nothing after a partial search or a single run.
    missed = [it for it in range(len(use.entries)) if use.is_complete and it not in use.seen]
    # Entries steer the search away from accepted findings, so even their own seed may miss them.
    not_seen = f"{_numbered(use.entries, missed)}: may be rare rather than fixed" if missed else ""
    caveats = [("not seen", not_seen), ("added", _numbered(use.entries, added) if added else "")]
    rows = [("not seen", str(use.entries[index])) for index in missed]
    rows += [("added", str(use.entries[index])) for index in added]
    if outcome.excused_by == "baseline":
        headline = f"nothing new; the baseline accepts {count(len(use.seen), 'finding')}"
        answer = replace(answer, headline=headline)
        rows.insert(0, _seen_row(use))
    else:
        caveats.insert(0, _seen_row(use))
    if outcome.causes and outcome.status == "failed" and not outcome.against:
        answer = replace(answer, advice=_NOT_IN_BASELINE)
    return replace(
        answer, caveats=[*caveats, *answer.caveats], sections=[Section(rows=rows), *answer.sections]
    )


def _seen_row(use: BaselineUse) -> Row:
    has_stopped = use.is_complete is False and len(use.seen) < len(use.entries)
    early = " before the search stopped" if has_stopped else ""
    total = count(len(use.entries), "accepted finding")
    return "baseline", f"{len(use.seen)} of {total} seen again{early}"


def _numbered(entries: Baseline, indexes: Iterable[int]) -> str:
    """Return some ``entries`` by their number in the file, since their text is long."""
    names = [f"{index + 1} ({plain_name(entries[index].violates)})" for index in indexes]
    return f"baseline {'entries' if len(names) > 1 else 'entry'} {', '.join(names)}"
