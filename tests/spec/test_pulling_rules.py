"""The rules on a Raft that pulls: what breaks them, what is odd but legal, and that it is safe.

A history is S1's first state, followed by events. Each event is followed by the new state if that
differs, and by a list of the outputs if there are any. Logs are given as the terms of their
entries, and the current term is 4. `IN` is a message from S2, and `OUT` a message to S2.
"""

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
from spec.monitor.checker import STRICT, RuleChecker
from spec.observation.events import HarmlessMessage
from spec.observation.evidence import Evidence
from spec.observation.extensions.pulling import (
    Fetch,
    FetchDiverged,
    FetchRefused,
    FetchReply,
    FetchSnapshot,
    FetchSnapshotReply,
)
from spec.rule_forms import NotDecidable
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
from tests.support.step_histories import violations

IN, OUT = {"source": 2, "destination": 1}, {"source": 1, "destination": 2}
TICK = HeartbeatTimeout()


def follower(*terms, commit=0):
    return server(4, log=entries_of(terms), commit=commit)


def leader(*terms, commit=0):
    return server(4, 1, LEADER, entries_of(terms), commit)


def fetch(way, last_index, last_term, term=4, **more):
    return Fetch(**way, term=term, last_log_index=last_index, last_log_term=last_term, **more)


def diverged(way, fetched, end, term=4, **more):
    """``fetched`` is the follower's last index and term; ``end`` is the leader's answer to it."""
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
    "a refusal in term 0": (server(0), fetch(IN, 0, 0, term=0), [FetchRefused(**OUT, term=0)]),
    "a fetch from the middle": (AHEAD, TICK, [fetch(OUT, 2, 1)]),
    "a fetch of discarded entries": (compacted(AHEAD, 3), TICK, [fetch(OUT, 1, 1)]),
    "a fetch, then a new term": (follower(), request_vote(5), server(5), [fetch(OUT, 0, 0)]),
    "a fetch, then a truncation": (AHEAD, FIRST_ROUND, follower(1, 1), [fetch(OUT, 4, 3)]),
    "a commit by a fetch": (leader(4), fetch(IN, 1, 4), leader(4, commit=1)),
    "a true divergence": (LEADING, TICK, [diverged(OUT, (4, 3), (3, 2))]),
    "a divergence that stops at the fetch": (LEADING, TICK, [diverged(OUT, (2, 3), (2, 2))]),
    "any term at index 0": (leader(4), TICK, [diverged(OUT, (1, 3), (0, 3))]),
    "two rounds of truncation": (AHEAD, FIRST_ROUND, follower(1, 1), SECOND_ROUND, follower(1)),
    "truncating one entry at a time": (AHEAD, FIRST_ROUND, follower(1, 1, 3)),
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
    "fetching the next chunk of a snapshot": (
        follower(),
        snapshot(IN),
        [FetchSnapshot(**OUT, term=4)],
    ),
    "stale responses": (AHEAD, reply(term=3), replace(FIRST_ROUND, term=3)),
    "a leader ignores a stale leader": (LEADING, append(term=3)),
    "a diverged fetch is an answer": (LEADING, QuorumCheck(), fetch(IN, 4, 3), QuorumCheck()),
    "a dropped response is no contact": (follower(), reply(4), request_vote(5), server(5)),
    "a leader that a refusal names": (
        follower(),
        FetchRefused(**IN, term=4, leader=3),
        ClientRequest("v"),
        [NotLeader(3)],
    ),
}
BROKEN = {
    "ACK-CONFIRMED": {
        "a fetch with a wrong last term": (AHEAD, TICK, [fetch(OUT, 4, 4)]),
        "a fetch from beyond the log": (AHEAD, TICK, [fetch(OUT, 5, 3)]),
        "a term above the snapshot's": (compacted(AHEAD, 3), TICK, [fetch(OUT, 1, 4)]),
        "a fetch of a past term with a new entry": (
            server(3),
            reply(3),
            follower(3),
            [fetch(OUT, 1, 3, term=3)],
        ),
    },
    "ACK-TERM": {"a fetch of a past term": (AHEAD, TICK, [fetch(OUT, 4, 3, term=3)])},
    "COMMIT-QUORUM": {
        "counting a diverged fetch": (leader(4), fetch(IN, 1, 3), leader(4, commit=1)),
        "counting an observer": (leader(4), fetch(IN, 1, 4, by_observer=True), leader(4, commit=1)),
    },
    "COMMIT-CURRENT-TERM": {
        "committing an old entry by count": (leader(3), fetch(IN, 1, 3), leader(3, commit=1)),
    },
    "APPEND-LEADER": {
        "a follower reports a divergence": (follower(1), TICK, [diverged(OUT, (2, 1), (1, 1))]),
    },
    "APPEND-TRUTHFUL": {
        "a divergence with too low an index": (LEADING, TICK, [diverged(OUT, (4, 3), (2, 2))]),
        "a divergence with a wrong term": (LEADING, TICK, [diverged(OUT, (4, 3), (3, 1))]),
    },
    "SNAPSHOT-TRUTHFUL": {"a snapshot of another log": (leader(2), TICK, [snapshot(OUT)])},
    "FOLLOWER-SPLICE-CONFLICT": {
        "truncating more than diverges": (AHEAD, FIRST_ROUND, follower(1)),
        "truncating an entry of the leader's term": (
            follower(1, 2, 2, 4),
            FIRST_ROUND,
            follower(1, 2, 2),
        ),
    },
    "FOLLOWER-CURRENT-TERM": {
        "obeying a stale divergence": (follower(1, 1), replace(SECOND_ROUND, term=3), follower(1)),
    },
    "FOLLOWER-SPLICE-SOURCE": {
        "inventing an entry": (follower(1, 1), SECOND_ROUND, follower(1, 4)),
    },
    "LOG-SOURCE": {"truncating on a refusal": (AHEAD, FetchRefused(**IN, term=4), follower(1))},
    "COMMIT-CONFIRMED": {
        "committing a diverged entry": (
            follower(1, 1),
            replace(SECOND_ROUND, leader_commit=2),
            follower(1, 1, commit=2),
        ),
    },
    "QUORUM-CHECK": {
        "counting a stale fetch": (LEADING, QuorumCheck(), fetch(IN, 0, 0, term=3), QuorumCheck()),
    },
    "CONTACT-VOTE": {
        "a new term while in contact with the leader": (
            follower(),
            reply(),
            [fetch(OUT, 0, 0)],
            request_vote(5),
            server(5),
        ),
    },
    "REJOIN": {"ignoring a stale non-member": (among(LEADING, 1, 3), append(term=3))},
    "REDIRECT-LEADER": {
        "naming an unknown leader": (follower(), TICK, [FetchRefused(**OUT, term=4, leader=3)]),
    },
    "TERM-ADOPT": {
        "a term above the message's": (server(1), HarmlessMessage(2, "Error", 2), server(3)),
    },
}
"""By rule and by name, the histories that break only that rule."""


@pytest.mark.parametrize("name", LEGAL)
def test_odd_but_legal(name):
    assert violations(LEGAL[name]) == []


@pytest.mark.parametrize(("rule", "name"), [(rule, it) for rule in BROKEN for it in BROKEN[rule]])
def test_exactly_one_rule_is_broken(rule, name):
    assert [each.rule.id for each in violations(BROKEN[rule][name])] == [rule]


@pytest.mark.parametrize(
    ("sent", "broken"),
    [
        pytest.param(fetch(OUT, 2, 4), ["ACK-DURABLE"], id="an entry of the term"),
        pytest.param(fetch(OUT, 1, 1), [], id="an entry of an earlier term"),
        pytest.param(fetch(OUT, 2, 4, by_observer=True), [], id="by an observer"),
        pytest.param(replace(fetch(OUT, 2, 4), destination=3), [], id="to a non-leader"),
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
    ("fetched", "end", "is_undecidable"),
    [
        pytest.param((2, 1), (1, 1), True, id="within the snapshot"),
        pytest.param((2, 1), (0, 0), True, id="at the empty log"),
        pytest.param((4, 3), (1, 1), False, id="refuted by the snapshot's last entry"),
    ],
)
def test_a_divergence_among_discarded_entries(fetched, end, is_undecidable):
    state, checker = compacted(LEADING, 3), RuleChecker(unobserved=frozenset({DISCARDED}))
    ((rule, verdict),) = checker.verdicts(step(state, TICK, state, diverged(OUT, fetched, end)))
    assert (rule.id, isinstance(verdict, NotDecidable)) == ("APPEND-TRUTHFUL", is_undecidable)


@pytest.mark.parametrize(
    ("term", "after", "is_undecidable"),
    [
        pytest.param(2, server(2), False, id="the message's term"),
        pytest.param(None, server(2), True, id="a message without a term"),
        pytest.param(1, server(2, 1, CANDIDATE), True, id="an election"),
    ],
)
def test_a_harmless_kind_explains_its_own_term(term, after, is_undecidable):
    verdicts = STRICT.verdicts(step(server(1), HarmlessMessage(2, "Error", term), after))
    assert [verdict for _, verdict in verdicts] == [NotDecidable(("Error",))] * is_undecidable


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
    """The others need three terms: see ``tests/spec/test_pulling_rules_slow.py``."""
    model = PullingModel(without=key, disks=key == "stored-entry")
    assert model.search()[0] == "LeaderCompleteness"
