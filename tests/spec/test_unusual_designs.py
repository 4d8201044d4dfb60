"""The rules allow four designs that the paper lacks, and no bug that hides behind them: deleting a
mismatch at prevLogIndex, a `LastEntryReply`, a `TermlessHeartbeat` and a `ForcedElection`."""

from dataclasses import replace
from itertools import product

import pytest

from raft_ref import ClientRequest, ElectionTimeout, NotLeader
from spec.monitor.checker import STRICT
from spec.observation.events import ForcedElection, TermlessHeartbeat
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import ReportedState
from spec.observation.extensions.pulling import LastEntryReply
from spec.properties.auxiliary import ClientRedirection
from spec.property_forms import Step
from tests.spec.test_pulling_rules import IN, OUT, TICK, follower, leader
from tests.support import pulling_model
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    append,
    compacted,
    request_vote,
    server,
    step,
    success,
    writing,
)
from tests.support.pulling_model import PullingModel
from tests.support.step_histories import violations


def naming(way, index, last, term=4):
    return LastEntryReply(**way, term=term, last_log_index=index, last_log_term=last)


def broken(observed):
    return [rule.id for rule, _ in STRICT.verdicts(observed)]


HELD, MISMATCH = follower(1, 2, 2), append(term=4, prev=(2, 3))
REJECTION = replace(success(0, term=4, source=1), success=False)
BEAT, ASKED = TermlessHeartbeat(2, "raft.TermlessHeartbeat"), ClientRequest("v")
FORCED, STANDING = ForcedElection(), server(2, 1, CANDIDATE)

LEGAL = {
    "a deleted mismatch": (HELD, MISMATCH, follower(1)),
    "in a new term": (server(3, log=HELD.log.entries), MISMATCH, follower(1)),
    "just after a snapshot": (
        compacted(follower(1, 2, commit=1), 1),
        MISMATCH,
        compacted(follower(1, commit=1), 1),
    ),
    "a reply that names the mismatch": (HELD, MISMATCH, [naming(OUT, 3, 2)]),
    "a commit by such a reply": (leader(4), naming(IN, 1, 4), leader(4, commit=1)),
    "a redirect after a heartbeat": (follower(), BEAT, ASKED, [NotLeader(2)]),
    "a forced election": (server(), ElectionTimeout(), STANDING, [FORCED]),
}
BROKEN = [
    ("FOLLOWER-CURRENT-TERM", (HELD, replace(MISMATCH, term=3), follower(1), [REJECTION])),
    ("COMMIT-STABLE", (follower(1, 2, commit=2), MISMATCH, follower(1, commit=2))),
    ("LEADER-APPEND-ONLY", (leader(1, 2), MISMATCH, leader(1))),
    ("FOLLOWER-SPLICE-CONFLICT", (HELD, MISMATCH, follower())),
    ("FOLLOWER-SPLICE-CONFLICT", (HELD, MISMATCH, follower(1, 2))),
    ("FOLLOWER-SPLICE-CONFLICT", (HELD, append(term=4, prev=(2, 2)), follower(1))),
    ("FOLLOWER-SPLICE-CONFLICT", (HELD, append(term=4, prev=(4, 3)), follower(1, 2))),
    # A mismatch says nothing about the entries before it.
    ("ACK-CONFIRMED", (HELD, MISMATCH, follower(1), [success(1, term=4, source=1)])),
    ("ACK-CONFIRMED", (HELD, MISMATCH, [naming(OUT, 3, 4)])),
    ("ACK-CONFIRMED", (HELD, MISMATCH, [naming(OUT, 4, 2)])),
    ("ACK-TERM", (HELD, TICK, [naming(OUT, 3, 2, term=3)])),
    ("COMMIT-QUORUM", (leader(4), naming(IN, 1, 3), leader(4, commit=1))),
    ("COMMIT-QUORUM", (leader(3, 4), naming(IN, 2, 3, term=3), leader(3, 4, commit=2))),
    ("COMMIT-CURRENT-TERM", (leader(3, 4), naming(IN, 1, 3), leader(3, 4, commit=1))),
    ("REDIRECT-LEADER", (follower(), BEAT, ASKED, [NotLeader(3)])),
    ("REDIRECT-LEADER", (follower(), BEAT, request_vote(5), server(5), ASKED, [NotLeader(2)])),
    ("LOG-SOURCE", (HELD, BEAT, follower(1))),
    ("ACK-CONFIRMED", (HELD, BEAT, [success(1, term=4, source=1)])),
    ("VOTE-SELF", (server(), ElectionTimeout(), server(2, None, CANDIDATE), [FORCED])),
    ("PREVOTE-QUORUM", (server(), ElectionTimeout(), [FORCED], ElectionTimeout(), STANDING)),
]


@pytest.mark.parametrize("name", LEGAL)
def test_odd_but_legal(name):
    assert violations(LEGAL[name]) == []


@pytest.mark.parametrize(("rule", "history"), BROKEN)
def test_exactly_one_rule_is_broken(rule, history):
    assert [each.rule.id for each in violations(history)] == [rule]


def test_a_server_behind_an_adapter_may_delete_a_mismatch():
    before, after = (ReportedState(each.persistent) for each in (HELD, follower(1)))
    assert broken(step(before, MISMATCH, after)) == []


@pytest.mark.parametrize(
    ("event", "after"),
    [(replace(MISMATCH, leader_commit=1), follower(1, commit=1)), (BEAT, follower(1, 2, commit=1))],
)
def test_neither_a_mismatch_nor_a_termless_heartbeat_commits(event, after):
    assert broken(step(follower(1, 2), event, after)) == ["COMMIT-CONFIRMED", "COMMIT-CLAIMED"]


def test_a_mismatch_allows_no_entry_in_its_place():
    assert "FOLLOWER-PREV-MATCH" in broken(step(HELD, MISMATCH, follower(1, 3)))


@pytest.mark.parametrize(
    ("has_led", "heard_in", "is_violated"), [(True, 4, False), (False, 4, True), (True, 3, True)]
)
def test_a_termless_heartbeat_excuses_only_naming_a_leader_in_its_receivers_term(
    has_led, heard_in, is_violated
):
    steps = [
        Step(2, STANDING, TICK, server(2, 2, LEADER) if has_led else STANDING, ()),
        Step(1, server(heard_in), BEAT, server(heard_in), ()),
        Step(1, follower(), ASKED, follower(), (NotLeader(2),)),
    ]
    checked = ClientRedirection()
    memory = checked.initial()
    for fact in filter(None, map(checked.fact, steps)):
        memory = checked.remember(memory, fact)
    assert (checked.violation(memory) is not None) == is_violated


# --- a LastEntryReply amounts to an acknowledgement: see `spec.proof.guards` ---------------------

BOUNDS = PullingModel(entries=2)
LOGS, POSITIONS = BOUNDS.logs(4), BOUNDS.positions(4)


def acknowledgement(reply):
    return success(reply.match_index, reply.term, reply.source)


@pytest.mark.expensive
def test_after_a_heartbeat_the_sender_of_a_reply_may_acknowledge():
    counted = 0
    for log, position, base in product(LOGS, POSITIONS, range(3)):
        state, reply = compacted(follower(*log), min(base, len(log))), naming(OUT, *position)
        if broken(step(state, TICK, state, reply)):
            continue
        index = reply.match_index and max(reply.match_index, state.log.snapshot_index)
        assert not index or state.log.term_at(index) == reply.term  # so its leader has made it
        heartbeat = append(term=4, prev=(index, index and 4))
        assert broken(step(state, heartbeat, state, acknowledgement(reply))) == []
        counted += bool(index)
    assert counted


@pytest.mark.expensive
def test_a_reply_to_the_leader_must_be_as_durable_as_an_acknowledgement():
    known, verdicts = Evidence(leaders=frozenset({2}), confirmed_index=2), set()
    for log, flushed in product(filter(None, LOGS), range(3)):
        state, reply = follower(*log), naming(OUT, len(log), log[-1])
        named, plain = (
            broken(writing(step(state, TICK, state, it, evidence=known), follower(*log[:flushed])))
            for it in (reply, acknowledgement(reply))
        )
        assert named == plain
        verdicts.update(named)
    assert verdicts == {"ACK-DURABLE"}


@pytest.mark.expensive
def test_a_reply_commits_no_more_than_an_acknowledgement():
    commits = 0
    for log, position, index in product(LOGS, POSITIONS, (1, 2)):
        before, after, reply = leader(*log), leader(*log, commit=index), naming(IN, *position)
        if not broken(step(before, reply, after)):
            assert broken(step(before, acknowledgement(reply), after)) == []
            commits += 1
    assert commits


@pytest.mark.expensive
@pytest.mark.parametrize("bounds", [{"entries": 2}, {"disks": True}])
def test_servers_that_send_every_allowed_reply_are_safe(bounds, monkeypatch):
    """They reach the same states as servers that fetch, whose slow tests have larger bounds."""
    _, states = PullingModel(**bounds).search()
    monkeypatch.setattr(pulling_model, "Fetch", LastEntryReply)
    assert PullingModel(**bounds).search() == (None, states)
