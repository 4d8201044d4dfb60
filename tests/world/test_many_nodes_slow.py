"""The plain ``raft-ref maelstrom`` on our own node in virtual time, with and without bugs."""

import pytest

from tests.support.maelstrom_node import BUGS
from tests.support.maelstrom_runs import DIALECTS, judged_nodes, shown_by

pytestmark = pytest.mark.slow("maelstrom")


@pytest.mark.parametrize(
    ("bug", "timeout"),
    [(bug, 0.15) for bug in BUGS] + [(bug, 2) for bug in BUGS if bug != "refuses-when-deposed"],
)
def test_a_planted_bug_is_found_with_four_of_five_seeds(tmp_path, bug, timeout):
    reports = (
        judged_nodes(tmp_path, seed, bug=bug, timeout=timeout) for seed in range(100, 150, 10)
    )
    assert sum(BUGS[bug] in shown_by(each) for each in reports) >= 4


@pytest.mark.parametrize("delay", [0.001, 0.01, 0.03])
@pytest.mark.parametrize("dialect", DIALECTS)
def test_a_correct_node_is_never_accused(tmp_path, dialect, delay):
    report = judged_nodes(tmp_path, 100, dialect=DIALECTS[dialect], delay=delay)
    assert shown_by(report) == {"conforms"}
