"""The places in a Raft with goroutines follow from the rule and the story, on hand-made steps."""

import json
from pathlib import Path

import pytest

from model_check.building.probes.table import ProbeTable, SourceProbe
from model_check.building.projects.probed_build import ProbedProject
from model_check.findings.location import Clue
from model_check.locating.contrast import PassingRun, RunContrast
from model_check.locating.locator import Evidence, Locator
from model_check.locating.slicing import ProbedStep
from model_check.world.explained_runs import ExplainedRun
from model_check.world.judges.story import StoryEvent
from model_check.world.sources import Moment, observed_finding
from model_check.world.story_effects import SHORTENED
from model_check.world.suspects import answering_blocks, weighted_run

CODE = {
    "longAgo": "work()",
    "truncate": "work()",
    "grant": "r.vote, reply.Granted = args.ID, true",
    "run": "index, data := r.applied, r.fsm.Snapshot()",
    "resolve": "r.pending[applied] <- result",
    "apply": "r.lastApplied++",
    "handleRead": "work()",
    "campaign": "r.role = Candidate",
    "save": "if mustSync { work() }",
    "countAppendStats": "s.leader = leader",
    "handleAppend": "work()",
    "readIndex": "return r.commit",
    "hasLease": "work()",
    "follow": "reply.Success = args.PrevIndex == last; reply.Success = true",
    "load": "r.members = stored",
    "restore": "work()",
    "refuseVoteRequest": "if r.votedFor != 0 { return }",
    "startElection": "r.term++",
    "takeSnapshot": "meta := Meta{Members: r.members}",
}
SOURCE = "package raft\n" + "".join(f"func {it}() {{\n\t{CODE[it]}\n}}\n" for it in CODE)
TABLE = ProbeTable(
    {"raft.go": SOURCE}, [SourceProbe("raft.go", 3 * at + 3, 3 * at + 3) for at in range(len(CODE))]
)
STEPS = [
    ProbedStep(t=1, server=2, blocks=frozenset({0, 2, 7})),
    ProbedStep(t=10, server=1, blocks=frozenset({1, 3, 4, 8, 13, 14, 15, 16, 17, 18})),
    ProbedStep(t=30, server=1, blocks=frozenset({5, 6, 9, 10, 11, 12})),
]
RESTART = StoryEvent(20, "fault", "server 1 restarts", what="restart", server=1)
ELECTION = StoryEvent(20, "election", "server 2 becomes leader")
SNAPSHOT = StoryEvent(9, "fault", "a snapshot is asked for", what="call", key="snapshot", server=1)


def names(rule, key="", events=(), needs=frozenset(), earlier="", checks=frozenset(), **fields):
    finding = observed_finding(
        rule,
        key,
        Moment(time=10, line=0, server=1, text="a", what=earlier),
        Moment(time=30, line=0, server=1, text="b"),
    )
    build = ProbedProject(language="go", command=(), table=TABLE, root=Path())
    run = weighted_run(finding, needs, STEPS, events, checks)
    passing = tuple(step.blocks for step in STEPS)
    evidence = Evidence(cause=1, run=run, passing=passing, **{"contrast": RunContrast(), **fields})
    return [it.name for it in Locator(build).location(evidence).functions]


@pytest.mark.parametrize("finding", [("LinearizableReads",), ("Progress", "behind")])
def test_without_evidence_no_line_is_named(finding):
    assert names(*finding) == []


def test_among_the_functions_that_answer_a_read_the_one_with_a_telling_name_is_named():
    assert names("LinearizableReads", answering={5, 6, 9}) == ["handleRead"]


def test_a_lost_write_of_a_file_only_exposes_a_stale_read():
    clues = [Clue("main.save(...)\n\traft.go:27\n", "wrote the bytes that were lost")]
    assert names("LinearizableReads", answering={6}, clues=clues) == ["handleRead", "save"]
    assert names("ClientAnswers", "lost-write", clues=clues) == ["save", "resolve"]


def test_a_block_answers_a_read_if_it_seldom_runs_at_other_instants():
    finding = observed_finding("LinearizableReads", "", Moment(time=30, line=0, server=1, text=""))
    history = [("history", json.dumps([{"operation": "get", "t": 30}]))]
    own = ExplainedRun(noted=history, steps=STEPS, findings=[finding])
    other = ExplainedRun(steps=[ProbedStep(t=7, server=1, blocks=frozenset({5, 9, 10}))])
    assert answering_blocks(finding, own, [other]) == {6, 11, 12}


@pytest.mark.parametrize(("events", "first"), [([], "resolve"), ([ELECTION], "grant")])
def test_a_write_that_is_lost_after_an_election_points_to_that_election(events, first):
    assert names("ClientAnswers", "lost-write", events)[0] == first


@pytest.mark.parametrize(("first_leader", "first"), [(1, "hasLease"), (3, "readIndex")])
def test_a_stale_read_after_an_election_points_to_the_leader_that_it_relies_on(first_leader, first):
    elections = [ELECTION._replace(time=5, leader=first_leader), ELECTION._replace(leader=2)]
    assert names("LinearizableReads", events=elections, answering={6})[0] == first


def test_an_entry_that_a_power_loss_has_taken_points_to_its_acknowledgement():
    assert names("RESTART-LOG", events=[RESTART], needs={"lost write"})[0] == "follow"
    assert "follow" not in names("RESTART-LOG", events=[RESTART])


@pytest.mark.parametrize(("what", "first"), [("restart", "load"), ("restore", "takeSnapshot")])
def test_a_wrong_majority_after_a_change_points_to_the_source_of_the_members(what, first):
    needs = {SHORTENED, "membership change"}
    assert names("LeaderCompleteness", "", [RESTART._replace(what=what)], needs)[0] == first


def test_a_server_that_votes_for_a_rival_may_not_have_recorded_its_own_vote():
    assert names("VOTE-ONCE")[0] == "startElection"


def test_machines_that_differ_after_a_snapshot_point_to_its_restoration():
    events = [RESTART._replace(what="restore", server=2)]
    assert names("StateMachineSafety", "machines-differ", events, {SHORTENED})[0] == "restore"


def test_a_stall_of_candidates_points_to_the_refusal():
    assert names("Progress", "no-commit", earlier="candidate") == ["refuseVoteRequest"]
    assert names("Progress", "ignores-leader", earlier="candidate") == []


def test_logs_that_the_checks_have_compared_are_not_suspected():
    checks = {"LeaderCompleteness", "applied entries"}
    assert names("ClientAnswers", "lost-write", [ELECTION], checks=checks) == ["resolve"]
    assert names("StateMachineSafety", "machines-differ") == ["grant"]
    assert names("StateMachineSafety", "machines-differ", checks=checks) == []


@pytest.mark.parametrize(("needs", "first"), [(set(), "apply"), ({SHORTENED}, "run")])
def test_a_snapshot_counts_only_in_a_shortened_run(needs, first):
    assert names("StateMachineOrder", "skipped", [SNAPSHOT], needs)[0] == first


def test_a_log_that_a_restart_has_changed_points_to_the_store():
    restart = StoryEvent(10.5, "fault", "server 1 restarts", what="restart", server=1)
    assert names("LogMatching", "", [restart], earlier="changed-log")[0] == "truncate"


@pytest.mark.parametrize(("needs", "found"), [({"lost write"}, ["save"]), (set(), [])])
def test_a_server_that_lags_since_it_has_lost_a_write_points_to_its_sync(needs, found):
    assert names("Progress", "behind", [RESTART], needs) == found


@pytest.mark.parametrize(("earlier", "first"), [("", "handleAppend"), ("candidate", "campaign")])
def test_the_words_of_a_stall_break_ties_among_rare_branches(earlier, first):
    step = ProbedStep(t=30, server=1, blocks=frozenset({7, 9, 10}))
    contrast = RunContrast([step], passing=[PassingRun(set())] * 3, servers={1})
    key = "no-commit" if earlier else "behind"
    found = names("Progress", key, earlier=earlier, contrast=contrast)
    assert found[0] == first  # and not the function that only measures
