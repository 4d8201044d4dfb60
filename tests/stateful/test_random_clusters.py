"""Long random runs of whole clusters of the core, by the machine that `step_machine` gives."""

from typing import NamedTuple

from hypothesis import settings
from hypothesis import strategies as st

import raft_ref
from model_check import step_machine
from model_check.raft.bounds import ASYNC_DISK
from model_check.stateful.rules import RaftMachine
from raft_ref import NodeId
from raft_ref.features import FEATURES, features_on
from tests.support.sizes import sized

EXTENSIONS = {*FEATURES, ASYNC_DISK}.difference(features_on("membership"))

ClusterMachine = step_machine(raft_ref.step, servers=range(1, 8), profile="paper")
ExtendedClusterMachine = step_machine(
    raft_ref.step, optional=EXTENSIONS, servers=range(1, 6), profile="paper"
)

TestClusters = ClusterMachine.TestCase
if settings.get_current_profile_name() == "ci":  # which has little time for such long runs
    TestClusters.settings = settings(
        TestClusters.settings, max_examples=sized(5, full=12), stateful_step_count=30
    )
TestExtendedClusters = ExtendedClusterMachine.TestCase
TestExtendedClusters.settings = TestClusters.settings


class LeaderTerm(NamedTuple):
    """The arguments of `RaftMachine.lead`."""

    server: NodeId
    absent: tuple[NodeId, ...]
    requests: int
    behind: tuple[NodeId, ...]


def leader_terms(servers: int) -> st.SearchStrategy[list[LeaderTerm]]:
    """Successive leaders, each of which reaches only some servers, as in Figure 8."""
    anyone = st.sampled_from(range(1, servers + 1))
    some = st.lists(anyone, unique=True).map(tuple)
    terms = st.builds(LeaderTerm, anyone, some, st.integers(0, 1), some)
    return st.lists(terms, min_size=4, max_size=14)


def play(
    servers: int, history: list[LeaderTerm], machine: type[RaftMachine] = ClusterMachine
) -> None:
    state = machine()
    try:
        state.start(servers, spare=0, batch=2, features=())
        for leadership in history:
            state.lead(*leadership, hops=None)
    finally:
        state.teardown()
