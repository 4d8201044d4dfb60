"""The variations of the scenes find bugs that their other ways miss, and count only on evidence."""

from dataclasses import replace

import pytest

from model_check.world.runs import run_and_check
from model_check.world.scenes import scene_seed
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = needs_supervisor

RESTARTED_VOTER = "restarted-voter"
AFTERWARDS, RECONNECTED = 0, 3


def plays(folder, edits, way, count=3):
    harness = replace(example_harness(folder / "project", *edits), servers=3)
    for draw in range(count):
        yield run_and_check(harness, scene_seed(RESTARTED_VOTER, way, draw), folder, frozenset())


@pytest.mark.parametrize("edits", [(), ("undecoded", "greets")], ids=["decoded", "with-handshake"])
def test_a_vote_that_is_not_synced_is_found_behind_a_transport_that_dials_eagerly(tmp_path, edits):
    runs = plays(tmp_path, ("does-not-sync-votes", "dials-eagerly", *edits), RECONNECTED)
    assert any(made.findings and RESTARTED_VOTER in made.world.goals for made in runs)


def test_a_scene_whose_request_is_lost_does_not_count_and_says_why(tmp_path):
    (made,) = plays(tmp_path, ("dials-eagerly", "undecoded", "greets"), AFTERWARDS, 1)
    assert RESTARTED_VOTER not in made.world.goals
    assert made.world.missed[RESTARTED_VOTER].startswith("no request of the second candidate")
