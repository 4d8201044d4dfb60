"""The projects of ``adapter new`` pass as they are written, and their workflows are valid."""

import re
import shutil
import sys

import pytest

from model_check.adapters.skeletons import SKELETONS
from model_check.cli.main import run
from tests.cli.test_ci_output import annotations, write_core
from tests.integration.kits.conftest import CHECKOUTS, set_up
from tests.integration.packaging.shell import attempt, succeed
from tests.support.projects import commit, git

pytestmark = pytest.mark.slow("kits")


@pytest.mark.parametrize("language", SKELETONS)
def test_a_project_builds_and_leaves_the_checkout_clean(language, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    git("init")
    assert run(["adapter", "new", "--lang", language, "--no-kit", "--workflow", "my check"]) == 0
    commit({".gitignore": "Cargo.lock"})
    succeed("actionlint", tmp_path)
    assert run(["adapter", "test", "--servers=2"]) == 0
    assert succeed("git status --porcelain", tmp_path) == ""


@pytest.mark.parametrize("is_broken", [False, True], ids=["correct", "forgets its vote"])
def test_the_workflow_of_a_core_fails_only_for_a_bug(is_broken, tmp_path, monkeypatch):
    """Each of its three checks finds the bug, and shows the run in an annotation."""
    succeed("git init", tmp_path)
    (project := tmp_path / "my raft").mkdir()
    monkeypatch.chdir(project)
    monkeypatch.setattr(sys, "path", [*sys.path])
    write_core(project / "mine.py", is_broken=is_broken)
    assert run(["adapter", "new", "--core", "mine.py:step", "--workflow"]) == 0
    succeed("actionlint", tmp_path)

    (workflow,) = tmp_path.glob(".github/workflows/*")
    steps = re.findall(r'working-directory: "my raft"\n +run: \|\n +(.*)', workflow.read_text())
    assert len(steps) == 3
    for step in steps:
        done = attempt(step, project, HOME=tmp_path, XDG_CACHE_HOME="", RAFT_REF_VERBOSE="0")
        shown = annotations(done.stdout + done.stderr)
        assert (done.returncode, bool(shown)) == (is_broken, is_broken), done.stdout + done.stderr
        assert all("restarts" in each for each in shown if each.startswith("::error"))
    if is_broken:
        artifact = tmp_path / re.findall(r"path: ~/(\S+)", workflow.read_text())[0]
        (of_check,), (of_proof,) = artifact.glob("*/1.json"), artifact.glob("*/1.py")
        # In a new process, since this one has cached the other test's mine.py.
        assert attempt(["raft-ref", "check", "replay", of_check], project).returncode == 1
        assert "RESTART-VOTE" in attempt([sys.executable, of_proof], project).stdout


@pytest.mark.parametrize("language", CHECKOUTS)
def test_a_template_conforms_in_a_fresh_clone(language, tmp_path, monkeypatch):
    set_up(language, tmp_path)
    shutil.rmtree(tmp_path / ".raft-ref")
    monkeypatch.chdir(tmp_path)
    assert run(["adapter", "test"]) == 0
    assert run(["conform"]) == 0


def test_the_plain_skeleton_compiles_in_a_module_for_an_old_go(tmp_path):
    set_up("go", tmp_path, "mine")
    succeed("go vet -trimpath ./...", tmp_path)
