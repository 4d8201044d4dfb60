"""The random runs that are played on implementations reach the situations that they are for.

A run that reaches none of them finds no bug, and nothing else would show that.
"""

from collections import Counter
from typing import get_args

import pytest

from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import replay
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.system import RaftNode
from model_check.simulator.choosers.phases.kinds import RandomKind
from spec.properties import RaftStep
from spec.property_forms import Step
from tests.support.seeded_runs import random_runs
from tests.support.sizes import each_value_once


def rarely_reached(kind: RandomKind, count: int, bounds: Bounds, **fewest: int) -> dict[str, int]:
    """The milestones that the core reaches in fewer than the ``fewest`` runs, with their counts."""
    core, counts = RaftNode(bounds), Counter[str]()
    milestones = [each for each in bounds.milestones if each.name in fewest]
    for run in random_runs(kind, bounds, count):
        states = {node: core.initial(node) for node in range(1, bounds.servers + 1)}
        steps: list[RaftStep] = []
        for action in run:
            if isinstance(action, Occur):
                node, event = action.node, action.event
            else:
                node, event = core.arrival(action.message)
            outcome = core.step(node, states[node], event)
            steps.append(Step(node, states[node], event, outcome.state, outcome.outputs))
            states[node] = outcome.state
        counts.update(each.name for each in milestones if any(map(each.reached_by, steps)))
    return {name: counts[name] for name in fewest if counts[name] < fewest[name]}


@pytest.mark.expensive
def test_partitions_depose_leaders_and_make_logs_diverge() -> None:
    """With these features, a server votes only once its timers have ended its contact."""
    bounds = Bounds(sticky=True, check_quorum=True)
    assert not rarely_reached(
        "partitions",
        50,
        bounds,
        quorum_lost=35,
        election_with_entries=35,
        commit=30,
        commit_of_older_term=12,
        rejection=15,
        truncation=8,
        stale_message=25,
        restart_after_commit=8,
    )


@pytest.mark.expensive
def test_snapshots_reach_followers_whose_logs_are_shorter_or_longer() -> None:
    assert not rarely_reached(
        "snapshots",
        25,
        Bounds(snapshots=True, max_entries=3, window=4),
        snapshot_installed=18,
        suffix_kept=5,
        snapshot_outdated=18,
        truncation=4,
        restart_after_commit=10,
    )


@pytest.mark.expensive
def test_there_are_runs_with_snapshots_where_no_follower_can_be_left_behind() -> None:
    assert not rarely_reached("snapshots", 10, Bounds(servers=2, snapshots=True), compaction=5)


@pytest.mark.expensive
def test_members_change_while_some_servers_are_cut_off() -> None:
    """Such a server misses an election, and later campaigns in a term that has a leader."""
    assert not rarely_reached(
        "membership",
        20,
        Bounds(membership="both"),
        contested_election=7,
        split_vote=3,
        configuration_committed=14,
        configuration_truncated=3,
        election_during_change=10,
        leader_removed=6,
        joint_left=6,
        vote_across_configurations=8,
    )


@pytest.mark.parametrize("kind", get_args(RandomKind))
@pytest.mark.parametrize(("network", "loss"), [("once", True), ("fifo", True), ("fifo", False)])
@each_value_once
def test_the_network_and_the_clocks_allow_every_chosen_move(kind, network, loss) -> None:
    bounds = Bounds(snapshots=True, window=4, reads="lease", membership="single", restarts=True)
    (run,) = random_runs(kind, bounds, 1, network=network, loss=loss)
    setup = Setup(bounds=bounds, properties=(), network=network, loss=loss, any_events=True)
    assert len(replay(setup.system(), run).moments) == len(run) > 20
