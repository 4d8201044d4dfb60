"""The large cases of `tests.core.test_random_membership`."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.raft.mutants import MUTANTS
from model_check.raft.strategies import configs, situations
from raft_ref import Config, step
from raft_ref.codec import decode_transition, encode
from raft_ref.wellformed import check_message
from tests.core.test_random_membership import run_clusters
from tests.support.server_states import broken_clauses, sent

pytestmark = pytest.mark.slow("rules")


@given(configs(extensions=True, membership=True), st.data())
@settings(max_examples=1000)
def test_a_step_keeps_the_state_consistent(config: Config, data: st.DataObject) -> None:
    state, event = data.draw(situations(config))
    assert broken_clauses(config, state) == set()
    transition = step(config, state, event)
    assert broken_clauses(config, transition.state) == set()
    assert decode_transition(encode(transition)) == transition
    for message in sent(transition):
        check_message(message, receiver=message.destination, known=config.servers)


def test_many_clusters_do_and_reach_the_milestones() -> None:
    wanted = {"configuration_committed", "configuration_compacted", "leader_removed"}
    assert wanted | {"second_configuration", "joint_left"} <= run_clusters(150).keys()


@pytest.mark.parametrize("bug", ["any-change-accepted", "snapshot-drops-members"])
def test_such_runs_find_bugs(bug: str) -> None:
    with MUTANTS[bug].in_force(), pytest.raises(AssertionError):
        run_clusters(300)
