"""Clusters of one or two servers, and a role that is only a bool."""

from dataclasses import replace

import pytest

from model_check.world.judges.effects import LOST_WRITE
from model_check.world.runs import run_and_check
from model_check.world.scenes import scene_seed
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = needs_supervisor

BLACKOUT = scene_seed("blackout")
EVEN_SPLIT = scene_seed("even-split")
WRAPPED = 'State(type("Int64", (int,), {})(term), role == "leader", int(commit))'


@pytest.mark.parametrize(
    ("servers", "lacks"), [(1, "partitions"), (2, "commits while a minority is down")]
)
def test_a_small_cluster_passes_and_names_what_it_cannot_show(tmp_path, servers, lacks):
    edit = "adapter.py", "State(int(term), role, int(commit))", WRAPPED
    harness = replace(example_harness(tmp_path / "example", edit), servers=servers)
    made = run_and_check(harness, EVEN_SPLIT, tmp_path, frozenset())
    assert (made.findings, made.inconclusive_reason) == ([], "")
    assert "ElectionSafety" in made.world.checks
    assert {it.what: it.advice for it in made.world.left_out}[lacks].key == "use-three-servers"


def test_a_single_server_without_its_sync_loses_a_write(tmp_path):
    harness = example_harness(
        tmp_path / "example", ("example.py", "os.fsync(journal.fileno())", "")
    )
    made = run_and_check(replace(harness, servers=1), BLACKOUT, tmp_path, frozenset())
    assert LOST_WRITE in {it.signature.key for it in made.findings}
