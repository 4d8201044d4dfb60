"""The large cases of `tests.kernel.test_disks`."""

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from model_check.raft.setup import NETWORK_NAMES, NetworkName
from tests.kernel.test_disks import ELECTIONS, assert_engines_agree, figures

pytestmark = pytest.mark.slow("kernel")


ENTRIES = Bounds(
    disk="async", servers=2, values=1, max_term=2, max_log=2, max_writes=2, restarts=True
)


def test_the_properties_hold_in_two_terms_with_entries() -> None:
    assert figures(Setup(bounds=ENTRIES), "compiled")[0] > 100_000


@pytest.mark.parametrize("network", NETWORK_NAMES)
def test_both_engines_find_the_same_with_three_servers(network: NetworkName) -> None:
    assert_engines_agree(Setup(bounds=ELECTIONS, network=network))


def test_a_leader_that_writes_in_parallel_breaks_no_rule_in_any_order_of_events() -> None:
    bounds = Bounds(disk="async", values=1, restarts=True, max_restarts=1)
    setup = Setup(bounds=bounds, mutant="leader-writes-in-parallel", rules=True)
    found = check(setup, means=Means(eager=True)).exploration
    assert found.verdict == "holds"
    assert {"commit", "lost_write", "restart_after_commit"} <= found.reached.keys()
