"""Correct servers that rely on details of Linux are not reported."""

import pytest

from model_check.findings.stall import PROGRESS
from model_check.world.runs import run_and_check
from model_check.world.scenes import scene_seed
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = needs_supervisor

BLACKOUT = scene_seed("blackout")
DEAD_CONNECTIONS = scene_seed("dead-connections", 1)  # those of all servers
SCENES = {
    "locks-twice": BLACKOUT,
    "stops-a-timer": BLACKOUT,
    "keeps-alive-on-listener": DEAD_CONNECTIONS,
}


@pytest.mark.parametrize("edit", SCENES)
def test_a_correct_server_passes(tmp_path, edit):
    harness = example_harness(tmp_path / "example", edit)
    made = run_and_check(harness, SCENES[edit], tmp_path, frozenset())
    assert (made.findings, made.inconclusive_reason, made.reached["recoveries"]) == ([], "", 1)


def test_without_keep_alive_on_its_listener_that_server_stalls(tmp_path):
    switched_off = "example.py", "SO_KEEPALIVE, 1", "SO_KEEPALIVE, 0"
    harness = example_harness(tmp_path / "example", "keeps-alive-on-listener", switched_off)
    made = run_and_check(harness, DEAD_CONNECTIONS, tmp_path, frozenset())
    assert [it.rule for it in made.findings] == [PROGRESS]
