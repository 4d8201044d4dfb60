"""A stall of the base makes only those stalls old that it may stand for."""

import pytest

from model_check.drive.against.nearby import NearbySearch
from model_check.drive.against.replay import Occurrence, TolerantReplay
from model_check.drive.healing.phase import heal
from tests.oracle.test_healing_exact import ABANDONED, COMPACTED, refusing

FEATURES = "snapshots", "transfer"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("base", "changed", "is_old"),
    [
        ("transfer_votes", "transfer_votes", True),
        ("transfer_votes", "snapshots_and_transfer_votes", False),
        # The fix of one stall uncovers another.
        ("snapshots_and_transfer_votes", "transfer_votes", True),
        (None, "snapshots", False),
    ],
)
def test_a_later_goal_that_the_base_misses_hides_no_earlier_one(base, changed, is_old):
    run = refusing(changed, FEATURES, *ABANDONED, *COMPACTED)
    stalled = heal(run).run
    occurrence = Occurrence(run.servers, run.moves, stalled.ending, stalled.stall)
    replay = TolerantReplay(occurrence, refusing(base, FEATURES).servers, lambda: None)
    assert replay.shows_violation() == is_old


def test_a_variation_ends_with_the_healing_phase():
    run = refusing("snapshots", FEATURES, *COMPACTED)
    stalled = heal(run).run
    occurrence = Occurrence(run.servers, run.moves, stalled.ending, stalled.stall)
    search = NearbySearch(occurrence, run.servers, lambda: None)
    bases = run.servers, refusing(None, FEATURES).servers
    assert [search.finds(base, 1, is_literal=True) for base in bases] == [True, False]
