"""Old attributes, arguments and overrides have their effect, and name the present form."""

import pickle
from contextlib import contextmanager
from dataclasses import dataclass, replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check import (
    Bounds,
    Means,
    Node,
    Once,
    Outcome,
    PropertyMonitor,
    Setup,
    StepProperty,
    System,
    explore,
)
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import Budget, Exploration
from model_check.kernel.monitor import Violation
from model_check.raft import strategies
from model_check.raft.mutants import MUTANTS
from model_check.raft.system import RaftNode
from model_check.raft.vacuity import vacuous
from raft_ref import (
    AppendEntries,
    Config,
    Entry,
    IndexMap,
    Leader,
    Log,
    MalformedEvent,
    NodeState,
    PersistentState,
    Receive,
    RequestVoteReply,
    Send,
    commit,
    replication,
    wellformed,
)
from raft_ref.cluster.simulation import NetworkConditions, SimulationScale, simulate
from tests.compatibility.programs import old_forms_allowed

CONFIG = Config(id=1, servers=frozenset({1, 2, 3}))


@contextmanager
def deprecated_for(present):
    with pytest.warns(DeprecationWarning, match=f"deprecated: use .*{present}") as caught:
        yield
    assert {each.filename for each in caught} == {__file__}


def test_the_command_of_an_entry_is_its_payload():
    entry = Entry(1, "a")
    with deprecated_for("payload"):
        assert entry.command == "a"
    with deprecated_for("payload"):
        assert Entry(term=1, command="a") == entry
    with deprecated_for("payload"):
        assert replace(entry, command="b") == Entry(1, "b")
    with deprecated_for("payload"):
        match entry:
            case Entry(term=1, command=command):
                assert command == "a"
    with old_forms_allowed(), pytest.raises(TypeError, match="multiple values"):
        Entry(1, "a", command="b")
    assert pickle.loads(pickle.dumps(entry)) == replace(entry)  # noqa: S301


def test_entries_and_logs_have_all_comparisons():
    low, high = Entry(1, "b"), Entry(2, "a")
    assert low <= low <= high
    assert not Log((low,)) >= Log((high,))


@pytest.mark.parametrize(("servers", "is_majority"), [({1, 2}, True), ({1, 4, 5}, False)])
def test_a_config_knows_a_majority(servers, is_majority):
    with deprecated_for("is_quorum"):
        assert CONFIG.is_majority(frozenset(servers)) is is_majority


def test_functions_of_the_core_take_their_old_arguments():
    leader = Leader(IndexMap(((2, 3), (3, 3))), IndexMap(((2, 1), (3, 0))))
    state = NodeState(PersistentState(1, 1, Log((Entry(1, "a"), Entry(1, "b")))), leader)
    with deprecated_for("state, leader, index"):
        assert [commit.has_majority(CONFIG, leader, index) for index in (1, 2)] == [True, False]
    with deprecated_for("leader, reply"):
        backed_off = replication.back_off(CONFIG, state, leader, 3)
    assert backed_off.state.role.next_index == IndexMap(((2, 3), (3, 2)))
    with old_forms_allowed():
        sends = replication.sends_to_all(CONFIG, state, leader)
    assert [(type(each), each.message.destination) for each in sends] == [(Send, 2), (Send, 3)]
    stray = RequestVoteReply(source=2, destination=3, term=1, vote_granted=True)
    with deprecated_for("receiver="), pytest.raises(MalformedEvent, match="destination"):
        wellformed.check_message(CONFIG, stray)


class Counter(Node):
    count = 1

    def initial(self, node):
        return 0

    def events(self, node, state):
        return ["tick"] * (state < 200)

    def step(self, node, state, event):
        return Outcome(state + 1)

    sender = arrival = None

    def is_restart(self, event):
        return False


def test_max_seconds_counts_from_the_start_of_each_exploration(monkeypatch):
    now = 0.0
    monkeypatch.setitem(Deadline.__init__.__kwdefaults__, "clock", lambda: now)
    system = System(Counter(), Once(), PropertyMonitor([]))
    with deprecated_for("deadline"):
        budget, none = replace(Budget(max_seconds=0.3), max_states=1000), Budget(max_seconds=0)
    now = 0.35
    assert explore(system, budget).verdict == "holds"
    assert explore(system, none).stopped_by == "the budget of 0 seconds"
    with deprecated_for("deadline"):
        assert (budget.max_seconds, Budget(max_seconds=None)) == (0.3, Budget())
        assert (budget.exhausted_at(0.2), bool(budget.exhausted_at(0.4))) == (None, True)


def test_the_explorer_calls_a_monitors_override_of_an_old_name():
    with deprecated_for("check_global"):

        class AtMostTwo(PropertyMonitor):
            has_global_properties = True

            def survey(self, states):
                return Violation("Totality", "three") if states == (3,) else None

    monitor = AtMostTwo([])
    with deprecated_for("monitor"):
        system = System(Counter(), Once(), watch=monitor)
        assert system.watch is monitor
    assert len(explore(system).actions) == 3


def test_overrides_of_old_and_new_names_reach_each_other_through_super():
    class Mixin:
        def is_outdated(self, state, message):
            return "old", super().is_outdated(state, message)

    with deprecated_for("is_dead_message"):

        class Old(Mixin, RaftNode):
            pass

    class New(Old):
        def is_dead_message(self, state, message):
            return "new", super().is_dead_message(state, message)

    late = RequestVoteReply(source=2, destination=1, term=1, vote_granted=True)
    with deprecated_for("is_dead_message"):
        claim = New(Bounds()).is_dead_message(NodeState(PersistentState(2)), late)
    assert claim == ("new", ("old", True))


def test_a_property_is_exercised_by_all_of_one_set_of_milestones():
    @dataclass
    class Own(StepProperty):
        exercised_by = frozenset({"election", "commit"})
        violation = None

    found = Exploration(verdict="holds", reached={"election": 3})
    assert vacuous([Own()], found) == {"Own": ("commit",)}


def test_means_without_an_engine_have_the_default():
    with deprecated_for("engine"):
        assert Means(engine=None) == Means()
        assert Means(engine="reference").chosen_engine == "reference"


def test_a_mutant_is_found_by_its_old_id():
    old, present = "leader-gives-in-to-rejection", "leader-truncates-on-rejection"
    with deprecated_for(present):
        assert MUTANTS[old] is MUTANTS.get(old) is MUTANTS[present]
    with deprecated_for(present):
        assert Setup(bounds=Bounds(), mutant=old).mutant == present
    assert old in MUTANTS
    assert old not in list(MUTANTS)
    assert MUTANTS.get("nothing") is None


def test_a_simulation_has_its_old_fields():
    conditions = NetworkConditions(loss=0)
    with deprecated_for("network"):
        scale = SimulationScale(seconds=0.1, weather=conditions)
    outcome = simulate(1, scale)
    assert (scale.network, outcome.metrics.lost) == (conditions, 0)
    with deprecated_for("(recordings|errors)"):
        assert (outcome.recorded, outcome.given_up) == (outcome.recordings, {})


@pytest.mark.expensive
@settings(max_examples=25)
@given(st.data())
def test_the_strategies_keep_within_their_limits(data):
    state = data.draw(strategies.node_states(CONFIG, max_term=2, max_length=1))
    assert state.current_term <= 2
    assert max(len(state.log.entries), state.log.snapshot_index) <= 1
    match data.draw(strategies.events(CONFIG, max_term=2, max_length=1)):
        case Receive(message):
            assert message.term <= 2
            assert not isinstance(message, AppendEntries) or len(message.entries) <= 1
