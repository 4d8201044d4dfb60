"""The world of the kit for goroutines, with the example and with odd or mistaken adapters."""

import json
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.world.judges.notes import CHOICES, RunSchedule
from model_check.world.runner.process import RunSpec
from model_check.world.runs import RefusedSettings, RunManner, run_and_check, start_run, varied
from tests.support.edits import TextEdit
from tests.support.go_world import WorldBuilder

pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="needs go")

FORGETFUL = [
    TextEdit("example.go", head, f'{head}\nif chosen == "forgetful" {{ return }}')
    for head in ("store(from int) {", "load(dir string) (err error) {")
]
LOADED_SEED = 97
CRASHES = {"kill", "power"}


@pytest.fixture(scope="module")
def builder(tmp_path_factory):
    return WorldBuilder(tmp_path_factory.mktemp("world"))


@pytest.fixture(scope="module")
def odd(builder):
    harness = builder.example("odd", FORGETFUL, Path(__file__).with_name("odd_adapter.go"))
    return replace(harness, servers=3)


@pytest.fixture
def run(odd, tmp_path, monkeypatch):
    def run(case, seed=0, **manner):
        monkeypatch.setenv("CASE", case)
        how = RunManner(is_detailed=True, **manner)
        return run_and_check(odd, seed, tmp_path, frozenset(), {"color": "teal"}, how)

    return run


@pytest.fixture(scope="module")
def crashing_seed(odd, tmp_path_factory):
    """A seed whose run has crashes and resets."""
    runs = (start_run(odd, RunSpec(seed=it), tmp_path_factory.mktemp("run")) for it in range(50))
    kinds = ((it.spec.seed, {json.loads(text)["kind"] for text in it.notes["item"]}) for it in runs)
    return next(seed for seed, found in kinds if found & CRASHES and "reset" in found)


def kinds_of(run):
    return {item["kind"] for item in run.world.schedule.items}


def is_clean(run):
    return not run.findings and not run.inconclusive_reason and run.reached["recoveries"] == 1


@pytest.mark.parametrize("seed", range(3))
def test_its_schedule_repeats_a_run_and_any_part_is_legal(run, seed):
    first = run("", seed)
    schedule = first.world.schedule
    assert is_clean(first)
    assert run("", seed, schedule=schedule).world.records == first.world.records
    part = run("", seed, schedule=schedule._replace(items=schedule.items[::2]))
    assert is_clean(part)
    assert len(part.world.schedule.items) == len(schedule.items[::2])


@pytest.mark.parametrize("case", ["", "propose-applied"])
def test_a_load_makes_a_long_log_and_repeats(run, case):
    first = run(case, LOADED_SEED)
    assert is_clean(first)
    assert "load" in kinds_of(first)
    assert first.reached["committed entries"] > 130
    assert (
        run(case, LOADED_SEED, schedule=first.world.schedule).world.records == first.world.records
    )


def test_a_load_never_overwrites_its_first_values(run):
    """Later writes would hide a state machine that has missed a snapshot."""
    # A crash of the leader ends a load early.
    runs = (run("restores", varied(LOADED_SEED, it)) for it in range(10))
    texts = (
        it.text for it in next(it for it in runs if it.world.schedule.commands > 130).world.events
    )
    keys = [found[1] for text in texts if (found := re.search(r"writes (\w+)=v[1-8]", text))]
    assert keys.count(keys[0]) == 1
    assert keys.count(keys[-1]) > 1


@pytest.mark.parametrize("seed", range(2))
def test_a_calm_run_has_only_clients(run, seed):
    assert kinds_of(run("restores", seed, is_calm=True)) - CHOICES == {"write"}


def killing(server):
    return RunSchedule(3 * 10**9, ({"at": 10**9, "kind": "kill", "servers": [server]},))


def test_an_exit_is_a_finding_unless_the_network_explains_it(run):
    (finding,) = run("asserts", schedule=killing(2)).findings
    assert finding.summary == "server 2 exits: commit index 7 is beyond the log"
    assert finding.stack == ("start",)
    assert run("claims-lost-peer", schedule=killing(2)).findings
    end, (kill,), *_ = killing(2)
    both = RunSchedule(end, (kill, {**kill, "servers": [1], "lasts": 10**9}))
    made = run("misses-peer", schedule=both)
    assert is_clean(made)
    assert [*made.world.warnings] == ["exit"]


@pytest.mark.parametrize(("holds", "is_stored"), [((), True), (("slow-disk",), False)])
def test_a_term_counts_as_stored_once_nothing_has_held_its_server(run, holds, is_stored):
    end, items, *_ = killing(2)
    slow = ({"at": 1, "kind": it, "servers": [], "lasts": end, "latency": 10**6} for it in holds)
    wire = run("", schedule=RunSchedule(end, (*slow, *items))).files["wire"]
    records = [*map(json.loads, wire.read_text().splitlines())]
    (line,) = (it["stored_until"] for it in records if it["e"] == "up" and it["life"] == 4)
    assert bool(line) == is_stored
    assert not line or 600 < records[line - 1]["t"] <= 750


def test_a_schedule_has_the_real_length_of_a_fault_that_was_ended_early(odd, tmp_path):
    def run(seed, schedule=None):
        manner = RunManner(schedule, is_detailed=True)
        return run_and_check(replace(odd, servers=5), seed, tmp_path, frozenset(), {}, manner).world

    def is_comeback(world):
        return [item["kind"] for item in world.schedule.faults[:3]] == ["partition", "cut", "cut"]

    seed, first = next((seed, it) for seed in range(30) if is_comeback(it := run(seed)))
    assert first.schedule.faults[0]["lasts"] < 2 * 10**9
    assert run(seed, first.schedule).records == first.records


def test_a_candidate_that_follows_gets_only_a_warning(run):
    made = run("stays-candidate", is_calm=True)
    assert is_clean(made)
    assert [*made.world.warnings] == ["candidate"]


@pytest.mark.parametrize("case", ["torn-by-lock", "torn-by-field"])
def test_no_state_is_read_inside_a_critical_section(run, case):
    torn = run(case)
    assert is_clean(torn)
    assert {"ElectionSafety", "LogMatching"} <= torn.world.checks


def test_reading_states_does_not_change_a_run(run, crashing_seed):
    read = run("torn-by-lock", crashing_seed)
    wire = read.files["wire"].read_text()
    unread = run("torn-unread", crashing_seed, schedule=read.world.schedule)
    end = read.world.schedule.end / 1e6  # afterwards, clients turn to the leader that states show
    faulty = [line for line in wire.splitlines() if json.loads(line)["t"] < end]
    assert len(faulty) > 100
    assert unread.files["wire"].read_text().splitlines()[: len(faulty)] == faulty


@pytest.mark.parametrize(
    "case",
    [
        "propose-applied",
        "propose-state",
        "propose-local",
        "from-zero",
        "host-names",
        "local",
        "exits-twice",
        "held-mutex",
        "arguments",
    ],
)
def test_an_odd_but_correct_adapter_recovers(run, crashing_seed, case):
    made = run(case, crashing_seed)
    assert is_clean(made)
    assert made.reached["faults"] > 0
    assert [*made.world.warnings] == ["lock"] * (case == "held-mutex")


@pytest.mark.parametrize(
    ("case", "absent", "left_out"),
    [
        ("forgetful", CRASHES, ["restarts"]),
        ("mild", {*CRASHES, "reset"}, ["restarts", "resets of connections", "long pauses"]),
        ("propose-alone", {"write"}, ["progress"]),
    ],
)
def test_a_run_says_what_it_has_left_out(run, crashing_seed, case, absent, left_out):
    made = run(case, crashing_seed)
    assert not made.findings
    assert kinds_of(made).isdisjoint(absent)
    explained = [it.what for it in (*made.world.lacks, *made.world.left_out) if it.why]
    assert explained == left_out


def test_a_change_with_an_unknown_outcome_is_repeated_and_no_other_begins(run):
    items = next(
        made.world.schedule.items
        for made in (run("operator", seed) for seed in range(20))
        if {"remove", "call"} <= kinds_of(made)
    )
    removed = [item["member"] for item in items if item["kind"] == "remove"]
    assert removed == [removed[0]] * max(2, len(removed))


@pytest.mark.parametrize(
    ("case", "rule", "words"),
    [
        ("no-restart", "Totality", "cannot start again"),
        ("local-differs", "StateMachineSafety", "server 2 has"),
    ],
)
def test_the_world_finds(run, crashing_seed, case, rule, words):
    (finding,) = run(case, crashing_seed).findings
    assert finding.rule == rule
    assert words in finding.summary


@pytest.mark.parametrize(
    ("case", "message"),
    {
        "no-timeout": "Config.ElectionTimeout is 0s",
        "one-address": '"localhost:80" for two servers',
        "few-addresses": "Config.Address panics for server 3",
        "five-servers": "asks for 3 servers, but the adapter for 5: .* Config.Servers",
        "no-main": "ends before it has loaded.*no licence.*call goroutines.Main",
        "start-error": "although there is no fault.*no such bucket.*opening the store",
        "start-panics": r"does not start.*not configured.*adapter.go:\d+",
        "start-blocks": r"has not returned.*call it in a goroutine.*adapter.go:\d+",
        "options": "teal",
        "no-write": "neither Propose nor Write",
        "role-number": "State.Role is 2.*give a bool",
        "no-first-index": "set State.FirstIndex",
        "no-field": r'no field "currentTerm", but id, peers.*adapter.go:\d+',
        "read-text": 'a read returns "not found".*the Value of a Command',
    }.items(),
)
def test_a_mistake_in_the_adapter_is_explained(run, case, message):
    with pytest.raises(RefusedSettings, match=f"(?s){message}"):
        run(case, is_calm=True)


def test_the_data_of_any_raft_is_read(builder):
    builder.test(Path(__file__).with_name("inspect_test.go"))


def test_the_reports_of_dying_threads_are_read(builder):
    builder.test(Path(__file__).with_name("uncaught_test.go"))
