"""The record of grpc-go's calls and streams, with the kit for goroutines."""

import pytest

from tests.support.network_probe import build_probe

pytestmark = [
    pytest.mark.slow("goroutines"),
    pytest.mark.parametrize("protocol", ["grpc", "grpc-gzip", "grpc-stream"]),
]


@pytest.fixture(scope="module")
def probe(tmp_path_factory):
    return build_probe(tmp_path_factory.mktemp("probe"), "-tags=grpc", "-modfile=grpc.mod")


def test_a_correct_raft_conforms(probe, protocol):
    for seed in range(10):
        verdict, printed = probe.judge(protocol, seed)
        assert (verdict.verdict, printed) == ("conforms", ["leader: true true"])
        assert verdict.reached["committed entries"] == 2


def test_the_wire_shows_a_second_vote_and_an_early_commit(probe, protocol):
    assert probe.broken_rules(protocol, "votes-twice") == {"VOTE-ONCE"}
    assert probe.broken_rules(protocol, "commits-early") == {"COMMIT-QUORUM"}


def test_each_kind_of_field_is_decoded(probe, protocol):
    reply = '"term":1,"success":true,"numbers":[-1,300],"labels":{"a":1,"b":0},"phase":"BUSY"'
    assert any(reply in line for line in probe.output(protocol, 1))


def test_a_seed_repeats(probe, protocol):
    assert probe.output(protocol, 3) == probe.output(protocol, 3)
