"""The large cases of `tests.trace.test_traces_changes`."""

import pytest

from tests.support.snapshot_traces import LOGGERS
from tests.trace import test_traces_changes as small

pytestmark = pytest.mark.slow("traces")


@pytest.mark.parametrize("logger", LOGGERS)
@pytest.mark.parametrize("seed", range(1, 14))
def test_random_runs_of_the_core_are_not_accused(seed, logger):
    small.not_accused(seed, 200, logger)
