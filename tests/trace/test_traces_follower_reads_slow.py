"""Longer runs with reads at followers than in ``tests/trace/test_traces_follower_reads.py``."""

import pytest

from tests.trace.test_traces_follower_reads import LOGGERS, not_accused

pytestmark = pytest.mark.slow("oracle")


@pytest.mark.parametrize("logger", LOGGERS)
def test_random_runs_of_the_core_are_not_accused(logger: str) -> None:
    assert sum(not_accused(seed, 200, logger) for seed in range(6))
