"""False positives and detection rates on many wires."""

import pytest

from tests.support.sizes import sized
from tests.support.wires import (
    BATCH,
    BUGS,
    accused_in,
    node_of,
    records_of,
    runs_of,
    verdicts_with_noise,
    wire_of,
)

pytestmark = pytest.mark.slow("wires")


BATCHES = 200
"""Each has its own subject and features, so a smaller sample has shorter batches, and no fewer."""
RUNS = sized(BATCH // 4, full=BATCH)


@pytest.mark.parametrize("batch", range(BATCHES))
def test_no_correct_run_is_accused(batch):
    accused, reached = accused_in(batch, RUNS)
    assert accused == []
    assert reached["runs that commit"], reached
    assert reached["inconclusive"] < RUNS // 5, reached


@pytest.mark.parametrize(("is_one_way", "least"), [(False, 126), (True, 127)])
def test_most_bugs_are_found_also_with_noise(is_one_way, least):
    wires = {bug: found for bug in BUGS if (found := wire_of(bug, is_one_way=is_one_way))}
    assert [it for it, each in wires.items() if verdicts_with_noise(each, 20) != {"violates"}] == []
    assert len(wires) >= least
    # A correct candidate with an asynchronous disk also asks for votes before its term is stored.
    look_legal = {"vote-requested-before-own-is-durable", "votes-requested-with-earlier-write"}
    assert look_legal <= {*BUGS} - wires.keys()


@pytest.mark.parametrize("seed", [0, 2, 4, 10])
def test_the_quick_list_of_changes_gives_the_same_runs(seed, monkeypatch):
    def wires():
        start = runs_of("core", seed)
        return [records_of("core", run, start=start) for run in range(10)]

    quick = wires()
    assert "embers" in str(quick)
    monkeypatch.setattr("tests.support.wires.QuickChangesNode", node_of)
    assert wires() == quick
