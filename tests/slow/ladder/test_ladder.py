"""The large cases of `tests.studies.test_ladder`."""

from __future__ import annotations

import sys
from collections.abc import Callable
from pathlib import Path
from typing import get_args

import pytest

from model_check.cli.main import run
from model_check.kernel.deadline import Deadline
from model_check.raft.mutants import MUTANTS
from model_check.studies.ladder.climb import (
    FALLBACKS,
    climb,
)
from model_check.studies.ladder.core import CoreSubject
from model_check.studies.ladder.detection import KNOWN_BUGS, ladder, matrix
from model_check.studies.ladder.measure import is_worth_trying, measure_cell, measure_matrix
from model_check.studies.ladder.rungs import DEPTHS, RUNG_FEATURES, RUNGS, SubjectKind
from model_check.studies.mutant_adapter import COMMAND
from tests.studies.test_ladder import FILES, TOY, only, rung_named, written

__all__ = ["only"]  # fixtures


KINDS = get_args(SubjectKind)
CONTROLS = [each.id for each in MUTANTS.values() if each.kind != "bug"]


def test_a_finding_with_other_servers_is_saved_and_replayed(only: Callable[..., None]) -> None:
    only("four-servers")
    options = ["--option", "mutant=quorum-is-half", "--save-schedule", "run.txt"]
    assert run(["conform", *FILES, *options, "--", *COMMAND]) == 1
    assert {*written("conform_report")[0]["rungs"][0]["violated"]} >= {"ELECT-QUORUM"}
    assert run(["conform", "replay", "run.txt", "--", *COMMAND]) == 1


def test_a_bug_of_another_implementation_that_needs_three_terms(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """One entry a message, and a follower that commits up to its own last entry."""
    source = TOY.read_text("utf-8").replace("rest = self.log[prev:]", "rest = self.log[prev:][:1]")
    buggy = tmp_path / "buggy.py"
    buggy.write_text(
        source.replace('m["commit"], prev + len(entries)', 'm["commit"], len(self.log)')
    )
    assert (
        run(["conform", "--stop-at-first", "--depth", "deep", "--", sys.executable, str(buggy)])
        == 1
    )
    assert "COMMIT-CONFIRMED" in capsys.readouterr().out


@pytest.mark.parametrize("kind", KINDS)
def test_every_rung_and_bug_is_measured(kind: SubjectKind) -> None:
    """After adding one, run raft-ref mutants detection on the stored file."""
    stored = {(each.rung, each.mutant): each for each in matrix(kind)}
    again = measure_matrix(RUNGS[kind], KNOWN_BUGS, lambda rung, bug: stored[rung.name, bug])
    assert tuple(again) == matrix(kind)
    assert not any(each.found_by for each in matrix(kind) if each.mutant is None)
    assert {*ladder(kind, DEPTHS["deep"], RUNG_FEATURES)} == {*RUNGS[kind]}


@pytest.mark.parametrize("kind", KINDS)
def test_a_sample_of_the_measurements_is_still_true(kind: SubjectKind) -> None:
    found = [each for each in matrix(kind) if each.found_by]
    for cell in {*found[::15], *{each.rung: each for each in found}.values()}:
        again = measure_cell(kind, rung_named(kind, cell.rung), cell.mutant)
        assert (again.found_by, again.actions) == (cell.found_by, cell.actions), cell


@pytest.mark.parametrize("control", CONTROLS)
def test_a_harmless_change_is_not_accused(control: str) -> None:
    subject = CoreSubject(mutant=control, workers=1)
    rungs = (each for each in ladder("core", 1, subject.features) if is_worth_trying(each, control))
    result = climb(subject, tuple(rungs), Deadline(300))
    assert ([each.names for each in result.faults], result.outcome) == ([], "passed")


@pytest.mark.parametrize("control", CONTROLS)
def test_nor_is_it_accused_behind_an_adapter(control: str, only: Callable[..., None]) -> None:
    only("known-runs", "known-runs-of-five", "episodes", "terms", "votes")
    assert run(["conform", *FILES, "--option", f"mutant={control}", "--", *COMMAND]) == 0


@pytest.mark.parametrize("kind", KINDS)
def test_no_known_bug_is_taken_for_harmless(kind: SubjectKind) -> None:
    for cell in matrix(kind):
        if cell.found_by and any(each.weakened.issuperset(cell.found_by) for each in FALLBACKS):
            assert measure_cell(kind, rung_named(kind, cell.rung), cell.mutant).found_by, cell
