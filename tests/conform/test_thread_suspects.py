"""The ranking of the functions of a Raft with goroutines, on hand-made steps."""

from pathlib import Path

import pytest

from model_check.conform.thread_suspects import ProbedStep, weighted_run
from model_check.recorded.threaded.sources import Moment, observed_finding
from model_check.recorded.threaded.world.story import StoryEvent
from model_check.targets.locating.places import SuspectPlaces
from model_check.targets.locating.ranking import FunctionRanking
from model_check.targets.probes.table import ProbeTable, SourceProbe
from model_check.targets.projects.probed_build import ProbedProject

NAMES = "long_ago", "first", "start", "last", "handleRead"
SOURCE = "package raft\n" + "".join(f"func {name}() {{\n\twork()\n}}\n" for name in NAMES)
TABLE = ProbeTable(
    {"raft.go": SOURCE}, [SourceProbe("raft.go", line, line) for line in range(3, 16, 3)]
)
STEPS = [
    ProbedStep(1, 2, frozenset({0})),
    ProbedStep(10, 1, frozenset({1})),
    *[ProbedStep(15, 1, frozenset())] * 4,
    ProbedStep(20, 1, frozenset({2})),
    *[ProbedStep(25, 1, frozenset())] * 4,
    ProbedStep(30, 1, frozenset({3, 4})),
]


@pytest.mark.parametrize(
    ("rule", "names"),
    [
        ("ClientAnswers", ["first", "last", "handleRead", "start"]),
        ("RESTART-LOG", ["first", "start", "last", "handleRead"]),
        ("LinearizableReads", ["handleRead", "last", "first"]),
    ],
)
def test_the_rule_tells_which_steps_and_names_matter(rule, names):
    finding = observed_finding(rule, "", Moment(10, 0, 1, "a"), Moment(30, 0, 1, "b"))
    events = [StoryEvent(20, "fault", "server 1 restarts")]
    build = ProbedProject(language="go", command=(), table=TABLE, root=Path())
    ranking = FunctionRanking(TABLE, [*{step.blocks for step in STEPS}])
    run = weighted_run(finding, set(), STEPS, events)
    location = SuspectPlaces(build, None).location(1, ranking, run)
    assert [it.name for it in location.functions] == names
