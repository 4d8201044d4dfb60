"""The large cases of `tests.spec.test_proof_history`."""

from __future__ import annotations

from tests.spec.test_proof_history import disagreement


def test_actions_remember_what_a_monitor_does_in_many_runs() -> None:
    assert disagreement(range(20, 520)) is None
