"""The large cases of `tests.stepped.test_pulling`."""

import pytest

from tests.stepped.test_pulling import campaign
from tests.support.pulling_adapter import BUGS, STYLES

pytestmark = pytest.mark.slow("oracle")


@pytest.mark.parametrize("bug", BUGS)
def test_the_known_runs_find_each_bug(bug):
    assert [finding.label for finding in campaign(bug=bug).findings] == [BUGS[bug]]


@pytest.mark.parametrize("style", STYLES)
def test_they_find_a_truncation_to_the_commit_index_in_each_style(style):
    assert campaign(bug="truncates-to-commit", style=style).verdict == "violates"


@pytest.mark.parametrize("style", ["", *STYLES, ",".join(STYLES)])
def test_no_legal_style_is_reported(style):
    result = campaign(("mutants", "random", "partitions"), style=style)
    assert result.verdict == "conforms"
    assert result.progress.deliveries_left_out < result.progress.deliveries / 10
