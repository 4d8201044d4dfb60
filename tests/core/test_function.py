"""`raft_ref.step` is pure and total, and keeps states consistent."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model_check.raft.strategies import configs, events, persistent_states, roles, transitions
from raft_ref import (
    AppendEntries,
    Config,
    MalformedEvent,
    Message,
    NodeState,
    Receive,
    Transition,
    step,
)
from raft_ref.codec import dumps
from raft_ref.wellformed import check_message
from tests.support.examples import FEWER, for_all
from tests.support.malformed_messages import malformed_messages
from tests.support.server_states import (
    ANYTHING,
    CONFIGURED,
    PLAUSIBLE,
    RECEIVED,
    RESTS_ON_THE_CLUSTER,
    Situation,
    broken_clauses,
    configured,
    sent,
)


@for_all(CONFIGURED)
def test_generated_states_are_consistent(situation: tuple[Config, NodeState]) -> None:
    assert broken_clauses(*situation) == set()


@given(st.data())
@FEWER
def test_generated_parts_form_consistent_states(data: st.DataObject) -> None:
    config = data.draw(configs())
    persistent = data.draw(persistent_states(config))
    base = persistent.log.snapshot_index
    state = NodeState(persistent, data.draw(roles(config, persistent)), base, base)
    assert broken_clauses(config, state) <= RESTS_ON_THE_CLUSTER - {
        "terms never fall from the log's base on"
    }
    transition = data.draw(transitions(config))
    assert broken_clauses(config, transition.state) == set()


@for_all(CONFIGURED)
def test_the_initial_state_is_consistent(situation: tuple[Config, NodeState]) -> None:
    config, _ = situation
    assert broken_clauses(config, NodeState()) == set()


@for_all(PLAUSIBLE)
def test_step_keeps_states_consistent(situation: Situation) -> None:
    config, state, event = situation
    assert broken_clauses(config, step(config, state, event).state) == set()


@given(st.data())
@FEWER
def test_well_formed_events_break_only_what_depends_on_the_cluster(data: st.DataObject) -> None:
    config, state = data.draw(configured())
    for event in data.draw(st.lists(events(config), max_size=12)):
        state = step(config, state, event).state
        assert broken_clauses(config, state) <= RESTS_ON_THE_CLUSTER


# --- purity and totality -----------------------------------------------------------------------


@for_all(ANYTHING)
def test_step_is_pure(situation: Situation) -> None:
    before = [dumps(value) for value in situation]
    assert step(*situation) == step(*situation)
    assert [dumps(value) for value in situation] == before


@for_all(ANYTHING)
def test_step_is_total(situation: Situation) -> None:
    assert isinstance(step(*situation), Transition)


@given(st.data())
@FEWER
def test_malformed_messages_are_refused_with_malformed_event(data: st.DataObject) -> None:
    config, state = data.draw(configured())
    with pytest.raises(MalformedEvent):
        step(config, state, Receive(data.draw(malformed_messages(config))))


@for_all(RECEIVED)
def test_generated_messages_are_well_formed(situation: tuple[Config, NodeState, Message]) -> None:
    config, _, message = situation
    check_message(message, receiver=config.id, known=config.servers)


@for_all(PLAUSIBLE)
def test_a_server_sends_only_messages_that_their_receivers_accept(situation: Situation) -> None:
    config, *_ = situation
    for message in sent(step(*situation)):
        assert message.source == config.id
        check_message(message, receiver=message.destination, known=config.servers)


@for_all(ANYTHING)
def test_a_request_carries_no_more_entries_than_allowed(situation: Situation) -> None:
    config, *_ = situation
    for message in sent(step(*situation)):
        if isinstance(message, AppendEntries):
            assert len(message.entries) <= config.max_entries_per_append
