"""Messages to addresses outside the cluster are checked, but not delivered."""

import sys

import pytest

from model_check.conform.answer.stepped.play import play_summary
from model_check.conform.report.single_search import campaign_report, conform_report
from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import AdapterMessage
from model_check.kernel.actions import Deliver
from model_check.stepped.protocol.schedule import (
    NetworkPart,
    Schedule,
    parse_schedule,
    write_schedule,
)
from tests.support.campaigns import play_runs
from tests.support.explorations import MISBEHAVING, SAFE, TOY, explore, valid
from tests.support.paths import SUPPORT

WITH_LEARNER = (sys.executable, str(SUPPORT / "with_learner.py"))
NOTE = "messages to S9, not among the nodes of init, were checked but not delivered"


@pytest.mark.expensive
def test_the_exploration_does_not_depend_on_such_messages() -> None:
    found = explore(WITH_LEARNER, SAFE)
    assert found.verdict == "conforms"
    assert found.exploration.states == explore(TOY, SAFE).exploration.states
    assert found.exploration.notes == [NOTE]
    assert valid(conform_report(found))


@pytest.mark.expensive
def test_they_may_be_of_any_kind() -> None:
    found = explore((*MISBEHAVING, "to-others"), SAFE)
    assert NOTE in found.exploration.notes


def test_a_schedule_cannot_deliver_one() -> None:
    message = AdapterMessage(1, 9, "hello", "{}", "")
    text = write_schedule(Schedule(3, {}, NetworkPart(name="once"), "", (Deliver(message),)))
    with pytest.raises(AdapterProtocolError, match="there is no server 9: the cluster has 3"):
        parse_schedule(text.encode())


@pytest.mark.expensive
def test_a_campaign_counts_them() -> None:
    result = play_runs(WITH_LEARNER, "mutants")
    assert result.findings == ()
    assert result.progress.steps > 40
    assert list(result.progress.undelivered) == [9]
    assert campaign_report(result).undelivered == {"9": result.progress.undelivered[9]}
    assert NOTE in [note.text for note in play_summary(result).notes]


@pytest.mark.expensive
def test_they_are_checked_against_the_rules() -> None:
    result = play_runs((*WITH_LEARNER, "lies"), "mutants")
    assert result.verdict == "violates"
    (finding, *_) = result.findings
    assert finding.breach is not None
    assert finding.breach.rule.id == "APPEND-COMMIT"
