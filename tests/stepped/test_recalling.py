"""Servers that recall their steps take the same runs as those that take each anew."""

from contextlib import closing

import pytest

from model_check.kernel.actions import Occur
from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.play.campaign import player_for
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.caching import CachingServers
from raft_ref import ElectionTimeout, Restart
from tests.stepped.small import SAMPLE
from tests.support.conversations import setup_of


@pytest.mark.expensive
@pytest.mark.parametrize("words", ["prevote", "toy bug=crashes"])
def test_the_same_runs_need_fewer_requests(words, conversations):
    def played(kind):
        with closing(player_for(setup_of(words), kind)) as player:
            return [player.play(recorded_runs()[each], is_known=True) for each in SAMPLE[:4]]

    assert played(AdapterServers) == played(CachingServers)
    assert len(conversations[-1].requests) < len(conversations[0].requests)


def test_a_server_that_does_not_return_to_a_recalled_state_is_the_adapters_fault():
    with closing(player_for(setup_of("misbehaving resets-half"), CachingServers)) as player:
        player.take([Occur(1, ElectionTimeout())])
        with pytest.raises(AdapterFailed, match="does not restore its initial state"):
            player.take([Occur(1, Restart())])
