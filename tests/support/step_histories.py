"""Histories of one server, and the rules that their steps break."""

from dataclasses import replace

from model_check.raft.bounds import Bounds
from raft_ref import (
    Event,
    Message,
    NodeState,
    Output,
    PreCandidate,
    PreVote,
    PreVoteReply,
    Receive,
    Send,
    TimeoutNow,
)
from spec.monitor.checker import RuleChecker
from spec.monitor.run import MonitoredStep, RuleViolation, rule_violations
from spec.property_forms import Step
from tests.support.observed_steps import CANDIDATE, LEADER, A, B, server

ALL = Bounds(noop=True, pre_vote=True, sticky=True, check_quorum=True, transfer=True, values=1)
type History = tuple[NodeState | Event | Message | list[Message | Output], ...]
"""A state; then events, each followed by the next state if it changes, and by a list of outputs."""


def violations(
    history: History, checker: RuleChecker = ALL.checker, servers: int = 3
) -> list[RuleViolation]:
    first, *rest = history
    assert isinstance(first, NodeState)
    steps: list[MonitoredStep] = []
    for item in rest:
        if isinstance(item, NodeState):
            steps[-1] = replace(steps[-1], after=item)
        elif isinstance(item, list):
            outputs = (Send(each) if isinstance(each, Message) else each for each in item)
            steps[-1] = replace(steps[-1], outputs=tuple(outputs))
        else:
            state = steps[-1].after if steps else first
            steps.append(
                Step(1, state, Receive(item) if isinstance(item, Message) else item, state, ())
            )
    return list(rule_violations((first,) * servers, steps, checker))


def pre_vote(term: int = 2, length: int = 0, source: int = 2) -> PreVote:
    return PreVote(
        source=source,
        destination=3 - source,
        term=term,
        last_log_index=length,
        last_log_term=min(length, 1),
    )


def answer(term: int, *, granted: bool) -> PreVoteReply:
    return PreVoteReply(source=1, destination=2, term=term, vote_granted=granted)


GRANT, REFUSAL = answer(2, granted=True), answer(1, granted=False)
GRANTED = replace(GRANT, source=2, destination=1)
ORDER, ORDERED = (
    TimeoutNow(source=1, destination=2, term=1),
    TimeoutNow(source=2, destination=1, term=1),
)
ASKING, STANDING = server(role=PreCandidate(frozenset())), server(2, 1, CANDIDATE)
RESIGNED, LONGER = server(vote=1, log=(A,)), server(vote=1, role=LEADER, log=(A, B))
