"""Each kind of check names the harmful bug, not the harmless bug beside it."""

from itertools import cycle

import pytest

from tests.support import planted_pairs
from tests.support.planted_pairs import FROM_A_TEST, HARMFUL, HARMLESS, command

pytestmark = pytest.mark.slow("ladder")


PAIRS = [*zip(HARMFUL, cycle(HARMLESS))]


@pytest.mark.parametrize(
    "arguments", [FROM_A_TEST, command("--stop-at-first")], ids=["test", "first"]
)
@pytest.mark.parametrize(("harmful", "harmless"), PAIRS)
def test_a_check_that_stops_early(tmp_path, monkeypatch, arguments, harmful, harmless):
    planted_pairs.assert_names_the_harmful_bug(tmp_path, monkeypatch, arguments, harmful, harmless)


def test_a_whole_check_has_one_cause_for_each_bug(tmp_path, monkeypatch):
    planted_pairs.assert_names_the_harmful_bug(tmp_path, monkeypatch, command(), *PAIRS[0])
