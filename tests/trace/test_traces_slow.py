"""The large cases of `tests.trace.test_traces`."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.raft.runs.stored import recorded_runs
from tests.trace import test_traces as small
from tests.trace.test_traces_first_rule import VARIATIONS, first_broken_rule

pytestmark = pytest.mark.slow("traces")


@given(st.integers(0, 999), st.lists(st.tuples(st.integers(0, 79), st.sampled_from(VARIATIONS))))
@settings(max_examples=200, deadline=None)
def test_the_first_step_that_breaks_a_rule_is_found(seed, changes):
    first_broken_rule(80, seed, changes)


def test_no_profile_tolerates_a_violated_property():
    for name in recorded_runs().keys() - small.ONLY_BY_RULES:
        small.test_no_profile_tolerates_a_violated_property(name)
