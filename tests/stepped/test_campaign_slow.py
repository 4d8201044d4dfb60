"""The large cases of `tests.stepped.test_campaign`."""

from itertools import pairwise

import pytest

from model_check.kernel.counterexample import replay
from model_check.kernel.explore import explore
from model_check.kernel.interning import InternedSystem
from model_check.kernel.network import Replayable
from model_check.kernel.node import Outcome
from model_check.raft.bounds import Bounds
from model_check.raft.cover import cover
from model_check.raft.system import RaftNode, raft_system
from model_check.stepped.play.campaign import run_campaign
from model_check.stepped.play.selection import RunSelection
from raft_ref import Event, Message, NodeState, Output
from tests.stepped import test_campaign as small
from tests.stepped.test_vacuity import PREVOTE

pytestmark = pytest.mark.slow("oracle")


class Recording(RaftNode):
    """The core, which records the local steps it is asked for."""

    def __init__(self, bounds: Bounds) -> None:
        super().__init__(bounds)
        self.steps: set[tuple[int, NodeState, Event]] = set()

    def step(
        self, node: int, state: NodeState, event: Event
    ) -> Outcome[NodeState, Output, Message]:
        self.steps.add((node, state, event))
        return super().step(node, state, event)

    def distinct_steps(self) -> set[str]:
        """The steps, of which those that differ only by a renaming of servers count once."""
        return {
            min(
                repr((each.node(at), self.rename(state, each), self.rename(event, each)))
                for each in self.renamings()
            )
            for at, state, event in self.steps
        }


def test_a_cover_takes_every_local_step_in_runs_that_are_possible() -> None:
    bounds = Bounds(values=1, restarts=True)
    explored, covered = Recording(bounds), Recording(bounds)
    explore(InternedSystem(raft_system(explored, Replayable(), ())))
    runs = cover(bounds)
    for each in runs:
        assert replay(raft_system(covered, Replayable(), ()), each).not_enabled is None
    assert covered.distinct_steps() == explored.distinct_steps()
    assert all(len(one) >= len(other) for one, other in pairwise(runs))


@pytest.mark.parametrize(
    "command", [small.TOY, small.REFERENCE, PREVOTE], ids=["toy", "core", "pre-vote"]
)
def test_correct_implementations_conform_in_the_runs_of_all_mutants(command):
    result = small.play_runs(command, "mutants", "random", walks=20)
    assert (result.verdict, result.progress.runs) == (
        "conforms",
        {"mutants": small.RUNS, "random": 20},
    )


@pytest.mark.parametrize("bug", ["ignores-logs", "commits-alone", "truncates"])
def test_a_broken_rule_is_escalated_whatever_the_workers(bug):
    toy = small.setup(small.TOY, bug=bug)
    one, other = (
        run_campaign(toy, RunSelection(kinds=("mutants",), workers=count)) for count in (1, 3)
    )
    assert (one.findings[-1], one.progress.runs) == (other.findings[-1], other.progress.runs)
    first, second = one.findings[0], other.findings[0]
    assert first.violation.property == second.violation.property == "LeaderCompleteness"
    assert len(first.run.moments) == len(second.run.moments)
