"""The large cases of `tests.proof.test_proof_evidence`."""

import pytest

from tests.proof.test_proof_evidence import disagreement
from tests.support.guard_comparison import PAIR, THREE, Bounds

pytestmark = pytest.mark.slow("proofs")


@pytest.mark.parametrize("bounds", [PAIR, THREE], ids=["two", "three"])
def test_actions_update_evidence_as_a_monitor_does_with_longer_logs(bounds: Bounds) -> None:
    assert disagreement(bounds) is None
