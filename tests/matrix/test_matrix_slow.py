"""The whole matrix. A cell gets further seeds only after a miss, unless the size is full."""

from itertools import product

import pytest

from tests.matrix.cells import BUGS, KINDS, STYLES, Cell
from tests.matrix.checks import FOUND, PASSED, result_of
from tests.support.sizes import IS_FULL_SIZE

pytestmark = [
    pytest.mark.slow("matrix"),
    pytest.mark.parametrize(("kind", "style"), [*product(KINDS, STYLES)]),
]


def test_a_correct_raft_passes(kind, style, tmp_path):
    assert result_of(Cell(kind, style, ""), 0, tmp_path) == PASSED


def test_nine_bugs_of_ten_are_found_and_none_mostly_passes(kind, style, tmp_path):
    def results(bug):
        found = [result_of(Cell(kind, style, bug), 0, tmp_path)]
        if IS_FULL_SIZE or found != [FOUND]:
            found += (result_of(Cell(kind, style, bug), seed, tmp_path) for seed in range(1, 5))
        return found

    of_bugs = {bug: results(bug) for bug in BUGS}
    missed = {bug: it for bug, it in of_bugs.items() if len(it) - it.count(FOUND) > 1}
    assert len(missed) <= len(BUGS) / 10, missed
    assert not [bug for bug, it in missed.items() if it.count(PASSED) > 2]
