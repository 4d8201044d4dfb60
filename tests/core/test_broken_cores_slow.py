"""The large cases of `tests.core.test_broken_cores`."""

import pytest
from hypothesis import Phase, given, settings

import raft_ref
from model_check import step_machine
from spec.properties import PROPERTY_NAMES
from tests.core.test_broken_cores import Break
from tests.stateful.test_random_clusters import LeaderTerm, leader_terms, play
from tests.support import broken_cores

pytestmark = pytest.mark.slow("rules")


def find_by_random_runs(max_examples: int) -> None:
    """Play random runs with many leaders. Failures are not shrunk, since that takes long."""
    machine = step_machine(raft_ref.step, only=PROPERTY_NAMES)

    @given(leader_terms(3))
    @settings(max_examples=max_examples, phases=[Phase.generate], derandomize=True, database=None)
    def leaders_come_and_go(history: list[LeaderTerm]) -> None:
        play(3, history, machine)

    leaders_come_and_go()


@pytest.mark.parametrize(
    ("break_core", "violated"),
    [
        (broken_cores.ignore_prev_log_term, "StateMachineSafety|LogMatching|LeaderCompleteness"),
        (broken_cores.commit_any_term_by_counting, "LeaderCompleteness"),
    ],
)
def test_random_runs_find_the_violation(
    monkeypatch: pytest.MonkeyPatch, break_core: Break, violated: str
) -> None:
    break_core(monkeypatch)
    with pytest.raises(AssertionError, match=violated):
        find_by_random_runs(max_examples=20_000)
