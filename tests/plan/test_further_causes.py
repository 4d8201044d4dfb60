"""Which other runs to a broken rule are shortened for the report."""

from types import SimpleNamespace as Fake

from model_check.findings.signature import Signature
from model_check.plan.variants import MOST_CAUSES, with_further_causes
from model_check.simulator.guided.variants import VariantRun
from model_check.support.deadline import Deadline


def test_a_reported_clause_does_not_hide_another_clause_of_its_rule():
    reported = Signature("VOTE-ONCE", "first", frozenset({"restart"}))
    frequent = Signature("VOTE-ONCE", "first")
    other = Signature("VOTE-ONCE", "second", reported.needs)
    seen = reported, *[frequent] * (MOST_CAUSES + 1), other
    runs, shortened = [VariantRun(it, frozenset(), (), [], None) for it in seen], []
    result = Fake(
        subject=Fake(
            kind="adapter",
            profile=None,
            base=None,
            finding_of=lambda run, *_: shortened.append(run.signature),
        ),
        results=[Fake(coverage=Fake(variants=Fake(runs=runs)))],
        stopped_by=None,
        search_findings=[Fake(signatures=Fake(of_finding=[reported]))],
    )
    with_further_causes(result, Deadline())
    assert shortened == [*[frequent] * MOST_CAUSES, other]
