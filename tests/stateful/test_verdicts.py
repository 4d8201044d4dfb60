"""A stateful test without a violation passes only where the commands would."""

import sys
from pathlib import Path

import pytest
from hypothesis import assume
from hypothesis.stateful import invariant, rule

import raft_ref
from model_check import adapter_machine, step_machine
from model_check.stepped.protocol.core import COMMAND
from raft_ref import ElectionTimeout, Transition
from raft_ref.examples import toy
from tests.support.harmless_changes import KEEPS_VOTE, RETRIES, as_own_mutant
from tests.support.lagging_reads import lagging_options
from tests.support.machines import run, started, toy_machine


def reading(directory: Path, **arguments):
    """A machine of a Raft that reads at its applied index, and does so in each example."""
    machine = adapter_machine(COMMAND, options=lagging_options(directory), servers=3, **arguments)

    class Reading(machine):
        @invariant()
        def read_first(self) -> None:
            if not self.cluster.now:
                self.cluster.lead(1)
                self.read(True, (), None)

    return Reading


def test_a_read_at_the_applied_index_is_inconclusive(tmp_path: Path) -> None:
    with pytest.raises(AssertionError, match=r'(?s)^inconclusive: .*profile="applied-reads"'):
        run(reading(tmp_path), 2, 2)
    run(reading(tmp_path, profile="applied-reads"), 2, 2)
    with pytest.raises(AssertionError, match=r"^violated: LinearizableReads"):
        run(reading(tmp_path, profile="strict"), 2, 2)


def test_a_violation_in_a_later_example_outranks_an_open_question(tmp_path: Path) -> None:
    examples = []

    class FailsLate(reading(tmp_path)):
        @invariant()
        def is_early(self) -> None:
            examples.extend([] if self in examples else [self])
            assert len(examples) < 3, "a later failure"

    with pytest.raises(AssertionError, match="a later failure"):
        run(FailsLate, 3, 2)


def only_one_stands(config, state, event):
    is_ignored = isinstance(event, ElectionTimeout) and config.id != 1
    return Transition(state) if is_ignored else raft_ref.step(config, state, event)


def test_a_main_property_that_had_no_chance_to_fail_is_inconclusive() -> None:
    machine = step_machine(only_one_stands, servers=3)
    lack = r'(?s)^inconclusive: no election was contested.*allow_untested="ElectionSafety'
    for _ in range(2):  # each test of a machine has its own verdict
        with pytest.raises(AssertionError, match=lack):
            run(machine, 2, 5)
    names = "ElectionSafety,LeaderCompleteness"
    run(step_machine(only_one_stands, servers=3, allow_untested=names), 2, 5)


def test_an_adapter_that_reports_no_answers_is_inconclusive(tmp_path: Path) -> None:
    source = Path(toy.__file__).read_text()
    (path := tmp_path / "toy.py").write_text(source.replace('"answers": [answer]', '"answers": []'))
    with pytest.raises(AssertionError, match=r'^inconclusive: .*allow_untested="answers"'):
        run(adapter_machine([sys.executable, path], servers=3), 1, 2)
    run(adapter_machine([sys.executable, path], servers=3, allow_untested=["answers"]), 1, 2)
    run(toy_machine(servers=3), 1, 2)


def test_discarded_examples_do_not_hide_the_last() -> None:
    class Choosy(step_machine(only_one_stands, servers=3)):
        @rule()
        def discard(self) -> None:
            assume(False)

    with pytest.raises(AssertionError, match=r"^inconclusive"):
        run(Choosy, 10, 10)


@pytest.mark.parametrize("servers", [2, 3, 5])
def test_a_correct_raft_passes_with_a_single_short_example(servers: int) -> None:
    run(step_machine(raft_ref.step, features=["pre_vote", "sticky"], servers=servers), 1, 2)


def test_a_function_that_is_never_called_is_not_tested(tmp_path: Path) -> None:
    mutant = as_own_mutant(tmp_path, RETRIES)
    (tmp_path / "unused.py").write_text("def snapshot_for(*arguments): raise ValueError\n")
    run(step_machine(mutant=mutant, features=["pre_vote"], servers=3), 1, 2)
    with pytest.raises(AssertionError, match=r"^inconclusive: the core never called"):
        run(step_machine(mutant=f"{tmp_path}/unused.py:snapshot_for", servers=3), 1, 2)


def test_one_example_may_need_two_harmless_deviations(tmp_path: Path) -> None:
    mutant = as_own_mutant(tmp_path, KEEPS_VOTE, RETRIES)
    state = started(step_machine(mutant=mutant, features=["pre_vote"]))
    state.timeout(server=1)
    state.exchange(absent=(3,), hops=2)
    state.timeout(server=1)
    state.exchange(absent=(), hops=None)
    state.elect(server=2, absent=())
    assert len(state.cluster._choice.profile.deviations) >= 2
