"""All commands restart a variant's servers from the same states."""

from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from model_check import step_machine
from model_check.cli.main import run
from model_check.explorer.address import ClusterAddress
from model_check.explorer.answers import ExplorerPages
from model_check.kernel.means import Means
from model_check.proof.variants import server
from model_check.raft.bounds import Bounds
from model_check.raft.check import check
from model_check.raft.named_core import NamedCore
from model_check.raft.setup import Setup
from model_check.simulator.core import CoreServers, Swarm
from raft_ref import ElectionTimeout, NodeState, Restart, Transition, figure_2
from spec import Variant

CORE = f"{__name__}:step"
RESTARTED_FROM = []


@dataclass(frozen=True)
class State(NodeState):
    timeouts: int = 0


def step(config, state, event):
    if isinstance(event, Restart):
        RESTARTED_FROM.append(state)
        return Transition(State(state.persistent))
    timeouts = state.timeouts + isinstance(event, ElectionTimeout)
    return figure_2.step(config, replace(state, timeouts=timeouts), event)


variant = Variant(initial=State())
CANDIDATE = step(Bounds().config(1), State(), ElectionTimeout()).state


def restart_in_search(setup):
    node = replace(setup, bounds=replace(setup.bounds, restarts=True)).node()
    for event in filter(node.is_restart, node.events(1, CANDIDATE)):
        node.outcomes(1, CANDIDATE, event)


def in_check():
    restart_in_search(Setup(bounds=Bounds(), core=CORE))


def in_explorer():
    restart_in_search(ExplorerPages(own=NamedCore(CORE))._source(ClusterAddress(core=CORE)).setup)


def in_random_runs():
    servers = CoreServers(Setup(bounds=Bounds(), core=CORE), Swarm(features=frozenset()))
    for event in (Restart(), *(each.event() for each in servers.custom_events.values())):
        servers.occur(1, CANDIDATE, event)


def in_stateful_test():
    source = step_machine(step).implementation
    for event in (Restart(), *(each.event() for each in source.timers)):
        cluster = source.start(3, 0, 1, ())
        cluster.occur(1, ElectionTimeout())
        cluster.occur(1, event)


def in_proof():
    server.load(__name__, CORE)
    for setting in server.VariantServer(1, [1, 2, 3], {}).custom_events():
        served = server.VariantServer(1, [1, 2, 3], {})
        served.election_timeout()
        served.custom_event(setting["name"], 0, None)
        served.restart()


@pytest.mark.parametrize(
    "restart", [in_check, in_explorer, in_random_runs, in_stateful_test, in_proof]
)
def test_a_restart_gets_the_old_volatile_state_or_none(restart):
    RESTARTED_FROM.clear()
    restart()
    assert {*RESTARTED_FROM} == {CANDIDATE, State(CANDIDATE.persistent)}


def test_a_script_orders_both_kinds_of_restart():
    bounds = Bounds(restarts=True, script=("timeout 1",))
    found = check(Setup(bounds=bounds, core=CORE), means=Means(engine="reference")).exploration
    plain = check(Setup(bounds=bounds), means=Means(engine="reference")).exploration
    assert found.states == plain.states


TESTS = Path(__file__).parents[1]


@pytest.mark.expensive
@pytest.mark.parametrize(
    "core", ["variants/lazy_leader.py:step", "proof/variants/with_fields.py:volatile_vote"]
)
@pytest.mark.parametrize("command", ["check --stop-at-first --workers=1", "prove core"])
def test_a_loss_by_either_kind_of_restart_is_a_violation(command, core):
    assert run([*command.split(), f"--core={TESTS / core}", "--servers=3"]) == 1
