"""The symptom of a stall says only what its repeated messages and its last states show."""

import pytest

from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.symptoms import _of_election
from raft_ref import Members, PreVote, PreVoteReply
from tests.support.healing_runs import led


@pytest.mark.parametrize(("behind", "key"), [(1, "pre-vote-outdated"), (0, "pre-vote-overtaken")])
def test_a_server_that_adopts_a_term_is_not_said_to_ignore_it(behind, key):
    cluster = RunningCluster(led("pre_vote"), frozenset({1}))
    term = cluster.term(2) + behind
    request = PreVote(source=2, destination=3, term=term - 1, last_log_index=0, last_log_term=0)
    refusal = PreVoteReply(source=3, destination=2, term=term, vote_granted=False)
    assert _of_election(cluster, [request, refusal]).key == key


def test_no_server_is_no_quorum_even_if_a_faulty_snapshot_has_no_voters(monkeypatch):
    monkeypatch.setattr(RunningCluster, "_members_at", lambda *_: Members(frozenset()))
    assert not RunningCluster(led("pre_vote"), frozenset({1, 2, 3})).has_quorums()
