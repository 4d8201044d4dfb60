"""The adapter's step that sets up a cluster, in each kind of run."""

from dataclasses import replace

import pytest

from model_check.building.errors import AdapterError
from model_check.cli.main import run
from model_check.world.harness import UPGRADE_SEED
from model_check.world.judges.effects import LOST_WRITE
from model_check.world.judges.notes import CHOICES, RunSchedule
from model_check.world.judges.run import judge_run
from model_check.world.runner.process import RunSpec
from model_check.world.runs import RunManner, run_and_check, start_run
from model_check.world.scenes import scene_seed
from tests.support.answers import flat
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = needs_supervisor

BLACKOUT = scene_seed("blackout")
SET_UP = "the adapter has set up the cluster"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("set-up")


@pytest.fixture(scope="module")
def harness(folder):
    return example_harness(folder, "needs-set-up")


@pytest.fixture
def play(harness, tmp_path):
    def play(seed, schedule=None, before="", harness=harness):
        manner = RunManner(schedule, is_detailed=True)
        return run_and_check(harness, seed, tmp_path, frozenset(), {"before": before}, manner)

    return play


def times_of(made, text):
    return [it.time for it in made.world.events if text in it.text]


def passes(made):
    return (made.findings, made.inconclusive_reason, made.reached["recoveries"]) == ([], "", 1)


def test_the_step_comes_once_before_all_faults_and_a_replay_repeats_it(play):
    made = play(BLACKOUT)
    (set_up,) = times_of(made, SET_UP)
    assert passes(made)
    items = (it for it in made.world.schedule.items if it["kind"] not in CHOICES)
    assert set_up < min(it["at"] for it in items) / 1e6
    assert len(times_of(made, "restarts")) == 3
    assert play(BLACKOUT, made.world.schedule).world.records == made.world.records


def test_the_step_is_repeated_after_an_error_and_the_items_of_a_replay_wait_for_it(play):
    fails_thrice = "self.tries = getattr(self, 'tries', 0) + 1; assert self.tries > 3"
    kills = tuple({"at": at * 10**8, "kind": "kill", "servers": [at]} for at in (1, 2))
    made = play(0, RunSchedule(10**9, kills), fails_thrice)
    (set_up,), (first, second) = times_of(made, SET_UP), times_of(made, "is killed")
    assert passes(made)
    assert 1500 < set_up <= first
    assert second - first == pytest.approx(100)


def test_a_server_that_exits_until_it_is_joined_is_started_again(play, tmp_path):
    # Server 2 ends in its first lives, as one that no peer knows yet.
    exits = (
        'if ID == 2 and len(os.listdir(DIR)) < 3: os.mkdir(f"{DIR}/{random.random()}"); sys.exit(1)'
    )
    edit = "example.py", "journal.seek(0)", f"{exits}\njournal.seek(0)"
    made = play(
        0, RunSchedule(0, ()), harness=example_harness(tmp_path / "exits", "needs-set-up", edit)
    )
    assert passes(made)
    assert made.reached["restarts"] == 2


def test_a_cluster_on_erased_disks_is_set_up_again(harness, tmp_path):
    ended = start_run(
        harness, RunSpec(seed=0, is_calm=True), tmp_path, settings={"CONTROL": "amnesia"}
    )
    judged = judge_run(ended, harness, tmp_path / "history")
    assert len(ended.notes["set_up"]) == 2
    assert LOST_WRITE in {it.signature.key for it in judged.found}


def test_an_upgrade_has_the_step_of_the_base_although_the_new_adapter_lacks_it(
    play, harness, tmp_path
):
    new = example_harness(tmp_path / "new")
    base = harness.command[harness.command.index("--") + 1 :]
    upgrade = {"at": 3 * 10**9, "kind": "upgrade", "servers": [1]}
    made = play(
        UPGRADE_SEED, RunSchedule(4 * 10**9, (upgrade,)), harness=replace(new, base_adapter=base)
    )
    assert passes(made)
    assert times_of(made, SET_UP) < times_of(made, "upgraded")
    assert times_of(made, SET_UP)


def test_a_failure_is_the_adapter_s_with_its_line_and_the_output(
    folder, harness, monkeypatch, capsys
):
    monkeypatch.chdir(folder)
    mistake = "__import__('time').sleep(2); self.no_such_thing"
    assert run(["conform", "--workers=1", f"--option=before={mistake}"]) == 3
    error = flat(capsys.readouterr().err)
    assert "set_up_cluster fails with AttributeError" in error
    assert "of adapter.py)" in error
    assert "] not initialised" in error


@pytest.mark.parametrize(
    ("before", "words"),
    [
        ("self.write('a', 'b')", "fails with OSError: error: not initialised"),
        ("__import__('time').sleep(9999)", "has not returned after 2m30s"),
    ],
    ids=["raises", "hangs"],
)
def test_a_step_that_never_succeeds_shows_the_output_of_a_run_that_kept_none(
    harness, tmp_path, before, words
):
    with pytest.raises(AdapterError, match=words) as raised:
        run_and_check(replace(harness, servers=2), 0, tmp_path, frozenset(), {"before": before})
    assert "not initialised" in raised.value.__notes__[-1]
