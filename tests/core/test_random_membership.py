"""Property tests of membership changes: single steps, and long runs of whole clusters."""

from collections import Counter

from hypothesis import given
from hypothesis import strategies as st

import raft_ref
from model_check import step_machine
from model_check.raft.strategies import configs, memberships
from model_check.raft.strategies.members import memberships_after
from raft_ref import Config
from raft_ref.extensions.membership import is_adjacent
from raft_ref.features import FEATURES, MEMBERSHIP
from tests.support.examples import FEWER
from tests.support.machines import run


@given(configs(membership=True), st.data())
@FEWER
def test_drawn_changes_are_adjacent(config: Config, data: st.DataObject) -> None:
    old = data.draw(memberships(config))
    assert is_adjacent(config, old, data.draw(memberships_after(config, old)))


def run_clusters(examples: int, steps: int = 30) -> Counter[str]:
    """By milestone, the number of runs that reach it. Half of the runs have each kind of change,
    with any of the other features."""
    reached: Counter[str] = Counter()
    for kind in sorted(MEMBERSHIP):
        machine = step_machine(
            raft_ref.step, features=[kind], optional=[*FEATURES], profile="paper"
        )
        reached += run(machine, examples // 2, steps)
    return reached


def test_a_few_clusters_obey_all_properties_and_rules() -> None:
    assert "commit" in run_clusters(8, steps=25)
