"""A broken rule that serves only liveness says what happens at worst."""

from model_check.explain.severity import risk_of
from model_check.explain.worst_cases import WORST_CASES
from model_check.findings.consequence import risks_no_data
from spec.rules import ALL_RULES


def test_exactly_the_rules_that_risk_no_data_have_a_worst_case() -> None:
    assert WORST_CASES.keys() == {rule.id for rule in ALL_RULES if risks_no_data(rule.id)}


def test_a_worst_case_is_named_only_if_nothing_does_harm() -> None:
    assert "at worst, the transfer fails" in risk_of(["TRANSFER-TARGET"])
    assert "at worst" not in risk_of(["TRANSFER-TARGET", "VOTE-ONCE"])
    assert "at worst" not in risk_of(["TRANSFER-TARGET"], harmful=["TRANSFER-TARGET"])
