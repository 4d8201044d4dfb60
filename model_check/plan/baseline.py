"""Turns the findings of a check into entries for a baseline, for ``--update-baseline``.

A *baseline* is the user's file of accepted findings: a later check does not fail on a violation
that an entry covers. An entry is a *signature*, the violated rule with the conditions of its run,
such as a restart. It also has comments for the reader.
"""

from collections.abc import Collection, Iterable, Iterator

from model_check.findings.baseline_file import NewEntry
from model_check.findings.consequence import Consequence
from model_check.findings.promises import PromiseViolation
from model_check.findings.signature import Baseline, Signature, covering, widest
from model_check.plan.variants import other_variants
from model_check.plan.verdict import PlanResult
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.result import AdapterResult
from model_check.stepped.confirming.signatures import signatures_of
from model_check.support.deadline import Deadline
from spec.rules import RULES_BY_ID


def entries_of_plan(result: PlanResult[ReplayedViolation], deadline: Deadline) -> list[NewEntry]:
    """Return the new entries for the findings of the fixed plan of searches, and for their
    *variants*: other runs that reach the same violations under different conditions."""
    findings = [
        (finding, cause.consequence) for cause in result.causes for finding in cause.findings
    ]
    findings += ((variant, None) for variant in other_variants(result, deadline))
    found = [
        _entry(signature, finding.counterexample, consequence)
        for finding, consequence in findings
        for signature in finding.signatures.of_finding
    ]
    searches = [
        search_result.coverage.variants.signatures
        for search_result in result.results
        if search_result.coverage
    ]
    return _new_entries(found, searches, result.subject.baseline)


def entries_of_runs(result: AdapterResult) -> list[NewEntry]:
    """Return the new entries for the findings of a single search, such as replayed schedules."""
    checker = result.setup.checker(result.hidden)
    found = [
        _entry(signature, finding)
        for finding in result.findings
        for signature in signatures_of(finding, checker).of_finding
    ]
    return _new_entries(found, (), result.setup.baseline)


def _entry(
    signature: Signature, finding: ReplayedViolation, consequence: Consequence | None = None
) -> NewEntry:
    """Return an entry whose comments give the consequence, the rule and an example."""

    def comments() -> Iterator[str]:
        if consequence is not None:
            yield f"Consequence: {consequence.worst_text}."
        if (rule := RULES_BY_ID.get(signature.violates)) is not None:
            yield f"Rule: {rule.statement} ({rule.citation})"
        if isinstance(finding.violation, PromiseViolation):
            yield f"Promise: {finding.violation.promise}"
        yield "Example: " + finding.violation.explanation.partition("\n")[0]

    return NewEntry(signature, (*comments(),))


def _new_entries(
    found: Iterable[NewEntry], searches: Collection[Collection[Signature]], old: Baseline
) -> list[NewEntry]:
    """Return the ``found`` entries that the ``old`` baseline lacks, generalized and deduplicated.

    ``searches`` has the signatures that each random search has seen. They show which conditions a
    run had only by chance; those are dropped, so that the entry also matches with other seeds.
    """
    new = [entry for entry in found if not covering(old, entry.signature)]
    others = [*old, *(entry.signature for entry in new)]
    comments: dict[Signature, tuple[str, ...]] = {}
    for entry in new:
        comments.setdefault(entry.signature.generalized(*searches, others=others), entry.comments)
    return [NewEntry(signature, comments[signature]) for signature in widest(comments)]
