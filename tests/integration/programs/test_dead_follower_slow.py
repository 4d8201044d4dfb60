"""A leader must go on committing while a follower is dead, also after a thousand messages."""

from dataclasses import replace

import pytest

from model_check.world.runs import run_and_check
from model_check.world.scenes import scene_seed
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = [pytest.mark.slow("programs"), needs_supervisor]

LONG_AND_DEAD = scene_seed("minority", 9)
SHORT_AND_DEAD = scene_seed("minority", 1)
LONG_AND_CUT_OFF = scene_seed("catch-up", 4)


def test_only_a_long_outage_of_a_dead_follower_shows_a_queue_that_blocks(tmp_path):
    harness = example_harness(tmp_path / "project", "blocks-on-full-queue", "undecoded")
    harness = replace(harness, servers=3)
    for seed in SHORT_AND_DEAD, LONG_AND_CUT_OFF:
        assert run_and_check(harness, seed, tmp_path, frozenset()).findings == []
    findings = run_and_check(harness, LONG_AND_DEAD, tmp_path, frozenset()).findings
    assert [it.signature.key for it in findings] == ["majority-no-commit"]


def test_the_example_outlasts_a_dead_follower(tmp_path):
    made = run_and_check(
        example_harness(tmp_path / "project"), LONG_AND_DEAD, tmp_path, frozenset()
    )
    assert (made.findings, made.inconclusive_reason, made.world.goals) == ([], "", ["minority"])
    assert made.reached["acknowledged writes"] > 1024
