"""The comparisons of ``tests/trace/test_traces_routine.py``, on longer and larger runs."""

import pytest

from tests.support.routine_steps import (
    FEATURE_SETS,
    compare_steps,
    compare_traces,
    outcome,
    trace_with,
)

pytestmark = pytest.mark.slow("oracle")


@pytest.mark.parametrize("name", FEATURE_SETS)
@pytest.mark.parametrize("servers", [2, 3, 4, 5])
def test_routine_steps_agree_with_the_rules(name, servers):
    lines = trace_with(FEATURE_SETS[name], 250, seed=servers, servers=servers)
    assert outcome(lines) == outcome(lines, by_rules_alone=True)
    routine, _ = compare_steps(lines, seed=servers)
    assert routine > 0
    assert any(compare_traces(lines[:200], seed=servers, count=8))
