"""The plain command on hashicorp/raft: its known bugs, their fixes, and planted bugs."""

import json
from pathlib import Path

import pytest

from model_check.building.catalogue import choose
from model_check.building.known_bugs import known_bugs_of
from model_check.cli.main import run
from tests.support.hashicorp import FIXES, NAME, VERSION, edited_copy
from tests.support.libraries import report_on
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("hashicorp")


REPORTED = "concurrent-heartbeat", "stuck-transfer", "conflicting-snapshot"
"""Issues 695 to 697."""
SAMPLE = "--seed=1", "--depth", sized("quick", full="standard")
"""The options of a check that finds all three."""


def conform(library, place, *options):
    return report_on(library, "conform", "--save-schedule", place / "found", *options)


def known_names(report):
    return {match["name"] for cause in report["causes"] for match in cause["known"]}


@pytest.mark.parametrize("version", choose(NAME).library.versions)
def test_the_reported_bugs_are_found_and_each_cause_replays(version, tmp_path, capsys):
    report = conform(f"{NAME}@{version}", tmp_path, *SAMPLE)
    assert known_names(report) >= {*REPORTED}
    assert "leader-with-hung-disk" in {limit["name"] for limit in report["availability_limits"]}
    assert report["doubts"] == []
    for cause in report["causes"]:
        _, command, *words = cause["replay"]
        more = ["--save-schedule", str(tmp_path / "again")] * (command == "conform")
        assert run([command, *words, *more, "--json", "-"]) == 1
        again = json.loads(capsys.readouterr().out)
        if command == "conform":
            same = next(it for it in again["causes"] if it["summary"] == cause["summary"])
            assert Path(same["recording"]).read_bytes() == Path(cause["recording"]).read_bytes()


@pytest.mark.parametrize("bug", known_bugs_of(choose(NAME).library), ids=lambda bug: bug.name)
def test_a_known_bug_has_a_fix_and_replays_by_name(bug):
    assert (bug.name in FIXES) == (VERSION in bug.versions)
    for version in bug.seeds:
        assert run(["conform", "replay", bug.name, "--library", f"{NAME}@{version}"]) == 1


def test_the_findings_of_the_reported_bugs_go_with_their_fixes(tmp_path):
    source = edited_copy(tmp_path / "fixed", REPORTED)
    found = known_names(conform(NAME, tmp_path, "--source", source))
    assert found
    assert found.isdisjoint(REPORTED)


def test_with_all_fixes_it_conforms(tmp_path):
    report = conform(NAME, tmp_path, "--source", edited_copy(tmp_path / "fixed", FIXES))
    assert (report["verdict"], report["reached"]["recoveries"]) == ("conforms", report["planned"])
