"""Healing a large cluster: slow servers have all the time they use, and a stall shows soon."""

from dataclasses import replace
from itertools import islice

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.healing import limits
from model_check.simulator.healing.exemptions import STILL_CATCHING_UP
from model_check.simulator.healing.healer import LOGS_GROW
from model_check.simulator.healing.phase import heal
from model_check.simulator.stabilize import deliveries
from raft_ref import ElectionTimeout
from tests.support import unending
from tests.support.healing_runs import ALL, COMMAND_1, NO_RETRY, SLOW, played
from tests.support.simulated_servers import core


@pytest.fixture(autouse=True)
def _small_logs_count_as_large(monkeypatch):
    monkeypatch.setattr(limits, "LARGE", 2)
    monkeypatch.setattr(limits, "PERIODS", 2)


def behind(entries, mutant=None, *steps):
    """A run after which S3 lacks so many entries. A message holds one, and no cycle is trusted."""
    setup = Setup(bounds=Bounds(max_entries=1), mutant=mutant)
    servers = CoreServers(setup, Swarm(features=frozenset()))
    servers.is_white_box = False
    commands = [(1, COMMAND_1, (1, 2))] * entries
    return played(servers, (1, ElectionTimeout(), ALL), *commands, *steps)


@pytest.mark.expensive
@pytest.mark.parametrize("mutant", [None, SLOW], ids=["at once", "by heartbeats"])
def test_a_new_leader_may_go_back_and_forward_by_single_entries(mutant):
    healing = heal(behind(70, mutant, (2, ElectionTimeout(), (1, 2))))
    assert (healing.run.violated, healing.undecided) == (None, None)
    assert healing.run.states[2].commit_index > 70


def test_a_rejected_request_is_progress_only_at_a_new_index():
    run = behind(9, None, (2, ElectionTimeout(), (1, 2)))
    waiting, progress = limits.RecoveryLimits(run), []
    for move in islice(deliveries(run, (2, 3)), 12):
        step = run.take(move)
        if move.node == 3:
            progress.append([waiting.makes_progress(step, move.sent_message) for _ in range(2)])
    assert (run.states[2].log.last_index, progress) == (0, [[True, False]] * 6)


@pytest.mark.expensive
def test_a_stall_waits_one_more_heartbeat_for_each_entry_that_a_window_may_hold():
    short, long = (heal(behind(entries, NO_RETRY, (1, COMMAND_1, ()))) for entries in (5, 50))
    assert 3 * (long.stall.timeouts - short.stall.timeouts) == 50 - 5


def test_the_cost_of_a_stall_does_not_grow_with_the_distance_between_terms():
    run = behind(1, NO_RETRY, (1, COMMAND_1, ()))
    ahead = replace(run.states[2].persistent, current_term=1 << 32)
    run.states[2] = replace(run.states[2], persistent=ahead)
    assert heal(run, frozenset({3})).stall.timeouts < 20


def test_servers_that_still_catch_up_when_the_steps_run_out_are_not_accused(monkeypatch):
    monkeypatch.setattr("model_check.simulator.healing.phase.MOST_STEPS", 20)
    healing = heal(behind(30))
    assert (healing.run.violated, healing.undecided) == (None, STILL_CATCHING_UP)


def test_a_log_that_grows_by_itself_is_a_stall_before_it_is_long(monkeypatch):
    monkeypatch.setattr(limits, "PERIODS", 200)
    servers = core(
        ["joint_consensus"], required=True, mutant=f"{unending.__file__}:next_by_auto_leave"
    )
    healing = heal(played(servers))
    assert (healing.stall.goal, healing.steps < 1000) == (LOGS_GROW, True)
    assert healing.stall.key == "log-grows"


def test_entries_that_clients_have_asked_for_may_come_late(monkeypatch):
    monkeypatch.setattr(limits, "OWN_ENTRIES", 0)
    asked, unasked = behind(0, None, *[(3, COMMAND_1, ())] * 5), behind(0)
    both = [limits.RecoveryLimits(run) for run in (asked, unasked)]
    asked.states[0] = unasked.states[0] = behind(5).states[0]
    assert [each.is_overgrown(0) for each in both] == [False, True]
