"""The large cases of `tests.kernel.test_engine`."""

from itertools import product

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.setup import NETWORK_NAMES, NetworkName
from tests.kernel.test_engine import Break, assert_agree, describe
from tests.support import broken_cores
from tests.support.engines import by_reference, compiled, summary

pytestmark = pytest.mark.slow("kernel")


ALL_WAYS = [*product((1, 2), (False, None))]

REPLAYABLE = [
    Bounds(servers=1, max_term=3, max_log=3, restarts=True),
    Bounds(servers=1, max_term=1, max_log=2, values=3),
    Bounds(servers=2, max_term=1, max_log=1, restarts=True),
    Bounds(servers=2, max_term=1, max_log=3, values=1, max_entries=2),
    Bounds(servers=2, max_term=2, max_log=0, restarts=True),
    Bounds(servers=2, max_term=2, max_log=1, values=1),
    Bounds(servers=2, max_term=0),
    Bounds(servers=3, max_term=1, max_log=0, restarts=True),
    Bounds(servers=3, max_term=1, max_log=1, values=1),
    Bounds(servers=4, max_term=1, max_log=0),
    Bounds(servers=5, max_term=0),
]
"""Bounds with small state spaces on the replayable network."""

LIMITED = [
    Bounds(servers=2, restarts=True, max_restarts=1, max_heartbeats=1),
    Bounds(servers=2, max_term=3, max_log=0, max_election_timeouts=2),
    Bounds(servers=3, restarts=True, max_client_requests=1, max_restarts=0),
    Bounds(servers=3, max_log=0, heartbeats=False, only_timeout=(1, 3)),
    Bounds(servers=3, max_term=2, values=1, script=("timeout 1", "request 1", "timeout 2")),
    Bounds(servers=2, max_term=2, restarts=True, script=("timeout 1", "restart 2", "timeout 2")),
]
"""Bounds that limit how often or in which order events happen, or at which servers."""

CONSUMING = [
    Bounds(servers=1, max_term=2, max_log=2, restarts=True),
    Bounds(servers=2, max_term=1, max_log=1, restarts=True),
    Bounds(servers=2, max_term=1, max_log=1),
    Bounds(servers=2, max_term=2, max_log=0),
    Bounds(servers=2, max_term=1, max_log=2, values=1, max_entries=2),
    Bounds(servers=3, max_term=1, max_log=0),
]

CONFIGURATIONS = [
    *(Setup(bounds=bounds) for bounds in REPLAYABLE),
    *(Setup(bounds=bounds) for bounds in LIMITED),
    *(Setup(bounds=bounds, network="once") for bounds in CONSUMING + LIMITED[:2]),
    *(
        Setup(bounds=bounds, network="fifo", max_in_flight=capacity, loss=loss)
        for bounds, (capacity, loss) in product(CONSUMING, [(1, True), (1, False), (2, True)])
    ),
    *(
        Setup(bounds=Bounds(servers=2, restarts=True), network=network, properties=properties)
        for network, properties in product(
            NETWORK_NAMES, [(), ("ElectionSafety",), ("LogMatching", "CommitStability")]
        )
    ),
]


BROKEN: list[tuple[Break, Setup]] = [
    (broken_cores.forget_vote_in_restart, Setup(bounds=Bounds(restarts=True))),
    (
        broken_cores.forget_vote_in_restart,
        Setup(bounds=Bounds(restarts=True), properties=("ElectionSafety",)),
    ),
    (
        broken_cores.forget_vote_in_restart,
        Setup(bounds=Bounds(servers=2, max_term=2, restarts=True), network="once"),
    ),
    (
        broken_cores.forget_vote_in_restart,
        Setup(bounds=Bounds(servers=3, restarts=True), network="fifo", max_in_flight=1),
    ),
    (broken_cores.vote_regardless_of_log, Setup(bounds=Bounds(max_term=2, values=1))),
    (
        broken_cores.truncate_without_conflict,
        Setup(bounds=Bounds(servers=2, max_log=2, values=1)),
    ),
    (
        broken_cores.truncate_without_conflict,
        Setup(bounds=Bounds(servers=2, max_log=2, values=1), properties=("LeaderCompleteness",)),
    ),
    (broken_cores.divide_by_zero_on_commit, Setup(bounds=Bounds())),
    (
        broken_cores.divide_by_zero_on_commit,
        Setup(bounds=Bounds(servers=2), network="fifo", loss=False),
    ),
    (broken_cores.divide_by_zero_on_commit, Setup(bounds=Bounds(), properties=())),
]


@pytest.mark.parametrize("setup", CONFIGURATIONS, ids=describe)
def test_both_explorers_agree(setup: Setup) -> None:
    assert assert_agree(setup, ALL_WAYS) == "holds"


@pytest.mark.parametrize(("break_core", "setup"), BROKEN)
def test_both_explorers_agree_on_broken_cores(
    monkeypatch: pytest.MonkeyPatch, break_core: Break, setup: Setup
) -> None:
    break_core(monkeypatch)
    assert_agree(setup, ALL_WAYS)


@pytest.mark.parametrize(
    ("network", "bounds"),
    [
        ("replayable", Bounds(max_term=1, max_log=1, restarts=True)),
        ("replayable", Bounds(max_term=1, max_log=2, values=1, only_timeout=(1,))),
        ("replayable", Bounds(max_term=2, max_log=0, max_election_timeouts=2)),
        (
            "replayable",
            Bounds(servers=4, max_term=1, max_log=0, restarts=True, only_timeout=(1, 2)),
        ),
        ("once", Bounds(max_term=1, max_log=0, restarts=True)),
        ("fifo", Bounds(max_term=1, max_log=1, restarts=True)),
    ],
)
def test_both_explorers_agree_on_larger_state_spaces(network: NetworkName, bounds: Bounds) -> None:
    setup = Setup(bounds=bounds, network=network, max_in_flight=1)
    assert summary(compiled(setup.system(), workers=2)) == summary(by_reference(setup.system()))
