"""Debian's Redis runs unchanged, with its timers, threads and the children that rewrite its log."""

import shutil
from pathlib import Path

import pytest

from model_check.world.judges.effects import LOST_WRITE
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import scene_seed
from tests.support.linux_programs import needs_supervisor, program_harness

pytestmark = [
    needs_supervisor,
    pytest.mark.skipif(not shutil.which("redis-server"), reason="needs redis-server"),
]

BLACKOUT = scene_seed("blackout")


@pytest.fixture(scope="module")
def redis(tmp_path_factory):
    adapter = Path(__file__).with_name("redis") / "adapter.py"
    return program_harness(tmp_path_factory.mktemp("redis"), [adapter])


def test_redis_keeps_its_writes_through_a_power_loss_and_repeats(redis, tmp_path):
    manner = RunManner(is_repeated=True, is_detailed=True)
    made = run_and_check(redis, BLACKOUT, tmp_path, frozenset(), {"sync": "always"}, manner)
    assert (made.findings, made.inconclusive_reason, made.world.difference) == ([], "", None)
    assert made.reached["acknowledged writes"] > 0
    assert made.reached["restarts"] > 0
    assert "Background AOF rewrite finished successfully" in made.files["harness"].read_text()


def test_redis_without_syncs_loses_a_write(redis, tmp_path):
    made = run_and_check(redis, BLACKOUT, tmp_path, frozenset(), {"sync": "no"})
    assert LOST_WRITE in {it.signature.key for it in made.findings}
