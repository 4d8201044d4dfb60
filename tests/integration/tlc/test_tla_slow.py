"""TLC finds as many states as our engines do, in the larger configurations."""

import pytest

from model_check.raft.check import Setup
from tests.integration.tlc.test_tla import assert_same_counts, describe
from tests.spec.test_tla import LARGER

pytestmark = pytest.mark.slow("tlc")


@pytest.mark.parametrize(
    "setup", [Setup(bounds=each, properties=()) for each in LARGER], ids=describe
)
def test_tlc_finds_as_many_states_and_transitions(setup):
    assert_same_counts(setup)
