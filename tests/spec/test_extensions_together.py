"""No rule and no property accuses the core when its members change beside other extensions."""

from __future__ import annotations

from random import Random

import pytest

from model_check.raft.bounds import following
from model_check.raft.check import Means, Setup, check
from tests.support.walks import random_bounds, walk

CORNERS = {
    "the only voter sends PreVote to a learner, and is elected in the same step": following(
        "timeout 1, change 1, restart 1, timeout 1",
        servers=2,
        voters=1,
        membership="joint",
        configurations=("1",),
        learners=True,
        pre_vote=True,
    ),
    "a read is confirmed by the members that take effect in the same step": following(
        "timeout 1, change 1, read 1",
        servers=2,
        membership="single",
        effective="apply",
        configurations=("1",),
        reads="index",
    ),
}


@pytest.mark.parametrize("corner", CORNERS)
def test_a_step_that_does_several_things_obeys_the_rules(corner: str) -> None:
    found = check(Setup(bounds=CORNERS[corner], rules=True), means=Means(engine="reference"))
    assert (found.exploration.verdict, found.exploration.violation) == ("holds", None)


@pytest.mark.slow
def test_long_random_runs_obey_the_rules() -> None:
    reached: set[str] = set()
    for seed in range(300):
        random = Random(seed)  # noqa: S311 - no secret
        run = walk(random_bounds(random), random, attempts=600)
        assert run.violation is None, f"seed {seed}"
        reached |= run.reached
    assert {"configuration_truncated", "configuration_compacted", "learner_promoted"} <= reached
    assert {"pre_vote_won", "transfer", "snapshot_installed", "lease_read", "lost_write"} <= reached
