"""A step that resumes a handler is told apart from a second delivery of its request."""

import json

import pytest

from model_check.encoding.messages import AdapterMessage
from model_check.explain.causality import arrival_of_resumed, without_resumed
from model_check.kernel.actions import Deliver, Occur
from model_check.kernel.counterexample import Moment
from model_check.kernel.node import Outcome
from model_check.stepped.protocol.observed import Arrival, Continued
from raft_ref import ElectionTimeout, HeartbeatTimeout

FIELDS = json.dumps({"term": 1, "last_log_index": 0, "last_log_term": 0})
REQUEST = AdapterMessage(1, 2, "RequestVote", FIELDS, "payload")
SENDS = Moment(Occur(1, ElectionTimeout()), 1, None, Outcome(None, (), (REQUEST,)))
ARRIVES = Moment(Deliver(REQUEST), 2, None, Outcome(None))
RESUMES = Moment(
    Occur(2, HeartbeatTimeout()), 2, None, Outcome(None, (Continued(Arrival(REQUEST)),))
)


@pytest.mark.parametrize(
    ("run", "is_duplicate", "arrival"),
    [
        ([SENDS, ARRIVES, RESUMES], False, 2),
        ([SENDS, ARRIVES, ARRIVES, RESUMES], True, 3),
        ([SENDS, ARRIVES, ARRIVES], True, None),
    ],
)
def test_only_a_second_delivery_is_called_a_duplicate(run, is_duplicate, arrival):
    shown = without_resumed({"restart", "duplicate RequestVote"}, run)
    assert shown == {"restart", *["duplicate RequestVote"] * is_duplicate}
    assert arrival_of_resumed(run, len(run)) == arrival
