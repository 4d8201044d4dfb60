"""Each comparison agrees on fixed cases, and finds a fault on one of its sides."""

from dataclasses import replace
from typing import Any

import pytest

from model_check.bench import tlc as tlc_study
from model_check.kernel.engine import explorer
from model_check.kernel.explore import Exploration
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import recorded_runs
from model_check.trace.delivery import Delivery
from spec.monitor.deviations import Deviation
from spec.monitor.profiles import Profile
from spec.proof.guards import GUARDS
from spec.rules import RULES_BY_ID
from tests.differential import explorers, guards, traces
from tests.differential.harness import Comparison, Rounds
from tests.support.random_steps import random_steps

SEED = 1


@pytest.fixture
def _java() -> None:
    try:
        tlc_study.require_tlc()
    except tlc_study.TlcMissing as missing:
        pytest.skip(str(missing))


def assert_agrees[Case](comparison: Comparison[Case], cases: int) -> None:
    rounds = Rounds(SEED)
    rounds.run(replace(comparison, cases_per_round=cases), 0)
    assert rounds.findings.disagreement is None
    assert rounds.findings.tallies[comparison.name].nontrivial > 0


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("comparison", "cases"),
    [(explorers.COMPARISON, 6), (guards.COMPARISON, 20), (traces.COMPARISON, 5)],
    ids=["explorers", "guards", "traces"],
)
def test_the_sides_agree(comparison: Comparison[Any], cases: int, monkeypatch) -> None:
    monkeypatch.setattr(explorers, "MOST_STATES", 300)
    assert_agrees(comparison, cases)


def miscount_with_several_workers(monkeypatch: pytest.MonkeyPatch) -> None:
    explore = explorer.explore

    def miscounting(*arguments: Any, **options: Any) -> Exploration[Any, Any]:
        found: Exploration[Any, Any] = explore(*arguments, **options)
        return replace(found, transitions=found.transitions + (found.workers > 1))

    monkeypatch.setattr(explorer, "explore", miscounting)


def weaken_a_guard(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(
        GUARDS,
        "TERM-MONOTONIC",
        lambda step: step.before.current_term <= step.after.current_term + 1,
    )


@pytest.mark.expensive
def test_an_explorer_that_miscounts_with_several_workers_is_found(monkeypatch) -> None:
    miscount_with_several_workers(monkeypatch)
    case = explorers.ExplorerCase(Setup(bounds=Bounds(servers=2, max_log=0)), 1, None, False, False)
    assert explorers.compare(case)["Raft complete searches"] == 1
    with pytest.raises(AssertionError, match="reference: Summary"):
        explorers.compare(replace(case, workers=2))


def test_a_guard_that_is_too_weak_is_found(monkeypatch) -> None:
    steps = random_steps(SEED, 1000)
    step = next(
        each
        for each in steps
        if each.before.state.current_term == each.after.state.current_term + 1
    )
    assert guards.compare(guards.GuardCase(step, 0))["broken rules"] > 0
    weaken_a_guard(monkeypatch)
    with pytest.raises(AssertionError, match=r"broken_rules: .*TERM-MONOTONIC"):
        guards.compare(guards.GuardCase(step, 0))


def test_a_trace_checker_that_accuses_the_core_is_found(monkeypatch) -> None:
    name = "entries-not-stored"
    case = traces.TraceCase(MUTANTS[name].bounds, None, recorded_runs()[name], ())
    assert traces.compare(case)["correct runs with a leader"] == 1
    monkeypatch.setattr(Delivery, "was_sent", lambda *_: False)
    with pytest.raises(AssertionError, match="play: None"):
        traces.compare(case)


def test_a_trace_checker_that_misses_a_broken_rule_is_found(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    name = "duplicate-vote-counted"
    case = traces.TraceCase(MUTANTS[name].bounds, name, recorded_runs()[name], ())
    assert traces.compare(case)["broken rules"] == 1
    rule = RULES_BY_ID[MUTANTS[name].breaks or ""]
    lenient = Profile("lenient", (Deviation(rule.id, rule, "", lambda _: True),))
    monkeypatch.setattr("tests.support.trace_lines.profile_named", lambda _: lenient)
    with pytest.raises(AssertionError, match="trace: None"):
        traces.compare(case)
