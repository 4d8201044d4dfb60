"""A pass with goroutines is earned: by control runs, by scenes, and without a guess.

Each check here has only two random runs, so the scenes and the controls decide it.
"""

import json
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.building.target import CommandTarget
from model_check.cli.main import run
from model_check.cli.options.library import LibraryOptions
from model_check.world import search
from model_check.world.calm import calibrated
from model_check.world.judges.notes import RunSchedule
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import scene_of
from tests.support.edits import edits_in
from tests.support.go_world import WorldBuilder
from tests.support.untested import UNREPORTED

pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="needs go")

CONFORM = "conform --workers 1 --depth quick --stop-at-first --save-schedule ./"


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    edits = edits_in(Path(__file__).with_name("careless_edits.toml"))["all"]
    adapter = Path(__file__).with_name("careless_adapter.go")
    return WorldBuilder(tmp_path_factory.mktemp("world")).example("careless", edits, adapter)


@pytest.fixture
def check(harness, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(search.WORLD_RUNS, "quick", 2)
    monkeypatch.setattr("model_check.world.examples.keeping.SHORTENING_RUNS", (0,))
    Path("raft-ref.toml").write_text('[conform]\nadapter = "./adapter"\n')
    target = replace(CommandTarget.of(harness.command), arguments=())
    target = replace(target, has_threads=True, runs_in_world=True)
    monkeypatch.setattr(LibraryOptions, "target", target)

    def check(case, command=f"{CONFORM} {UNREPORTED}"):
        monkeypatch.setenv("CASE", case)
        run([*command.split(), "--json", "-"])
        printed = capsys.readouterr()
        assert printed.out, printed.err
        return json.loads(printed.out)

    return check


def unnoticed(report):
    return [it["control"] for it in report["controls"] if not it["noticed"]]


@pytest.mark.parametrize(
    "case",
    [
        "read",
        "no-messages read",
        "no-messages state recovers-control-flow",
        "no-messages roles propose apply",
        "no-messages roles propose apply owns-terms",
        "no-messages roles propose read",
        "no-messages roles propose apply in-memory declares-memory",
    ],
    ids=lambda case: case.replace(" ", "+"),  # long.txt names some, and allows no space
)
def test_a_correct_raft_passes_with_any_glue_that_can_show_the_damage(check, case):
    report = check(case)
    assert (report["verdict"], report["doubts"]) == ("conforms", [])
    assert len(report["controls"]) == 2 + ("read" in case)


def test_glue_that_shows_neither_answers_nor_applying_earns_no_pass(check):
    report = check("no-messages state propose", CONFORM)
    (reason,) = report["doubts"]
    assert report["verdict"] == "inconclusive"
    assert all(it in reason for it in ("give Write", "s.ApplyAt", "untested answers,applying"))


@pytest.mark.parametrize(
    ("case", "missing"),
    [
        ("no-messages roles", ["lost-entry"]),
        ("no-messages read copied-state", ["forgotten-vote"]),
        ("no-messages state propose empty-read", ["stale-read"]),
    ],
)
def test_glue_that_hides_the_damage_of_a_control_earns_no_pass(check, case, missing):
    report = check(case, "adapter test")
    assert report["verdict"] == "inconclusive"
    assert (
        "no check applies" in report["shortfalls"][0] or "nothing could" in report["shortfalls"][0]
    )
    assert unnoticed(check(case)) == missing


@pytest.mark.parametrize(
    ("case", "reason"),
    [
        ("commits-alone propose", "no run tests progress"),
        ("commits-alone propose", "even without faults they seem to break COMMIT-QUORUM"),
        ("in-memory state read", "add Restarts to Config.Without"),
        ("in-memory state read logs", "add Restarts to Config.Without"),
    ],
)
def test_a_guess_costs_the_pass(check, case, reason):
    report = check(case)
    assert report["verdict"] == "inconclusive"
    assert reason in " ".join(report["doubts"])


def test_a_logger_is_known_by_what_is_read_back(harness, tmp_path, monkeypatch):
    monkeypatch.setenv("CASE", "in-memory logs notes write-errors")
    logs = calibrated(harness, {}, lambda _: None).harness.log_files
    assert logs == ("state.bin",)

    def failed_files(**fields):
        """Return, for some seeds, the file that a single failing write hits."""
        item = {"at": 10**9, "kind": "write-error", "servers": [1], "lasts": 10**9}
        manner = RunManner(RunSchedule(2 * 10**9, (item,)), is_detailed=True)
        found = set()
        for seed in range(24):
            run = run_and_check(replace(harness, **fields), seed, tmp_path, frozenset(), {}, manner)
            found.update(re.findall(r"a write to ([\w.]+)", str(run.world.events)))
            if len(found) > 1 or "disk_model" in fields:
                break
        return found

    assert failed_files(log_files=logs) == {"notes.log", "state.bin"}  # the latter only rarely
    assert failed_files(disk_model=3) == set()


def test_a_pass_names_the_limits_that_were_varied(check, monkeypatch, capsys):
    monkeypatch.setenv("CASE", "read limit")
    assert run(["adapter", "test"]) == 0
    assert "varied page bytes from 64 to 16,384" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("answer", ["", "threshold", "declares-no-snapshots"])
def test_snapshots_that_no_run_can_reach_cost_the_pass(check, answer, monkeypatch):
    monkeypatch.setattr("model_check.conform.threads.has_snapshots", lambda _: True)
    report = check(f"read {answer}")
    assert report["verdict"] == ("conforms" if answer else "inconclusive")
    assert ("s.SnapshotThreshold()" in " ".join(report["doubts"])) == (not answer)


@pytest.mark.parametrize(
    ("case", "rule", "key"),
    [
        ("commits-alone no-messages copied-state", "COMMIT-QUORUM", "minority"),
        ("needs-all", "Progress", "majority-no-commit"),
        ("third-stores-nothing no-messages", "Progress", "majority-no-commit"),
        ("stamped no-messages read", "ClientAnswers", "lost-write"),
        ("reads-early read", "LinearizableReads", "wrong-value"),
        ("forgets-vote no-messages roles", "ElectionSafety", "two-leaders"),
        ("recovers-bad-index", "Totality", "recovered: runtime error: index out of range"),
        ("recovers-assertion", "Totality", "recovered: the commit index has fallen"),
        ("recovers-in-http", "Totality", "recovered: another leader"),
    ],
)
def test_a_gross_bug_shows_in_a_scene_and_again_in_its_replay(check, case, rule, key):
    report = check(case)
    cause = report["causes"][0]
    assert (cause["violates"], cause["key"][: len(key)]) == (rule, key)
    assert scene_of(cause["seed"])
    assert check(case, " ".join(cause["replay"][1:]))["causes"][0]["key"] == cause["key"]


@pytest.mark.parametrize("word", ["disconnected", "timed out", "EOF"])
def test_an_assertion_is_a_finding_whatever_its_words(check, word, monkeypatch):
    monkeypatch.setitem(search.WORLD_RUNS, "quick", 200)
    monkeypatch.setenv("WORD", word)
    assert check("asserts state")["causes"][0]["key"].startswith("exit: assertion failed")


def test_a_cluster_that_begins_with_one_voter_gets_time_to_form(check, monkeypatch):
    monkeypatch.setitem(search.WORLD_RUNS, "quick", 0)
    assert not check("joins-late no-messages in-memory declares-memory")["causes"]


def test_a_log_from_zero_with_a_count_of_commits_passes(check):
    assert not check("counts-commits no-messages")["causes"]


def test_a_pass_names_what_it_has_not_reached(check):
    left_out = {it["what"] for it in check("read")["scope"]["faults_left_out"]}
    assert {"removals of servers", "long logs"} & left_out == {"removals of servers"}
    assert not {"a blackout", "commits while a minority is down"} & left_out
