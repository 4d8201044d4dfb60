"""The large cases of `tests.stepped.test_garbage`."""

from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.stepped import test_garbage as small
from tests.stepped.test_garbage import explored
from tests.support.garbage import HARMFUL, STRANGE

pytestmark = pytest.mark.slow("oracle")


@pytest.fixture(autouse=True, scope="module")
def _short_escalations():
    """Most of them find nothing here, and would take all their steps."""
    with patch("model_check.stepped.exploring.escalation.STEPS", 1_000):
        yield


@given(st.sampled_from(sorted(STRANGE)), st.integers(0, 999), st.sampled_from((0.02, 0.3, 1.0)))
@settings(max_examples=40, deadline=None)
def test_there_is_a_verdict_on_any_replies(kind: str, seed: int, share: float) -> None:
    assert explored(kind, seed, share)


@pytest.mark.parametrize("kind", HARMFUL)
def test_an_adapter_with_impossible_states_never_conforms(kind):
    assert {explored(kind, 0, 1.0), small.played(kind, 0, 1.0)} <= {"violates", "adapter-failed"}
