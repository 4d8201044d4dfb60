"""With real Cargo, the copies of a project compile only what differs, and run no stale code."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from model_check.building.projects import copies
from model_check.building.projects.adapter_files import project_tree
from model_check.building.projects.base import built_base, choose_project_base
from model_check.building.projects.build import build_project
from model_check.building.projects.file import find_project
from model_check.building.projects.probed import WITH_LINE_NUMBERS
from tests.building.test_project_base import printed
from tests.support import projects
from tests.support.projects import commit, project_file, write

pytestmark = pytest.mark.slow("kits")


repository = projects.repository


def package(name, more=""):
    return f'[package]\nname = "{name}"\nversion = "0.1.0"\nedition = "2021"\n{more}\n'


WORKSPACE = {
    ".gitignore": "target\nout\nlog\nprogram",
    "Cargo.toml": '[workspace]\nmembers = ["check", "macros", "raft", "store"]\nresolver = "2"\n'
    "[profile.release]\nopt-level = 0\nstrip = true",
    "check/Cargo.toml": package("check", '[dependencies]\nraft.path = "../raft"'),
    "check/src/main.rs": '// as on the raft_ref_kit\nfn main() { println!("{}", raft::show()) }',
    "macros/Cargo.toml": package("macros", "[lib]\nproc-macro = true"),
    "macros/src/lib.rs": "use proc_macro::TokenStream as T;\n#[proc_macro] pub fn read(_: T) -> T "
    '{ std::fs::read_to_string("raft/untracked").unwrap().parse().unwrap() }',
    "store/Cargo.toml": package("store", '[dependencies]\nanyhow = "1"'),
    "store/src/lib.rs": "pub fn get() -> anyhow::Result<u8> { Ok(1) }",
    "raft/Cargo.toml": package(
        "raft",
        '[dependencies]\nmacros.path = "../macros"\nstore.path = "../store"\n'
        'sibling.path = "../../sibling"',
    ),
    "raft/build.rs": 'fn main() { println!("cargo:rerun-if-changed=schema\\n'
    'cargo:rustc-env=SCHEMA={}", std::fs::read("schema").unwrap()[1] as char) }',
    "raft/schema": "\x001",
    "raft/untracked": "1",
    "raft/src/lib.rs": 'pub fn show() -> String { assert!(std::env::var("FAIL").is_err());\n'
    'format!("1{}{}{}", store::get().unwrap(), env!("SCHEMA"), macros::read!()) }',
    "../sibling/Cargo.toml": package("sibling"),
    "../sibling/src/lib.rs": "",
}


@pytest.fixture(autouse=True)
def _in_turns(tmp_path, monkeypatch):
    def unlocked(name):  # as if each build were in a process of its own
        (tmp_path / name).mkdir(exist_ok=True)
        return tmp_path / name

    monkeypatch.setattr(copies, "reserved_directory", unlocked)


def compiled(copy):
    return {*re.findall(r"Compiling (\S+)", (copy.directory / "log").read_text())}


def outcome(copy):
    return printed(copy.command), compiled(copy)


def of_work_tree():
    project = find_project(Path())
    return copies.built_copy(project, project_tree(project), "probes", print, WITH_LINE_NUMBERS)


def edit(name, old, new):
    """Edit a file so that its size and its time tell nothing."""
    before = os.stat(name)
    write({name: Path(name).read_text().replace(old, new)})
    os.utime(name, ns=(before.st_atime_ns, before.st_mtime_ns))


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("place", ["default", "flag", "variable", "configuration", "build-dir"])
def test_a_workspace_compiles_only_what_has_changed(place, tmp_path, monkeypatch):
    host = re.findall(r"host: (\S+)", printed(["cargo", "-vV"]))[0]
    flags = {"flag": f"--target-dir out --target {host}", "variable": ""}.get(place, "--release")
    outside = tmp_path / "outside"
    if place == "variable":
        monkeypatch.setenv("CARGO_TARGET_DIR", str(outside))
    elif place in ("configuration", "build-dir"):
        key = "target-dir" if place == "configuration" else place
        write({".cargo/config.toml": f'build.{key} = "{outside}"'})
    write(
        WORKSPACE
        | project_file(build=f"cargo build {flags} 2> log", adapter=f"cargo run -q {flags}")
    )
    build_project(project := find_project(Path()), print)
    commit({})
    own = {"check", "macros", "raft", "store"}

    def state_of_user():
        paths = (path for root in (project.root, outside) for path in root.rglob("*"))
        return {
            it: (it.stat().st_mtime_ns, it.stat().st_nlink) for it in paths if it.suffix != ".rs"
        }

    def of_base():
        return built_base(choose_project_base("HEAD", project), printed, print)

    edit("raft/src/lib.rs", '"1{', '"2{')
    before = state_of_user()
    base, copy = of_base(), of_work_tree()
    assert outcome(base) == ("1111", own | {"anyhow", "sibling"})
    assert outcome(copy) == ("2111", own | {"anyhow", "sibling"})
    assert state_of_user() == before
    failing = os.environ | {"FAIL": "", "RUST_BACKTRACE": "1"}
    stack = subprocess.run(copy.command, env=failing, capture_output=True, text=True).stderr  # noqa: S603
    assert re.search(r"at \S*check/src/main.rs:2", stack)

    for name, old, new, shown, crates in [
        ("raft/src/lib.rs", '"2{', '"1{', "1111", {"raft", "check"}),
        ("check/src/main.rs", "as on", "as in", "1111", {"check"}),
        ("store/src/lib.rs", "Ok(1)", "Ok(2)", "1211", own - {"macros"}),
        ("raft/schema", "1", "2", "1221", own),
        ("raft/untracked", "1", "2", "1222", own),
    ]:
        edit(name, old, new)
        assert outcome(of_work_tree()) == (shown, crates)
    assert outcome(of_base()) == ("1111", set())
    projects.git("add", "--renormalize", ".")  # Git would overlook these edits
    commit({})
    assert outcome(of_base()) == ("1222", own)
