"""A baseline's entry accepts the loss of the files that it names, and no other."""

import platform
import shutil
from pathlib import Path

import pytest

from model_check.building.projects.build import build_project
from model_check.building.projects.file import find_project
from model_check.cli.main import run
from model_check.findings.races import accepts
from model_check.findings.signature import Signature
from model_check.world.accepted_losses import without_accepted_losses
from model_check.world.harness import Harness
from model_check.world.runs import run_and_check
from model_check.world.scenes import scene_seed

pytestmark = pytest.mark.skipif(
    not shutil.which("go") or platform.machine() != "x86_64", reason="needs go on x86-64"
)

LOST = frozenset({"lost write"})


def test_an_entry_accepts_only_what_the_loss_of_its_files_explains(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert run(["adapter", "new", "--program"]) == 0
    example = Path("raft-check/example.py")
    example.write_text(example.read_text().replace("os.fsync(journal.fileno())", ""))
    build_project(project := find_project(tmp_path), print)
    harness = Harness(project.command, is_world=True, is_program=True)
    (work := tmp_path / "runs").mkdir()
    blackout = scene_seed("blackout")
    made = run_and_check(harness, blackout, work, LOST)
    (journal,) = {loss.form for loss in made.world.losses}

    def is_accepted(*files):
        entry = Signature("ClientAnswers", "lost-write", LOST, files=frozenset(files))
        findings = without_accepted_losses(made, (entry,), harness, work).findings
        assert findings
        return all(accepts(entry, it.signature, LOST) for it in findings)

    assert is_accepted(journal)
    assert not is_accepted("data/vote")
    assert not is_accepted()
