"""The large cases of `tests.proof.test_proof_guards_features`."""

import pytest

from spec.proof.guards import GUARDS
from spec.proof.logic.formulas import FALSE, TRUE
from spec.rule_forms import Rule
from tests.proof.test_proof_guards_features import steps
from tests.support.guard_comparison import Bounds, disagreement
from tests.support.guards import GUARDED, UNDEFINED

pytestmark = pytest.mark.slow("guards")


CONCERNED = [
    rule for rule in GUARDED if "log" in rule.observes or rule.group in ("read", "message")
]


@pytest.mark.parametrize("rule", CONCERNED, ids=lambda rule: rule.id)
def test_a_guard_is_equivalent_to_its_rule_whatever_was_discarded(rule: Rule) -> None:
    assert disagreement(rule, GUARDS[rule.id], Bounds(terms=(1, 2)), UNDEFINED, steps) is None


@pytest.mark.parametrize("rule", CONCERNED, ids=lambda rule: rule.id)
def test_a_guard_that_forbids_nothing_or_everything_is_found(rule: Rule) -> None:
    for wrong in (lambda _: TRUE, lambda _: FALSE):
        assert disagreement(rule, wrong, Bounds(terms=(1, 2)), UNDEFINED[:1], steps) is not None
