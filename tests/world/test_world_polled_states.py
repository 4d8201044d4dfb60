"""The judges on the states of a Linux program, which are polled, and may have an applied index."""

import pytest

from tests.support.world_runs import WorldNotes


@pytest.fixture
def judged(tmp_path):
    def judge(run, **world):
        return run.judged(tmp_path, **{"polls_states": True, "election_timeout_ms": 3, **world})

    return judge


def keys(judged_run):
    return [f"{it.rule}/{it.signature.key}" for it in judged_run.found]


def follower(**parts):
    return WorldNotes().state(1, term=1, role="follower", commit=1, applied=1).state(1, **parts)


def leader(**parts):
    return WorldNotes().state(1, term=1, role="leader", commit=1, applied=1).state(1, **parts)


def voter(second_vote):
    """Server 1 votes for 2 in term 1, and shows another vote after a restart."""
    run = WorldNotes().state(1, term=0).state(1, term=1, vote=2)
    return run.note("settled", server=1, life=1, until=9).restart(1).state(1, **second_vote)


BROKEN = {
    "StateMachineOrder/applied-index": follower(applied=0),
    "APPLY-COMMITTED/beyond-commit": leader(applied=2),
    "StateMachineSafety/committed-entry": WorldNotes()
    .state(1, log="1:v0001", commit=1)
    .state(2, log="2:v0002", applied=1),
    "RESTART-VOTE/state": voter({"term": 1, "vote": 3}).state(2, term=1, role="leader"),
}


@pytest.mark.parametrize("key", BROKEN)
def test_a_violation_is_a_finding_only_if_the_states_are_exact(judged, key):
    assert keys(judged(BROKEN[key])) == [key]
    doubting = judged(BROKEN[key], doubts_states=True)
    assert not doubting.found
    assert "set exact_states = True" in doubting.reasons[0]


def test_only_a_snapshot_lets_a_follower_apply_beyond_its_commit_index(judged):
    assert not judged(follower(applied=2)).found
    assert keys(judged(follower(applied=2), allows_snapshots=False)) == [
        "APPLY-COMMITTED/beyond-commit"
    ]


LEGAL = {
    "a restart that replays the log": follower().restart(1).state(1, commit=0, applied=0),
    "a durable state machine that is loaded late": follower()
    .restart(1)
    .state(1, term=1, role="follower", commit=0, applied=0)
    .state(1, applied=1)
    .state(1, term=2, role="leader"),
    "a vote that names a leader which no sample shows": voter({"term": 1, "vote": 3}),
    "a first sample of a log that is compacted already": WorldNotes()
    .write(1, "v0001")
    .write(1, "v0002")
    .state(1, log="1 1:v0002", first=2, commit=3),
}


@pytest.mark.parametrize("case", LEGAL)
def test_a_correct_program_is_not_reported(judged, case):
    run = judged(LEGAL[case], allows_snapshots=False)
    assert (run.found, run.reasons) == ([], [])


def test_an_inexact_log_proves_no_lost_write(judged):
    run = WorldNotes().write(1, "v0001").write(1, "v0002").state(1, log="1:v0002", commit=1)
    assert judged(run).found
    assert not judged(run, doubts_states=True).found


@pytest.mark.parametrize("polls", [False, True])
def test_a_bool_role_shows_an_election_after_a_term_without_a_winner(judged, polls):
    run = WorldNotes().state(1, term=1, role="other", commit=0).state(1, term=2, role="leader")
    # It may have won term 1, and be about to step down.
    assert judged(run.state(1, commit=1), polls_states=polls).reached["leaders"] == 0
    run.state(2, term=2).state(3, term=2).state(1, commit=2)
    assert judged(run, polls_states=polls).reached["leaders"] == 1


@pytest.mark.parametrize(
    ("polls", "steps_down", "is_found"),
    [(True, False, True), (True, True, False), (False, False, False)],
)
def test_a_claim_that_outlasts_a_stall_shows_a_second_leader(judged, polls, steps_down, is_found):
    run = WorldNotes().state(1, term=1, role="leader").restart(1)
    # Its pre-vote looks like a campaign for term 1, which it may have won again.
    run.state(1, term=1, role="candidate").state(1, term=2, role="leader")
    run.state(2, term=2, role="leader").state(3, term=1).state(3, term=2)
    if steps_down:
        run.state(1, role="follower")
    run.note("stall", key="behind", text="server 1 has not caught up")
    found = judged(run, polls_states=polls).found
    assert ("ElectionSafety" in (it.rule for it in found)) == is_found
