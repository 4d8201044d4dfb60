"""Further causes of the violations that the rungs have found.

A rung reports each rule once. Its guided runs also keep *variants*: runs that break the rule under
other conditions. A variant that lacks a condition of each finding is shortened here.

Up to `MOST_CAUSES` variants of a rule are tried.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace

from model_check.drive.consequences.causes import serve_liveness
from model_check.drive.guided.variants import VariantRun
from model_check.findings.conditions import unusual
from model_check.findings.signature import covering
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.monitor import TOTALITY
from model_check.ladder.subject import F, RungFault
from model_check.ladder.verdict import PlanResult

MOST_CAUSES, MOST_ENTRIES = 3, 8
"""The variants of one rule that are shortened for a report, and for a baseline."""


def with_further_causes(result: PlanResult[F], deadline: Deadline) -> PlanResult[F]:
    """``result`` with a finding for each further cause. A variant that needs fewer conditions than
    a finding replaces it."""
    subject, tried = result.subject, Counter[str]()
    try:
        for place, variant in _variants(result) if subject.kind == "adapter" else ():
            name = variant.signature.violates
            if not _may_have_own_cause(variant):
                continue
            causes = [it.of_cause for each in result.faults for it in each.signatures.own]
            if tried[name] == MOST_CAUSES or covering(causes, variant.signature):
                continue
            tried[name] += 1
            with enforced(deadline), deadline.phase("looking for further causes"):
                fault = subject.fault_of(variant, causes, deadline)
            result = result if fault is None else _with_fault(result, place, fault)
    except KeyboardInterrupt as interrupt:
        return replace(result, stopped_by=result.stopped_by or deadline.interrupted(interrupt))
    return result


def other_variants(result: PlanResult[F], deadline: Deadline) -> Iterator[RungFault[F]]:
    """Faults whose signatures, together with those of the findings, cover the variants."""
    known = [it.at_any_step for each in result.findings for it in each.signatures.own]
    tried = Counter[str]()
    for _, variant in _variants(result):
        name = variant.signature.violates
        if deadline.ended or tried[name] == MOST_ENTRIES or covering(known, variant.signature):
            continue
        tried[name] += 1
        if (fault := result.subject.fault_of(variant, known, deadline)) is not None:
            known += (each.at_any_step for each in fault.signatures.own)
            yield fault


def _may_have_own_cause(variant: VariantRun) -> bool:
    """The text of a failure tells its cause already. An earlier breach probably explains a later
    one, unless the run has an unusual condition."""
    signature = variant.signature
    is_unexplained = serve_liveness(variant.earlier) or bool(unusual(signature.needs))
    return is_unexplained and signature.violates != TOTALITY


def _variants(result: PlanResult[F]) -> list[tuple[int, VariantRun]]:
    """All variants with the places of their rungs, the simplest first."""
    reaches = enumerate(each.reach for each in result.results)
    found = [(place, each) for place, reach in reaches if reach for each in reach.variants.runs]
    return sorted(found, key=lambda each: each[1].order)


def _with_fault(result: PlanResult[F], place: int, new: RungFault[F]) -> PlanResult[F]:
    causes = [each.of_cause for each in new.signatures.own]

    def stays(old: RungFault[F]) -> bool:
        return old.names != new.names or not all(covering(causes, it) for it in old.signatures.own)

    results = [replace(each, faults=(*filter(stays, each.faults),)) for each in result.results]
    results[place] = replace(results[place], faults=(*results[place].faults, new))
    return replace(result, results=tuple(results))
