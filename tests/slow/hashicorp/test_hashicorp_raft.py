"""The plain command on hashicorp/raft: its known bugs, their fixes, and planted bugs."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.libraries.catalogue import choose
from tests.support.hashicorp import FIXES, MUTANTS, NAME, RELEASE, edited_copy
from tests.support.libraries import report_on, run_on

REPORTED = {
    "concurrent-heartbeat": "ElectionSafety (concurrent heartbeat)",
    "stuck-transfer": "Progress (stuck transfer)",
    "conflicting-snapshot": "Progress (snapshot loop)",
}
"""Issues 695 to 697, by their fix."""
MISSED = "vote-ignores-snapshot", "follower-commits-members-early", "cache-keeps-deleted-entries"
"""The planted bugs that 500 runs do not show."""


def conform(library, place, *options):
    return report_on(library, "conform", "--save-schedule", place / "found", *options)


def names(report):
    return {each["name"] for each in report["causes"]}


@pytest.fixture(scope="module")
def baseline(tmp_path_factory):
    place = tmp_path_factory.mktemp("baseline")
    conform(RELEASE, place, "--baseline", place / "known.toml", "--update-baseline")
    return place / "known.toml"


@pytest.mark.parametrize("version", choose(NAME).library.versions)
def test_the_reported_bugs_are_found_and_each_cause_replays(version, tmp_path, capsys):
    report = conform(f"{NAME}@{version}", tmp_path, "--seed=1")
    assert names(report) >= {*REPORTED.values()}
    assert report["doubts"] == []
    for cause in report["causes"]:
        _, command, *words = cause["replay"]
        more = ["--save-schedule", str(tmp_path / "again")] * (command == "conform")
        assert run([command, *words, *more, "--json", "-"]) == 1
        again = json.loads(capsys.readouterr().out)
        if command == "conform":
            (same,) = (it for it in again["causes"] if it["summary"] == cause["summary"])
            assert Path(same["recording"]).read_bytes() == Path(cause["recording"]).read_bytes()


def test_the_findings_of_the_reported_bugs_go_with_their_fixes(tmp_path):
    source = edited_copy(tmp_path / "fixed", REPORTED)
    found = names(conform(NAME, tmp_path, "--source", source))
    assert found
    assert found.isdisjoint(REPORTED.values())


def test_with_all_fixes_it_conforms(tmp_path):
    report = conform(NAME, tmp_path, "--source", edited_copy(tmp_path / "fixed", FIXES))
    assert (report["verdict"], report["reached"]["recoveries"]) == ("conforms", report["planned"])


def test_a_baseline_holds_for_another_seed(baseline):
    done = run_on(RELEASE, "conform", "--baseline", baseline, "--seed=2")
    assert done.returncode == 0, done.stdout


@pytest.mark.parametrize("mutant", [each for each in MUTANTS if each not in MISSED])
def test_a_baseline_hides_no_planted_bug(mutant, baseline, tmp_path):
    source = edited_copy(tmp_path / "planted", [mutant])
    assert names(
        conform(NAME, tmp_path, "--source", source, "--baseline", baseline, "--stop-at-first")
    )
