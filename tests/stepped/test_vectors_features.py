"""Vector suites with snapshots, reads, leases and membership changes."""

import pytest

from model_check.raft.bounds import Bounds, Effective
from model_check.stepped.vectors.bugs import BUGS, bugs_within


@pytest.mark.parametrize("effective", ["append", "apply"])
def test_a_suite_has_the_bugs_of_plain_raft_and_those_of_its_own_membership_protocol(
    effective: Effective,
) -> None:
    plain = bugs_within(Bounds()).keys()
    found = bugs_within(Bounds(membership="both", effective=effective)).keys()
    assert "vote-not-persisted" in plain
    assert plain < found
    assert {BUGS[name].bounds.effective for name in found - plain} == {effective}
