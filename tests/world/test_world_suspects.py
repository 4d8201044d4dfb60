"""The places in a Raft with goroutines follow from the rule and the story, on hand-made steps."""

from pathlib import Path

import pytest

from model_check.building.probes.table import ProbeTable, SourceProbe
from model_check.building.projects.probed_build import ProbedProject
from model_check.locating.locator import Evidence, Locator
from model_check.locating.slicing import ProbedStep
from model_check.world.judges.story import StoryEvent
from model_check.world.sources import Moment, observed_finding
from model_check.world.suspects import SHORTENED, weighted_run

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
}
SOURCE = "package raft\n" + "".join(f"func {it}() {{\n\t{CODE[it]}\n}}\n" for it in CODE)
TABLE = ProbeTable(
    {"raft.go": SOURCE}, [SourceProbe("raft.go", 3 * at + 3, 3 * at + 3) for at in range(len(CODE))]
)
STEPS = [
    ProbedStep(t=1, server=2, blocks=frozenset({0, 2, 7})),
    ProbedStep(t=10, server=1, blocks=frozenset({1, 3, 4, 8})),
    ProbedStep(t=30, server=1, blocks=frozenset({5, 6, 9, 10})),
]
RESTART = StoryEvent(20, "fault", "server 1 restarts", what="restart", server=1)
ELECTION = StoryEvent(20, "election", "server 2 becomes leader")
SNAPSHOT = StoryEvent(9, "fault", "a snapshot is asked for", what="call", key="snapshot", server=1)


def names(rule, key="", events=(), needs=frozenset(), earlier=""):
    finding = observed_finding(
        rule,
        key,
        Moment(time=10, line=0, server=1, text="a", what=earlier),
        Moment(time=30, line=0, server=1, text="b"),
    )
    build = ProbedProject(language="go", command=(), table=TABLE, root=Path())
    run = weighted_run(finding, needs, STEPS, events)
    evidence = Evidence(cause=1, run=run, passing=tuple(step.blocks for step in STEPS))
    return [it.name for it in Locator(build).location(evidence).functions]


def test_without_an_effect_the_names_and_the_steps_of_the_finding_count():
    found = names("LinearizableReads")
    assert found[0] == "handleRead"
    assert "longAgo" not in found


@pytest.mark.parametrize(("events", "first"), [([], "resolve"), ([ELECTION], "grant")])
def test_a_write_that_is_lost_after_an_election_points_to_that_election(events, first):
    assert names("ClientAnswers", "lost-write", events)[0] == first


@pytest.mark.parametrize(("needs", "first"), [(set(), "apply"), ({SHORTENED}, "run")])
def test_a_snapshot_counts_only_in_a_shortened_run(needs, first):
    assert names("StateMachineOrder", "skipped", [SNAPSHOT], needs)[0] == first


def test_a_log_that_a_restart_has_changed_points_to_the_store():
    restart = StoryEvent(10.5, "fault", "server 1 restarts", what="restart", server=1)
    assert names("LogMatching", "", [restart], earlier="changed-log")[0] == "truncate"


def test_a_function_that_only_measures_is_not_suspicious():
    found = names("Progress", "behind")
    assert found[0] == "handleAppend"
    assert "countAppendStats" not in found[:3]


def test_a_server_that_lags_since_its_restart_points_to_its_sync():
    assert names("Progress", "behind", [RESTART])[0] == "save"


def test_a_stalled_candidate_points_to_elections():
    assert names("Progress", "no-commit")[0] != "campaign"
    assert names("Progress", "no-commit", earlier="candidate")[0] == "campaign"
