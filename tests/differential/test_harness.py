"""Seeds, rounds, interrupts and exit codes of differential testing."""

import re
import signal
from collections import Counter
from collections.abc import Callable
from contextlib import suppress

import pytest
from click.testing import CliRunner, Result
from hypothesis import strategies as st
from hypothesis.internal.conjecture import providers
from hypothesis.internal.constants_ast import Constants

from tests.differential.__main__ import COMMAND, COMPARISONS, main
from tests.differential.harness import Comparison, Rounds, assert_equal

Compare = Callable[[int], Counter[str]]
Run = Callable[..., Result]


def of_numbers(compare: Compare) -> Comparison[int]:
    """A comparison of numbers, under a name that the command line accepts."""
    numbers = st.integers(0, 10**6)
    return Comparison(
        name="guards", cases=numbers, compare=compare, needs=("numbers",), cases_per_round=20
    )


def agrees(_: int) -> Counter[str]:
    return Counter(numbers=1)


def differs_from_100(number: int) -> Counter[str]:
    assert_equal(left=number, right=min(number, 99))
    return agrees(number)


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch) -> Run:
    def invoke(compare: Compare, *options: str) -> Result:
        monkeypatch.setitem(COMPARISONS, "guards", of_numbers(compare))
        return CliRunner().invoke(main, ["--only", "guards", *options], catch_exceptions=False)

    return invoke


def cases_of(seed: int, number: int) -> list[int]:
    cases: list[int] = []

    def note(case: int) -> Counter[str]:
        cases.append(case)
        return agrees(case)

    Rounds(seed).run(of_numbers(note), number)
    return cases


def test_the_seed_and_the_number_of_a_round_determine_its_cases() -> None:
    assert cases_of(1, 0) == cases_of(1, 0)
    assert cases_of(1, 1) != cases_of(1, 0) != cases_of(2, 0)


@pytest.mark.expensive
def test_imported_modules_do_not_change_the_cases(monkeypatch: pytest.MonkeyPatch) -> None:
    before = [cases_of(seed, 0) for seed in range(5)]
    monkeypatch.setattr(providers, "_get_local_constants", lambda: Constants(integers={777}))
    assert [cases_of(seed, 0) for seed in range(5)] == before


def test_each_run_prints_a_new_seed_first(run: Run) -> None:
    results = [run(agrees, "--round", "0") for _ in range(2)]
    assert [each.exit_code for each in results] == [0, 0]
    assert len({re.findall(r"^seed (\d+)\n", each.output)[0] for each in results}) == 2
    assert "guards: 20 cases, 20 non-trivial, 20 numbers" in results[0].output


@pytest.mark.expensive
def test_a_disagreement_is_shrunk_and_its_command_reproduces_it(run: Run) -> None:
    found = run(differs_from_100, "--seed", "1")
    assert found.exit_code == 1
    assert "on this case (shrunk):\n100\n" in found.output
    assert "left: 100\n  right: 99" in found.output
    again = run(differs_from_100, *found.output.rpartition(COMMAND)[2].split())
    assert again.exit_code == 1
    assert again.output.partition("disagreement")[2] == found.output.partition("disagreement")[2]


def test_trivial_cases_are_no_agreement(run: Run) -> None:
    found = run(lambda _: Counter(), "--round", "0")
    assert found.exit_code == 4
    assert "20 cases, 0 non-trivial\ninconclusive: guards compared no numbers" in found.output


@pytest.mark.parametrize("options", [(), ("--round", "0")])
def test_a_run_without_time_is_inconclusive(run: Run, options: tuple[str, ...]) -> None:
    assert run(agrees, "--minutes", "0", *options).exit_code == 4


def test_an_interrupt_that_a_side_catches_is_no_disagreement(run: Run) -> None:
    def interrupted(_: int) -> Counter[str]:
        with suppress(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)
        raise AssertionError("one side was stopped early")

    found = run(interrupted)
    assert found.exit_code == 4
    assert found.output.endswith("inconclusive: stopped by an interrupt\n")


def test_a_disagreement_is_kept_if_shrinking_is_stopped(run: Run) -> None:
    failures: list[int] = []

    def fails_once(number: int) -> Counter[str]:
        if failures:
            signal.raise_signal(signal.SIGINT)
        failures.append(number)
        raise AssertionError

    found = run(fails_once)
    assert found.exit_code == 1
    assert f"(not fully shrunk):\n{failures[0]}\n" in found.output


def test_missing_java_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "")
    found = CliRunner().invoke(main, ["--only", "tlc"])
    assert found.exit_code == 2
    assert "TLC needs a Java runtime" in found.output
