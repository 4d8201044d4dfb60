"""An adapter without a disk may store only before it sends, in every kind of check."""

import sys
from contextlib import closing
from dataclasses import replace

import pytest

from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.run import Run, RunMove, delivery_of
from model_check.stepped.exploring.exploration import conform
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from raft_ref import ElectionTimeout, HeartbeatTimeout, Restart
from tests.support import lazy_skeleton
from tests.support.campaigns import setup

pytestmark = pytest.mark.expensive

COMMAND = sys.executable, lazy_skeleton.__file__
STEPS_DOWN = (
    "timeout 1; deliver 1 -> 2; deliver 2 -> 1; heartbeat 1; timeout 2; "
    "deliver AppendEntries 1 -> 2; deliver AppendEntriesReply 2 -> 1; expect term 1 = 2"
)


@pytest.mark.parametrize(
    ("unstored", "steps", "code"),
    [
        ("nothing", f"{STEPS_DOWN}; crash 1; expect term 1 = 1", 0),
        ("RequestVoteReply", "timeout 1; deliver 1 -> 2; crash 2", 1),
    ],
)
def test_a_played_run_and_a_replay_report_only_a_term_that_was_sent(
    tmp_path, unstored, steps, code
):
    (path := tmp_path / "run.txt").write_text(steps.replace("; ", "\n"))
    adapter = "--option", f"unstored={unstored}", "--", *COMMAND
    assert run(["schedule", str(path), *adapter]) == code
    assert run(["conform", "replay", str(path), *adapter]) == code


def deliver(run, source, destination):
    *_, newest = (sent for sent in run.pending if sent.link == (source, destination))
    run.take(delivery_of(newest))


@pytest.mark.parametrize("is_memoized", [False, True])
def test_runs_to_the_same_fingerprint_keep_their_own_verdicts(is_memoized):
    """S1 learns term 2 without storing it. That is a bug only once a message has shown the term."""
    chosen = setup(COMMAND, unstored="AppendEntriesReply")
    with closing(AdapterServers(chosen)) as plain:
        start = Run(plain.memoized() if is_memoized else plain).resume()
        for candidate in (1, 2):
            start.take(RunMove(candidate, ElectionTimeout()))
            deliver(start, candidate, candidate + 1)
            deliver(start, candidate + 1, candidate)
            start.take(RunMove(candidate, HeartbeatTimeout()))
        deliver(start, 1, 2)
        deliver(start, 2, 1)  # the rejection
        silent = start.resume()
        silent.take(RunMove(1, Restart()))
        assert (silent.states[0].current_term, silent.violated) == (1, None)
        answered = start.resume()
        deliver(answered, 2, 1)  # the heartbeat
        assert answered.states[0].fingerprint == start.states[0].fingerprint
        answered.take(RunMove(1, Restart()))
        assert answered.violated == "MonotonicTerm"
        assert confirmed(chosen, answered).violation.property == "MonotonicTerm"


@pytest.mark.parametrize(
    ("unstored", "violated"), [("nothing", []), ("RequestVoteReply", ["MonotonicTerm"])]
)
def test_an_exploration_reports_only_a_loss_on_which_a_message_depended(unstored, violated):
    chosen = setup(COMMAND, unstored=unstored)
    bounds = Bounds(servers=2, values=1, max_term=2, max_log=0, restarts=True)
    adapter = replace(chosen.adapter, servers=2)
    found = conform(replace(chosen, adapter=adapter, space=Setup(bounds=bounds, rules=True)))
    assert [finding.violation.property for finding in found.findings][:1] == violated
    assert found.exploration.verdict == ("violated" if violated else "holds")
