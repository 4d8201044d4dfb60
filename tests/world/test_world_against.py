"""``conform --against`` for a Raft with goroutines, on given runs: its budget, and its upgrades."""

import json
import shlex
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.building.base import BuiltBase
from model_check.building.errors import UnknownBase
from model_check.building.target import CommandTarget
from model_check.cli.main import run
from model_check.cli.options.library import LibraryOptions
from model_check.support.deadline import Deadline
from model_check.world import search
from model_check.world.against import FrequencyComparison
from model_check.world.harness import UPGRADE_SEED, Harness
from tests.support.answers import flat
from tests.support.deadlines import use_deadline
from tests.support.recorded_programs import recorded_program
from tests.support.world_runs import healthy
from tests.world import test_world_check
from tests.world.test_world_check import CONFORM, SEEDS, forgetting

pytestmark = pytest.mark.expensive
world, report = test_world_check.world, test_world_check.report
AGAINST = f"{CONFORM} --against main"
COMMIT = "c0ffee"


@pytest.fixture(autouse=True)
def base(world, tmp_path, monkeypatch):
    """Sets the runs of the base, by seed."""
    Path("adapter").touch()
    Path("old").touch()
    program = recorded_program(tmp_path / "base", {"other": healthy().given()})

    def built(_target, text, *_):
        if text not in ("main", COMMIT):
            raise UnknownBase(text)
        fields = {"known": (), "sources": lambda _: None, "is_unchanged": True}
        return BuiltBase(
            name="main", command=(str(program), "--", "old"), revision=COMMIT, **fields
        )

    monkeypatch.setattr(CommandTarget, "base", built)
    return lambda runs: recorded_program(program.parent, {"other": healthy().given(), **runs})


def prefix(program, line):
    """Let ``program`` run a line of the shell first."""
    first, second, rest = program.read_text().split("\n", 2)
    program.write_text("\n".join([first, second, line, rest]))


def hangs(program, condition, monkeypatch):
    """A run with this ``condition`` never ends, and takes the time of the whole budget."""
    prefix(program, f"if {condition}; then echo hangs >&2; exec sleep 600; fi")
    folder = program.parent.parent

    def clock():
        outputs = (*folder.glob("raft-ref-runs-*/**/*.txt"),)
        is_late.extend(it for it in outputs if it.exists() and b"hangs" in it.read_bytes())
        return 1000 if is_late else 0

    is_late = []
    deadlines = lambda *_, **__: Deadline(0.01, started=0, clock=clock)  # noqa: E731
    monkeypatch.setattr("model_check.cli.options.budget.Deadline", deadlines)


def test_a_finding_is_shown_and_saved_before_it_is_compared(world, capsys, monkeypatch):
    def killed(_):
        raise SystemExit

    world(healthy().given(), forgetting().given())
    monkeypatch.setattr(FrequencyComparison, "judge_all", killed)
    with pytest.raises(SystemExit):
        run(shlex.split(AGAINST))
    found, saved = capsys.readouterr().err.splitlines()[-2:]
    assert "LeaderCompleteness in run 2, not yet compared with main" in found
    assert run([*shlex.split(saved.partition("raft-ref ")[2]), "--json=-"]) == 1
    assert json.loads(capsys.readouterr().out)["causes"][0]["violates"] == "LeaderCompleteness"


def test_the_answer_replaces_the_first_runs(world, capsys):
    world(forgetting().given(), forgetting().given())
    assert run(shlex.split(CONFORM)) == 1
    assert capsys.readouterr().err.count("saved for now") == 1
    assert [it.name for it in Path("found").glob("**/*.json")] == ["01-LeaderCompleteness.json"]


def test_a_comparison_that_the_budget_ends_loses_no_finding(world, report, answer, monkeypatch):
    hangs(world(forgetting().given()), f"[ $RAFT_REF_LAB_SEED -gt {2**40} ]", monkeypatch)
    monkeypatch.setitem(search.WORLD_RUNS, "quick", 1)
    (cause,) = report(4, AGAINST)["causes"]
    assert cause["why_new"] == "not yet compared with main, so it may be old"
    assert "acts differently" not in flat(answer(1, "", *cause["replay"][1:]))


def test_a_new_finding_fails_the_check_before_one_that_may_be_old(world, base, report, monkeypatch):
    monkeypatch.setattr("model_check.world.against.MOST_PAIRS", 2)
    panic = healthy().note("condition", name="lost write")
    panic.note("failure", server=1, kind="panic", message="nil map")
    world(forgetting().note("condition", name="lost write").given(), panic.given())
    base({SEEDS[0]: healthy().note("failure", server=2, kind="unsure").given()})
    causes = report(1, AGAINST)["causes"]
    found = [(it["violates"], "not compared" in it["why_new"]) for it in causes]
    assert found == [("Totality", False), ("LeaderCompleteness", True)]


def test_a_finding_whose_run_of_the_base_cannot_be_judged_is_shown(
    world, base, report, monkeypatch
):
    monkeypatch.setattr("model_check.world.against.MOST_PAIRS", 2)
    world(forgetting().given())
    base({SEEDS[0]: healthy().note("failure", server=2, kind="unsure").given()})
    (cause,) = report(4, AGAINST)["causes"]
    assert cause["why_new"] == "not compared: its run with main cannot be judged"


@pytest.mark.parametrize(
    ("condition", "notes", "code", "words"),
    [
        ("[ $RAFT_REF_LAB_CALM = 1 ]", healthy, 4, "while making runs without faults"),
        ("[ x$RAFT_REF_LAB_CONTROL = xamnesia ]", healthy, 4, "while making control runs"),
        (f"[ $RAFT_REF_LAB_SEED = {SEEDS[1]} ]", forgetting, 1, "loses a committed entry"),
        ("[ $RAFT_REF_LAB_OUTPUT = 1 ]", forgetting, 1, "loses a committed entry"),
    ],
)
def test_the_budget_ends_a_long_run_in_any_phase(
    condition, notes, code, words, world, capsys, monkeypatch
):
    hangs(world(notes().given()), condition, monkeypatch)
    assert run(shlex.split(CONFORM)) == code
    assert words in flat("".join(capsys.readouterr()))
    assert len([*Path("found").glob("*.json")]) == (code == 1)


def test_a_finding_behind_a_long_run_is_not_lost(world, tmp_path):
    program = world(healthy().given(), forgetting().given())
    # Both workers hang, the second only once it has handed on the finding.
    prefix(program, f"[ $RAFT_REF_LAB_SEED = {SEEDS[1]} ] || {{ echo hangs; exec sleep 600; }}")

    def clock():
        last = tmp_path.glob(f"raft-ref-runs-*/seed-{SEEDS[2]}.txt")
        return 1000 * any(it.read_bytes() for it in last)

    harness = Harness((str(program), "--", "adapter"), is_world=True)
    wanted = search.ThreadedSearch(
        harness=harness, unusual=frozenset(), runs=3, seed=9, workers=2, keep=tmp_path
    )
    result = search.search_runs(wanted, Deadline(0.01, started=0, clock=clock))
    assert [cause.worst.run.seed for cause in result.causes] == [SEEDS[1]]


def test_a_run_that_is_killed_at_an_early_stop_is_no_longer_named(world, tmp_path):
    program = world(forgetting().given())
    # The second run hangs, and the first waits until it has begun.
    which, begun = "$RAFT_REF_LAB_CALM/$RAFT_REF_LAB_SEED", f"$TMPDIR/seed-{SEEDS[1]}.txt"
    prefix(program, f"[ {which} = 0/{SEEDS[1]} ] && echo hangs && exec sleep 600")
    waits = f"until [ -s {begun} ]; do sleep 0.1; done"
    prefix(program, f'[ {which} = 0/{SEEDS[0]} -a -z "$RAFT_REF_LAB_SCHEDULE" ] && {waits}')
    named = []
    wanted = search.ThreadedSearch(
        harness=Harness((str(program), "--", "adapter"), is_world=True),
        unusual=frozenset(),
        runs=2,
        seed=9,
        workers=2,
        keep=tmp_path,
        stop_at_first=True,
        before_shortening=lambda _: named.append([*tmp_path.rglob("*.activity")]),
    )
    search.search_runs(wanted, Deadline())
    assert named == [[]]


@pytest.mark.parametrize(("of_base", "code", "runs"), [(healthy, 1, 1), (forgetting, 0, 3)])
def test_a_finding_is_compared_while_there_is_time(
    of_base, code, runs, world, base, report, monkeypatch
):
    monkeypatch.setattr("model_check.world.against.MOST_PAIRS", 2)
    use_deadline(monkeypatch, Deadline(1000, started=0, clock=lambda: 600))
    world(forgetting().given())
    base({SEEDS[0]: of_base().given()})
    assert report(code, AGAINST)["runs"] == runs


def upgraded(notes, *, fails_before=False):
    """``notes`` with an upgrade before or after all else."""
    at = 10**12 if fails_before else 0
    notes.note("item", at=at, kind="upgrade", text="server 1 is upgraded")
    return notes.note("condition", name="upgrade")


@pytest.fixture
def upgrades(world, base, monkeypatch):
    """Sets the upgrades with both versions, and those with each version alone."""
    monkeypatch.setattr(
        LibraryOptions, "target", replace(LibraryOptions.target, has_rolling_upgrades=True)
    )
    is_upgrade = f"[ $((RAFT_REF_LAB_SEED & {UPGRADE_SEED})) = 0 ]"

    def set_runs(both, new=None, old=None):
        given = {"both": both, "new": new or upgraded(healthy()), "other": healthy()}
        given["amnesia"] = forgetting().state(2, term=2, role="leader")
        program = recorded_program(world().parent, {name: it.given() for name, it in given.items()})
        versions = """new; [ "$RAFT_REF_LAB_BASE" != '["old"]' ] || RAFT_REF_LAB_SEED=both"""
        prefix(program, f"{is_upgrade} || {{ RAFT_REF_LAB_SEED={versions}; }}")
        prefix(base({"old": (old or healthy()).given()}), f"{is_upgrade} || RAFT_REF_LAB_SEED=old")

    return set_runs


def test_a_finding_that_needs_both_versions_says_so_and_replays(upgrades, report, capsys):
    upgrades(upgraded(forgetting()))
    (cause,) = report(1, AGAINST)["causes"]
    assert cause["why_new"].startswith("it needs both versions")
    assert cause["needs_both_versions"]
    assert run(cause["replay"][1:]) == 1
    saved = Path(cause["saved_run"])
    assert json.loads(saved.read_text())["base"] == COMMIT
    saved.write_text(saved.read_text().replace(COMMIT, "gone"))
    assert run(cause["replay"][1:]) == 2
    assert "upgrade from gone, which is not here; fetch that" in flat(capsys.readouterr().err)


def test_a_finding_of_the_new_code_alone_needs_no_upgrade(upgrades, report):
    upgrades(upgraded(forgetting()), new=upgraded(forgetting()))
    assert report(1, AGAINST)["causes"][0]["why_new"].startswith("it needs no upgrade")


def test_one_upgrade_with_a_finding_may_be_chance(upgrades, world, report, monkeypatch):
    monkeypatch.setattr("model_check.world.against.MOST_PAIRS", 2)
    monkeypatch.setattr("model_check.world.upgrades.MOST_TIMINGS", 5)
    upgrades(upgraded(forgetting()))
    prefix(Path("world/program"), "[ $((RAFT_REF_LAB_SEED >> 40 & 15)) = 0 ] || RAFT_REF_LAB_BASE=")
    assert "may need both versions" in report(1, AGAINST)["causes"][0]["why_new"]


def test_a_bug_of_the_base_is_no_regression(upgrades, report):
    upgrades(upgraded(forgetting()), old=forgetting())
    assert report(0, AGAINST)["against"]["old"]
    upgrades(upgraded(forgetting(), fails_before=True))
    assert not report(0, AGAINST)["causes"]


def test_a_pass_says_if_it_has_left_out_upgrades(upgrades, report, monkeypatch):
    def remedies(words):
        left_out = report(0, words)["scope"]["faults_left_out"]
        return "".join(it["how"] or it["why"] for it in left_out if it["what"] == "upgrades")

    upgrades(upgraded(healthy()))
    assert (remedies(AGAINST), remedies(CONFORM)) == ("", "add --against REVISION")
    upgrades(healthy())
    assert "has ended before" in remedies(AGAINST)
    upgrades(upgraded(forgetting()))
    monkeypatch.setattr(
        LibraryOptions, "target", replace(LibraryOptions.target, has_rolling_upgrades=False)
    )
    assert "set rolling_upgrades = true" in remedies(AGAINST)
    assert not remedies(CONFORM)
