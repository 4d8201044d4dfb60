"""Experiments decide what a story keeps, which lost file it names, and which bugs are one cause."""

import json
import re
from dataclasses import replace
from itertools import islice
from pathlib import Path

import pytest

from model_check.building.target import CommandTarget
from model_check.cli.main import run
from model_check.cli.options.library import LibraryOptions
from model_check.support.deadline import Deadline
from model_check.world import search
from model_check.world.judges.notes import RunSchedule
from model_check.world.runs import RunManner, run_and_check
from tests.support.answers import flat
from tests.support.edits import TextEdit
from tests.support.go_world import WorldBuilder

pytestmark = pytest.mark.slow("goroutines")


SECOND = 10**9
SERVERS = 1, 2, 3
WRITES = tuple(
    {"at": 2 * SECOND, "kind": "write", "servers": [it], "key": "a", "value": f"v000{it}"}
    for it in SERVERS
)
BLACKOUT = tuple({"at": 3 * SECOND, "kind": "power", "servers": [it]} for it in SERVERS)


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    sync = TextEdit("example.go", "n.file.Sync(); err", 'syncUnless(is("no-sync"), n.file); err')
    helper = (
        "func syncUnless(skips bool, f *os.File) error { if skips { return nil }; return f.Sync() }"
    )
    added = TextEdit("example.go", "\n// Transport.\n", f"\n{helper}\n// Transport.\n")
    adapter = Path(__file__).with_name("stories_adapter.go")
    built = WorldBuilder(tmp_path_factory.mktemp("world")).example(
        "stories", [sync, added], adapter
    )
    return replace(built, servers=3)


@pytest.fixture
def play(harness, tmp_path, monkeypatch):
    def play(case, items, seed=0, end=4 * SECOND):
        monkeypatch.setenv("CASE", case)
        manner = RunManner(RunSchedule(end, items), is_detailed=True)
        return run_and_check(harness, seed, tmp_path, frozenset(), manner=manner)

    return play


@pytest.fixture
def check(harness, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(search.WORLD_RUNS, "quick", 30)
    Path("raft-ref.toml").write_text('[conform]\nadapter = "./adapter"\n')
    target = replace(CommandTarget.of(harness.command), arguments=())
    target = replace(target, has_threads=True, runs_in_world=True)
    monkeypatch.setattr(LibraryOptions, "target", target)

    def check(case, words=""):
        monkeypatch.setenv("CASE", case)
        command = f"conform --workers 1 --depth quick --save-schedule ./ --json out.json {words}"
        assert run(command.split()) == 1
        return flat(capsys.readouterr().out), json.loads(Path("out.json").read_text())["causes"]

    return check


def emptied(made):
    return {loss.server for loss in made.world.losses if loss.form == "settings.#.tmp"}


def blackouts(play, case):
    """Yield the runs of a blackout, each with the number of servers that lose their settings."""
    for seed in range(40):
        made = play(case, WRITES + BLACKOUT, seed)
        yield made, len(emptied(made))


def test_data_that_all_servers_have_deleted_is_lost_and_no_stall(play):
    made = next(made for made, servers in blackouts(play, "deletes") if servers == 3)
    (finding,) = made.findings
    assert (finding.rule, finding.signature.key) == ("ClientAnswers", "lost-write")
    assert finding.summary.startswith("the acknowledged writes are lost: no file")


def test_data_that_a_majority_has_deleted_is_named_with_its_servers(play):
    made = next(made for made, servers in blackouts(play, "deletes") if servers == 2)
    (finding,) = made.findings
    assert finding.summary.startswith("a majority has deleted acknowledged writes: no file and no")


@pytest.mark.parametrize("writes", ["", "writes"])
def test_a_file_that_is_only_allocated_has_no_unsynced_write(play, writes):
    kill = {"at": 3 * SECOND, "kind": "kill", "servers": [1]}
    events = play(f"allocates needs-no-settings {writes}", (kill,)).world.events
    assert any("had not synced its last write to spare" in it.text for it in events) == bool(writes)


def test_a_minority_that_has_erased_its_store_only_stalls(play):
    made = next(made for made, servers in blackouts(play, "deletes") if servers == 1)
    (finding,) = made.findings
    assert finding.rule == "Progress"
    assert f"no file and no answer of server {emptied(made).pop()} has" in finding.summary


@pytest.mark.parametrize("case", ["keeps", "moves", "compresses", "encodes", "remembers"])
def test_data_that_a_server_may_still_have_is_not_lost(play, case):
    made = next(made for made, servers in blackouts(play, case) if servers == 3)
    assert [finding.rule for finding in made.findings] == ["Progress"]


def test_a_power_loss_lists_each_lost_file_in_full(play):
    made = next(made for made, servers in blackouts(play, "needs-name") if servers == 3)
    told = " ".join(it.text for it in made.world.events if " loses " in it.text)
    assert len({loss.file for loss in made.world.losses}) == 3
    assert all(loss.file in told for loss in made.world.losses)
    assert "..." not in told


def test_a_spared_file_leaves_the_other_losses_as_they_are(play):
    spared = tuple(item | {"spares": ["lock"]} for item in BLACKOUT)
    for seed in range(4):
        whole = play("needs-no-settings", BLACKOUT, seed).world.losses
        assert "lock" in {loss.file for loss in whole}
        rest = play("needs-no-settings", spared, seed).world.losses
        assert rest == [loss for loss in whole if loss.file != "lock"]


def test_a_loose_crash_follows_the_leader_and_its_write_and_is_noted_as_a_plain_item(play):
    def leader_of(made):
        return next(it.leader for it in made.world.events if it.leader)

    aim = {"leader": [1]}
    reset = {"at": SECOND, "kind": "reset", "servers": [2, 3], "aim": aim}
    aim = aim | {"step": "written to store/raft.log"}
    crash = {"at": 2 * SECOND + 10**8, "kind": "kill", "servers": [1], "aim": aim}
    runs = (play("", (reset, *WRITES, crash), seed) for seed in range(40))
    for made in islice((it for it in runs if leader_of(it) != 1), 3):
        *_, noted = made.world.schedule.items
        assert noted["servers"] == [leader_of(made)]
        assert made.world.aims[-1].text == "had just written to store/raft.log"
        assert "aim" not in noted
        again = play("", made.world.schedule.items, made.seed, made.world.schedule.end)
        assert again.world.records == made.world.records


def test_a_story_names_the_lost_file_that_it_needs_and_no_other(check):
    text, (cause,) = check("panics")
    assert "the loss of unsynced changes of settings.1.tmp," in text
    assert "3 servers, 1 fault and 0 commands" in text
    assert "the settings are corrupt" in text
    assert "of lock" not in text
    assert run(cause["replay"][1:]) == 1


def test_one_missing_sync_is_one_cause(check):
    text, (cause,) = check("no-sync needs-no-settings")
    assert cause["also"]
    assert {*re.findall("needs the loss of unsynced changes of (.*?),", text)} == {"store/raft.log"}
    first_story, _ = text.split("[1.2]")
    assert "settings.1.tmp" not in first_story


def test_two_missing_syncs_are_two_causes(check):
    _, causes = check("no-sync panics")
    assert sorted(it["violates"] == "Totality" for it in causes) == [False, True]


@pytest.mark.parametrize(
    ("case", "files"),
    [("needs-name", {"settings.1.tmp", "name"}), ("starts-thrice", {"settings.1.tmp", ""})],
)
def test_two_bugs_with_one_violation_are_two_causes(harness, tmp_path, monkeypatch, case, files):
    monkeypatch.setenv("CASE", f"panics {case}")
    wanted = search.ThreadedSearch(
        harness=harness, unusual=frozenset({"lost write"}), runs=60, keep=tmp_path
    )
    groups = [it.worst for it in search.search_runs(wanted, Deadline()).causes]
    assert [it.finding.signature.key for it in groups] == ["panic: no settings in giveUp"] * 2
    assert {" ".join(loss.file for loss in it.lost_files) for it in groups} == files
    assert not groups[0].run_bits & groups[1].run_bits
