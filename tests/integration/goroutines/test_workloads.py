"""The commands and faults of production expose their bugs, and pass the correct twins.

No check here has a random run, unless its bug has no scene.
"""

import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.support.deadline import Deadline
from model_check.world.calm import calibrated
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import round_length, scene_seed
from model_check.world.search import ThreadedSearch, search_runs
from tests.support.go_world import WorldBuilder

pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="needs go")
SEEDS = {"restore-merges delete": 1, "compares-first cas": 1}
"""With seed 0, the scene for the first bug misses it, and the second bug shows in a read."""
STORE = Path(__file__).with_name("store")


@pytest.fixture(scope="module")
def harness(tmp_path_factory):
    builder = WorldBuilder(tmp_path_factory.mktemp("world"))
    return builder.example("store", added=STORE.glob("*.go"))


@pytest.fixture
def check(harness, tmp_path, monkeypatch):
    def check(case, random_runs=0):
        monkeypatch.setenv("CASE", case)
        tested, doubt, scenes = calibrated(harness, {}, lambda _: None)
        assert not doubt
        runs = round_length(scenes) + random_runs
        search = ThreadedSearch(harness=tested, unusual=frozenset(), runs=runs)
        search = replace(search, scenes=scenes, stop_at_first=True, shortens=False, keep=tmp_path)
        return search_runs(replace(search, seed=SEEDS.get(case, search.seed)), Deadline(None))

    return check


@pytest.mark.parametrize(
    ("case", "words"),
    [
        ("retries no-apply", "a write takes effect twice: a read"),
        ("retries unindexed no-read", "a write takes effect twice: server"),
        ("retries read-all no-apply no-read", "a write takes effect twice: in the end"),
        ("restore-drops-first read-all", "lost: in the end"),
        ("restore-merges delete", "although a delete was confirmed before"),
        ("compares-first cas", "succeeds, which fits no order"),
        ("large-entry", "the largest command"),
        ("panics-at-300", "panics: the length does not fit"),
        ("stalls-at-300", "the largest command"),
        ("forgets-at-300", "lost|is newer and was confirmed before"),
        ("lease wall-clock", "is newer and was confirmed before"),
        ("lease tight drift no-jumps", "is newer and was confirmed before"),
        ("undoes-at-deadline no-messages", "leader of term .* had|both have an entry"),
        ("keeps-connection", "keeps a dead connection"),
        ("greets-without-deadline", "but with a healthy majority"),
        ("inflight-leak", "has not caught up"),
        ("reads-need-an-entry", "read.*the last committed entry is compacted"),
        ("leaks", "has ever more open connections"),
        ("swallows-read-error read-errors local", "replicas differ|write.* lost"),
        ("stands-in-memory no-messages", "before its restart, and now is in term"),
    ],
)
def test_a_bug_is_found(check, case, words):
    assert re.search(words, check(case, 100).causes[0].worst.finding.summary)


@pytest.mark.parametrize(
    ("scene", "glue", "bug", "words"),
    [
        (("deposed-leader", 3), "lease no-jumps", "ticks", "is newer and was confirmed before"),
        (("even-split", 0), "no-messages", "half-suffices", "both lead|committed"),
        (("overwrite", 5), "members", "keeps-configuration", "server 5 has not caught up"),
        (("changed-members", 5), "members", "overlaps-changes", "committed|applie"),
        (("changed-members", 7), "members", "changes-before-commit", "committed|applie"),
        (("changed-members", 8), "members", "snapshot-without-members", "commit|caught up"),
        (("overwrite", 3), "", "stale-cache", "where server . has applied"),
        (("overwrite", 4), "", "revives-entries", "although its snapshot covers an entry of term"),
        (("catch-up", 3), "", "message-limit", "has not caught up; the largest command"),
    ],
)
def test_a_scene_tells_a_bug_from_its_correction(
    harness, tmp_path, monkeypatch, scene, glue, bug, words
):
    def summaries(case, draw):
        monkeypatch.setenv("CASE", case)
        run = run_and_check(harness, scene_seed(*scene, draw), tmp_path, frozenset())
        assert not run.inconclusive_reason
        return [finding.summary for finding in run.findings]

    shows = (it for it in range(3) if re.search(words, " ".join(summaries(f"{glue} {bug}", it))))
    assert not summaries(glue, next(shows))


@pytest.mark.parametrize(
    "case",
    [
        "members local",
        "delete cas local read-all lease drift wall-timer echoes-reads refuses-large",
        "retries sessions reports-repetitions",
        "retries at-least-once no-apply read-errors leaves-to-finalizer",
    ],
)
def test_an_odd_but_correct_store_passes(check, case):
    result = check(case, 5)
    assert (result.causes, result.inconclusive_reasons) == ((), [])


def test_a_raft_may_refuse_an_even_size(harness, tmp_path, monkeypatch):
    monkeypatch.setenv("CASE", "odd-size")
    run = run_and_check(harness, scene_seed("even-split"), tmp_path, frozenset())
    assert (run.findings, run.inconclusive_reason) == ([], "")
    assert "must be odd" in run.world.warnings["size"]


def test_a_pass_names_the_faults_that_are_off(check):
    result = check("five-bytes lease wall-clock no-jumps keeps-connection no-dead")
    assert not result.causes
    assert {it.what: it.why for it in result.scope.unreached if it.why} == {
        "clock jumps": "the adapter switches them off",
        "dead connections": "the adapter switches them off",
        "large commands": "the adapter fails on a value of 300 bytes",
    }


@pytest.mark.parametrize("case", ["five-bytes", "cuts-values", "drops-long-values no-large"])
def test_glue_for_short_values_keeps_its_pass(check, case):
    result = check(case)
    assert (result.causes, result.inconclusive_reasons) == ((), [])
    assert "large commands" in {it.what for it in result.scope.unreached}


@pytest.mark.parametrize("case", ["drops-long-values", "garbles-long-values"])
def test_a_long_value_that_the_glue_or_the_raft_may_have_lost_costs_the_pass(check, case):
    result = check(case)
    assert not result.causes
    (reason,) = result.inconclusive_reasons
    assert "add LargeCommands to Config.Without" in reason


@pytest.mark.parametrize("glue", ["", "reports-repetitions"])
def test_a_pass_says_if_repeated_applications_were_not_judged(check, glue):
    left_out = {it.what for it in check(f"retries sessions {glue}").scope.checks_left_out}
    assert ("commands applied twice" in left_out) == bool(glue)


@pytest.mark.parametrize("case", ["", "needs-all"])
def test_the_scene_of_a_slow_disk_fails_a_leader_that_waits_for_all(
    harness, tmp_path, monkeypatch, case
):
    monkeypatch.setenv("CASE", case)
    seed = scene_seed("minority", 7)
    run = run_and_check(harness, seed, tmp_path, frozenset(), manner=RunManner(is_detailed=True))
    assert [it["kind"] for it in run.world.schedule.faults if it.get("lasting")] == ["slow-disk"]
    assert [it.signature.key for it in run.findings] == ["majority-no-commit"] * bool(case)
    assert not run.inconclusive_reason


def test_large_commands_that_are_all_refused_count_as_left_out(check):
    result = check("refuses-padding")
    assert not result.causes
    assert "large commands" in {it.what for it in result.scope.unreached}
