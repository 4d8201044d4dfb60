"""A branch is named only if it sets the failing run apart from passing runs, on hand-made steps."""

from pathlib import Path

import pytest

from model_check.building.probes.table import ProbeTable, SourceProbe
from model_check.building.projects.probed_build import ProbedProject
from model_check.findings.location import Clue
from model_check.locating.contrast import PassingRun, RunContrast, Silence
from model_check.locating.locator import Evidence, Locator
from model_check.locating.ranking import WeightedRun
from model_check.locating.slicing import ProbedStep

SOURCE = """package raft
func heartbeat() {
	r.term = vote(leader, commit, quorum)
}
func cut() {
	if index > start {
		r.last = index
	}
}
func send() {
	r.gaveUp = entries
}
func read() {
	return errUnreadable
}
func load() {
	return nil, err
}
func call() {
	<-done
}
func open() {
	if err == nil {
		r.files++
	}
}
"""
LINES = HEARTBEAT, CUT, LOWER, SEND, READ, LOAD, OPEN, COUNT = 3, 6, 7, 11, 14, 17, 23, 24
BUILD = ProbedProject(
    language="go",
    command=(),
    table=ProbeTable({"raft.go": SOURCE}, [SourceProbe("raft.go", it, it) for it in LINES]),
    root=Path(),
)


def blocks(*lines):
    return frozenset(map(LINES.index, lines))


def step(time, *lines, server=1):
    return ProbedStep(time, server, blocks(*lines))


def passing(number, *lines, **fields):
    return [PassingRun({blocks(HEARTBEAT), blocks(*lines)}, **fields)] * number


FAILING = [{blocks(READ, LOAD, OPEN), blocks(CUT, LOWER)}] * 3


def stack(*frames):
    return "".join(f"main.{name}(...)\n\traft.go:{line}\n" for name, line in frames)


def places(steps, runs, crash="", clues=(), **fields):
    steps = [*(step(time, HEARTBEAT) for time in range(100)), *steps]
    run = WeightedRun([it.blocks for it in steps], [1] * len(steps), "")
    contrast = RunContrast(steps, passing=runs, servers={1}, **fields)
    evidence = Evidence(cause=1, run=run, contrast=contrast, crash=crash, clues=clues)
    return [f"{it.name} {it.reason}".strip() for it in Locator(BUILD).location(evidence).functions]


def test_code_that_only_runs_often_is_not_named():
    assert places([], passing(6), late=50) == []


def test_a_branch_that_no_passing_run_takes_is_named():
    assert places([step(5, SEND)], passing(6)) == ["send runs here, but in none of 6 passing runs"]


@pytest.mark.parametrize(
    ("runs", "failing"),
    [(passing(2), []), (passing(4) + passing(2, SEND), []), (passing(6), [{blocks(HEARTBEAT)}])],
    ids=["too few passing runs", "passing runs take it", "a failing run lacks it"],
)
def test_a_branch_is_not_named_without_a_contrast(runs, failing):
    assert places([step(5, SEND)], runs, failing=failing) == []


def test_a_statement_that_is_skipped_is_named():
    found = places([step(5, CUT)], passing(6, CUT, LOWER))
    assert found == ["cut is skipped here, but in none of 6 passing runs"]


def test_an_error_comes_after_its_cause_and_is_named_only_where_it_begins():
    runs = passing(6, CUT, OPEN, COUNT) + passing(1, CUT, LOWER)
    found = places([step(5, READ, LOAD, OPEN), step(6, CUT, LOWER)], runs, failing=FAILING)
    assert [it.partition(" here")[0] for it in found] == ["cut runs", "read returns an error"]


@pytest.mark.parametrize(("reaching", "first"), [(0, "read"), (3, "cut")])
def test_a_branch_that_is_only_as_rare_as_its_function_is_no_cause(reaching, first):
    runs = passing(6) + passing(1, CUT, LOWER) + passing(reaching, CUT)
    assert places([step(5, CUT, LOWER, READ)], runs, failing=FAILING)[0].split()[0] == first


@pytest.mark.parametrize(("failing", "first"), [([], "read"), (FAILING, "cut")])
def test_a_branch_that_may_be_rare_by_chance_is_no_cause(failing, first):
    runs = passing(6, CUT) + passing(1, CUT, LOWER)
    assert places([step(5, CUT, LOWER, READ)], runs, failing=failing)[0].split()[0] == first


def test_the_last_branch_before_a_silence_is_named():
    steps = [step(4, READ), step(5, SEND), step(6, CUT)]
    runs = passing(4) + passing(2, CUT, READ, SEND)
    found = places(steps, runs, late=50, silences=[Silence(1, 2, 4)])
    assert [it.split()[0] for it in found] == ["cut"]


def test_an_uncommon_branch_counts_if_no_neighbour_takes_it_and_nothing_else_is_known():
    runs = passing(3, is_neighbour=True) + passing(2, SEND)
    assert places([step(5, SEND)], runs) == ["send runs here, but in no similar run that passes"]
    assert [it.split()[0] for it in places([step(5, SEND, READ)], runs)] == ["read"]


@pytest.mark.parametrize(("since", "number"), [(4, 1), (6, 0)])
def test_an_uncommon_branch_counts_if_its_server_then_falls_silent(since, number):
    runs = passing(3) + passing(3, SEND)
    found = places([step(5, SEND, server=2)], runs, late=50, silences=[Silence(2, 1, since)])
    words = "send runs as server 2 falls silent towards server 1, but in only 3 of 6 passing runs"
    assert found == [words] * number


def test_a_branch_that_begins_after_passing_runs_have_ended_follows_from_the_stall():
    assert places([step(30, SEND)], passing(6), horizon=20, late=50) == []


@pytest.mark.parametrize(("settled", "number"), [((), 1), ((READ,), 0)])
def test_a_branch_that_keeps_being_taken_is_named_unless_healthy_clusters_take_it(settled, number):
    runs = passing(1) + passing(5, READ, settled={blocks(*settled)})
    found = places([step(time, READ) for time in range(90, 100)], runs, late=50)
    assert found == ["read returns an error again and again, unlike in a healthy cluster"] * number


@pytest.mark.parametrize(
    ("runs", "server", "first"),
    [(passing(6), 1, "send"), (passing(6), 2, "cut"), (passing(6) + passing(1, SEND), 1, "cut")],
)
def test_only_a_unique_branch_of_the_same_server_precedes_the_site_of_a_crash(runs, server, first):
    steps = [step(5, SEND, server=server), step(6, CUT)]
    assert places(steps, runs, crash=stack(("cut", CUT)))[0].split()[0] == first


def test_a_blocked_helper_gives_way_to_the_raft_that_has_called_it():
    stacks = stack(("call", 20)), stack(("call", 20), ("send", SEND))
    clues = [Clue(it, "is blocked", is_of_wait=True) for it in stacks]
    assert places([], passing(6), clues=clues) == ["send is blocked", "call is blocked"]
    found = places([step(5, CUT)], passing(6), clues=clues[:1])
    assert [it.split()[0] for it in found] == ["cut", "call"]
