"""A gross bug never passes, whatever its glue hides. A correct Raft with odd habits does."""

import json
import sys

import pytest

from model_check.cli.main import run
from model_check.plan.adapter.declared import DeclaredSubject
from model_check.plan.search import is_thorough
from model_check.plan.subject import Subject
from model_check.plan.verdict import PlanResult
from tests.aio.driver import ROOT
from tests.support.untested import UNREPORTED

pytestmark = pytest.mark.slow("aio")


PAIRS = ROOT / "tests/peers/pairs/pairs.py"
FOUND_BY_SCENES = {
    "CommitsAlone Tiny": "COMMIT-QUORUM",
    "CountsFailedCalls Swallows": "COMMIT-QUORUM",
    "NeedsAll Tiny": "Progress",
    "NeverJoins Tiny": "Progress",
    "ForgetsLog Swallows": "loses a committed entry",
    "ReadsLocally Clients": "LinearizableReads",
    "ReadsEarly Clients": "LinearizableReads",
    "InstallsLateSnapshot Drawn": "StateMachineOrder",
    "InstallsLateSnapshot OnRequest": "StateMachineOrder",
    "IgnoresSnapshotData OnlyReads": "LinearizableReads",
    "RestartsWithoutData OnlyReads": "LinearizableReads",
    "RefusesOldSnapshot Drawn": "does not catch up",
    "NeverVotes Tiny": "refuses its vote to",
    "NeverCountsVotes Tiny": "has a quorum of votes, and does not become leader",
    "NeverReplicates Tiny": "the leader sends no periodic heartbeats",
    "NeverCommits Tiny": "and S1 does not commit it",
    "NeverReads Clients": "'confirm_leadership'",
}
INCONCLUSIVE = {
    "SwapsCommands HidesCommands": "nothing could have shown a lost entry",
    "ReadsLocally NeverAcknowledges": "client_write() never returned True",
    "Store NeverAcknowledges": "client_write() never returned True",
    "ForgetsVote NeverRestarts": "restarts = False hides",
    "InMemory Tiny": "set restarts = True",
    "InstallsLateSnapshot EveryTwo": "self.snapshot_threshold",
    "IgnoresSnapshotData OnlyWrites": "a snapshot's contents: report the state machine",
    "IgnoresSnapshotData OnlyProposes": "a snapshot's contents: add applied_state",
    "IgnoresSnapshotData CompactsRarely": "no run installed a snapshot",
    "Node NoCommit": "no commit can be observed",
    "LeasesAlone Clients": "reads as by a lease",
    "OnlyLeaderApplies Clients": "did not apply",
    "NeverCampaigns Tiny": "s of virtual time; its tasks wait at",
    "NeverAsks Tiny": "none sends a vote request; its tasks wait at",
}
REFUSED = {
    "WithNoOp NoLog": "gives None for the log",
    "KeepsLastEntry ShowsKeptEntry": "the entry just before the log",
    "Store ClientsWithoutLog": "gives None for the log",
    "Store ClientsWithoutCommit": "gives None for the commit index",
}
FOUND_BY_THE_PLAN = {
    "FailsAtGaps Swallows": "in handle swallows",
    "LogsFailures Tiny": "in append_entries swallows",
    "ForgetsVote HidesVote": "violated",
    "VotesTwice HidesVote": "violated",
    "VotesTwice HidesTerm": "violated",
    "CommitsAlone HidesCommit": "violated",
}
CORRECT = [
    "Node Coded",
    "LateRole Tiny",
    "CatchesLookups Tiny",
    "InMemory NeverRestarts",
    "Compacting Drawn",
]


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def check(pair, *flags):
        flags = "--depth=quick", "--workers=1", "--stop-at-first", "--verbose", UNREPORTED, *flags
        code = run(["conform", *flags, "--", sys.executable, str(PAIRS), *pair.split()])
        return code, " ".join(capsys.readouterr().out.split())

    return check


@pytest.fixture
def only_scenes(monkeypatch):
    """Leave of the plan only the scenes."""
    plan = Subject.plan

    def scenes(subject, depth):
        return tuple(each for each in plan(subject, depth) if is_thorough(each))

    monkeypatch.setattr(Subject, "plan", scenes)
    monkeypatch.setattr("model_check.plan.adapter.declared.with_scenes", lambda found, *_: found)


@pytest.mark.parametrize("pair", FOUND_BY_SCENES)
def test_a_scene_shows_a_gross_bug(check, only_scenes, pair):
    code, text = check(pair)
    assert (code, FOUND_BY_SCENES[pair] in text) == (1, True), text


def test_refused_reads_say_how_to_check_the_rest(answer, only_scenes):
    words = "conform --depth=quick --workers=1 --stop-at-first --"
    text = answer(1, words, sys.executable, PAIRS, "NeverReads", "Clients")
    assert "worse bugs may remain; to search on, leave out --stop-at-first" in text
    assert "skipped" not in text


def test_refused_reads_do_not_end_a_unit_test(check, monkeypatch):
    always = property(lambda _: True, lambda *_: None)
    monkeypatch.setattr(DeclaredSubject, "is_unit_test", always)
    plan = DeclaredSubject.plan
    monkeypatch.setattr(DeclaredSubject, "plan", lambda *given: plan(*given)[:2])
    code, text = check("NeverReads Clients")
    assert (code, "'confirm_leadership'" in text, "stopped by a finding" in text) == (
        1,
        True,
        False,
    )


def test_a_refusal_by_silence_contests_an_election(check):
    code, text = check("RefusesBySilence Tiny")
    assert code == 0, text


def test_a_check_without_a_contested_election_is_inconclusive(check, monkeypatch):
    reached = PlanResult.reached.func

    def uncontested(result):
        return {name: at for name, at in reached(result).items() if name != "contested_election"}

    monkeypatch.setattr(PlanResult, "reached", property(uncontested))
    code, text = check("Node Tiny")
    reason = "no election was contested, so ElectionSafety was not tested: check that"
    assert (code, reason in text) == (4, True), text


@pytest.mark.parametrize("pair", INCONCLUSIVE)
def test_a_check_that_could_not_fail_says_what_to_add(check, only_scenes, pair):
    code, text = check(pair)
    assert (code, INCONCLUSIVE[pair] in text) == (4, True), text


@pytest.mark.parametrize("pair", REFUSED)
def test_a_correct_raft_is_not_reported_for_what_its_glue_hides(check, only_scenes, pair):
    code, text = check(pair)
    assert (code, REFUSED[pair] in text) == (3, True), text


def test_reads_suffice_to_show_the_contents_of_a_snapshot(check, only_scenes):
    code, text = check("WithNoOp OnlyReads")
    assert code == 0, text


@pytest.mark.parametrize("pair", FOUND_BY_THE_PLAN)
def test_glue_hides_no_bug(check, pair):
    code, text = check(pair)
    assert (code, FOUND_BY_THE_PLAN[pair] in text) == (1, True), text


@pytest.mark.parametrize("pair", CORRECT)
def test_a_correct_raft_passes_and_reaches_each_situation(check, tmp_path, pair):
    code, text = check(pair, "--json=report.json")
    assert code == 0, text
    assert "COMMIT-CURRENT-TERM" not in text
    report = json.loads((tmp_path / "report.json").read_text())
    assert "not reached" not in {caveat["label"] for caveat in report["answer"]["caveats"]}
    controls = report["controls"]
    assert [each["noticed"] for each in controls] == [True] * (2 + ("Drawn" in pair))


def test_a_pass_names_the_situations_that_it_did_not_reach(check, only_scenes):
    code, text = check("Compacting Drawn", "--network=fifo")
    assert (code, "late-snapshot (a snapshot that arrives after newer" in text) == (0, True), text
