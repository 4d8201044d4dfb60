"""A server may read a reply in a later step than its arrival, as after ``asyncio.gather``."""

from dataclasses import replace

import pytest

from raft_ref import HeartbeatTimeout, Receive, Restart
from spec.monitor.run import rule_violations
from spec.property_forms import Step
from tests.support.observed_steps import CANDIDATE, request_vote, server, success, vote

WAITING = server(1, 1, CANDIDATE)
REFUSAL, GRANT = Receive(vote(3, granted=False)), Receive(replace(vote(), source=3))


def broken(events, term):
    """Return the rules that a candidate breaks if it enters ``term`` on the last event."""
    states = [*[WAITING] * (len(events) - 1), server(term)]
    steps = [Step(1, WAITING, *each, ()) for each in zip(events, states, strict=True)]
    return [each.rule.id for each in rule_violations((WAITING, server(), server()), steps)]


@pytest.mark.parametrize("reply", [REFUSAL, Receive(success(0, term=3))])
@pytest.mark.parametrize("last", [GRANT, HeartbeatTimeout()])
def test_the_term_of_an_earlier_reply_may_be_adopted(reply, last):
    assert broken([reply, last], 3) == []


@pytest.mark.parametrize(
    ("events", "term"),
    [
        ([GRANT], 3),
        ([REFUSAL, GRANT], 2),
        ([REFUSAL, GRANT], 4),
        ([REFUSAL, Restart(), GRANT], 3),
        ([Receive(request_vote(3)), GRANT], 3),
    ],
)
def test_no_other_term_may_be_adopted(events, term):
    assert broken(events, term) == ["TERM-ADOPT"]
