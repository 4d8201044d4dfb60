"""The projects that users wrote with 0.6.0 to 0.8.0 work unchanged, and so do their saved runs.

Only the version of Go in a stepped adapter's ``go.mod`` rises.

All their Rafts are correct. A project without a command below is from ``adapter new``.
"""

import shlex
import sys

import pytest

from tests.integration.packaging.shell import attempt, succeed
from tests.migrations.record_files import RELEASES
from tests.support.answers import flat

pytestmark = pytest.mark.slow("compatibility")

PYTHON = f"-- {shlex.quote(sys.executable)}"
WAIVER = "--allow-untested answers,applying"
"""The upgrade step for an adapter that does not show these."""
STEPPED = {
    "babb078/go": "",
    "babb078/python": "",
    "babb078/rust": "",
    "babb078/asyncio": f"{PYTHON} check.py",
    "a049b2b/go": "",
    "a049b2b/rust": "",
    "a049b2b/python": f"{PYTHON} check.py",
    "a049b2b/threads": f"{PYTHON} adapter.py Lines",
}


def unpacked(name, directory):
    release, project = name.split("/")
    succeed(["tar", "-xf", RELEASES / release / "stored/projects.tar.xz", project], directory)
    return directory / project


def contents(project):
    return {path: path.read_bytes() for path in project.rglob("*") if path.is_file()}


@pytest.mark.parametrize(("name", "adapter"), STEPPED.items(), ids=STEPPED)
def test_a_stepped_project_passes_unchanged(name, adapter, tmp_path):
    written = contents(project := unpacked(name, tmp_path))
    assert succeed(f"raft-ref adapter test {adapter}", project).startswith("passed")
    if name.endswith("/go"):  # Go raises the adapter's version to that of the kit
        manifest = project / "raft-check/go.mod"
        written[manifest] = written[manifest].replace(b"\ngo 1.26.8\n", b"\ngo 1.27\n")
    play = f"raft-ref conform play --schedules mutants --workers 1 {WAIVER} {adapter}"
    assert succeed(play, project).startswith("passed")
    assert [path for path, content in written.items() if path.read_bytes() != content] == []


def test_a_project_with_goroutines_passes_unchanged(tmp_path):
    written = contents(project := unpacked("a049b2b/goroutines", tmp_path))
    assert succeed("raft-ref adapter test", project).startswith("passed")
    assert succeed("raft-ref conform --workers 1", project).startswith("passed")
    assert [path for path, content in written.items() if path.read_bytes() != content] == []


@pytest.mark.parametrize(
    ("run", "correct", "faulty", "finding"),
    [
        (
            "commits-alone.json",
            "if n.isMajority(count) {",
            "if count >= 1 {",
            "server 3 commits an entry of term 1 at index 2",
        ),
        (
            "no-sync.json",
            "err := n.file.Sync()",
            "err := error(nil)",
            "server 1 leads term 4 with no entry at index 1",
        ),
    ],
    ids=["commits-alone", "no-sync"],
)
def test_a_saved_run_with_goroutines_shows_its_finding(
    run, correct, faulty, finding, tmp_path, monkeypatch
):
    project = unpacked("a049b2b/goroutines", tmp_path)
    example = project / "raft-check/example.go"
    example.write_text(example.read_text().replace(correct, faulty))
    monkeypatch.setenv("GOTOOLCHAIN", "go1.26.8")  # the release with which the runs were saved
    replay = attempt(["raft-ref", "conform", "replay", RELEASES / "a049b2b/stored" / run], project)
    assert replay.returncode == 1, replay.stdout + replay.stderr
    assert finding in flat(replay.stdout)
    assert "acts differently" not in flat(replay.stdout)


def test_a_project_with_a_program_passes_unchanged(tmp_path):
    written = contents(project := unpacked("1552fba/program", tmp_path))
    assert succeed("raft-ref adapter test", project).startswith("passed")
    assert [path for path, content in written.items() if path.read_bytes() != content] == []


def test_a_saved_run_of_a_program_shows_its_finding_and_its_baseline_accepts_it(tmp_path):
    stored = RELEASES / "1552fba/stored"
    project = unpacked("1552fba/program", tmp_path)
    example = project / "raft-check/example.py"
    example.write_text(example.read_text().replace("os.fsync(journal.fileno())", "pass"))
    replay = attempt(["raft-ref", "conform", "replay", stored / "saved-run.json"], project)
    assert replay.returncode == 1, replay.stdout + replay.stderr
    assert "a read of a1 at server 2 returns no value" in flat(replay.stdout)
    check = ["raft-ref", "conform", "--depth=quick", "--seed=0", "--workers=1"]
    accepted = attempt([*check, "--baseline", stored / "baseline.toml"], project)
    assert accepted.returncode == 0, accepted.stdout + accepted.stderr
