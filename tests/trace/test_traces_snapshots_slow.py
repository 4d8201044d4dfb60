"""The large cases of `tests.trace.test_traces_snapshots`."""

import pytest

from tests.support.snapshot_traces import LOGGERS
from tests.trace import test_traces_snapshots as small

pytestmark = pytest.mark.slow("traces")


@pytest.mark.parametrize("logger", LOGGERS)
@pytest.mark.parametrize("seed", range(1, 11))
def test_random_runs_of_the_core_are_not_accused(seed, logger):
    small.not_accused(seed, 200, logger)


@pytest.mark.parametrize(("fields", "expected"), small.CORRUPTIONS)
def test_a_corrupted_message_of_hashicorp_is_caught(fields, expected):
    if expected == small.TRUTHFUL:  # with threads, another line may show the fault first
        expected += ("SnapshotsAreCommitted", "COMMIT-QUORUM")
    small.test_a_corrupted_message_is_caught(small.HASHICORP, fields, expected)
