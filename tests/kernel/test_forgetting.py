"""Subsumed messages are dropped, and no claim about a message is believed, on faulty cores too."""

from dataclasses import replace

import pytest

from model_check import Bounds, Means, Setup, check, state_graph
from model_check.kernel.checkpoints import Checkpoints
from model_check.kernel.node import Equivalence
from model_check.raft.system import RaftNode
from raft_ref import RequestVote

BOUNDS = Bounds(servers=2, max_term=3, max_log=0)
REFERENCE = Means(engine="reference", reduce=True)
COMPILED = Means(workers=1, reduce=True)
ENGINES = pytest.mark.parametrize(
    "means",
    [REFERENCE, pytest.param(COMPILED, marks=pytest.mark.expensive)],
    ids=lambda means: means.engine,
)

FAULTY_STEP = """
from raft_ref import *
from raft_ref.node import step as correct

def step(config, state, event):
    match event:
        case Receive({pattern}) if {condition}:
            raise RuntimeError("planted")
    return correct(config, state, event)
"""
FAULTS = {
    "a late vote": ("RequestVoteReply", "(term=1)", "state.current_term == 2"),
    "a vote two terms late": ("RequestVoteReply", "(term=1)", "state.current_term == 3"),
    "the second of two old requests": ("RequestVote", "(term=2)", "state.current_term == 3"),
}


def faulty(directory, pattern, condition):
    path = directory / "faulty.py"
    path.write_text(FAULTY_STEP.format(pattern=pattern, condition=condition))
    return f"{path}:step"


def explored(means, **setup):
    return check(Setup(**{"bounds": BOUNDS} | setup), means=means).exploration


@pytest.mark.expensive
@pytest.mark.parametrize("eager", [False, True])
def test_the_engines_drop_the_same_messages(eager):
    """With symmetry, eager steps are taken in another order, which changes the counts."""
    means = Means(forget=True, subsume=True, eager=eager)
    ways = replace(means, engine="reference"), replace(means, workers=1, symmetry=not eager)
    found = [*map(explored, ways)]
    assert len({(each.states, each.transitions, each.depth) for each in found}) == 1
    assert not any(each.notes for each in found)


def test_subsumption_saves_states_and_keeps_the_milestones():
    kept, found = explored(Means(engine="reference", eager=True, forget=True)), explored(REFERENCE)
    assert (found.verdict, found.reached.keys()) == ("holds", kept.reached.keys())
    assert found.states < kept.states


@ENGINES
@pytest.mark.parametrize("way", ["mutant", "core"])
@pytest.mark.parametrize("fault", FAULTS)
def test_a_fault_that_needs_a_dropped_message_is_found(tmp_path, fault, way, means):
    kind, fields, condition = FAULTS[fault]
    found = explored(means, **{way: faulty(tmp_path, kind + fields, condition)})
    assert (found.verdict, found.violation.property) == ("violated", "Totality")


@ENGINES
def test_a_mutant_gets_the_reductions_of_the_core(tmp_path, means):
    found = explored(means, mutant=faulty(tmp_path, "RequestVote()", "False"))
    assert found.states == explored(means).states


@pytest.fixture
def wrong_equivalence(monkeypatch):
    def all_alike(node, state, message):
        return Equivalence(RequestVote, (message.term,)) if type(message) is RequestVote else None

    monkeypatch.setattr(RaftNode, "equivalence", all_alike)


@ENGINES
@pytest.mark.usefixtures("wrong_equivalence")
def test_a_wrong_claim_costs_only_the_messages_of_its_type(means):
    found = explored(means)
    assert found.notes[1].startswith("no RequestVote was dropped: ")
    assert found.states == explored(replace(means, reduce=False, eager=True, forget=True)).states


@pytest.mark.usefixtures("wrong_equivalence")
def test_the_reduced_graph_survives_a_wrong_claim():
    assert (
        len(state_graph(Setup(bounds=BOUNDS).system(), reduce=True)) == explored(REFERENCE).states
    )


@pytest.mark.expensive
@pytest.mark.usefixtures("wrong_equivalence")
def test_a_resumed_search_keeps_what_it_kept_before(tmp_path):
    first = explored(replace(COMPILED, checkpoints=Checkpoints(tmp_path)))
    again = explored(replace(COMPILED, checkpoints=Checkpoints(tmp_path, resume=True)))
    assert (again.verdict, again.states) == ("holds", first.states)
    assert not any("started again" in note for note in again.notes)
