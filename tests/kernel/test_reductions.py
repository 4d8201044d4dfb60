"""The reference engine's reductions. ``test_same_verdicts`` compares them on random systems."""

import pytest

from model_check.kernel.explore import UNLIMITED, UnsoundReductionError
from model_check.kernel.means import Means, explore_system
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup, check
from tests.kernel.test_contracts_claims import NeverLeaves, Rounds
from tests.kernel.test_engine_checked import Never, NeverGoes, Script, scripted
from tests.kernel.test_engine_reductions import BROKEN, FullCounters, without_dead_messages
from tests.support.engines import all_states, assert_replays
from tests.support.toys import counters

PLAIN = Means(engine="reference")
EAGER = Means(engine="reference", eager=True)
FORGET = Means(engine="reference", forget=True)
REDUCE = Means(engine="reference", reduce=True)
TWO_SERVERS = Bounds(servers=2, values=1, only_timeout=(1,))


def test_states_that_differ_in_dead_messages_are_stored_once():
    system = Setup(bounds=TWO_SERVERS).system()
    states = list(all_states(system))
    images = {without_dead_messages(system, state) for state in states}
    assert explore_system(system, UNLIMITED, FORGET).states == len(images) < len(states)


def test_eager_steps_save_states_and_keep_every_local_step():
    system = Setup(bounds=TWO_SERVERS).system()
    plain, found = (explore_system(system, UNLIMITED, means) for means in (PLAIN, EAGER))
    assert (found.verdict, found.core_calls) == ("holds", plain.core_calls)
    assert found.states < plain.states
    assert found.is_reduced
    assert not found.is_shortest


@pytest.mark.parametrize(("break_core", "bounds"), BROKEN)
def test_a_broken_core_has_the_same_violation(monkeypatch, break_core, bounds):
    break_core(monkeypatch)
    plain, found = (check(Setup(bounds=bounds), means=means) for means in (PLAIN, REDUCE))
    assert found.counterexample.violation.property == plain.exploration.violation.property


@pytest.mark.parametrize("form", [Never(), NeverGoes()], ids=["a fact", "a violation"])
def test_a_step_that_a_property_sees_hides_no_other(form):
    system = scripted(Script({(1, 0, "go"): (0, "hello")}), form)
    found = explore_system(system, UNLIMITED, EAGER)
    assert found.verdict == "violated"
    assert_replays(system, found)


def test_states_that_simulate_each_other_hide_no_violation():
    system = counters(Rounds(3, lambda state, other: True), NeverLeaves())
    assert explore_system(system, UNLIMITED, EAGER).verdict == "violated"


@pytest.mark.parametrize(
    ("node", "complaint"),
    [
        (FullCounters(broken_at=-1), "is declared dead, but has an effect"),
        (FullCounters(resets=True), "is declared dead, but not in 0, to which a step"),
    ],
)
def test_a_message_that_is_wrongly_declared_dead_is_kept(node, complaint):
    plain, found = (explore_system(counters(node), UNLIMITED, means) for means in (PLAIN, FORGET))
    assert (found.verdict, found.states) == (plain.verdict, plain.states)
    assert complaint in found.notes[0]


def test_a_cycle_of_simulations_is_detected():
    node = Rounds(3, lambda state, other: state == (other + 1) % 3)
    with pytest.raises(UnsoundReductionError, match="must be transitive"):
        explore_system(counters(node), UNLIMITED, EAGER)


@pytest.mark.parametrize(("network", "is_reduced"), [("once", True), ("fifo", False)])
def test_reduce_keeps_the_engine_and_suits_the_network(network, is_reduced):
    result = check(Setup(bounds=Bounds(servers=2, max_log=0), network=network), means=REDUCE)
    assert (result.engine, result.exploration.is_reduced) == ("reference", is_reduced)
