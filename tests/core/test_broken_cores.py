"""If a rule of Raft is removed from the core, the checker or the random runs find a violation."""

from collections.abc import Callable

import pytest

from model_check.kernel.counterexample import replay
from model_check.kernel.explore import UNLIMITED
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, Setup, check
from tests.support import broken_cores
from tests.support.engines import assert_replays, by_reference, compiled, summary

Break = Callable[[pytest.MonkeyPatch], None]


def violation_found(setup: Setup) -> CheckResult:
    result = check(setup, UNLIMITED)
    assert result.exploration.verdict == "violated"
    assert result.counterexample is not None
    assert result.counterexample.violation == result.exploration.violation
    return result


@pytest.mark.parametrize(
    ("break_core", "setup", "violated", "actions"),
    [
        (
            broken_cores.forget_vote_in_restart,
            Setup(bounds=Bounds(restarts=True)),
            "VoteOncePerTerm",
            2,
        ),
        (
            broken_cores.forget_vote_in_restart,
            Setup(bounds=Bounds(restarts=True), properties=("ElectionSafety",)),
            "ElectionSafety",
            7,
        ),
        (
            broken_cores.vote_regardless_of_log,
            Setup(
                bounds=Bounds(max_term=2, values=1, script=("timeout 1", "request 1", "timeout 2"))
            ),
            "LeaderCompleteness",
            9,
        ),
        (
            broken_cores.truncate_without_conflict,
            Setup(bounds=Bounds(servers=2, max_log=2, values=1)),
            "CommitStability",
            12,
        ),
        (
            broken_cores.divide_by_zero_on_commit,
            Setup(bounds=Bounds(), properties=()),
            "Totality",
            8,
        ),
    ],
)
def test_the_checker_finds_the_violation(
    monkeypatch: pytest.MonkeyPatch, break_core: Break, setup: Setup, violated: str, actions: int
) -> None:
    break_core(monkeypatch)
    found = violation_found(setup).exploration
    assert found.violation is not None
    assert (found.violation.property, found.depth) == (violated, actions)


@pytest.mark.parametrize(
    ("break_core", "bounds", "violated"),
    [
        (broken_cores.forget_vote_in_restart, Bounds(servers=2, restarts=True), "VoteOncePerTerm"),
        (
            broken_cores.truncate_without_conflict,
            Bounds(servers=2, max_log=2, values=1),
            "CommitStability",
        ),
        (broken_cores.divide_by_zero_on_commit, Bounds(servers=2), "Totality"),
    ],
)
def test_both_engines_find_the_same_violation(
    monkeypatch: pytest.MonkeyPatch, break_core: Break, bounds: Bounds, violated: str
) -> None:
    break_core(monkeypatch)
    system = Setup(bounds=bounds).system
    expected = by_reference(system())
    assert summary(expected).violated == violated
    assert_replays(system(), expected)
    for workers, symmetry in ((1, False), (2, None)):
        found = compiled(system(), workers=workers, symmetry=symmetry)
        assert summary(found) == summary(expected)
        assert_replays(system(), found)


def test_the_counterexample_violates_nothing_on_the_correct_core() -> None:
    setup = Setup(bounds=Bounds(restarts=True))
    with pytest.MonkeyPatch.context() as monkeypatch:
        broken_cores.forget_vote_in_restart(monkeypatch)
        actions = violation_found(setup).exploration.actions
    assert replay(setup.system(), actions).violation is None
