"""The slower builds, and the plain command on each library."""

from __future__ import annotations

import json

import pytest

from model_check.libraries.catalogue import libraries
from tests.support.libraries import report_on
from tests.support.library_builds import BuildTests, lint


@pytest.mark.parametrize("name", ["microraft", "openraft"])
class TestBuilds(BuildTests):
    pass


@pytest.mark.parametrize("name", ["openraft", "hashicorp-raft"])
def test_the_linter_finds_nothing(name):
    lint(name)


@pytest.mark.parametrize("name", [name for name, it in libraries().items() if not it.has_threads])
def test_one_command_gives_a_verdict_whose_findings_replay(name, tmp_path):
    report = report_on(name, "conform", "--depth=quick", "--workers=1", "--save-schedule", tmp_path)
    assert report["verdict"] in ("conforms", "violates", "failed-step")
    findings = report["findings"] + [run for each in report["causes"] for run in each["runs"]]
    for number, finding in enumerate(findings):
        (tmp_path / f"{number}.json").write_text(json.dumps(finding["schedule"]))
    expected = sorted((each["property"], each["explanation"]) for each in findings)
    for pattern in ("*.txt", "*.json"):
        again = [
            report_on(name, "conform", "replay", it)["finding"] for it in tmp_path.glob(pattern)
        ]
        assert sorted((each["property"], each["explanation"]) for each in again) == expected
