"""The large cases of `tests.integration.peers.test_traced_peers`."""

import pytest

from tests.integration.peers.test_traced_peers import (
    Run,
    applied_entries,
    require_no_accusation,
    run_hashicorp,
)

pytestmark = pytest.mark.slow("peers")


__all__ = ["run_hashicorp"]  # fixtures


def test_hashicorp_is_not_accused_in_a_long_run(run_hashicorp: Run) -> None:
    require_no_accusation(run_hashicorp(100_000))


def test_hashicorp_is_not_accused_with_snapshots(run_hashicorp: Run) -> None:
    trace = run_hashicorp(10_000, "--snapshot-threshold", "20")
    assert trace.steps.shows_bases
    require_no_accusation(trace)
    require_no_accusation(trace.without_claims())


def test_hashicorp_is_not_accused_with_membership_changes(run_hashicorp: Run) -> None:
    require_no_accusation(run_hashicorp(6000, "--changes"))


def test_hashicorp_applies_what_was_never_committed(run_hashicorp: Run) -> None:
    """Not in every run, since goroutines take turns as they like, but in most."""
    traces = (run_hashicorp(20_000, "--slow-disks", "--seed", str(seed)) for seed in range(1, 5))
    assert any(len(each) > 1 for trace in traces for each in applied_entries(trace).values())
