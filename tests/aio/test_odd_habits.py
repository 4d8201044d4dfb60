"""Odd but legal habits of a Raft pass, and the bugs nearest to them do not."""

import sys

import pytest

from model_check.cli.main import run
from tests.support import odd_raft
from tests.support.untested import UNREPORTED

pytestmark = pytest.mark.expensive

LEADS = "timeout 1; deliver 1 -> 2; deliver 2 -> 1"
SENDS = f"{LEADS}; request 1; heartbeat 1; deliver newest AppendEntries 1 -> 2"
COMMITS = f"{SENDS}; deliver 2 -> 1; expect commit 1 = 1"
STEPS_DOWN = (
    f"{LEADS}; heartbeat 1; timeout 2; deliver AppendEntries 1 -> 2; "
    "deliver AppendEntriesReply 2 -> 1; expect term 1 = 2"
)
LAZY, LATE = "stores-before-sending", "leader-stores-late"


@pytest.fixture
def play(tmp_path, capsys):
    def played(habits, steps):
        (path := tmp_path / "run.txt").write_text(steps.replace("; ", "\n"))
        adapter = "--option", f"habits={habits}", "--", sys.executable, odd_raft.__file__
        code = run(["schedule", str(path), *adapter])
        return code, " ".join("".join(capsys.readouterr()).split())

    return played


@pytest.mark.parametrize(
    ("habits", "steps"),
    [
        (LAZY, f"{STEPS_DOWN}; crash 1; expect term 1 = 1; expect vote 1 = 1; timeout 1; settle"),
        (LATE, f"{SENDS}; crash 1; expect last 1 = 0; timeout 2; settle; expect leader 2"),
        (
            f"{LATE},followers-commit-alone",
            f"{SENDS}; settle; expect commit 1 = 1; crash 1; expect last 1 = 0; timeout 2; settle",
        ),
        ("counted-sentinel", f"{COMMITS}; heartbeat 1; settle; expect commit 3 = 1; crash 3"),
        ("counted-sentinel", "servers 1; timeout 1; request 1; heartbeat 1; expect commit 1 = 1"),
        (
            "committed-first-entry",
            f"expect commit 1 = 1; {SENDS}; settle; heartbeat 1; settle; expect commit 3 = 2",
        ),
        (
            "votes-for-the-leader,acknowledges-whole-log,commits-whole-log,stores-commit-index",
            f"{COMMITS}; request 1 v2; heartbeat 1; deliver newest AppendEntries 1 -> 3; "
            "deliver oldest AppendEntries 1 -> 3; expect vote 3 = 1; crash 3; expect commit 3 = 1",
        ),
        ("commit-begins-as-none", f"{COMMITS}; heartbeat 1; settle; expect commit 3 = 1"),
        (
            "votes-for-itself-at-start",
            f"{LEADS}; heartbeat 1; deliver AppendEntries 1 -> 3; crash 3; settle 3; "
            "expect vote 3 = 3",
        ),
        (
            f"{LAZY},term-not-stored-for-refusal",
            f"{SENDS}; timeout 3 x2; deliver 3 -> 2 term=2; crash 2; expect term 2 = 1",
        ),
        (
            "keeps-its-vote",  # which stops progress, but is no vote that would reset the timer
            "timeout 1; deliver 1 -> 2; timeout 1; deliver 1 -> 2 term=2; expect vote 2 = 1",
        ),
    ],
)
def test_a_legal_run_passes(play, habits, steps):
    code, answer = play(habits, steps)
    assert code == 0, answer


@pytest.mark.parametrize(
    ("habits", "steps", "violated"),
    [
        (f"{LAZY},grant-not-stored", "timeout 1; deliver 1 -> 2; crash 2", "MonotonicTerm"),
        (
            f"{LAZY},grant-not-stored",
            f"{LEADS}; heartbeat 1; deliver AppendEntries 1 -> 3; deliver RequestVote 1 -> 3; "
            "crash 3",
            "VoteOncePerTerm",
        ),
        (f"{LAZY},ack-not-stored", f"{SENDS}; crash 2", "RESTART-LOG"),
        (f"{LATE},commit-not-stored", f"{COMMITS}; crash 1", "CommitStability"),
        ("commit-beyond-the-log", f"{SENDS}; deliver 2 -> 1", "COMMIT-QUORUM"),
    ],
)
def test_a_loss_on_which_something_depended_is_found(play, habits, steps, violated):
    code, answer = play(habits, steps)
    assert code == 1, answer
    assert answer.startswith(f"violated: {violated} "), answer


def test_a_deviation_is_allowed_also_after_a_broken_rule(play):
    steps = f"timeout 3; {LEADS}; heartbeat 1; deliver AppendEntries 1 -> 3"
    code, answer = play("loser-clears-its-vote,vote-keeps-the-timer", steps)
    assert code == 1
    assert answer.startswith("violated: TIMER-RESET "), answer


def test_many_legal_habits_pass_together(capsys):
    habits = (
        f"{LAZY},{LATE},counted-sentinel,gives-up-its-candidacy,drops-a-mismatch,own-terms,"
        "commits-on-heartbeat,asks-again,silent-refusals,sticky,noop"
    )
    runs = "--schedules", "partitions", "--walks", "10", "--option", f"habits={habits}"
    untested = "--allow-untested=ElectionSafety"  # with own-terms, no term has two candidates
    adapter = sys.executable, odd_raft.__file__
    code = run(["conform", "play", *runs, untested, UNREPORTED, "--", *adapter])
    assert code == 0, capsys.readouterr()
