"""Each warning sign by which the search for consequences prefers a state, at each of its levels."""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.simulator.consequences.monitor import Committed, Vote
from model_check.simulator.consequences.risk import RiskEstimator, RiskScores
from raft_ref import Log
from tests.support.given_runs import configuration, on_link, run_in, sent, unwritten
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    LED,
    A,
    B,
    C,
    compacted,
    server,
    success,
    vote,
)

EMPTY, HOLDER = server(), server(log=(A,))
HAS_A = {"committed": Committed(1, Log((A,)), 1)}
HAS_C = {"committed": Committed(1, Log((C,)), 2)}
VOTED = {"votes": {Vote(1, 1, 2)}}


def among(*voters):
    return server(log=(configuration(*voters),))


def scores(states, messages=(), features=(), **history):
    run = run_in(*states, features=features)
    run.pending = [*map(sent, messages), sent(vote(), is_known=False)]
    nothing = {"committed": Committed(0, Log(), 0), "votes": (), "leaders": {}}
    run.checker = Fake(**nothing | {"breaches": 0, "violations": 0} | history)
    return RiskEstimator(run).risk_scores()


CASES = {
    "breaches": [(1, [], {"breaches": 1}), (2, [], {"breaches": 3})],
    "violations": [(1, [], {"violations": 2})],
    "snapshots": [(1, [compacted(HOLDER, 1)], {})],
    "electability": [
        (0, [HOLDER] * 3, HAS_A),
        (2, [HOLDER] * 2, HAS_A),
        (3, [HOLDER], HAS_A),
        (3, [], HAS_A),
        (3, [HOLDER, unwritten(HOLDER, EMPTY)], HAS_A),
        (2, [HOLDER, HOLDER, unwritten(HOLDER, EMPTY)], HAS_A),
        (2, [HOLDER, HOLDER, unwritten(EMPTY, HOLDER)], HAS_A),
        *(
            (score, [server(term), HOLDER, HOLDER], HAS_A | {"messages": [reply]})
            for score, term, reply in [
                (3, 2, vote(2)),
                (2, 1, vote(1)),
                (2, 3, vote(2)),
                (2, 2, vote(2, granted=False)),
                (2, 2, success(0, 2)),
                (2, 2, on_link(2, 3, vote(2))),
            ]
        ),
    ],
    "conflict": [
        (0, [HOLDER, compacted(server(log=(A, B)), 2)], {}),
        (1, [HOLDER, compacted(server(log=(C,)), 1)], {}),
        (2, [server(log=(A, C))], HAS_C),
        (3, [HOLDER, server(log=(replace(C, term=3),))], HAS_C),
    ],
    "competing_leaders": [
        (0, [LED], HAS_C),
        (1, [LED, server(role=CANDIDATE)], {}),
        (1, [server(2, role=LEADER), LED], HAS_A),
        (2, [server(2, role=LEADER), LED], HAS_C),
        (3, [LED, LED], {}),
    ],
    "forgotten_votes": [
        (0, [server(1, 2)], VOTED),
        (0, [server(2)], VOTED),
        (1, [unwritten(server(1, 2), EMPTY)], VOTED),
        (2, [server(0)], VOTED),
        (2, [], VOTED | {"leaders": {1: 3}}),
        (3, [], {"votes": {Vote(1, 1, 2), Vote(1, 3, 3)}, "leaders": {1: 2}}),
    ],
    "configurations": [
        (0, [among(1, 2)], {"features": ["single_server_changes", "members_on_apply"]}),
        (1, [among(1, 2)], {}),
        (2, [among(1, 2), among(2, 3)], {}),
        (3, [among(1), among(1, 2)], {}),
    ],
    "unwritten": [
        (1, [unwritten(server(log=(A, B)), HOLDER)], HAS_A),
        (1, [unwritten(server(2), EMPTY)], HAS_A),
        (2, [unwritten(HOLDER, EMPTY)], HAS_A),
    ],
    "acknowledgements": [
        (0, [HOLDER], {"messages": [success(1)]}),
        (0, [LED], {"messages": [success(0)]}),
        (0, [LED], {"messages": [replace(success(1), success=False)]}),
        (1, [LED, HOLDER], {"messages": [success(1)]}),
        (2, [LED], {"messages": [success(1)]}),
    ],
}


@pytest.mark.parametrize("sign", RiskScores._fields)
def test_the_levels_of_a_sign(sign):
    for number, (level, states, more) in enumerate([(0, [], {}), *CASES[sign]]):
        assert getattr(scores(states, **more), sign) == level, number


def test_a_shown_bug_and_imminent_harm_get_bonuses():
    signs = {}, {"conflict": 3}, {"breaches": 1}, {"electability": 3}, {"competing_leaders": 3}
    assert [scores([])._replace(**it).closeness for it in signs] == [0, 3, 3, 7, 7]
