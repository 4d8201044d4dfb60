"""A sample of the matrix of classic bugs, with a cell of each kind."""

import shutil

import pytest

from tests.matrix.cells import Cell
from tests.matrix.checks import FOUND, result_of
from tests.support.linux_programs import needs_supervisor

needs_go = pytest.mark.skipif(not shutil.which("go"), reason="needs go")


@pytest.mark.parametrize(
    "cell",
    [
        Cell("stepped", "serial", "commits-too-far"),
        Cell("asyncio", "no-op", "reads-before-commit"),
        pytest.param(Cell("goroutines", "no-op", "commits-old-terms"), marks=needs_go),
        pytest.param(Cell("program", "paper", "reads-before-commit"), marks=needs_supervisor),
        pytest.param(Cell("bare-program", "pre-vote", "vote-not-synced"), marks=needs_supervisor),
    ],
    ids="-".join,
)
def test_a_classic_bug_is_found(cell, tmp_path):
    assert result_of(cell, 0, tmp_path) == FOUND
