"""The rules on a Raft that pulls: what breaks them, what is odd but legal, and that it is safe."""

from dataclasses import replace
from itertools import product

import pytest

from raft_ref import (
    ClientRequest,
    ContactLost,
    HeartbeatTimeout,
    Members,
    NotLeader,
    QuorumCheck,
    Receive,
    Restart,
)
from spec.describe import DISCARDED
from spec.extensions.pulling.messages import (
    Fetch,
    FetchDiverged,
    FetchRefused,
    FetchReply,
    FetchSnapshot,
    FetchSnapshotReply,
)
from spec.monitor.checker import STRICT, RuleChecker
from spec.observation.events import HarmlessMessage
from spec.observation.evidence import Evidence
from spec.rule_forms import NotDecidable
from tests.spec.test_feature_rules import violations
from tests.support.observed_steps import (
    CANDIDATE,
    LEADER,
    append,
    compacted,
    request_vote,
    server,
    step,
    writing,
)
from tests.support.pulling_model import PullingModel, entries_of

IN, OUT = {"source": 2, "destination": 1}, {"source": 1, "destination": 2}
TICK = HeartbeatTimeout()


def follower(*terms, commit=0):
    return server(4, log=entries_of(terms), commit=commit)


def leader(*terms, commit=0):
    return server(4, 1, LEADER, entries_of(terms), commit)


def fetch(way, index, last, term=4, **more):
    return Fetch(**way, term=term, last_log_index=index, last_log_term=last, **more)


def diverged(way, fetched, end, term=4, **more):
    names = "last_log_index", "last_log_term", "end_index", "end_term"
    return FetchDiverged(**way, term=term, **dict(zip(names, fetched + end, strict=True)), **more)


def reply(*terms, term=4):
    start = {"prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
    return FetchReply(**IN, term=term, entries=entries_of(terms), **start)


def snapshot(way):
    return FetchSnapshotReply(**way, term=4, last_included_index=1, last_included_term=1)


def among(state, *voters):
    return state.with_log(replace(state.log, snapshot_members=Members.all_voting(voters)))


AHEAD, LEADING = follower(1, 1, 3, 3), leader(1, 2, 2, 4)
FIRST_ROUND, SECOND_ROUND = diverged(IN, (4, 3), (3, 2)), diverged(IN, (2, 1), (1, 1))

LEGAL = {
    "a fetch after a restart": (follower(1, 4), Restart(), [fetch(OUT, 2, 4)]),
    "a fetch in term 0": (server(0), TICK, [fetch(OUT, 0, 0, term=0)]),
    "its refusal": (server(0), fetch(IN, 0, 0, term=0), [FetchRefused(**OUT, term=0)]),
    "a fetch from the middle": (AHEAD, TICK, [fetch(OUT, 2, 1)]),
    "a fetch of discarded entries": (compacted(AHEAD, 3), TICK, [fetch(OUT, 1, 1)]),
    "a fetch, then a new term": (follower(), request_vote(5), server(5), [fetch(OUT, 0, 0)]),
    "a fetch, then a truncation": (AHEAD, FIRST_ROUND, follower(1, 1), [fetch(OUT, 4, 3)]),
    "a commit by a fetch": (leader(4), fetch(IN, 1, 4), leader(4, commit=1)),
    "a true divergence": (LEADING, TICK, [diverged(OUT, (4, 3), (3, 2))]),
    "one that stops at the fetch": (LEADING, TICK, [diverged(OUT, (2, 3), (2, 2))]),
    "any term at index 0": (leader(4), TICK, [diverged(OUT, (1, 3), (0, 3))]),
    "two rounds": (AHEAD, FIRST_ROUND, follower(1, 1), SECOND_ROUND, follower(1)),
    "one entry at a time": (AHEAD, FIRST_ROUND, follower(1, 1, 3)),
    "a commit of what matches": (
        follower(1, 1),
        replace(SECOND_ROUND, leader_commit=3),
        follower(1, commit=1),
    ),
    "a commit of fewer entries of end_term": (
        follower(1, 2, 3, 3),
        replace(FIRST_ROUND, leader_commit=4),
        follower(1, 2, commit=2),
    ),
    "a pulled snapshot": (
        follower(),
        snapshot(IN),
        compacted(follower(1, commit=1), 1),
        [fetch(OUT, 1, 1)],
    ),
    "a chunk": (follower(), snapshot(IN), [FetchSnapshot(**OUT, term=4)]),
    "stale responses": (AHEAD, reply(term=3), replace(FIRST_ROUND, term=3)),
    "a leader ignores an old one": (LEADING, append(term=3)),
    "a diverged fetch is an answer": (LEADING, QuorumCheck(), fetch(IN, 4, 3), QuorumCheck()),
    "a dropped response is no contact": (follower(), reply(4), request_vote(5), server(5)),
    "a leader by hearsay": (
        follower(),
        FetchRefused(**IN, term=4, leader=3),
        ClientRequest("v"),
        [NotLeader(3)],
    ),
}
BROKEN = [
    ("ACK-CONFIRMED", (AHEAD, TICK, [fetch(OUT, 4, 4)])),
    ("ACK-CONFIRMED", (AHEAD, TICK, [fetch(OUT, 5, 3)])),
    ("ACK-CONFIRMED", (compacted(AHEAD, 3), TICK, [fetch(OUT, 1, 4)])),
    ("ACK-CONFIRMED", (server(3), reply(3), follower(3), [fetch(OUT, 1, 3, term=3)])),
    ("ACK-TERM", (AHEAD, TICK, [fetch(OUT, 4, 3, term=3)])),
    ("COMMIT-QUORUM", (leader(4), fetch(IN, 1, 3), leader(4, commit=1))),
    ("COMMIT-QUORUM", (leader(4), fetch(IN, 1, 4, by_observer=True), leader(4, commit=1))),
    ("COMMIT-CURRENT-TERM", (leader(3), fetch(IN, 1, 3), leader(3, commit=1))),
    ("APPEND-LEADER", (follower(1), TICK, [diverged(OUT, (2, 1), (1, 1))])),
    ("APPEND-TRUTHFUL", (LEADING, TICK, [diverged(OUT, (4, 3), (2, 2))])),
    ("APPEND-TRUTHFUL", (LEADING, TICK, [diverged(OUT, (4, 3), (3, 1))])),
    ("SNAPSHOT-TRUTHFUL", (leader(2), TICK, [snapshot(OUT)])),
    ("FOLLOWER-SPLICE-CONFLICT", (AHEAD, FIRST_ROUND, follower(1))),
    ("FOLLOWER-SPLICE-CONFLICT", (follower(1, 2, 2, 4), FIRST_ROUND, follower(1, 2, 2))),
    ("FOLLOWER-CURRENT-TERM", (follower(1, 1), replace(SECOND_ROUND, term=3), follower(1))),
    ("FOLLOWER-SPLICE-SOURCE", (follower(1, 1), SECOND_ROUND, follower(1, 4))),
    ("LOG-SOURCE", (AHEAD, FetchRefused(**IN, term=4), follower(1))),
    (
        "COMMIT-CONFIRMED",
        (follower(1, 1), replace(SECOND_ROUND, leader_commit=2), follower(1, 1, commit=2)),
    ),
    ("QUORUM-CHECK", (LEADING, QuorumCheck(), fetch(IN, 0, 0, term=3), QuorumCheck())),
    ("CONTACT-VOTE", (follower(), reply(), [fetch(OUT, 0, 0)], request_vote(5), server(5))),
    ("REJOIN", (among(LEADING, 1, 3), append(term=3))),
    ("REDIRECT-LEADER", (follower(), TICK, [FetchRefused(**OUT, term=4, leader=3)])),
    ("TERM-ADOPT", (server(1), HarmlessMessage(2, "Error", 2), server(3))),
]


@pytest.mark.parametrize("name", LEGAL)
def test_odd_but_legal(name):
    assert violations(LEGAL[name]) == []


@pytest.mark.parametrize(("rule", "history"), BROKEN)
def test_exactly_one_rule_is_broken(rule, history):
    assert [each.rule.id for each in violations(history)] == [rule]


@pytest.mark.parametrize(
    ("sent", "broken"),
    [
        (fetch(OUT, 2, 4), ["ACK-DURABLE"]),
        (fetch(OUT, 1, 1), []),
        (fetch(OUT, 2, 4, by_observer=True), []),
        (replace(fetch(OUT, 2, 4), destination=3), []),
    ],
)
def test_only_a_fetch_that_counts_must_be_durable(sent, broken):
    state, known = follower(1, 4), Evidence(leaders=frozenset({2}))
    unflushed = writing(step(state, TICK, state, sent, evidence=known), follower())
    assert [rule.id for rule, _ in STRICT.verdicts(unflushed)] == broken


def test_a_response_without_an_effect_may_still_be_a_contact():
    checker = RuleChecker(features=frozenset({"single_server_changes"}))
    heard = among(follower(), 1, 3), reply()
    assert violations((*heard, request_vote(5)), checker) == []
    (found,) = violations((*heard, ContactLost(), request_vote(5)), checker)
    assert found.rule.id == "VOTE-STRANGER"


@pytest.mark.parametrize(
    ("fetched", "end", "is_open"),
    [((2, 1), (1, 1), True), ((2, 1), (0, 0), True), ((4, 3), (1, 1), False)],
)
def test_a_divergence_among_discarded_entries(fetched, end, is_open):
    state, checker = compacted(LEADING, 3), RuleChecker(unobserved=frozenset({DISCARDED}))
    ((rule, verdict),) = checker.verdicts(step(state, TICK, state, diverged(OUT, fetched, end)))
    assert (rule.id, isinstance(verdict, NotDecidable)) == ("APPEND-TRUTHFUL", is_open)


@pytest.mark.parametrize(
    ("term", "after", "is_open"),
    [(2, server(2), False), (None, server(2), True), (1, server(2, 1, CANDIDATE), True)],
)
def test_a_harmless_kind_explains_its_own_term(term, after, is_open):
    verdicts = STRICT.verdicts(step(server(1), HarmlessMessage(2, "Error", term), after))
    assert [verdict for _, verdict in verdicts] == [NotDecidable(("Error",))] * is_open


def test_a_divergence_excludes_no_entry_that_its_leader_has_or_may_append():
    model = PullingModel(entries=2)
    for log in model.logs(2):
        sent = [each for each in model.responses(2, log) if isinstance(each, FetchDiverged)]
        entries = enumerate((*log, 2), start=1)
        assert sent
        assert not any(each.excludes(*entry) for each, entry in product(sent, entries))


def test_a_divergence_confirms_only_entries_that_its_leader_has():
    def obey_log_matching(one, other):
        return all(one[: one.index(it)] == other[: other.index(it)] for it in {*one} & {*other})

    for own, leaders in product(PullingModel(entries=3).logs(3), repeat=2):
        for end in enumerate(leaders, start=1) if obey_log_matching(own, leaders) else ():
            state, event = follower(*own), Receive(diverged(IN, (4, 3), end))
            confirmed = step(state, event, state).after.evidence.confirmed_index
            assert own[:confirmed] == leaders[:confirmed]
            assert bool(confirmed) == (end[1] in own)


@pytest.mark.expensive
@pytest.mark.parametrize(("bounds", "states"), [({"entries": 2}, 719), ({"disks": True}, 590)])
def test_all_that_the_rules_allow_is_safe(bounds, states):
    assert PullingModel(**bounds).search() == (None, states)


@pytest.mark.parametrize("key", ["fetch-position", "truncated-entries", "stored-entry"])
def test_a_condition_is_needed(key):
    """The others need three terms: see ``tests/slow/rules/test_pulling.py``."""
    model = PullingModel(without=key, disks=key == "stored-entry")
    assert model.search()[0] == "LeaderCompleteness"
