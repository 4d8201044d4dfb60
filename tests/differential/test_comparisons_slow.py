"""Each comparison finds and shrinks a fault on one of its sides."""

from collections import Counter
from dataclasses import replace

import pytest

from model_check.bench import tlc as tlc_study
from model_check.kernel.actions import Deliver, Occur
from model_check.raft.check import Setup
from model_check.trace.delivery import Delivery
from raft_ref import Log
from tests.differential import explorers, guards, tlc, traces
from tests.differential.harness import Comparison, Rounds
from tests.differential.test_comparisons import (
    SEED,
    _java,
    miscount_with_several_workers,
    weaken_a_guard,
)
from tests.support.random_systems import RandomSystem

pytestmark = pytest.mark.slow("kernel")


__all__ = ["_java"]  # fixtures


def shrunk[Case](comparison: Comparison[Case]) -> Case:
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


def test_an_explorer_that_miscounts_with_several_workers_is_found(monkeypatch) -> None:
    miscount_with_several_workers(monkeypatch)
    case = shrunk(explorers.COMPARISON)
    assert case.workers == 2
    # Shrinking cannot always get from one kind of system to the other.
    if isinstance(case.subject, RandomSystem):
        assert (case.subject.node.nodes, case.subject.forms) == (1, ())
    else:
        assert (case.subject.bounds.servers, case.subject.bounds.max_term) <= (2, 1)


def test_a_guard_that_is_too_weak_is_found(monkeypatch) -> None:
    weaken_a_guard(monkeypatch)
    step = shrunk(guards.COMPARISON).step
    assert (step.after.state.log, step.outputs) == (Log(), ())


def test_a_trace_checker_that_accuses_the_core_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Delivery, "was_sent", lambda *_: False)
    case = shrunk(traces.COMPARISON)
    assert (case.mutant, case.hidden) == (None, ())
    assert [type(each) for each in case.actions] == [Occur, Deliver]


@pytest.mark.usefixtures("_java")
def test_a_specification_without_restarts_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    configuration = tlc_study.configuration

    def without_restarts(setup: Setup) -> str:
        return configuration(replace(setup, bounds=replace(setup.bounds, restarts=False)))

    monkeypatch.setattr(tlc_study, "configuration", without_restarts)
    setup = shrunk(tlc.COMPARISON)
    assert setup.bounds.restarts
    assert (setup.bounds.features, setup.network) == (frozenset(), "replayable")
