"""The diagnoses of etcd raft's known bugs are right: a small fix removes each, and no other."""

import re
from collections import ChainMap

import pytest

from model_check.building.catalogue import choose
from model_check.building.known_bugs import known_bugs_of
from model_check.building.processes import run_tool
from model_check.building.release import temporary_project
from tests.integration.libraries.etcd_raft import ATOMIC_SNAPSHOT_FLAGS
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import played_on, report_on, run_on

pytestmark = pytest.mark.slow("etcd_raft")


NAME = "etcd-raft"
LIBRARY = choose(NAME).library
KNOWN = {bug.name: bug for bug in known_bugs_of(LIBRARY)}
FIXES = read_edits(NAME)
OLDER_FIXES = {
    f"{NAME}@{old}": read_edits(NAME, f"fixes-{old}.toml") for old in ("3.6.0", "3.5.37")
}
DUTY_FIXES = read_edits(NAME, "fixes-duties.toml")
ALL_FIXES = ChainMap(FIXES, DUTY_FIXES, *OLDER_FIXES.values())
NEWEST = [(name, bug.versions[0]) for name, bug in KNOWN.items()]
NEEDS_AN_IDLE_MACHINE = "TestCommitPaginationWithAsyncStorageWrites"
"""This test of the library waits for its goroutines in real time."""


@pytest.mark.parametrize(("name", "version"), [*NEWEST, ("repeated-read", "3.5.37")])
def test_a_fix_removes_only_its_own_finding(name, version, tmp_path):
    source = edited_release(f"{NAME}@{version}", tmp_path, [ALL_FIXES[name]])
    for schedule in (name, *KNOWN[name].more_schedules):
        assert played_on(f"{NAME}@{version}", schedule).replay.findings, schedule
        assert not played_on(NAME, schedule, source).replay.findings, schedule
    for other, bug in KNOWN.items():
        if other != name and version in bug.versions:
            assert played_on(NAME, other, source).replay.findings, other


@pytest.mark.parametrize(("library", "fixes"), [(NAME, FIXES | DUTY_FIXES), *OLDER_FIXES.items()])
def test_the_fixes_change_only_the_listed_tests_of_the_library(library, fixes, tmp_path):
    source = edited_release(library, tmp_path, fixes.values())
    with temporary_project(choose(library)) as tools:
        command = [tools.find_tool("go"), "test", "-vet=off", f"-skip={NEEDS_AN_IDLE_MACHINE}"]
        command += ".", "./tracker", "./confchange"
        _, output = run_tool(command, source, tools.environment())
    assert "\nok " in f"\n{output}", output
    assert "panic:" not in output, output  # it would skip the later tests
    listed = {test for edits in fixes.values() for edit in edits for test in edit.failing_tests}
    parents = {test.partition("/")[0] for test in listed}
    assert {*re.findall(r"--- FAIL: (\S+)", output)} == listed | parents


def test_with_all_fixes_the_library_conforms(tmp_path):
    source = edited_release(NAME, tmp_path / "fixed", FIXES.values())
    options = "--source", source, "--depth=quick", "--coverage", tmp_path / "profile"
    report = report_on(NAME, "conform", *options, *ATOMIC_SNAPSHOT_FLAGS)
    assert report["verdict"] == "conforms"
    assert report["code_coverage"]["covered"] >= 0.95 * report["code_coverage"]["total"]


@pytest.mark.parametrize("version", LIBRARY.versions)
def test_a_release_shows_its_known_findings(version):
    done = run_on(f"{NAME}@{version}", "adapter", "test", "--option=settings=etcd")
    assert done.returncode == 0, done.stdout + done.stderr
    for name, bug in KNOWN.items():
        assert version not in bug.versions or played_on(f"{NAME}@{version}", name).replay.findings
