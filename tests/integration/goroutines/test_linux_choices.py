"""A Raft with goroutines meets the one model of what Linux leaves open."""

import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.world.judges import notes
from model_check.world.judges.notes import RunSchedule
from model_check.world.runs import BadSchedule, RunManner, run_and_check
from model_check.world.scenes import scene_seed
from tests.support.edits import TextEdit
from tests.support.go_world import WorldBuilder
from tests.support.linux_choices import CHOICES, STEPS, expected, items_of

pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="needs go")

ALL_CHOICES = scene_seed("many-lives")
"""The seed of the scene that has them."""
EDITS = [
    TextEdit("example.go", 'filepath.Join(dir, "raft.log")', "filepath.Clean(nextSegment(dir))"),
    TextEdit("example.go", "go rpc.Accept(listener)", "go acceptAll(listener, rpc.ServeConn)"),
    TextEdit("example.go", "rpc.NewClient(conn)", "rpc.NewClient(&framed{Conn: conn})"),
    TextEdit(
        "adapter.go",
        "	// Report each",
        '	takeSteps(s.ID, s.Addresses(s.Members)[2], s.Options["steps"])\n	//',
    ),
]


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    builder = WorldBuilder(tmp_path_factory.mktemp("world"))
    added = [Path(__file__).with_name("choices.go")]
    return replace(builder.example("choices", EDITS, added=added), servers=3)


@pytest.mark.parametrize("choice", CHOICES)
def test_each_step_has_the_result_of_the_model(harness, tmp_path, choice):
    manner = RunManner(RunSchedule(3 * 10**9, items_of(choice)), is_detailed=True)
    run = run_and_check(harness, 0, tmp_path, frozenset(), {"steps": ";".join(STEPS)}, manner)
    lines = re.findall(r"(?m)^\[.*? server 1\] (.*)", run.files["harness"].read_text())
    assert lines == expected(choice)


def test_a_careful_raft_passes_with_all_choices_and_its_schedule_repeats_the_run(harness, tmp_path):
    run = run_and_check(
        harness, ALL_CHOICES, tmp_path, frozenset(), {}, RunManner(is_detailed=True)
    )
    assert (run.findings, run.inconclusive_reason) == ([], "")
    assert {it["kind"] for it in run.world.schedule.items} >= notes.CHOICES
    manner = RunManner(run.world.schedule, is_detailed=True)
    again = run_and_check(harness, ALL_CHOICES, tmp_path, frozenset(), {}, manner)
    assert again.world.records == run.world.records


@pytest.mark.parametrize(
    ("item", "problem"),
    [
        ({"at": 5, "kind": "short-reads"}, 'its "at" must be 0'),
        ({"at": 0, "kind": "socket-buffers", "size": 1}, 'needs a "size" from 4096'),
    ],
)
def test_a_choice_that_linux_cannot_make_is_refused(harness, tmp_path, item, problem):
    with pytest.raises(BadSchedule, match=problem):
        run_and_check(harness, 0, tmp_path, frozenset(), {}, RunManner(RunSchedule(9, (item,))))
