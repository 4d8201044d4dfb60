"""The large cases of `tests.trace.test_traces_disks`."""

import pytest

from tests.trace import test_traces_disks as small

pytestmark = pytest.mark.slow("traces")


@pytest.mark.parametrize("seed", range(12))
def test_a_correct_use_of_the_disk_is_not_accused(seed):
    small.test_a_correct_use_of_the_disk_is_not_accused(seed, 250)
    small.test_snapshots_that_a_crash_may_lose_are_not_accused(seed, 250)
