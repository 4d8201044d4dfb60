"""The overlay fits the supported releases of Go, and stops the build for any other."""

# ruff: noqa: S603 - the tests start Go, and what it has built
import os
import shutil
import subprocess

import pytest

from model_check.building.go_overlay import SUPPORTED, UnsupportedGo, make_overlay, patched_sources
from tests.integration.go_runtime.conftest import PROGRAM

VERSION = "internal/goversion/goversion.go"


@pytest.fixture
def root(go, tmp_path):
    """A GOROOT with only the files that are patched."""
    for name in [*patched_sources(go.root), VERSION]:
        if (source := go.root / "src" / name).exists():
            (tmp_path / "src" / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, tmp_path / "src" / name)
    assert patched_sources(tmp_path)
    return tmp_path


@pytest.mark.parametrize(
    ("name", "old", "new", "problem"),
    [
        ("runtime/select.go", "cheaprandn(", "otherrand(", "select.go .*occurs 0 times"),
        ("runtime/proc.go", "if haveSysmon {", "if haveSysmon {}; if haveSysmon {", "2 times"),
        ("runtime/proc.go", "func findRunnable(", "func findWork(", "findRunnable"),
        (VERSION, "Version = ", "Version = 1", "with Go 1.1"),
    ],
)
def test_a_patch_that_does_not_fit_stops_the_build(name, old, new, problem, root):
    path = root / "src" / name
    path.write_text(path.read_text().replace(old, new))
    with pytest.raises(UnsupportedGo, match=f"{problem}.*Use Go {SUPPORTED}"):
        make_overlay(root, root / "overlay")


def test_a_missing_file_stops_the_build(root):
    (root / "src/sync/mutex.go").unlink()
    with pytest.raises(UnsupportedGo, match=r"mutex\.go"):
        make_overlay(root, root / "overlay")


def test_patched_files_keep_the_numbers_of_their_lines(go):
    for name, text in patched_sources(go.root).items():
        if name.startswith(("runtime/", "sync/")) and "raftref" not in name:
            assert text.count("\n") == (go.root / "src" / name).read_text().count("\n"), name


def test_a_downloaded_toolchain_is_used_through_a_link(go, tmp_path):
    """Go refuses an overlay of its module cache."""
    root = tmp_path / "modules" / "golang.org" / "toolchain@v0.0.1-go1.99.0.linux-amd64"
    root.parent.mkdir(parents=True)
    root.symlink_to(go.root)
    overlay = make_overlay(root, tmp_path / "place")
    command = ["go", "list", overlay.write(tmp_path / "overlay.json"), "-f={{.GoFiles}}", "runtime"]
    environment = os.environ | {"GOMODCACHE": str(tmp_path / "modules")} | overlay.environment
    assert b"raftref_clock.go" in subprocess.check_output(command, cwd=tmp_path, env=environment)


def test_a_program_that_is_built_without_the_overlay_says_so(go, tmp_path):
    go.run(["build", "-trimpath", "-buildvcs=false", "-o", tmp_path / "program"], PROGRAM)
    ended = subprocess.run([tmp_path / "program", "panic", "1"], capture_output=True, text=True)
    assert ended.returncode == 2
    assert "built without raft-ref's overlay" in ended.stderr
