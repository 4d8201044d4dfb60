"""Which other runs to a violation become findings or baseline entries, and what they replace."""

from types import SimpleNamespace as Fake

import pytest

from model_check.findings.signature import RunSignatures, Signature
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.variants import MOST_ENTRIES, other_variants, with_further_causes
from model_check.plan.verdict import PlanResult
from model_check.simulator.guided.variants import VariantRun
from model_check.support.deadline import Deadline


def needing(*needs, name="VOTE-ONCE"):
    return Signature(name, "a", frozenset(needs))


def finding(*signatures, name="VOTE-ONCE"):
    return SearchFinding((name,), 1, None, signatures=RunSignatures(signatures))


def result_with(reported, *seen, earlier=()):
    runs = [VariantRun(signature, frozenset(earlier), (), [], None) for signature in seen]
    subject = Fake(
        kind="adapter", profile=None, base=None, finding_of=lambda run, *_: finding(run.signature)
    )
    searched = SearchResult(search=None, coverage=Fake(variants=Fake(runs=runs)))
    results = SearchResult(search=None, findings=(reported,)), searched
    return PlanResult(subject=subject, planned=(), results=results)


RESTART, SNAPSHOT = needing("restart"), needing("snapshot")


@pytest.mark.parametrize(
    ("reported", "stays"),
    [
        (finding(needing("restart", "snapshot")), False),
        (finding(RESTART), True),
        (finding(RESTART, needing("restart", "snapshot")), True),
        (finding(needing("restart", "snapshot"), name="ElectionSafety"), True),
    ],
)
def test_a_run_that_needs_less_replaces_the_same_finding(reported, stays):
    result = with_further_causes(result_with(reported, SNAPSHOT), Deadline())
    assert [search.findings for search in result.results] == [
        (reported,) * stays,
        (finding(SNAPSHOT),),
    ]


@pytest.mark.parametrize(
    ("seen", "earlier", "is_further"),
    [
        (SNAPSHOT, ["PREVOTE-QUORUM"], True),
        (SNAPSHOT, ["RESTART-VOTE"], False),
        (needing("duplicate ReadIndex"), ["RESTART-VOTE"], True),
        (needing(name="Totality"), [], False),
    ],
)
def test_an_earlier_breach_of_safety_explains_an_ordinary_run(seen, earlier, is_further):
    result = with_further_causes(result_with(finding(RESTART), seen, earlier=earlier), Deadline())
    assert len(result.findings) == 1 + is_further


def test_an_interrupt_keeps_the_findings_and_ends_the_search():
    def interrupt(*_):
        raise KeyboardInterrupt

    result, deadline = result_with(finding(RESTART), SNAPSHOT), Deadline()
    result.subject.finding_of = interrupt
    stopped = with_further_causes(result, deadline)
    assert (stopped.stopped_by, stopped.findings) == ("an interrupt", result.findings)
    assert [*other_variants(result_with(finding(RESTART), SNAPSHOT), deadline)] == []


def test_a_baseline_gets_the_uncovered_variants_up_to_a_limit():
    many = [needing(f"custom E{number}") for number in range(MOST_ENTRIES)]
    result = result_with(finding(RESTART), SNAPSHOT, RESTART, SNAPSHOT, *many)
    assert [*other_variants(result, Deadline())] == [*map(finding, [SNAPSHOT, *many[:-1]])]
