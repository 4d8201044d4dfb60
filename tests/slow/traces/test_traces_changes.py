"""The large cases of `tests.recorded.test_traces_changes`."""

from __future__ import annotations

import pytest

from tests.recorded import test_traces_changes as small
from tests.support.snapshot_traces import LOGGERS


@pytest.mark.parametrize("logger", LOGGERS)
@pytest.mark.parametrize("seed", range(1, 14))
def test_random_runs_of_the_core_are_not_accused(seed, logger):
    small.not_accused(seed, 200, logger)
