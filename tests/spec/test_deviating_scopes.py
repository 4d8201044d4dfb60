"""The choices and the property that the most general server has only for deviations."""

from dataclasses import replace

import pytest

from raft_ref import (
    Apply,
    HeartbeatTimeout,
    Members,
    ReadIndex,
    ReadIndexReply,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
)
from spec.most_general.messages import AllowedMessages
from spec.most_general.reads import read_outputs
from spec.most_general.scope import Scope
from spec.most_general.server import MostGeneralServer
from spec.observation.monitor_state import MonitorState
from spec.properties.reads import ReadsOfAppliedWrites
from spec.property_forms import Step
from tests.support.observed_steps import A, append, request_vote, server, vote

TICK, READS = HeartbeatTimeout(), Scope(rounds=1, requests=2)


def monitored(scope, node=1):
    evidence = MostGeneralServer(scope).initial_evidence
    return MonitorState(node, Members.all_voting((1, 2, 3)), server(1, 2), evidence)


def offered(scope, node, kind, last_request=0):
    state = monitored(scope, node)
    reads = replace(state.evidence.reads, last_request=last_request)
    state = replace(state, evidence=replace(state.evidence, reads=reads))
    choices = [[output.message for output in it] for it in read_outputs(scope, state, TICK)]
    assert all(choices)
    return [message for choice in choices for message in choice if isinstance(message, kind)]


@pytest.mark.parametrize(
    ("relayed", "node", "last", "asked"),
    [(False, 1, 0, [2, 3]), (False, 1, 2, []), (True, 3, 1, [2]), (True, 1, 0, [])],
)
def test_the_next_request_for_a_read_index(relayed, node, last, asked):
    requests = [ReadIndex(source=node, destination=to, term=1, id=last + 1) for to in asked]
    assert offered(replace(READS, relayed=relayed), node, ReadIndex, last) == requests


@pytest.mark.parametrize(("commits", "terms"), [(False, [1]), (True, [1, 2])])
def test_every_reply_with_a_read_index_is_offered(commits, terms):
    replies = offered(replace(READS, read_commits=commits), 1, ReadIndexReply)
    every = {(term, number, index) for term in terms for number in (1, 2) for index in (0, 1)}
    assert {(reply.term, reply.id, reply.index) for reply in replies} == every


@pytest.mark.parametrize(
    ("is_direct", "arrived", "allowed", "kinds"),
    [
        (True, request_vote(), "on arrival", {"RequestVoteReply"}),
        (True, append(), "on arrival", {"AppendEntriesReply"}),
        (True, vote(), "on arrival", set()),
        (False, append(), "on arrival", set()),
        (True, append(), "always", set()),
        (True, append(), "never", set()),
    ],
)
def test_a_direct_reply_is_one_that_only_its_request_allows(is_direct, arrived, allowed, kinds):
    class Messages(AllowedMessages):
        def _is_allowed(self, _after, _message, arrival=None):
            return bool(arrival) if allowed == "on arrival" else allowed == "always"

    scope = Scope(direct_replies=is_direct)
    replies = Messages(scope, ()).replies(monitored(scope), Receive(arrived))
    assert {type(reply).__name__ for reply in replies} == kinds


@pytest.mark.parametrize(
    ("state", "output", "is_stale"),
    [
        (server(1, 2), Apply(1, A), True),
        (server(2), Apply(1, A), True),
        (server(1, 3), Apply(1, A), False),
        (server(), ReadReady(1, 1), True),
        (server(1, 2), ReadLost(1), False),
    ],
)
def test_a_read_must_reflect_only_what_a_client_could_know(state, output, is_stale):
    reads = ReadsOfAppliedWrites()
    memory = reads.initial()
    for node, event, *outputs in [
        (2, TICK, output),
        (1, ReadRequest(1)),
        (1, TICK, ReadReady(1, 0)),
    ]:
        if fact := reads.fact(Step(node, state, event, state, outputs)):
            memory = reads.remember(memory, fact)
    assert (bool(reads.violation(memory)), {*memory.pending}) == (is_stale, set())
    assert reads.fact(Step(1, state, TICK, state, ())) is None
