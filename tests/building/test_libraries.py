"""``--library``, ``--source`` and the cache, with a toolchain that needs Python alone."""

import json
import os
import shlex
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from model_check.building import build, cache, catalogue
from model_check.building.build import adapter_variants, built, unreleased_files
from model_check.building.catalogue import LibraryChoice, choose, libraries
from model_check.building.checkout import Checkout, mirror, read_files
from model_check.building.errors import TargetError
from model_check.building.go import Go
from model_check.building.protocol_code import ProtocolCode
from model_check.building.toolchain import CompileError
from model_check.cli.main import run
from spec.monitor.profiles import profile_named
from tests.support.explorations import TOY

MANIFEST = b"""
name = "toy"
language = "go"
package = "example.test/toy"
marker = "raft.go"
versions = ["1.2.3"]
profile = "etcd"
network = "once"
options = { bug = "a bug" }
"""
MODULE = {"go.mod": b"module example.test/fork", "raft.go": b"1"}
PLAY = "conform play --workers 1 --schedules random --walks 1"


@pytest.fixture
def compiled(tmp_path, monkeypatch):
    """The APIs with which builds of the library ``toy`` were tried. Its checkout is ``fork``."""
    tried = []

    class Copying(Go):
        tools, protocol_file = ("sh",), "adapter.go"

        def compile(self, files, output):
            tried.append(files["api"])
            (output / "adapter").write_text(f"#!/bin/sh\nexec {shlex.join(TOY)}\n")
            (output / "adapter").chmod(0o755)
            if files["api"] != b"old" or self.choice.version == "0.0.1":
                raise CompileError("no such function", "all errors")

    shipped = {"library.toml": MANIFEST, "api/1.9/api": b"old", "api/1.10/api": b"new"}
    mirror(shipped, tmp_path / "shipped/toy")
    mirror(MODULE, tmp_path / "fork")
    monkeypatch.setattr(catalogue, "SHIPPED", tmp_path / "shipped")
    monkeypatch.setitem(build.TOOLCHAINS, "go", Copying)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "fork/builds"))
    monkeypatch.chdir(tmp_path)
    return tried


def of_fork():
    return Path(built(choose("toy", Path("fork")))[0])


@pytest.mark.expensive
@pytest.mark.parametrize("library", libraries().values(), ids=libraries())
def test_a_shipped_adapter_is_complete_and_listed(library, capsys):
    assert library.has_threads or profile_named(library.profile).deviations
    assert library.marker
    for files in adapter_variants(library):
        assert files.keys() & {"go.sum", "Cargo.lock", "pom.xml"}
    assert run(["conform", "--library", "list"]) == 0
    assert f"{library.name}\n  package     {library.package}" in capsys.readouterr().out


@pytest.mark.parametrize("words", ["--library list", "--library list -v", "-v --library list"])
def test_the_list_fits_a_screen_unless_it_is_verbose(words, capsys, monkeypatch):
    monkeypatch.delenv("RAFT_REF_VERBOSE")
    assert run(["conform", *words.split()]) == 0
    out = capsys.readouterr().out
    assert all(version in out for library in libraries().values() for version in library.versions)
    assert (out.count("\n") > 40) == ("leads-a-term-twice" in out) == ("-v" in words)


@pytest.mark.parametrize(
    ("version", "release", "is_alpha"),
    [(None, "0.9.26", False), ("0.10.3", "0.10.2", False), ("0.10.0-alpha.34", "0.10.2", True)],
)
def test_the_variant_for_the_declared_version_comes_first(version, release, is_alpha):
    first, *others = adapter_variants(libraries()["openraft"], version)
    assert f'"={release}"'.encode() in first["Cargo.toml"]
    assert (("replacements.toml" in first), len(others)) == (is_alpha, 2)


LATER_SETTINGS = ["disable_proposal_forwarding", "max_apply_unpersisted_log_limit"]


@pytest.mark.parametrize("settings", [[], LATER_SETTINGS[:1], LATER_SETTINGS[1:], LATER_SETTINGS])
def test_a_checkout_gets_exactly_the_unreleased_settings_that_it_has(settings):
    files = {"src/config.rs": " ".join(settings), "TODO.md": " ".join(LATER_SETTINGS)}
    files["src/lib.rs"] = f"mod config; // planned: {LATER_SETTINGS}"
    checkout = Checkout({name: text.encode() for name, text in files.items()}, Path())
    chosen = unreleased_files(libraries()["raft-rs"], checkout)
    assert sorted(chosen) == [f"{setting}.rs" for setting in settings]
    assert chosen.keys() <= adapter_variants(libraries()["raft-rs"])[0].keys()


def test_concurrent_checks_build_once_and_try_the_newest_api_first(compiled):
    with ThreadPoolExecutor(4) as pool:
        assert len({*pool.map(lambda _: of_fork(), range(4))}) == 1
    assert compiled == [b"new", b"old"]


def test_only_a_change_of_contents_is_rebuilt(compiled):
    first, before = of_fork(), os.stat("fork/raft.go")
    mirror({"CACHEDIR.TAG": b""}, Path("fork/target"))
    mirror({"HEAD": b""}, Path("fork/.git"))
    Path("fork/loop").symlink_to("..")
    Path("fork/raft.go").touch()
    assert of_fork() == first
    Path("fork/raft.go").write_text("2")
    os.utime("fork/raft.go", ns=(before.st_atime_ns, before.st_mtime_ns))
    assert of_fork() != first


def test_a_cached_build_needs_no_tool(compiled, monkeypatch):
    first = of_fork()
    monkeypatch.setenv("PATH", "")
    assert of_fork() == first
    with pytest.raises(TargetError, match="needs sh, which is not on the PATH: install"):
        built(choose("toy"))


def test_old_builds_are_removed_unless_they_are_in_use(compiled, monkeypatch):
    monkeypatch.setattr(cache, "KEPT_BUILDS", 1)
    monkeypatch.setattr(cache, "MOST_WORK_BYTES", 0)
    used = of_fork()
    unused = shutil.copytree(used.parent, used.parent.with_name("unused"))
    built(choose("toy"))
    assert (used.exists(), unused.exists()) == (True, False)
    assert not (cache.BuildCache("toy").work / "source").exists()


@pytest.mark.parametrize(
    ("script", "remedy"),
    [
        ("kill -9 $$", r"\(signal 9\): check the free memory"),
        ("echo 'rustc (signal: 9, SIGKILL: kill)'; exit 1", "check the free memory"),
        ("echo 'failed to download: No space left on device'; exit 1", "disk space"),
        ("echo 'error: linker cc not found'; exit 1", "cc not found.*check the toolchain"),
        ("echo 'error: use of unstable library feature'; exit 1", "this cargo cannot build"),
        ("echo 'you are using offline mode'; exit 1", "offline settings"),
        ("true", "left no adapter"),
    ],
)
def test_a_failing_tool_is_not_blamed_on_the_library(tmp_path, monkeypatch, script, remedy):
    mirror({"cargo": f"#!/bin/sh\n{script}".encode()}, tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    with pytest.raises(TargetError, match=remedy):
        built(choose("raft-rs"))


def test_a_deleted_program_is_rebuilt(compiled):
    of_fork().unlink()
    assert of_fork().exists()


def test_a_copy_follows_deletions_and_leaves_equal_files_alone(tmp_path):
    mirror({"same": b"", "a/b": b"", "c": b""}, tmp_path)
    os.utime(tmp_path / "same", (1, 1))
    mirror(files := {"same": b"", "a": b"", "c/d": b""}, tmp_path)
    assert (read_files(tmp_path), (tmp_path / "same").stat().st_mtime) == (files, 1)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        ("--library raft", "no library 'raft': choose one of toy"),
        ("--library toy@", "not the full number"),
        ("--library toy@main", "not the full number"),
        ("--library toy@0.0.1", "no such function. The whole output is in"),
        ("--library toy@1.2.3 --source fork", "has its own version"),
        ("--library toy --source shipped", "not a checkout of toy"),
        ("--library toy --source .", "both hold toy"),
        ("--library toy --option bugs=1", "no option bugs, only bug"),
        ("--library toy -- adapter", "not both"),
        ("--source fork -- adapter", "needs --library"),
    ],
)
def test_an_error_gives_no_verdict_and_is_not_cached(compiled, capsys, arguments, complaint):
    mirror(MODULE, Path("other"))
    for _ in range(2):
        assert run(["conform", *arguments.split()]) == 2
        out, err = capsys.readouterr()
        assert (out, complaint in err) == ("", True)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("flags", "settings"),
    [("", ("etcd", "once")), ("--network replayable --profile paper", ("paper", "replayable"))],
)
def test_the_manifest_gives_the_defaults(compiled, capsys, flags, settings):
    run(f"{PLAY} {flags} --library toy@v1.2 --json -".split())
    report = json.loads(capsys.readouterr().out)
    assert (report["profile"], report["network"]) == settings
    assert report["library"] == {"name": "toy", "version": "1.2.3", "source": None}


def test_a_seed_keeps_the_plan(compiled, capsys, monkeypatch):
    def stop(_setup, _deadline, seed):
        raise SystemExit(seed)

    monkeypatch.setattr("model_check.conform.check.adapter_subject", stop)
    with pytest.raises(SystemExit, match="7"):
        run(["conform", "--library", "toy", "--seed", "7"])


@pytest.mark.expensive
def test_printed_commands_name_the_library(compiled, capsys):
    Path("run").write_text("option bug=forgets-vote\ntimeout 1\ncrash 1\n")
    assert (
        run(shlex.split("schedule run --library toy --source fork --html page --show pytest")) == 1
    )
    (test, summary), page = capsys.readouterr(), Path("page").read_text("utf-8")
    assert "checked     toy in fork" in summary
    assert "adapter     --library toy --source fork" in summary
    assert "'--library', 'toy', '--source', 'fork'" in test
    assert ".txt --library toy --source fork" in page
    assert str(cache.cache_directory()) not in test + summary + page


@pytest.mark.expensive
@pytest.mark.parametrize("command", ["conform replay", "schedule"])
def test_a_shipped_schedule_is_found_by_name_unless_it_is_a_file(compiled, capsys, command):
    schedules = {"forgets.txt": b"option bug=forgets-vote\ntimeout 1\ncrash 1\n", "other.txt": b""}
    mirror(schedules, Path("shipped/toy/findings"))
    assert run(f"{command} forget --library toy".split()) == 2
    assert capsys.readouterr().err.endswith("or one of forgets, other\n")
    assert run(f"{command} runs/forgets --library toy".split()) == 2
    assert "cannot read runs/forgets" in capsys.readouterr().err
    assert compiled == []
    assert run(f"{command} forgets --library toy".split()) == 1
    Path("forgets").write_text("timeout 1\n")
    assert run(f"{command} forgets --library toy".split()) == 0


def test_a_new_schedule_causes_no_build(compiled):
    first = of_fork()
    mirror({"new.txt": b"timeout 1\n"}, Path("shipped/toy/findings"))
    assert of_fork() == first


def test_a_known_bug_without_its_library_names_the_library(capsys):
    assert run(["conform", "replay", "sole-voter-reads"]) == 2
    assert "add --library etcd-raft" in capsys.readouterr().err


def test_a_choice_is_named_by_its_release_or_its_checkout():
    assert str(LibraryChoice(name="toy", version="1.2.3")) == "toy 1.2.3"
    assert str(LibraryChoice(name="toy", source="../fork")) == "toy in ../fork"


def test_coverage_leaves_code_out_by_its_file_or_its_function():
    code = ProtocolCode(without_files=("*.pb.go",), without_functions=("*.String",))
    assert code.has("raft.go", "raft.Step")
    assert not code.has("raftpb/raft.pb.go", "Message.Size")
    assert not code.has("raft.go", "Status.String")
