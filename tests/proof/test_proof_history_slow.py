"""The large cases of `tests.proof.test_proof_history`."""

import pytest

from tests.proof.test_proof_history import disagreement

pytestmark = pytest.mark.slow("proofs")


def test_actions_remember_what_a_monitor_does_in_many_runs() -> None:
    assert disagreement(range(20, 520)) is None
