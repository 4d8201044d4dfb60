"""The figures of ``docs/reference/measurements.md#wires``."""

from __future__ import annotations

import pytest

from tests.support.paths import ROOT
from tests.support.wires import BATCH, BUGS, accused_in, finding_of

RUNS = 1_000_000


@pytest.mark.parametrize("batch", range(RUNS // BATCH))
def test_no_correct_run_is_accused(batch):
    accused, reached = accused_in(batch)
    assert accused == []
    assert reached["runs that commit"], reached
    assert reached["inconclusive"] < BATCH // 5, reached


def test_the_number_of_bugs_that_are_found_is_published():
    found = sum(finding_of(each) is not None for each in BUGS)
    page = (ROOT / "docs/reference/measurements.md").read_text("utf-8")
    assert f"finds {found} of the {len(BUGS)} bugs" in page
