"""The entries that a baseline needs in order to accept the findings of a check."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from model_check.findings.baseline_file import NewEntry
from model_check.findings.cost import Cost
from model_check.findings.signature import Baseline, Signature, covering, widest
from model_check.kernel.deadline import Deadline
from model_check.ladder.variants import other_variants
from model_check.ladder.verdict import PlanResult
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.foreign.result import ForeignResult
from model_check.oracle.foreign.signatures import signatures_of
from spec.rules import RULES_BY_ID


def entries_of_ladder(result: PlanResult[Finding], deadline: Deadline) -> list[NewEntry]:
    """The entries for the findings of a ladder, and for their variants."""
    faults = *result.findings, *other_variants(result, deadline)
    found = [_entry(it, each.finding, each.cost) for each in faults for it in each.signatures.own]
    searches = [each.reach.variants.signatures for each in result.results if each.reach]
    return _new(found, searches, result.subject.baseline)


def entries_of_runs(result: ForeignResult) -> list[NewEntry]:
    """The entries for the findings of played runs."""
    checker = result.setup.checker(result.hidden)
    found = [
        _entry(it, each) for each in result.findings for it in signatures_of(each, checker).own
    ]
    return _new(found, (), result.setup.baseline)


def _entry(signature: Signature, finding: Finding, cost: Cost | None = None) -> NewEntry:
    def comments() -> Iterator[str]:
        if cost is not None:
            yield f"Consequence: {cost.consequence}."
        if (rule := RULES_BY_ID.get(signature.violates)) is not None:
            yield f"Rule: {rule.statement} ({rule.citation})"
        yield "Example: " + finding.violation.explanation.partition("\n")[0]

    return NewEntry(signature, (*comments(),))


def _new(
    found: Iterable[NewEntry], searches: Collection[Collection[Signature]], old: Baseline
) -> list[NewEntry]:
    new = [each for each in found if not covering(old, each.signature)]
    others = [*old, *(each.signature for each in new)]
    comments: dict[Signature, tuple[str, ...]] = {}
    for each in new:
        comments.setdefault(each.signature.generalized(*searches, others=others), each.comments)
    return [NewEntry(each, comments[each]) for each in widest(comments)]
