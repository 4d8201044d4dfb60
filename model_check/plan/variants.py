"""Looks for further bugs behind a rule that a check has already found broken.

The searches report each rule once, but two bugs may break the same rule. So random searches also
keep *variants*: runs that break it under other conditions.

A finding *covers* a variant that has the same rule and at least the same conditions. For example,
if the reported run needs a restart and a variant has none, the finding does not cover the variant.
The variant is then replayed and shortened, and becomes a finding with its own presumed bug.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice

from model_check.findings.conditions import unusual
from model_check.findings.signature import Signature, covering
from model_check.kernel.monitor import TOTALITY
from model_check.plan.execution import Workers
from model_check.plan.results import SearchFinding
from model_check.plan.subject import Subject
from model_check.plan.tasks import results_in_order
from model_check.plan.verdict import PlanResult
from model_check.simulator.consequences.causes import are_liveness_rules
from model_check.simulator.guided.variants import VariantRun
from model_check.support.deadline import Deadline, enforced

MOST_CAUSES = 3
"""The maximum number of variants of one clause of a rule that are shortened for a report."""
MOST_ENTRIES = 8
"""The maximum number of variants of one rule that are shortened for a baseline."""


type _PlacedVariants = list[tuple[int, VariantRun]]
"""Variants, each paired with the position of its search in the plan."""


def with_further_causes[CounterexampleT](
    result: PlanResult[CounterexampleT], deadline: Deadline, workers: Workers | None = None
) -> PlanResult[CounterexampleT]:
    """Return ``result`` with a finding for each further cause. A variant that needs fewer
    conditions than an existing finding replaces that finding.

    Each clause of a rule is examined apart from the others, so ``workers`` only make it faster.
    """
    subject = result.subject
    if subject.kind != "adapter":  # the findings of a core have no signatures
        return result
    reported = _causes_in(result.search_findings)
    by_clause: dict[tuple[str, str], _PlacedVariants] = {}
    for position, variant in _sorted_variants(result):
        if _may_have_own_cause(variant) and not covering(reported, variant.signature):
            clause = variant.signature.violates, _cause_of(variant.signature).key
            by_clause.setdefault(clause, []).append((position, variant))
    if not by_clause:
        return result
    tasks = [partial(_findings_of_clause, variants, reported) for variants in by_clause.values()]
    if result.stopped_by:
        workers = None  # They may still be busy with searches.
    try:
        with deadline.phase("looking for further causes"):
            for position, finding in results_in_order(tasks, subject, deadline, workers):
                # Shortening may have led to another clause, which has a finding by now.
                causes = _causes_in(result.search_findings)
                signatures = finding.signatures.of_finding
                if not all(covering(causes, signature) for signature in signatures):
                    result = _with_finding(result, position, finding)
    except KeyboardInterrupt as interrupt:
        return replace(result, stopped_by=result.stopped_by or deadline.interrupted(interrupt))
    return result


def _findings_of_clause[CounterexampleT](
    variants: _PlacedVariants,
    reported: Sequence[Signature],
    subject: Subject[CounterexampleT],
    deadline: Deadline,
) -> Iterator[tuple[int, SearchFinding[CounterexampleT]]]:
    """Yield the findings of the first ``variants`` that neither the ``reported`` causes nor an
    earlier variant's finding covers, each with the position of its search."""
    causes = [*reported]
    uncovered = (pair for pair in variants if not covering(causes, pair[1].signature))
    for position, variant in islice(uncovered, MOST_CAUSES):
        with enforced(deadline):
            finding = subject.finding_of(variant, causes, deadline)
        if finding is not None:
            causes += _causes_in([finding])
            yield position, finding


def _causes_in[CounterexampleT](
    findings: Iterable[SearchFinding[CounterexampleT]],
) -> list[Signature]:
    return [_cause_of(signature) for found in findings for signature in found.signatures.of_finding]


def other_variants[CounterexampleT](
    result: PlanResult[CounterexampleT], deadline: Deadline
) -> Iterator[SearchFinding[CounterexampleT]]:
    """Yield a finding for each variant that no reported finding or earlier variant covers. A
    baseline needs them, or the next check would report these variants as new."""
    known = [
        signature.at_any_step
        for found in result.findings
        for signature in found.signatures.of_finding
    ]
    tried = Counter[str]()
    for _, variant in _sorted_variants(result):
        name = variant.signature.violates
        if deadline.ended or tried[name] == MOST_ENTRIES or covering(known, variant.signature):
            continue
        tried[name] += 1
        finding = result.subject.finding_of(variant, known, deadline)
        if finding is not None:
            known += (signature.at_any_step for signature in finding.signatures.of_finding)
            yield finding


def _cause_of(signature: Signature) -> Signature:
    """Return a signature that covers the variants with the same cause as ``signature``. It keeps
    the conditions that tell bugs apart. It also keeps the ``key``, which names the broken clause of
    the rule, so that an accepted finding cannot hide a new bug in another clause."""
    cause = signature.of_cause
    return replace(cause, key=cause.key or signature.key)


def _may_have_own_cause(variant: VariantRun) -> bool:
    """Whether ``variant`` may show a separate bug.

    A crash (`TOTALITY`) does not, since crashes are already told apart by their text. Nor does a
    run that broke a safety rule earlier, which probably explains it, unless the run has a condition
    that few bugs need, such as a duplicate ReadIndex.
    """
    signature = variant.signature
    is_unexplained = are_liveness_rules(variant.earlier) or bool(unusual(signature.needs))
    return is_unexplained and signature.violates != TOTALITY


def _sorted_variants[CounterexampleT](result: PlanResult[CounterexampleT]) -> _PlacedVariants:
    """Return all variants, the simplest first."""
    coverages = enumerate(search_result.coverage for search_result in result.results)
    found = [
        (position, variant)
        for position, coverage in coverages
        if coverage
        for variant in coverage.variants.runs
    ]
    return sorted(found, key=lambda pair: pair[1].order)


def _with_finding[CounterexampleT](
    result: PlanResult[CounterexampleT], position: int, new: SearchFinding[CounterexampleT]
) -> PlanResult[CounterexampleT]:
    """Return ``result`` with ``new`` in the search at ``position``, minus the findings that it
    covers."""
    causes = _causes_in([new])

    def stays(old: SearchFinding[CounterexampleT]) -> bool:
        return old.names != new.names or not all(
            covering(causes, signature) for signature in old.signatures.of_finding
        )

    results = [
        replace(search_result, findings=(*filter(stays, search_result.findings),))
        for search_result in result.results
    ]
    results[position] = replace(results[position], findings=(*results[position].findings, new))
    return replace(result, results=tuple(results))
