"""The prefixes of the aimed search reach their sizes, and its trials report no correct Raft."""

from random import Random

import pytest

from model_check.simulator.aimed.aim import Aim, AimedSize, AimedStep
from model_check.simulator.aimed.growth import ClusterGrowth
from model_check.simulator.aimed.search import AimedCluster, AimedSearch
from model_check.simulator.run import Run
from model_check.simulator.stabilize import Stabilized, take_moves
from raft_ref import HeartbeatTimeout, Restart
from tests.support.simulated_servers import core


def events(run, kind):
    return sum(isinstance(move.event, kind) for move in run.moves)


MEASURES = {
    "term": lambda run: max(state.current_term for state in run.states),
    "index": lambda run: min(state.commit_index for state in run.states),
    "restarts": lambda run: events(run, Restart),
}


def grown(servers, size):
    run = Run(servers).resume()
    growth = ClusterGrowth(run, AimedStep(server=3), Random(0))  # noqa: S311 - no secret
    assert take_moves(run, growth.moves_to(size), limit=1_000) is Stabilized.QUIET
    return growth


@pytest.mark.parametrize("features", [[], ["noop", "pre_vote"]])
@pytest.mark.parametrize("quantity", MEASURES)
def test_prefixes_lie_on_both_sides_of_the_size(quantity, features):
    growth = grown(core(features, required=True), AimedSize(quantity, 12))
    assert {*map(MEASURES[quantity], growth.below)} >= {9, 10, 11, 12}
    assert MEASURES[quantity](growth.above) == 13


def test_a_prefix_passes_the_number_of_heartbeats():
    growth = grown(core([], required=True), AimedSize("heartbeats", 30))
    counts = {events(run, HeartbeatTimeout) for run in growth.below}
    assert {29, 30} <= counts


@pytest.mark.expensive
@pytest.mark.parametrize("features", [[], ["noop", "pre_vote", "snapshots", "async_disk"]])
def test_the_core_passes_all_kinds_of_trials(features):
    sizes = {AimedSize(quantity, 9): 1 for quantity in ("term", "index", "batch", "deliveries")}
    aim = Aim(steps=(AimedStep(2, Restart),), sizes=sizes, commands=("a b",))
    cluster = AimedCluster(core(features, required=True), aim)
    assert AimedSearch([cluster], "0", lambda: None).violating_run(3_000) is None
