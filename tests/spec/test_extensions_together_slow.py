"""The large cases of `tests.spec.test_extensions_together`."""

from random import Random

import pytest

from tests.support.walks import random_bounds, walk

pytestmark = pytest.mark.slow("rules")


def test_long_random_runs_obey_the_rules() -> None:
    reached: set[str] = set()
    for seed in range(300):
        random = Random(seed)  # noqa: S311 - no secret
        run = walk(random_bounds(random), random, attempts=600)
        assert run.violation is None, f"seed {seed}"
        reached |= run.reached
    assert {"configuration_truncated", "configuration_compacted", "learner_promoted"} <= reached
    assert {"pre_vote_won", "transfer", "snapshot_installed", "lease_read", "lost_write"} <= reached
