"""The search for consequences splits a cluster that misses voters, without a recorded run."""

from contextlib import closing

import pytest

from model_check.simulator.consequences import stale_members
from model_check.simulator.consequences.search import ConsequenceSearch
from model_check.stepped.servers.adapter import AdapterServers
from tests.support.libraries import played_on

pytestmark = pytest.mark.slow("kafka_raft")


def test_the_directed_attempt_loses_a_commit(tmp_path):
    (schedule := tmp_path / "run.txt").write_text("network once\noption settings=default\nsettle\n")
    with closing(AdapterServers(played_on("kafka-raft", schedule).replay.setup)) as servers:
        rules = frozenset({stale_members.RULE})
        search = ConsequenceSearch(
            lambda _: servers, (), (), bug_rules=rules, forbidden=frozenset(), seed="0"
        )
        assert next(search.violating_runs(stale_members.STEPS)).violated == "LeaderCompleteness"
