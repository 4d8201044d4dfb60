"""The large cases of `tests.stepped.test_conform`."""

from pathlib import Path

import pytest

from model_check.conform.report.single_search import conform_report
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means
from tests.stepped import test_conform as small
from tests.support.explorations import TOY, explore, valid

pytestmark = pytest.mark.slow("oracle")


SAFE = Bounds(values=1, max_log=1)
TWO_TERMS = Bounds(max_term=2, values=1, heartbeats=False, only_timeout=(1, 3))
RESTARTS = Bounds(max_log=0, restarts=True, max_restarts=1)
TWO_ENTRIES = Bounds(max_log=2, values=1, only_timeout=(1,), max_heartbeats=1)
HEARTBEAT = Bounds(max_term=2, values=1, max_heartbeats=1)


@pytest.mark.parametrize(
    ("bug", "bounds", "broken"),
    [
        ("votes-twice", SAFE, "VoteOncePerTerm"),
        ("forgets-vote", RESTARTS, "VoteOncePerTerm"),
        ("ignores-logs", TWO_TERMS, "LeaderCompleteness"),
        ("commits-alone", HEARTBEAT, "LeaderCompleteness"),
        ("truncates", TWO_ENTRIES, "CommitStability"),
    ],
)
def test_every_bug_of_the_toy_is_found(bug: str, bounds: Bounds, broken: str) -> None:
    result = explore(TOY, bounds, means=Means(eager=True), bug=bug)
    assert result.verdict == "violates"
    violation = result.findings[0].violation
    assert violation is not None
    assert violation.property == broken
    assert valid(conform_report(result))


def test_steps_in_a_table_are_not_learnt_again(tmp_path: Path) -> None:
    table = tmp_path / "table"
    first = explore(TOY, SAFE, table=table)
    again = explore(TOY, SAFE, table=table)
    assert (first.verdict, first.exploration.states) == ("conforms", 29_807)
    assert first.adapter_calls > 0
    assert again.adapter_calls == 0
    assert again.exploration.states == first.exploration.states
    larger = explore(TOY, Bounds(values=1, max_log=1, restarts=True, max_restarts=1), table=table)
    assert 0 < larger.adapter_calls < larger.exploration.core_calls


@pytest.mark.parametrize("engine", ["compiled", "reference"])
@pytest.mark.parametrize(
    ("bounds", "network"),
    [
        (Bounds(servers=2, restarts=True), "replayable"),
        (Bounds(servers=3, max_log=0), "replayable"),
        (Bounds(servers=2, max_log=2, values=1, max_restarts=1, restarts=True), "fifo"),
        (Bounds(servers=2, max_term=2, max_log=0), "once"),
    ],
)
def test_the_core_is_explored_the_same_way_behind_an_adapter(bounds, network, engine):
    small.test_the_core_is_explored_the_same_way_behind_an_adapter(bounds, network, engine)


def test_exploration_continues_after_a_failed_step_of_the_toy():
    result = explore(TOY, TWO_TERMS, means=Means(eager=True), bug="crashes")
    assert (result.verdict, result.exploration.verdict) == ("failed-step", "holds")
    (finding,) = result.findings
    assert "the log conflicts" in finding.violation.explanation
