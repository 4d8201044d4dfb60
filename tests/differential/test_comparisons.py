"""Each comparison agrees on fixed cases, and finds and shrinks a fault on one of its sides."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any

import pytest

from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.engine import explorer
from model_check.kernel.explore import Exploration
from model_check.oracle.traces.delivery import Delivery
from model_check.raft.known_runs import recorded_runs
from model_check.raft.mutants import MUTANTS
from model_check.studies import tlc as tlc_study
from raft_ref import Log
from spec.monitor.profiles import PROFILES, Departure, Profile
from spec.proof.guards import GUARDS
from spec.rules import RULES_BY_ID
from tests.differential import explorers, guards, traces
from tests.differential.harness import Case, Comparison, Rounds
from tests.support.random_systems import RandomSystem

SEED = 1


@pytest.fixture
def _java() -> None:
    try:
        tlc_study.require_tlc()
    except tlc_study.TlcMissing as missing:
        pytest.skip(str(missing))


def assert_agrees(comparison: Comparison[Case], cases: int) -> None:
    rounds = Rounds(SEED)
    rounds.run(replace(comparison, cases_per_round=cases), 0)
    assert rounds.findings.disagreement is None
    assert rounds.findings.tallies[comparison.name].nontrivial > 0


def shrunk(comparison: Comparison[Case]) -> Case:
    """The case on which the first round disagrees in the end."""
    compared: list[Case] = []

    def compare(case: Case) -> Counter[str]:
        compared.append(case)
        return comparison.compare(case)

    rounds = Rounds(SEED)
    rounds.run(replace(comparison, compare=compare), 0)
    assert rounds.findings.disagreement is not None
    assert "AssertionError" in rounds.findings.disagreement.error
    assert rounds.findings.is_shrunk
    return compared[-1]


@pytest.mark.parametrize(
    ("comparison", "cases"),
    [(explorers.COMPARISON, 12), (guards.COMPARISON, 30), (traces.COMPARISON, 10)],
    ids=["explorers", "guards", "traces"],
)
def test_the_sides_agree(comparison: Comparison[Any], cases: int) -> None:
    assert_agrees(comparison, cases)


def test_an_explorer_that_miscounts_with_several_workers_is_found(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    explore = explorer.explore

    def miscounting(*arguments: Any, **options: Any) -> Exploration[Any, Any]:
        found: Exploration[Any, Any] = explore(*arguments, **options)
        return replace(found, transitions=found.transitions + (found.workers > 1))

    monkeypatch.setattr(explorer, "explore", miscounting)
    case = shrunk(explorers.COMPARISON)
    assert isinstance(case.subject, RandomSystem)
    assert (case.workers, case.subject.node.nodes, case.subject.forms) == (2, 1, ())


def test_a_guard_that_is_too_weak_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(
        GUARDS,
        "TERM-MONOTONIC",
        lambda step: step.before.current_term <= step.after.current_term + 1,
    )
    step = shrunk(guards.COMPARISON).step
    assert (step.after.state.log, step.outputs) == (Log(), ())


def test_a_trace_checker_that_accuses_the_core_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Delivery, "was_sent", lambda *_: False)
    case = shrunk(traces.COMPARISON)
    assert (case.mutant, case.hidden) == (None, ())
    assert [type(each) for each in case.actions] == [Occur, Deliver]


def test_a_trace_checker_that_misses_a_broken_rule_is_found(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    name = "duplicate-vote-counted"
    case = traces.TraceCase(MUTANTS[name].bounds, name, recorded_runs()[name], ())
    assert traces.compare(case)["broken rules"] == 1
    rule = RULES_BY_ID[MUTANTS[name].breaks or ""]
    lenient = Profile("lenient", (Departure(rule.id, rule, "", lambda _: True),))
    monkeypatch.setattr("tests.support.trace_lines.PROFILES", {**PROFILES, "paper": lenient})
    with pytest.raises(AssertionError, match="trace: None"):
        traces.compare(case)
