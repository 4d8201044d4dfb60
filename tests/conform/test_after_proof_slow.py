"""The longer searches before and after a failed proof."""

import pytest

from model_check.conform.after_proof import lines
from model_check.proof.adapter.result import SizeProof
from tests.support.failed_proofs import (
    ENOUGH_SECONDS,
    failed_goal,
    finder_for,
    line_in_tinyraft,
    outcome_for,
)
from tests.support.tinyraft import write_tinyraft

pytestmark = pytest.mark.slow("prover")


@pytest.fixture(autouse=True)
def _all_experiments(monkeypatch):
    monkeypatch.setattr(lines, "EXPERIMENT_SECONDS", ENOUGH_SECONDS)


def test_a_suspect_counts_only_if_the_run_executes_it(tmp_path):
    command = write_tinyraft(tmp_path, "old-ballots")
    executed = line_in_tinyraft(tmp_path, "n.ballots | {n.me}")
    unused = line_in_tinyraft(tmp_path, "retry = max(")
    goal = failed_goal("ELECT-QUORUM", kind="RequestVoteReply")
    proofs = SizeProof("", 3), SizeProof("", 5, failed=(goal,), suspects=(unused, executed))
    (cause,) = outcome_for(command, *proofs).causes
    named = [place.line for place in cause.location.functions]
    assert len(cause.worst.run.initial) == 5
    assert executed.number in named
    assert unused.number not in named


def test_the_condition_that_admits_an_old_acknowledgement_is_named(tmp_path):
    command = write_tinyraft(tmp_path, "stale-ack")
    line = line_in_tinyraft(tmp_path, "def on_ack(")
    goal = failed_goal("COMMIT-QUORUM", kind="AppendEntriesReply")
    (cause,) = outcome_for(command, SizeProof("", 3, failed=(goal,))).causes
    assert line.number + 1 in [place.line for place in cause.location.functions[:3]]


def test_the_brief_search_passes_a_correct_raft_and_shows_an_ordinary_bug(tmp_path):
    with finder_for(write_tinyraft(tmp_path)) as finder:
        assert finder.before_proof(3) is None
    with finder_for(write_tinyraft(tmp_path, "older-term")) as finder:
        assert finder.before_proof(3).causes[0].worst.label == "COMMIT-CURRENT-TERM"
