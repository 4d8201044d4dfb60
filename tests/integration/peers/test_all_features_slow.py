"""Each real implementation as the plain command sees it: with all its features."""

import pytest

from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.self_test.checks import self_test
from tests.support.peers import Build, options_in, play

pytestmark = pytest.mark.slow("peers")


ELECTIONS = "pre_vote sticky check_quorum transfer"
FEATURES = {
    "etcd": f"noop {ELECTIONS} snapshots read_index single_server_changes joint_consensus "
    "members_on_apply auto_leave follower_reads",
    "canonical_raft": f"{ELECTIONS} snapshots single_server_changes",
    "ra": "noop pre_vote transfer snapshots read_index single_server_changes",
    "pysyncobj": "check_quorum transfer snapshots single_server_changes",
    "pysyncobj 0.3.11": "check_quorum snapshots single_server_changes",
    "pyraftlog": "snapshots",
    "consensual": "sticky joint_consensus auto_leave",
    "chillaxd": "noop",
    "liferaft": "",
}


@pytest.mark.parametrize("peer", FEATURES)
def test_without_options_all_features_pass_the_self_test(peer: str, build: Build) -> None:
    result = self_test(
        Adapter(command=build(*peer.split()), servers=3, options=(), step_timeout=30)
    )
    assert result.verdict == "passed"
    assert set(result.init.features) == set(FEATURES[peer].split())
    assert ("disk" in result.init.reports) == (peer in ("etcd", "canonical_raft", "ra"))


def test_known_runs_are_played_on_servers_whose_followers_read(build: Build) -> None:
    options = options_in("read_index follower_reads")
    assert play(build("etcd"), "mutants", profile="etcd", options=options).verdict == "conforms"
