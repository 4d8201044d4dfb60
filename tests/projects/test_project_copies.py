"""A copy of a project reuses what is compiled, but nothing stale, and leaves the original alone.

No compiler runs here. ``.ci/slow kits`` tries the same with Cargo.
"""

import fcntl
import json
import os
import time
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from zlib import crc32

import pytest

from model_check.adapters.kits import install_kits
from model_check.targets import cache
from model_check.targets.checkout import TreeFile
from model_check.targets.errors import TargetError
from model_check.targets.projects import copies
from model_check.targets.projects.file import ConformTable, Project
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


def add_unit(profile, name, sources, needs=(), kind="lib", more=""):
    """Write what Cargo keeps of a crate, or without ``sources``, of a build script's run."""
    digest = crc32(name.encode())
    unit, output = f"{name}-{digest:x}", f"{profile}/deps/{name}-{digest:x}"
    record = {"deps": [[0, it, False, crc32(it.encode())] for it in needs]}
    rules = f"{output}.d: ...\n\n" + "".join(f"{source}:\n" for source in sources) + more
    write(
        {
            f"{profile}/.cargo-lock": "",
            f"{profile}/.fingerprint/{unit}/{kind}-{name}": digest.to_bytes(8, "little").hex(),
            f"{profile}/.fingerprint/{unit}/{kind}-{name}.json": json.dumps(record),
        }
        | (
            {f"{output}.d": rules, output + ".rlib" * (kind == "lib"): name}
            if sources
            else {f"{profile}/build/{unit}/output": more, f"{profile}/build/{unit}/out/a.rs": ""}
        )
    )


def add_build(profile):
    add_unit(profile, "log", ["/registry/log.rs"])
    add_unit(profile, "mine", ["main.rs"], ["log"], "bin")


def units_in(folder):
    return {path.name.partition("-")[0] for path in folder.glob("**/.fingerprint/*")}


def test_only_the_adapters_dependencies_from_outside_the_project_are_copied(repository):
    out = (profile := repository / "target/release") / "build/x/out"
    shared = {
        "script": (["/registry/build.rs"],),
        "run": ([], ["script"], "run", f"cargo:rustc-link-search={out}"),
        "includes": (["/r/a.rs", f"{out}/a.rs"], ["run"], "lib", f"# env-dep:OUT_DIR={out}"),
        "kit": ([f"{repository}/.raft-ref/kit/rust/lib.rs"],),
        "leaf": (["/registry/leaf.rs"],),
    }
    others = {
        "member": (["src/lib.rs"], ["leaf"]),
        "by_path": ([f"{repository}/raft/lib.rs"],),
        "patched": (["/registry/patched.rs"], ["member"]),
        "watches": ([], ["script"], "run", f"cargo:rerun-if-changed={repository}"),
        "embeds": (["/registry/embeds.rs"], [], "lib", f"# env-dep:OUT_DIR={out}"),
        "links": ([], ["script"], "run"),
        "mine": (
            ["main.rs"],
            ["includes", "kit", "by_path", "patched", "watches", "embeds", "links"],
            "bin",
        ),
        "unused": (["/registry/unused.rs"],),
        "server": (["server.rs"], ["unused"], "bin"),
    }
    for name, details in (shared | others).items():
        add_unit(profile, name, *details)
    next(profile.glob("build/links-*")).joinpath("out/link").symlink_to(out)
    assert units_in(built()) == {*shared}


def test_the_copies_keep_their_times_and_share_no_file_with_the_user(repository):
    add_build(repository / "target/debug")
    os.utime(library := next(repository.glob("target/debug/deps/log*.rlib")), (1, 1))
    name = library.relative_to(repository)
    copy = built(build=f"cp -p {name} seen; echo changed > {name}")
    assert ((copy / "seen").stat().st_mtime, library.read_text()) == (1, "log")


def test_build_scripts_for_the_host_are_copied_with_a_build_for_another_target(repository):
    add_unit(repository / "target/release", "macros", ["/registry/macros.rs"])
    add_unit(repository / "target/musl/release", "mine", ["main.rs"], ["macros"], "bin")
    assert units_in(built() / "target/release") == {"macros"}


@pytest.mark.parametrize("place", ["variable", "home", "project", "build-dir"])
def test_an_output_folder_outside_the_project_is_read_but_not_used(home, monkeypatch, place):
    add_build((outside := home / "out") / ("ab/cd/debug" if place == "build-dir" else "debug"))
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
    assert units_in(copy / "target/debug") == {"log"}


def test_nothing_is_written_through_a_link_of_the_copy(repository, tmp_path):
    add_build(repository / "target/debug")
    write({(own := tmp_path / "elsewhere/debug/own"): ""})
    built({"target": TreeFile(bytes(tmp_path / "elsewhere"), "link")})
    assert [*own.parent.iterdir()] == [own]


def test_caches_inside_the_project_are_not_taken_for_its_own_files(repository, monkeypatch):
    monkeypatch.setattr(cache, "user_cache", lambda: repository / "cache")
    add_build(profile := repository / "target/debug")
    add_unit(profile, "log", [f"{repository}/.cargo/registry/src/log.rs"])
    add_build(built().joinpath("target/debug"))
    assert [it.name for it in built().glob("**/.fingerprint/*")] == [f"log-{crc32(b'log'):x}"]


def test_only_the_projects_own_packages_get_settings():
    others = {"template/Cargo.toml": '[package]\nname = "{{name}}"', "broken/Cargo.toml": "["}
    others |= {"v/log/Cargo.toml": '[package]\nname = "log"', "v/log/.cargo-checksum.json": "{}"}
    settings = tomllib.loads(built(others).with_name(".cargo").joinpath("config.toml").read_text())
    assert settings == {"profile": {"release": {"package": {"mine": {"incremental": True}}}}}


def test_nothing_is_copied_while_cargo_builds(repository):
    add_build(profile := repository / "target/debug")
    with (profile / ".cargo-lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert units_in(built()) == set()


@pytest.mark.parametrize("record", ["", "[]", "{}", '{"deps": [["new"]]}', '{"deps": [[-1]]}'])
def test_an_unknown_format_is_left_to_cargo(repository, record):
    add_build(profile := repository / "target/debug")
    next(profile.glob(".fingerprint/mine*/*.json")).write_text(record)
    assert units_in(built()) == set()


def test_a_build_that_fails_on_copied_outputs_is_repeated_without_them(repository):
    add_build(repository / "target/debug")
    assert units_in(built(build="test ! -e target; test -e ../python/sitecustomize.py")) == set()


@pytest.mark.usefixtures("_in_turns")
def test_new_dependencies_replace_the_old(repository):
    add_build(profile := repository / "target/debug")
    built()
    add_unit(profile, "tracing", ["/registry/tracing.rs"])
    add_unit(profile, "mine", ["main.rs"], ["tracing"], "bin")
    assert units_in(built({"Cargo.lock": "2"})) == {"tracing"}


def test_the_users_kit_is_shared_only_if_it_is_todays(repository):
    manifest = {"Cargo.toml": FILES["Cargo.toml"] + 'kit = { path = ".raft-ref/kit/rust" }'}
    write(manifest)
    install_kits(repository)
    assert f'"{repository}/.raft-ref/' in (built(manifest) / "Cargo.toml").read_text()
    write({".raft-ref/kit/rust/lib.rs": "of an earlier release"})
    assert (built(manifest) / "Cargo.toml").read_text() == manifest["Cargo.toml"]


def test_checks_at_the_same_time_have_their_own_copies(repository):
    add_build(repository / "target/debug")
    with ThreadPoolExecutor(3) as pool:
        roots = [*pool.map(lambda text: built({"raft.rs": text}, COMPILES), "123")]
    assert [(root / "t/p/deps/lib").read_text() for root in roots] == [*"123"]
    assert [units_in(root) for root in roots] == [{"log"}] * 3


def test_old_copies_are_removed_unless_they_are_in_use(monkeypatch):
    monkeypatch.setattr(cache, "KEPT_COPIES", 1)
    used = built().parent
    (unused := used.with_name("unused-0") / "read-only").mkdir(parents=True, mode=0o500)
    os.utime(unused.parent, (0, 0))  # the clock of files is coarse
    new = built().parent
    assert ({*used.parent.iterdir()}, unused.exists()) == ({used, new}, False)
