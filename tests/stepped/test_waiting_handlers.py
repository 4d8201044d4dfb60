"""The fields by which an adapter reports handlers that wait."""

import sys

import pytest

from model_check.cli.main import run
from model_check.stepped.protocol.process import AdapterFailed
from tests.support.schedules import played
from tests.support.sizes import sized

pytestmark = pytest.mark.expensive

ADAPTER = (sys.executable, "-m", "tests.support.waiting_adapter")
STEPS = (
    "timeout 1; timeout 2; deliver RequestVote 1 -> 3; custom 3 Resume; deliver RequestVote 2 -> 3;"
    "custom 3 Resume; timeout 3; custom 3 Resume; deliver RequestVote 3 -> 1; crash 1; restart 1;"
    "settle; request 3; settle"
)


def replayed(option):
    return played("\n".join([f"option {option}", *STEPS.split(";")]), ADAPTER).replay


def test_a_raft_whose_handlers_wait_passes():
    result = replayed("omits=nothing")
    assert not result.findings
    assert result.run.last[2].commit_index == 1


@pytest.mark.parametrize(
    ("option", "violated"),
    [
        ("omits=continues", "TERM-ADOPT"),
        ("omits=late", "VOTE-TRUTHFUL"),
        ("bug=forgets-vote", "VOTE-ONCE"),
    ],
)
def test_the_rules_still_check_such_steps(option, violated):
    assert replayed(option).findings[0].breach.rule.id == violated


def test_a_server_that_is_not_busy_crashes_at_once():
    assert "a busy server" in replayed("omits=busy").findings[0].violation.explanation


def test_a_delivery_cannot_continue_another_event():
    with pytest.raises(AdapterFailed, match="may have `continues`"):
        replayed("omits=due")


def test_random_runs_never_crash_a_busy_server(capsys):
    code = run(
        [
            "conform",
            "play",
            "--schedules=random",
            sized("--walks=2", full="--walks=5"),
            "--workers=1",
            "--",
            *ADAPTER,
        ]
    )
    assert code == 0, capsys.readouterr().out
