"""Real Kafka controllers, with their threads, sockets and files, show the adapter's findings."""

import shutil

import pytest

from tests.integration.libraries.kafka_raft import wire
from tests.integration.libraries.kafka_raft.controllers import NODES, Controllers, Links
from tests.support.java import output_of
from tests.support.libraries import LIBRARIES, require_tools
from tests.support.library_builds import PLUGIN

pytestmark = pytest.mark.slow("kafka_raft")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    require_tools("kafka-raft")
    directory = tmp_path_factory.mktemp("controllers")
    pom = shutil.copy(LIBRARIES / "kafka_raft/controllers/pom.xml", directory)
    jars = directory / "jars"
    output_of("mvn", "-B", "-f", pom, f"{PLUGIN}:copy-dependencies", f"-DoutputDirectory={jars}")
    with Controllers(jars, directory) as controllers:
        controllers.start()
        yield controllers


def remove_unseen(cluster: Controllers, leader: int, voter: int) -> None:
    """Elect ``leader`` by ``voter`` alone, and let it remove that voter, which never learns it."""
    client = cluster.clients[leader]

    def has_the_removal(_follower: int, response: bytes) -> bool:
        return wire.directory_id(leader) in response and wire.directory_id(voter) not in response

    def is_removed() -> bool:
        if (seen := client.leadership()) and voter in seen.voters:
            client.remove_voter(voter)
        return any(has_the_removal(voter, batch) for batch in cluster.batches(leader).values())

    cluster.links = Links((leader, voter), leader, has_the_removal)
    cluster.wait(is_removed)


def test_after_a_truncation_two_leaders_commit_different_records(cluster):
    first, second = cluster.clients[1], cluster.clients[2]
    cluster.links = Links(NODES, 1, lambda _, response: b"stranded" in response)
    cluster.wait(lambda: first.set_quotas("everywhere"))
    cluster.wait(lambda: all(cluster.offset_of(node, "everywhere") for node in NODES))
    stranded = [f"stranded-{number}" for number in range(200)]
    cluster.wait(lambda: cluster.offset_of(1, "stranded") or first.set_quotas(*stranded))

    remove_unseen(cluster, leader=2, voter=3)
    # S1 first replaces its stranded records by those of S2, but skips the removal of S3.
    remove_unseen(cluster, leader=2, voter=1)
    cluster.links = Links((1, 3), 1)

    cluster.wait(lambda: first.set_quotas("only-at-S1"))
    cluster.wait(lambda: second.set_quotas("only-at-S2"))
    cluster.wait(lambda: first.set_quotas("again-at-S1"))
    assert cluster.wait(first.leadership).voters == {1, 2, 3}
    assert cluster.wait(second.leadership).voters == {2}
    assert [node for node in NODES if cluster.offset_of(node, "only-at-S1")] == [1, 3]
    assert [node for node in NODES if cluster.offset_of(node, "only-at-S2")] == [2]
    committed = min(cluster.offset_of(1, "only-at-S1"), cluster.offset_of(2, "only-at-S2"))
    one, other = cluster.batches(1), cluster.batches(2)
    assert any(one[at] != other[at] for at in one.keys() & other.keys() if at <= committed)


def test_a_refused_fetch_of_a_snapshot_gets_an_unknown_error(cluster):
    errors = cluster.wait(lambda: [cluster.clients[1].fetch_missing_snapshot()])
    assert errors == [wire.UNKNOWN_SERVER_ERROR]
