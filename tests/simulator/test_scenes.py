"""A scene counts only if the steps of its run show its goal."""

from functools import partial
from random import Random

import pytest

from model_check.scenes import SCENES
from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes import elections, goals, logs, reads
from model_check.simulator.choosers.scenes.play import ScenePlay
from model_check.simulator.choosers.scenes.table import SCRIPTS, Way
from model_check.simulator.guided import search
from model_check.simulator.guided.scenes import SceneChoice, SceneSearch
from model_check.simulator.run import Run
from tests.support.simulated_servers import core

STYLES = {
    "plain": ["read_index"],
    "loyal": ["read_index", "noop", "pre_vote", "sticky", "check_quorum"],
    "leases": ["lease_reads", "noop", "sticky", "check_quorum", "async_disk"],
}


def servers_with(features, size=3):
    return core(features, servers=size, required=True).drawn(Random(0))  # noqa: S311


def played(script, goal, features=("read_index",)):
    """Return the play of ``script`` after its last move."""
    run = Run(servers_with(features)).resume()
    play = ScenePlay(run, Random(0), lambda *_: 1, goal, run.nodes, is_plain=True)  # noqa: S311
    for move in script(play):
        play.notice(run.take(move), 1)
    assert run.violated is None
    return play


def searched(servers, *names, steps=0):
    scenes = SceneSearch(servers, "0", lambda: None, SceneChoice(is_thorough=True, only=names))
    assert not any(scenes.discoveries(steps))
    return scenes.coverage


def test_each_scene_of_the_list_has_a_goal():
    assert {scene.name for scene in SCENES} == {*SCRIPTS, *goals.DISK_GOALS}


@pytest.mark.expensive
@pytest.mark.parametrize("style", STYLES)
def test_the_main_scenes_reach_their_goals_in_each_style(style):
    main = [scene.name for scene in SCENES if scene.main_property]
    assert searched(servers_with(STYLES[style]), *main).scenes == dict.fromkeys(main, True)


@pytest.mark.expensive
def test_the_scenes_of_features_reach_their_goals():
    features = "snapshots", "single_server_changes", "conflict_hints"
    names = "even-split", "late-snapshot", "changed-members", "figure-8", "minority", "many-lives"
    assert searched(servers_with(features, 4), *names).scenes == dict.fromkeys(names, True)


def test_a_scene_is_left_out_if_the_raft_lacks_what_it_needs():
    assert searched(servers_with([]), "early-read", "late-snapshot", "even-split").scenes == {}


@pytest.mark.parametrize("name", sorted(SCRIPTS.keys() - {"steady-load"}))
def test_a_run_without_faults_shows_no_goal(name):
    def calm(play):
        yield from play.begin()
        yield from play.commit(1)
        yield from play.read(1)
        yield from play.elect(2)
        yield from play.commit(2)
        yield from play.read(2)

    play = played(calm, SCRIPTS[name].goal)
    assert (play.record.commits, play.is_reached) == (3, False)


@pytest.mark.parametrize("has_heard", [False, True])
def test_a_read_at_a_new_leader_counts_only_if_that_lacks_the_commit(has_heard):
    def script(play):
        yield from play.begin()
        yield from play.acknowledge(1, unaware=[2, 3])
        if has_heard:
            play.release()
            yield from play.sync(1)
        play.split(1)
        yield from play.elect(2)
        yield from play.do(Do.READ, 2)

    play = played(script, goals.early_read)
    assert (play.leads(2), play.is_reached) == (True, not has_heard)


@pytest.mark.parametrize("crashes", [False, True])
def test_rivals_count_as_a_restarted_voter_only_with_its_crash(crashes):
    script = partial(elections.rivals, crashes=crashes)
    assert played(script, goals.rivals).is_reached
    assert played(script, goals.restarted_voter).is_reached == crashes


def test_a_new_leader_commits_nothing_while_it_gets_its_reads():
    def has_early_reads(record, step):
        is_early.append(goals.early_read(record, step))
        return False

    is_early = []
    played(partial(reads.early_read, backlog=1), has_early_reads, ["read_index", "noop"])
    assert sum(is_early) > 3


@pytest.mark.parametrize("later_plays_work", [False, True])
def test_a_missed_scene_is_tried_again_and_stays_missed_until_a_run_shows_it(
    monkeypatch, later_plays_work
):
    def way(play):
        count.append(play)
        return elections.rivals(play) if later_plays_work and len(count) > 1 else play.begin()

    count = []
    script = SCRIPTS["rivals"]._replace(ways=lambda *_: iter([Way(way)]))
    monkeypatch.setitem(SCRIPTS, "rivals", script)
    assert searched(servers_with([]), "rivals").scenes == {"rivals": later_plays_work}
    assert len(count) == (2 if later_plays_work else 4)


def test_an_outage_is_measured_by_the_writes_that_a_follower_has_missed():
    play = played(partial(logs.outage, backlog=9), goals.catch_up, ["conflict_hints"])
    assert (play.is_reached, play.record.longest_lag) == (True, 9)


def test_scenes_recur_among_the_random_runs(monkeypatch):
    monkeypatch.setattr(search, "SMALL_STEPS", -1)
    guided = search.GuidedSearch(servers_with(["read_index"]), "0")
    assert guided.violating_run(400) is None
    assert guided.coverage.steps == 400
    assert {*guided.coverage.scenes.values()} == {True}
