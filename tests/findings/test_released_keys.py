"""The words that users store in baselines stay the same.

`tests.support.released_keys` guards the keys of rules and wires, and the tests of healing those of
stalls.
"""

import pytest

from model_check.raft.situations import situation_of, state_class_of
from raft_ref import ChangeRequest, Entry, Members
from spec.rule_forms import Mismatch
from tests.support.arbitrary_steps import Arbitrary
from tests.support.observed_steps import LEADER, server
from tests.support.paths import ROOT
from tests.support.released_keys import RELEASED, only_released_keys


def test_a_renamed_key_fails_the_test_that_shows_it():
    with only_released_keys("rules", Mismatch, "__init__"):
        Mismatch("the vote", "none", "S1", key="granted-vote")
        Mismatch("the timer", "no reset", "a reset", key="reset-by/PreVote")
    guard = only_released_keys("rules", Mismatch, "__init__")
    with pytest.raises(AssertionError, match="vote-granted"), guard:
        Mismatch("the vote", "none", "S1", key="vote-granted")


def changes_of_members():
    """Requests to a leader with the voters 1 to 3 and the learner 4, each with its state."""
    members = Members(frozenset({1, 2, 3}), learners=frozenset({4}))
    leader = server(role=LEADER, log=(Entry(1, None, members),))
    for voters in ({1, 2, 3}, {1, 2}, {1}, {1, 2, 3, 4}, {1, 2, 3, 5}):
        yield leader, ChangeRequest(Members(frozenset(voters)))
    yield leader, ChangeRequest(Members(frozenset({1}), outgoing=members.voters))


@pytest.mark.expensive
def test_steps_are_described_by_the_released_words():
    drawn = Arbitrary(0)
    states = [drawn.state() for _ in range(10_000)]
    steps = [(state, drawn.event(state.current_term)) for state in states]
    words = set()
    for state, event in (*steps, *changes_of_members()):
        situation = situation_of(state_class_of(state, has_reads=False), state, event)
        words |= {situation.term, situation.entry, situation.event}
    names_of_classes = {word for word in words if word[:1].isupper()}
    assert words - names_of_classes - {""} == {*RELEASED["step"]}


IN_ADAPTERS = {
    "hashicorp_raft/*.go": RELEASED["harness"],
    "openraft/adapter.rs": [
        "Raft::new returns",
        "Raft::new fails: {error}",
        "RaftCore answers",
        "RaftCore has stopped: {error}",
    ],
    "raft_rs/ready.rs": [
        "a Ready that can be stored",
        "a compaction of applied entries",
        "a valid change",
    ],
    "microraft/TaskFailures.java": ["terminated by ", "survived "],
}
"""The keys that adapters choose. The first words of a failure are its key."""


@pytest.mark.parametrize("files", IN_ADAPTERS)
def test_adapters_keep_their_keys(files):
    """This reads the source, because only a bug in the library makes an adapter show a key. The
    slow tests plant such bugs for most keys, but not for all."""
    text = "".join(path.read_text("utf-8") for path in ROOT.glob(f"adapters/libraries/{files}"))
    assert [key for key in IN_ADAPTERS[files] if f'"{key}"' not in text] == []
