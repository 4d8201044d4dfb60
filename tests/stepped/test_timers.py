"""The rules on the election timer, behind an adapter."""

import sys

import pytest

from model_check.cli.main import run
from model_check.findings.signature import Signature
from model_check.stepped.confirming.finding import monitored_steps
from model_check.stepped.protocol.core import COMMAND as CORE
from model_check.stepped.protocol.process import AdapterFailed
from spec.extensions.timers.milestones import RESET_BY_REFUSED_CANDIDATE
from tests.support.schedules import played
from tests.support.sizes import each_value_once

ADAPTER = (sys.executable, "-m", "tests.support.timer_adapter")
EVERY_CAUSE = (
    "timeout 1; timeout 2; settle; heartbeat 1; settle; request 1; settle 1 2; request 2; settle 2;"
    "timeout 3; settle; timeout 2; settle; deliver RequestVote 2 -> 3; settle"
)
WRITES = "", "writes=before", "writes=after"


def findings(*options, steps=EVERY_CAUSE, command=ADAPTER):
    lines = [f"option {option}" for option in options if option] + steps.split(";")
    result = played("\n".join(lines), command).replay
    assert result.run.not_enabled is None
    return [(finding.label, finding.breach.mismatch.key) for finding in result.findings]


@pytest.mark.expensive
@pytest.mark.parametrize("writes", WRITES)
@pytest.mark.parametrize("cause", ["election", "vote", "append", "heartbeat"])
@each_value_once
def test_a_missing_reset_is_reported(cause, writes):
    key = f"no-reset-after/{cause.replace('heartbeat', 'append')}"
    assert findings(f"omits={cause}", writes) == [("TIMER-RESET", key)]


@pytest.mark.expensive
@pytest.mark.parametrize("writes", WRITES)
@pytest.mark.parametrize(
    ("cause", "event"),
    [
        ("refusal", "RequestVote"),
        ("stale-AppendEntries", "AppendEntries"),
        ("client", "ClientRequest"),
    ],
)
@each_value_once
def test_a_reset_without_a_cause_is_reported(cause, event, writes):
    steps = EVERY_CAUSE.replace("timeout 3;", "timeout 3; settle 3;").replace(
        "timeout 2; settle;", "timeout 2; settle 1; settle 2; settle;", 1
    )
    key = f"reset-by/{'WriteCompleted' if writes == 'writes=after' else event}"
    assert findings(f"adds={cause}", writes, steps=steps) == [("TIMER-KEEP", key)]


@pytest.mark.expensive
@pytest.mark.parametrize("writes", WRITES)
@pytest.mark.parametrize(
    "habit",
    [
        "adds=reply",
        "adds=refusal-in-new-term",
        "omits=repeated-vote",
        "hides=vote",
        "hides=refusal",
    ],
)
@each_value_once
def test_a_legal_variant_passes(habit, writes):
    assert findings(habit, writes) == []


@pytest.mark.parametrize("timeouts", ["constant", "constant-at-two"])
def test_a_majority_with_one_fixed_timeout_is_reported(timeouts):
    assert findings(f"timeouts={timeouts}") == [("TIMER-VARIES", "fixed-timeout")]


@pytest.mark.parametrize("timeouts", ["by-server", "drawn"])
def test_timeouts_may_vary_by_server_or_by_start(timeouts):
    assert findings(f"timeouts={timeouts}") == []


def test_too_few_samples_are_refused():
    with pytest.raises(AdapterFailed, match="at least 20 for each of the 3 servers"):
        findings("timeouts=few")


@pytest.mark.parametrize("cause", ["refusal-in-new-term", "reply"])
def test_a_reset_by_a_refused_candidate_is_noted(cause):
    text = f"option adds={cause}; timeout 1; settle; request 1; settle 1 2; timeout 3; settle"
    steps = monitored_steps(played(text.replace(";", "\n"), ADAPTER).replay.run)
    assert any(map(RESET_BY_REFUSED_CANDIDATE.reached_by, steps)) == (cause != "reply")


def test_a_baseline_of_a_promise_covers_the_rules_that_check_its_cases():
    entry = Signature("MinorPromise", "election-timer", step=frozenset({("role", "follower")}))
    assert entry.covers(Signature("TIMER-KEEP", "reset-by/RequestVote"))
    assert not entry.covers(Signature("TIMER-VARIES", "fixed-timeout"))


def test_the_core_obeys_the_rules():
    assert findings("disk=async", command=CORE) == []


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("option", "rule"), [("omits=vote", "TIMER-RESET"), ("adds=refusal", "TIMER-KEEP")]
)
def test_an_exploration_checks_the_timer(option, rule, capsys):
    bounds = ["--servers", "2", "--max-term", "1", "--max-log", "0", "--no-heartbeats"]
    assert run(["conform", "explore", *bounds, "--option", option, "--", *ADAPTER]) == 1
    assert rule in capsys.readouterr().out
