"""The figures of ``docs/reference/measurements.md#wires``."""

from __future__ import annotations

import pytest

from tests.support.paths import ROOT
from tests.support.wires import BUGS, accused_among, finding_of

RUNS, AT_ONCE = 1_000_000, 2000


@pytest.mark.parametrize("first", range(0, RUNS, AT_ONCE))
def test_no_correct_run_is_accused(first):
    accused, reached = accused_among(range(first, first + AT_ONCE))
    assert accused == []
    assert all(reached.values()), reached


def test_the_number_of_bugs_that_are_found_is_published():
    found = sum(finding_of(each) is not None for each in BUGS)
    page = (ROOT / "docs/reference/measurements.md").read_text("utf-8")
    assert f"finds {found} of the {len(BUGS)} bugs" in page
