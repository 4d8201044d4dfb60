"""Steps that are sent ahead save exchanges, and change no result."""

from contextlib import closing
from dataclasses import replace

import pytest

from model_check.simulator.run import Run, RunMove
from model_check.simulator.stabilize import stabilize
from model_check.stepped.confirming.confirm import confirm
from model_check.stepped.confirming.live_servers import LiveServers
from model_check.stepped.confirming.recheck import recheck
from model_check.stepped.protocol.process import AdapterFailed, AdapterProcess
from model_check.stepped.servers import prefetch
from model_check.stepped.servers.adapter import AdapterServers
from raft_ref import ElectionTimeout, Restart
from tests.support.conversations import setup_of

TIMEOUT, RESTART = RunMove(1, ElectionTimeout()), RunMove(2, Restart())


def taken(servers, moves, expected=(), after=0):
    run = Run.of(servers, [move.action for move in moves[:after]])
    run.prefetch(move.action for move in expected)
    for move in moves[after:]:
        run.take(move)
    return run


@pytest.fixture
def election():
    with closing(AdapterServers(setup_of("toy"))) as servers:
        run = taken(servers, [RESTART, TIMEOUT])
        stabilize(run, run.nodes, limit=6)
        assert len(run.moves) == 6
        yield run


@pytest.mark.parametrize(("most", "sizes"), [(256, [7]), (3, [4, 3])])
def test_a_known_run_takes_one_exchange_for_each_batch(election, monkeypatch, most, sizes):
    def counted(process, requests):
        seen.append(len(requests))
        return exchange(process, requests)

    seen, exchange = [], AdapterProcess.exchange
    monkeypatch.setattr(AdapterProcess, "exchange", counted)
    monkeypatch.setattr(prefetch, "MOST_PREFETCHED", most)
    assert taken(election.servers, election.moves, election.moves).states == election.states
    assert seen[1:] == sizes  # the first exchange resets; a restart has two requests


def test_confirming_takes_only_the_last_step_alone(election, monkeypatch):
    servers, actions = election.servers, [move.action for move in election.moves]
    live = LiveServers(servers.process.cluster, servers.reader)
    live.reset()
    run = recheck(servers.given, servers.reader, actions, live.step).run
    seen, exchange = [], AdapterProcess.exchange
    monkeypatch.setattr(
        AdapterProcess, "exchange", lambda it, sent: seen.append(len(sent)) or exchange(it, sent)
    )
    confirm(servers.given.adapter, servers.reader, run)
    assert seen[-2:] == [6, 1]


def test_a_run_may_leave_the_expected_steps_anywhere(election):
    servers, moves = election.servers, election.moves
    for end in range(2, len(moves)):
        expected = [*moves[2:end], TIMEOUT, TIMEOUT]
        assert taken(servers, moves, expected, after=2).states == election.states


def test_the_next_run_gets_no_reply_of_an_abandoned_run(election):
    taken(election.servers, [TIMEOUT], [TIMEOUT] * 3)
    assert taken(election.servers, [TIMEOUT]).states[0].current_term == 1


@pytest.mark.expensive
@pytest.mark.parametrize("fault", ["exits", "error-13"])
def test_a_step_fails_only_if_the_run_takes_it(fault):
    def failure(moves, expected=()):
        with closing(AdapterServers(setup_of(f"misbehaving {fault}"))) as servers:
            return taken(servers, moves, expected).failure

    moves = [TIMEOUT, TIMEOUT]
    assert failure(moves, moves) == failure(moves) is not None
    assert failure([TIMEOUT, RESTART], moves) is None


def test_a_failure_that_does_not_recur_is_the_adapters_fault(tmp_path):
    setup, moves = setup_of("misbehaving dies-once"), [TIMEOUT, TIMEOUT]
    adapter = replace(setup.adapter, command=(*setup.adapter.command, str(tmp_path / "died")))
    with (
        closing(AdapterServers(replace(setup, adapter=adapter))) as servers,
        pytest.raises(AdapterFailed, match="but not when it was repeated"),
    ):
        taken(servers, moves, moves)
