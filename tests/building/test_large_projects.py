"""The copies of a project in a repository that is too large to copy whole."""

from pathlib import Path

import pytest

from model_check.building.checkout import TreeFile
from model_check.building.errors import TargetError
from model_check.building.projects.base import choose_project_base
from model_check.building.projects.file import find_project
from model_check.building.projects.probed import sources_in
from tests.support.projects import commit, git, project_file, repository

__all__ = ["repository"]
pytestmark = [pytest.mark.expensive, pytest.mark.usefixtures("repository")]
LIMIT = 16_000
SERVICE = {"svc/adapter.py": "import raftlib", "libs/raftlib/raft.py": "#" * 900}


@pytest.fixture(autouse=True)
def small_limit(monkeypatch):
    monkeypatch.setattr("model_check.building.checkout.LARGEST_CHECKOUT", LIMIT)


def bulk(pattern):
    return {pattern.format(number): "#" * 800 for number in range(LIMIT // 800 + 1)}


def base_of(files, against="HEAD", **keys):
    (text,) = project_file(adapter="python3 adapter.py", **keys).values()
    commit(SERVICE | files | {"svc/raft-ref.toml": text})
    return choose_project_base(against, find_project(Path("svc")))


@pytest.mark.parametrize("pattern", ["assets/{}", "libs/app{}/main.py", "svc/testdata/{}.json"])
def test_bulk_is_left_out_but_not_what_the_project_needs(pattern):
    base = base_of(bulk(pattern) | {"libs/app0/go.mod": "#" * 100})
    assert base.tree.keys() >= {*SERVICE, "libs/app0/go.mod"}
    assert base.is_unchanged
    assert f"lacks files in {pattern.split('/')[0]}" in base.omitted


def test_bulk_that_only_the_base_has_is_left_out():
    commit(SERVICE | bulk("assets/{}"))
    git("rm", "-r", "assets")
    assert base_of({}, "HEAD~1").tree.keys() >= SERVICE.keys()


def test_a_directory_as_the_base_lacks_the_same_files(tmp_path):
    base_of(bulk("assets/{}"))
    git("clone", ".", str(tmp_path / "other"))
    assert choose_project_base(str(tmp_path / "other"), find_project(Path("svc"))).is_unchanged


def test_the_error_for_too_much_own_code_has_a_remedy_that_works():
    with pytest.raises(TargetError, match=r"most in svc/generated/.* exclude = "):
        base_of(bulk("svc/generated/{}.py"))
    base = base_of({}, exclude=["generated"])
    assert (base.tree.keys(), base.omitted) == ({*SERVICE, "svc/raft-ref.toml"}, "")


def test_a_vendored_crate_gets_no_probes():
    names = "src/lib.rs", "deps/log/src/lib.rs", "deps/log/.cargo-checksum.json"
    assert [*sources_in(dict.fromkeys(names, TreeFile(b"")), "rust")] == ["src/lib.rs"]
