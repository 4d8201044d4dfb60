"""Pre-vote, stickiness, check-quorum and transfer, behind adapters and in traces."""

from __future__ import annotations

import pytest

from model_check.raft.bounds import Bounds
from model_check.studies.mutant_adapter import COMMAND
from tests.oracle.test_elections import ALL, BROKEN, RULE_IDS, switched_on
from tests.support.peers import explore, play


@pytest.mark.parametrize("rule", RULE_IDS)
def test_played_runs_find_a_broken_rule(rule: str) -> None:
    result = play(BROKEN, "elections", options=(("breaks", rule),))
    assert [each.violation.property for each in result.findings] == [rule]


@pytest.mark.parametrize("rule", ["PREVOTE-CONTACT", "QUORUM-CHECK", "TRANSFER-TARGET"])
def test_an_exploration_keeps_the_evidence_of_a_rule(rule: str) -> None:
    script = ("timeout 1", "request 1" if rule == "TRANSFER-TARGET" else "restart 1", "timeout 1")
    bounds = Bounds(servers=2, max_term=2, max_log=2, values=1, restarts=True, script=script)
    result = explore(BROKEN, bounds, eager=True, options=(("breaks", rule),))
    assert [each.violation.property for each in result.findings] == [rule]


@pytest.mark.parametrize("disk", ["sync", "async"])
def test_the_core_conforms_in_played_runs(disk: str) -> None:
    result = play(COMMAND, "partitions", walks=30, options=(*switched_on(ALL), ("disk", disk)))
    assert (result.verdict, result.unjudged) == ("conforms", {})
    assert result.vacuous.keys().isdisjoint(RULE_IDS)
