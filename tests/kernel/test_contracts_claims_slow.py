"""The large cases of `tests.kernel.test_contracts_claims`."""

import pytest
from hypothesis import assume, given, settings

from model_check.kernel.explore import Budget
from tests.support.engines import assert_replays, by_reference, compiled, summary
from tests.support.random_systems import MisrenamedNodes, RandomSystem, random_systems

pytestmark = pytest.mark.slow("kernel")


SMALL_ENOUGH = Budget(max_states=1500)


@given(random_systems(of=MisrenamedNodes))
@settings(max_examples=100)
def test_wrong_renamings_are_detected_or_harmless(
    random_system: RandomSystem,
) -> None:
    system = random_system.system()
    expected = by_reference(system, SMALL_ENOUGH)
    assume(expected.verdict != "inconclusive")
    found = compiled(system)
    assert summary(found) == summary(expected)
    if found.violation is not None:
        assert_replays(system, found)
