"""The large cases of `tests.stepped.test_elections`."""

import pytest

from model_check.raft.bounds import Bounds
from model_check.stepped.protocol.core import COMMAND
from tests.stepped import test_elections as small
from tests.stepped.test_elections import ALL, BROKEN, RULE_IDS, switched_on
from tests.support.peers import explore, play

pytestmark = pytest.mark.slow("oracle")


@pytest.mark.parametrize("rule", RULE_IDS)
def test_played_runs_find_a_broken_rule(rule: str) -> None:
    result = play(BROKEN, "elections", options=(("breaks", rule),))
    assert [each.violation.property for each in result.findings] == [rule]


@pytest.mark.parametrize("rule", ["PREVOTE-CONTACT", "QUORUM-CHECK", "TRANSFER-TARGET"])
def test_an_exploration_keeps_the_evidence_of_a_rule(rule: str) -> None:
    script = ("timeout 1", "request 1" if rule == "TRANSFER-TARGET" else "restart 1", "timeout 1")
    bounds = Bounds(servers=2, max_term=2, max_log=2, values=1, restarts=True, script=script)
    result = explore(BROKEN, bounds, eager=True, options=(("breaks", rule),))
    # A server that forgets its leader on a pre-vote then also answers that leader's RequestVote.
    following = ["CONTACT-VOTE"] if rule == "PREVOTE-CONTACT" else []
    assert [each.violation.property for each in result.findings] == [rule, *following]


@pytest.mark.parametrize("disk", ["sync", "async"])
def test_the_core_conforms_in_played_runs(disk: str) -> None:
    result = play(COMMAND, "partitions", walks=30, options=(*switched_on(ALL), ("disk", disk)))
    assert (result.verdict, result.unjudged) == ("conforms", {})
    assert result.vacuous.keys().isdisjoint(RULE_IDS)


@pytest.mark.parametrize("features", [*((each,) for each in ALL), ALL])
def test_the_counts_are_those_of_the_core(features):
    small.test_the_counts_are_those_of_the_core(COMMAND, features, terms=2)


@pytest.mark.parametrize(
    ("servers", "number"),
    [(servers, number) for servers, count in ((1, 1), (3, 6), (5, 2)) for number in range(count)],
)
def test_no_gap_and_no_late_beginning_accuses_a_random_run(servers, number):
    small.test_a_random_run_conforms_and_no_gap_accuses_it(servers, number, length=None)
    small.test_a_trace_may_begin_at_any_moment(servers, number, length=None)
