"""``--coverage`` writes a file of the language's format, whose sums the report has."""

import re

import pytest

from model_check.building.coverage.llvm import LlvmMeter
from model_check.building.errors import TargetError
from tests.support.libraries import report_on

pytestmark = pytest.mark.slow("libraries")


JACOCO = r'"LINE" missed="\d+" covered="(\d+)" />(?:<counter[^>]*>)*</report>'
COVERED = {
    "etcd-raft": r"(?m) (\d+) 1$",
    "hashicorp-raft": r"(?m) (\d+) 1$",
    "raft-rs": r"(?m)^LH:(\d+)",
    "microraft": JACOCO,
    "kafka-raft": JACOCO,
}
"""The numbers in each library's file that add up to the covered code."""


@pytest.mark.parametrize("library", COVERED)
def test_the_file_agrees_with_the_report(library, tmp_path):
    if library == "raft-rs":
        try:
            LlvmMeter.find_tools()
        except TargetError as error:
            pytest.skip(str(error))
    path = tmp_path / "coverage"
    options = "--depth=quick", "--stop-at-first", "--workers=2", "--coverage", path
    coverage = report_on(library, "conform", *options)["code_coverage"]
    assert coverage["total"] / 3 < coverage["covered"] < coverage["total"]
    assert coverage["covered"] == sum(map(int, re.findall(COVERED[library], path.read_text())))
