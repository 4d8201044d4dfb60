"""The large cases of `tests.rules.test_membership`."""

import pytest

from model_check.raft.most_general import most_general_steps
from model_check.rules.membership import CASES, MEMBERSHIP_RULES, explore_case
from raft_ref import NodeState
from spec.monitor.checker import RuleChecker
from spec.monitor.run import rule_violations
from spec.rule_forms import Rule

pytestmark = pytest.mark.slow("rules")


@pytest.mark.parametrize("rule", MEMBERSHIP_RULES, ids=lambda rule: rule.id)
def test_a_rule_is_needed_in_exactly_the_expected_variants(rule: Rule) -> None:
    runs = {case: explore_case(case) for case in CASES if case.rule is rule}
    for case, run in runs.items():
        assert run.need == ("needed" if case.is_needed else "redundant"), case
    for found in (each.explored[-1] for each in runs.values()):
        if found.run is not None:  # it must fail for lack of this rule, not by a gap in all rules
            scope, steps = found.search, most_general_steps(found.run.moments)
            first = (NodeState().with_log(scope.initial_log),) * scope.servers
            broken = rule_violations(first, steps, RuleChecker(features=scope.features))
            assert rule in {each.rule for each in broken}
