"""The memoized monitor gives the verdicts of the plain one."""

from dataclasses import replace

import pytest

from model_check.stepped.confirming.memoized_monitor import MemoizedMonitor
from raft_ref import Config, ElectionTimeout, NodeState, Receive, RequestVoteReply, step
from spec.monitor import run
from spec.monitor.checker import STRICT
from spec.property_forms import Step


def election():
    """The timeout of one of five servers, and the two votes that elect it."""
    config, state = Config(id=1, servers=frozenset(range(1, 6))), NodeState()
    votes = (RequestVoteReply(source=it, destination=1, term=1, vote_granted=True) for it in (2, 3))
    for event in (ElectionTimeout(), *map(Receive, votes)):
        result = step(config, state, event)
        yield Step(1, state, event, state := result.state, result.outputs)


TIMEOUT, FIRST_VOTE, SECOND_VOTE = ELECTION = tuple(election())
UNFOUNDED = TIMEOUT, replace(FIRST_VOTE, event=SECOND_VOTE.event), SECOND_VOTE
"""The same states, but one server's vote is counted twice."""


def broken(steps, servers=5, checker=STRICT, kind=MemoizedMonitor):
    monitor = kind((NodeState(),) * servers, checker)
    return [rule.id for each in steps for rule, _ in monitor.observe(each)]


@pytest.mark.parametrize(("steps", "servers"), [(UNFOUNDED, 5), (ELECTION, 7)])
def test_a_known_step_is_checked_again_with_other_evidence_or_members(steps, servers):
    assert broken(ELECTION) == []
    assert broken(steps, servers) == broken(steps, servers, kind=run.RunMonitor) != []


def test_verdicts_are_recalled_for_an_equal_checker_alone(monkeypatch):
    rules = broken(UNFOUNDED)
    assert broken(UNFOUNDED, checker=replace(STRICT, ignored=frozenset(rules))) == []
    monkeypatch.delattr(run, "observe")
    assert broken(UNFOUNDED, checker=replace(STRICT)) == rules != []
