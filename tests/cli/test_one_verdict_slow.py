"""The text, exit code, report, page and explorer agree on every sample in the repository."""

import json
from pathlib import Path

import pytest

from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import kept_actions
from tests.support.explorer import PAGES, copied
from tests.support.verdict_forms import (
    REPORTS,
    TRACES,
    agreed_on_recording,
    agreed_on_run,
    agreed_on_trace,
    answered,
    name_of,
    wire_example,
)
from tests.support.wires import records_of

pytestmark = pytest.mark.slow("commands")


def distinct(paths: list[Path]) -> list[Path]:
    return [*{path.read_bytes(): path for path in paths}.values()]


@pytest.mark.parametrize("path", distinct(TRACES), ids=name_of)
def test_a_trace(tmp_path: Path, path: Path) -> None:
    agreed_on_trace(tmp_path, path)


@pytest.mark.parametrize("lines", range(1, len(wire_example()) + 1))
def test_each_beginning_of_the_example_of_a_wire(tmp_path: Path, lines: int) -> None:
    (path := tmp_path / "wire").write_text("".join(wire_example()[:lines]))
    agreed_on_recording(tmp_path, "wire", path)


@pytest.mark.parametrize("seed", range(5))
def test_a_wire_of_the_core(tmp_path: Path, seed: int) -> None:
    (path := tmp_path / "wire").write_text("\n".join(map(json.dumps, records_of("core", seed))))
    assert agreed_on_recording(tmp_path, "wire", path) != "failed"


@pytest.mark.parametrize("path", distinct(REPORTS), ids=name_of)
def test_a_report_of_an_earlier_release(tmp_path: Path, path: Path) -> None:
    assert agreed_on_run(tmp_path, path) == "failed"
    (other := tmp_path / "replay").mkdir()
    assert answered(other, "check replay", str(path))[0] == "failed"


@pytest.mark.parametrize("name", [*filter(kept_actions, MUTANTS)])
def test_the_run_of_a_mutant(tmp_path: Path, name: str) -> None:
    page = PAGES.answer(f"open={name}&copy=schedule", is_part=True).html
    (path := tmp_path / "run.txt").write_text(copied(page))
    assert agreed_on_run(tmp_path, path) == "failed"
