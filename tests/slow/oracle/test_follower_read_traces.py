"""Longer runs with reads at followers than in ``tests/recorded/test_traces_follower_reads.py``."""

import pytest

from tests.recorded.test_traces_follower_reads import LOGGERS, not_accused


@pytest.mark.parametrize("logger", LOGGERS)
def test_random_runs_of_the_core_are_not_accused(logger: str) -> None:
    assert sum(not_accused(seed, 200, logger) for seed in range(6))
