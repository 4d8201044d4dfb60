"""The large cases of `tests.stepped.test_conform_rules`."""

import pytest

from model_check.raft.bounds import Bounds
from tests.stepped import test_conform_rules as small
from tests.stepped.test_conform_rules import TOY, explore, found

pytestmark = pytest.mark.slow("oracle")


ONE_TERM = Bounds(values=1, max_log=1)
TWO_TERMS = Bounds(max_term=2, values=1, heartbeats=False, only_timeout=(1, 3))
RESTARTS = Bounds(max_log=0, restarts=True, max_restarts=1)
HEARTBEAT = Bounds(max_term=2, values=1, max_heartbeats=1)


def test_a_broken_rule_is_found_where_no_property_is_violated() -> None:
    """Within these bounds; the escalation goes beyond them."""
    result = explore(TOY, HEARTBEAT, bug="acknowledges-all")
    assert result.exploration.verdict == "holds"
    assert result.verdict == "violates"
    assert found(result)[:2] == [
        ("LeaderCompleteness", "ACK-CONFIRMED"),
        ("ACK-CONFIRMED", "ACK-CONFIRMED"),
    ]


@pytest.mark.parametrize("command", [TOY, small.REFERENCE], ids=["toy", "core"])
@pytest.mark.parametrize("bounds", [ONE_TERM, RESTARTS, TWO_TERMS])
def test_correct_implementations_conform(command, bounds):
    small.test_correct_implementations_conform(command, bounds)


def test_the_first_rule_broken_is_the_diagnosis():
    small.test_the_first_rule_broken_is_the_diagnosis(
        "commits-alone", HEARTBEAT, "LeaderCompleteness", "COMMIT-QUORUM"
    )
