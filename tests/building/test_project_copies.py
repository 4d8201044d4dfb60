"""A copy of a project reuses what is compiled, but nothing stale, and leaves the original alone.

No compiler runs here. ``.ci/slow kits`` tries the same with Cargo.
"""

import os
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from model_check.building import cache
from model_check.building.checkout import TreeFile
from model_check.building.errors import TargetError
from model_check.building.projects import copies
from model_check.building.projects.file import ConformTable, Project
from tests.support import projects
from tests.support.projects import write

repository = projects.repository
pytestmark = pytest.mark.usefixtures("home", "repository")
FILES = {
    "Cargo.toml": '[package]\nname = "mine"\n',
    "main.rs": "use raft_ref_kit;",
    "raft.rs": "1",
    "schema.proto": "1",
}
COMPILES = "mkdir -p t/p/deps; touch t/p/.cargo-lock; cat raft.rs | tee -a t/p/out t/p/deps/lib"
"""A build that appends to a finished program and to an intermediate file."""


@pytest.fixture
def home(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith("CARGO_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("CARGO_HOME", str(tmp_path / "cargo"))
    return tmp_path / "cargo"


def built(changes=(), build="true"):
    """Return the root of the copy with these changes of `FILES`. None deletes a file."""
    files = {name: it for name, it in (FILES | dict(changes)).items() if it}
    tree = {name: TreeFile(it.encode()) if type(it) is str else it for name, it in files.items()}
    project = Project(Path.cwd() / "raft-ref.toml", ConformTable(build=build, adapter="true"))
    return copies.built_copy(project, tree, "base", print).root


@pytest.fixture
def _in_turns(tmp_path, monkeypatch):
    """Lets each build take the place of the last, as if that were of an earlier process."""
    (tmp_path / "place").mkdir()
    monkeypatch.setattr(copies, "reserved_directory", lambda _: tmp_path / "place")


def renewed_by(changes, build="true"):
    """Return the files that a second build finds new."""
    copy = built(build=build)
    for name in FILES:
        os.utime(copy / name, (1, 1))
    built(changes, build)
    return {name for name in FILES if (copy / name).exists() and os.stat(copy / name).st_mtime > 1}


@pytest.mark.usefixtures("_in_turns")
@pytest.mark.parametrize(
    ("changes", "renewed"),
    [
        ({}, set()),
        ({"raft.rs": "2"}, {"raft.rs"}),
        ({"schema.proto": "2"}, {*FILES}),
        ({"data": "\0"}, {*FILES}),
        ({"more.rs": "2"}, {*FILES}),
        ({"raft.rs": None}, {*FILES} - {"raft.rs"}),
    ],
)
def test_only_an_edit_of_rust_sources_leaves_other_files_old(changes, renewed):
    assert renewed_by(changes) == renewed


@pytest.mark.usefixtures("_in_turns")
def test_a_source_that_the_build_overwrites_does_not_pass_for_its_output():
    assert renewed_by({"raft.rs": "2"}, "echo generated > main.rs") == {*FILES}


@pytest.mark.usefixtures("_in_turns")
def test_a_reverted_edit_is_newer_than_the_outputs_of_the_edit():
    build = COMPILES.replace("cat raft.rs", "test t/p/deps/lib -nt raft.rs || cat raft.rs")
    for text in "1", "2", "1":
        copy = built({"raft.rs": text}, build)
    assert ((copy / "t/p/out").read_text(), (copy / "t/p/deps/lib").read_text()) == ("1", "121")


@pytest.mark.usefixtures("_in_turns")
@pytest.mark.parametrize("reason", ["clock", "size", "vendor"])
def test_intermediate_files_are_dropped_if_they_may_mislead_or_are_too_large(reason, monkeypatch):
    vendored = {"v/log/.cargo-checksum.json": "{}", "v/log/lib.rs": "1"}
    copy = built(vendored, COMPILES)
    if reason == "clock":
        os.utime(copy.parent / "stamp", (time.time() + 3600,) * 2)
    elif reason == "size":
        monkeypatch.setattr(cache, "MOST_WORK_BYTES", 0)
    else:
        vendored["v/log/lib.rs"] = "2"
    assert (built(vendored | {"raft.rs": "2"}, COMPILES) / "t/p/deps/lib").read_text() == "2"


@pytest.mark.usefixtures("_in_turns")
def test_the_outputs_of_a_failed_build_are_not_kept():
    build = "test ! -e out; touch out; test -e ../works"
    with pytest.raises(TargetError):
        built(build=build)
    Path("../place/works").touch()
    assert (built(build=build) / "out").exists()


@pytest.mark.parametrize("place", ["variable", "home", "project", "build-dir"])
def test_an_output_folder_outside_the_project_is_not_used(home, monkeypatch, place):
    outside = home / "out"
    if place == "variable":
        monkeypatch.setenv("CARGO_TARGET_DIR", str(outside))
    elif place == "project":
        write({".cargo/config.toml": f'build.target-dir = "{outside}"'})
    else:
        template = 'build-dir = "{cargo-cache-home}/out/{workspace-path-hash}"'
        setting = 'target-dir = "cargo/out"' if place == "home" else template
        write({home / "config.toml": f"[build]\n{setting}"})
    copy = built(build='printf "$CARGO_TARGET_DIR$CARGO_BUILD_BUILD_DIR" > used')
    assert (copy / "used").read_text() == str(copy / "target")


@pytest.mark.parametrize("setting", ['target-dir = "out"', 'build-dir = "{workspace-root}/out"'])
def test_an_output_folder_that_moves_with_the_project_stays(home, setting):
    folder = home if "workspace" in setting else Path(".cargo")
    write({folder / "config.toml": f"[build]\n{setting}"})
    copy = built(build='printf "$CARGO_TARGET_DIR$CARGO_BUILD_BUILD_DIR" > used')
    assert (copy / "used").read_text() == ""


def test_only_the_projects_own_packages_get_settings():
    others = {"template/Cargo.toml": '[package]\nname = "{{name}}"', "broken/Cargo.toml": "["}
    others |= {"v/log/Cargo.toml": '[package]\nname = "log"', "v/log/.cargo-checksum.json": "{}"}
    settings = tomllib.loads(built(others).with_name(".cargo").joinpath("config.toml").read_text())
    assert settings == {"profile": {"release": {"package": {"mine": {"incremental": True}}}}}


def test_checks_at_the_same_time_have_their_own_copies():
    with ThreadPoolExecutor(3) as pool:
        roots = [*pool.map(lambda text: built({"raft.rs": text}, COMPILES), "123")]
    assert [(root / "t/p/deps/lib").read_text() for root in roots] == [*"123"]


def test_old_copies_are_removed_unless_they_are_in_use(monkeypatch):
    monkeypatch.setattr(cache, "KEPT_COPIES", 1)
    used = built().parent
    (unused := used.with_name("unused-0") / "read-only").mkdir(parents=True, mode=0o500)
    os.utime(unused.parent, (0, 0))  # the clock of files is coarse
    new = built().parent
    assert ({*used.parent.iterdir()}, unused.exists()) == ({used, new}, False)
