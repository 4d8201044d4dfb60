"""The projects of ``adapter new`` pass as they are written, and their workflows are valid."""

import shutil

import pytest

from model_check.adapters.skeletons import SKELETONS
from model_check.cli.main import run
from tests.integration.kits.conftest import CHECKOUTS, set_up
from tests.integration.packaging.shell import succeed
from tests.support.projects import commit, git


@pytest.mark.parametrize("language", SKELETONS)
def test_a_project_builds_and_leaves_the_checkout_clean(language, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    git("init")
    assert run(["adapter", "new", "--lang", language, "--no-kit", "--workflow", "my check"]) == 0
    commit({".gitignore": "Cargo.lock"})
    succeed("actionlint", tmp_path)
    assert run(["adapter", "test", "--servers=2"]) == 0
    assert succeed("git status --porcelain", tmp_path) == ""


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
