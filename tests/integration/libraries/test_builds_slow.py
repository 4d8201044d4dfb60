"""The slower builds, and the plain command on each library."""

import json
import re

import pytest

from model_check.building.catalogue import libraries
from tests.support.libraries import report_on
from tests.support.library_builds import (
    BUILT_ON_EACH_COMMIT,
    LINTED_ON_EACH_COMMIT,
    STEPPED,
    BuildTests,
    lint,
)

pytestmark = pytest.mark.slow("libraries")


@pytest.mark.parametrize("name", sorted({*STEPPED} - {*BUILT_ON_EACH_COMMIT}))
class TestBuilds(BuildTests):
    pass


@pytest.mark.parametrize("name", sorted(libraries().keys() - LINTED_ON_EACH_COMMIT))
def test_the_linter_finds_nothing(name):
    lint(name)


def described(finding):
    """Return what a finding says. A panic may print pointers, which differ in each process."""
    return finding["property"], re.sub(r"\(0x[0-9a-f]{8,}\)", "", finding["explanation"])


@pytest.mark.parametrize("name", STEPPED)
def test_one_command_gives_a_verdict_whose_findings_replay(name, tmp_path):
    report = report_on(name, "conform", "--depth=quick", "--workers=1", "--save-schedule", tmp_path)
    assert report["verdict"] in ("conforms", "violates", "failed-step")
    findings = report["findings"] + [run for each in report["causes"] for run in each["runs"]]
    for number, finding in enumerate(findings):
        (tmp_path / f"{number}.json").write_text(json.dumps(finding["schedule"]))
    expected = sorted(map(described, findings))
    for pattern in ("*.txt", "*.json"):
        again = [
            report_on(name, "conform", "replay", it)["finding"] for it in tmp_path.glob(pattern)
        ]
        assert sorted(map(described, again)) == expected
