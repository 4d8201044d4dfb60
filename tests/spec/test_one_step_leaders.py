"""The properties count a server that wins an election and steps down in the same step."""

from dataclasses import replace

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from raft_ref import NotLeader, Receive, Send, election
from spec.properties import ClientRedirection, ElectionSafety, LeaderCompleteness
from tests.spec.test_properties import X1, committed, elected, history, state, step
from tests.support import broken_cores
from tests.support import trace_lines as lines
from tests.support.engines import by_reference, summary
from tests.support.observed_steps import CANDIDATE, FOLLOWER, append, vote
from tests.trace.test_traces_oddities import judged


def gives_up(log, *sent):
    """Server 1, a candidate of term 2, gets a vote and ends as a follower."""
    return step(
        1, state(2, log, CANDIDATE), state(2, log), *map(Send, sent), event=Receive(vote(2))
    )


HEARTBEAT = append(term=2, source=1)


def test_it_must_be_the_only_leader_of_its_term():
    assert history(ElectionSafety(), gives_up([], HEARTBEAT), elected(2, 2))
    assert not history(ElectionSafety(), gives_up([], HEARTBEAT), elected(2, 3))


@pytest.mark.parametrize("sent", [(), (append(term=1, source=1),)])
def test_without_a_request_of_its_term_it_has_not_led(sent):
    assert not history(ElectionSafety(), gives_up([], *sent), elected(2, 2))


def test_it_must_have_all_committed_entries():
    assert history(LeaderCompleteness(), committed(2, 1, [X1], 1), gives_up([], HEARTBEAT))
    assert not history(LeaderCompleteness(), committed(2, 1, [X1], 1), gives_up([X1], HEARTBEAT))


def test_it_may_be_named_to_a_client():
    names = step(2, state(2), state(2), NotLeader(1))
    assert not history(ClientRedirection(), gives_up([], HEARTBEAT), names)
    assert history(ClientRedirection(), gives_up([]), names)


def test_a_search_without_the_rules_finds_two_of_them(monkeypatch):
    handle = election.handle_request_vote_reply

    def resigning(*arguments):
        done = handle(*arguments)
        return replace(done, state=replace(done.state, role=FOLLOWER))

    monkeypatch.setattr(election, "handle_request_vote_reply", resigning)
    bounds = Bounds(max_log=0, restarts=True, script=("timeout 1", "timeout 2", "restart 3"))
    setup = Setup(bounds=bounds, properties=("ElectionSafety",))
    assert summary(by_reference(setup.system())).violated is None
    broken_cores.forget_vote_in_restart(monkeypatch)
    assert summary(by_reference(setup.system())).violated == "ElectionSafety"


REMOVAL = {"term": 1, "command": None, "members": {"voters": [2, 3]}}


def starts(server, entries, commit_index):
    log = {"from": 1, "entries": entries}
    shown = {"current_term": 1, "voted_for": None, "role": "follower", "log": log}
    return lines.showing(lines.START | {"server": server}, **shown, commit_index=commit_index)


@pytest.mark.parametrize(
    ("other", "verdict"),
    [
        (starts(2, [REMOVAL], 1), "conforms"),
        (starts(2, [REMOVAL, lines.ENTRY], 2), "LeaderCompleteness"),
        (lines.showing(lines.request(2, [], 0), log={"from": 2, "entries": []}), "ElectionSafety"),
    ],
)
def test_a_trace_counts_it(other, verdict):
    steps = [
        (lines.request(1, [REMOVAL], 0), "follower"),
        (lines.TIMEOUT, "candidate"),
        (lines.granted(2), "candidate"),
        (lines.receives("RequestVoteReply", 3, term=2, vote_granted=True), "follower"),
    ]
    log = {"from": 1, "entries": [REMOVAL]}
    shown = [lines.showing(line, role=role, log=log, commit_index=0) for line, role in steps]
    fields = {"term": 2, "prev_log_index": 1, "prev_log_term": 1, "leader_commit": 0}
    heartbeat = lines.sends("AppendEntries", entries=[], **fields)
    assert judged(*shown, heartbeat, other, features=["single_server_changes"])[0] == verdict
