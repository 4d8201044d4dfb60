"""A scene of the world counts only if its run shows the goal, and its schedule repeats it."""

import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.scenes import SCENES
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import scene_seed
from tests.support.edits import edits_in
from tests.support.go_world import WorldBuilder

pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="needs go")
CLIENTS_ALONE = "no-messages read"


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    edits = edits_in(Path(__file__).with_name("careless_edits.toml"))["all"]
    adapter = Path(__file__).with_name("careless_adapter.go")
    built = WorldBuilder(tmp_path_factory.mktemp("world")).example("careless", edits, adapter)
    return replace(built, servers=3)


@pytest.fixture
def play(harness, tmp_path, monkeypatch):
    def play(case, seed, schedule=None):
        monkeypatch.setenv("CASE", case)
        manner = RunManner(schedule, is_detailed=True)
        return run_and_check(harness, seed, tmp_path, frozenset(), None, manner)

    return play


@pytest.mark.parametrize("name", [it.name for it in SCENES if it.main_property] + ["figure-8"])
def test_a_raft_that_shows_only_answers_reaches_the_goal_and_its_schedule_repeats_that(play, name):
    runs = (play(CLIENTS_ALONE, scene_seed(name, 0, draw)) for draw in range(3))
    made = next(it for it in runs if name in it.world.goals)
    assert (made.findings, made.inconclusive_reason) == ([], "")
    assert play(CLIENTS_ALONE, made.seed, made.world.schedule).world.records == made.world.records


@pytest.mark.parametrize("name", ["bare-quorum", "early-read", "deposed-leader", "overwrite"])
def test_a_scene_whose_situation_does_not_arise_does_not_count(play, name):
    """A leader that waits for all followers never commits without one of them."""
    made = play(f"{CLIENTS_ALONE} needs-all", scene_seed(name))
    assert name in made.world.scenes
    assert name not in made.world.goals


def test_the_world_plays_only_scenes_of_the_shared_list(play):
    assert play("read", 0).world.scenes.keys() <= {it.name for it in SCENES}


def test_a_backlog_that_shortening_has_cut_can_be_played(play):
    made = play("read", scene_seed("figure-8", 1))
    items = made.world.schedule.items
    assert any(it.get("clients", 0) > 2 for it in items)
    cut = tuple(it | {"count": 2} if it["kind"] == "load" else it for it in items)
    again = play("read", made.seed, made.world.schedule._replace(items=cut))
    assert (again.findings, again.inconclusive_reason) == ([], "")
