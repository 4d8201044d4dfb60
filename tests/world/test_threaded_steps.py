"""The rules of the specification, on steps as the harness for hashicorp/raft writes them."""

import json

import pytest

from model_check.world.steps import broken_steps

FIRST = {"term": 1, "payload": None, "members": {"voters": [0, 1, 2]}}
COMMAND = {"term": 2, "payload": "x=1"}


def state(term=2, vote=-1, role="follower", commit=0, *, has_leader=False):
    return [term, vote, role, commit, has_leader]


def arrives(kind, term, source=1, **fields):
    return [kind, {"source": source, "destination": 0, "term": term, **fields}]


def leaves(kind, term, destination=1, **fields):
    return [kind, {"source": 0, "destination": destination, "term": term, **fields}]


def ending(index, term):
    return {"last_log_index": index, "last_log_term": term}


def append(previous=(2, 2), entries=(), commit=0, source=1, term=2):
    fields = {"prev_log_index": previous[0], "prev_log_term": previous[1], "leader_commit": commit}
    return arrives("AppendEntries", term, source, entries=entries, **fields)


def ack(index):
    return leaves("AppendEntriesReply", 2, success=True, match_index=index)


def broken(*steps, skips_pre_vote=True):
    start = {"event": "start", "state": state(), "log": [0, 0, None, 0, [FIRST, COMMAND]]}
    every = enumerate([{**start, "skips_pre_vote": skips_pre_vote}, *steps])
    notes = (json.dumps({"line": line, "server": 0, **step}) for line, step in every)
    return [(found.rule, found.key) for found in broken_steps(notes)]


VOTE = {
    "received": arrives("RequestVote", 3, **ending(2, 2)),
    "sent": leaves("RequestVoteReply", 3, vote_granted=True),
    "state": state(3, 1),
}
STANDS = {"event": "timeout", "state": state(3, role="candidate")}
LEADS = {"state": state(3, 0, "leader")}
GRANT = {"received": arrives("RequestVoteReply", 3, vote_granted=True)}
CONTACT = {"received": append(source=2), "state": state(has_leader=True)}
STORES = {"received": append(entries=[COMMAND]), "sent": ack(3)}
ASKS = {"event": "send", "sent": leaves("RequestVote", 3, **ending(2, 2))}
STALE = {"received": append((0, 0), term=1)}


def pre_vote(*, granted):
    answer = leaves("PreVoteReply", 3, vote_granted=granted)
    asked = {"received": arrives("PreVote", 3, **ending(3, 2)), "sent": answer}
    return [{"state": state(role="pre_candidate")}, asked]


@pytest.mark.parametrize(
    ("rule", "wrong", "right"),
    [
        ("VOTE-TRUTHFUL", [{**VOTE, "state": state(3)}], [VOTE]),
        ("CONTACT-VOTE", [CONTACT, VOTE], [CONTACT, {"state": state()}, VOTE]),
        ("PREVOTE-UP-TO-DATE", pre_vote(granted=False), pre_vote(granted=True)),
        ("ELECT-QUORUM", [STANDS, LEADS], [STANDS, GRANT, LEADS]),
        ("TERM-ADOPT", [{"state": state(3)}], [STANDS]),
        (
            "ACK-CONFIRMED",
            [STORES],
            [{**STORES, "state": state(), "log": [0, 0, None, 2, [COMMAND]]}],
        ),
        (
            "COMMIT-CONFIRMED",
            [{"received": append((1, 1), commit=2), "state": state(commit=2)}],
            [{"received": append(commit=2), "state": state(commit=2)}],
        ),
        ("MEMBERS-LATEST", [{"members": {"voters": [0]}}], [{"members": FIRST["members"]}]),
        # The request leaves after its sender has gone on to the next term.
        ("VOTE-REQUEST-TRUTHFUL", [ASKS], [STANDS, {**STANDS, "state": state(4)}, ASKS]),
        # The server crashes before it answers.
        (
            "REJOIN",
            [{**STALE, "sent": leaves("AppendEntriesReply", 1, success=False, match_index=0)}],
            [STALE],
        ),
    ],
)
def test_a_rule_tells_a_wrong_run_from_a_similar_right_one(rule, wrong, right):
    assert [name for name, _ in broken(*wrong)] == [rule]
    assert broken(*right) == []


def test_an_election_needs_pre_votes_unless_they_are_disabled():
    granted = {"received": arrives("PreVoteReply", 3, vote_granted=True)}
    assert broken(STANDS, skips_pre_vote=False) == [("PREVOTE-QUORUM", "prevotes")]
    assert broken(granted, STANDS, skips_pre_vote=False) == []


def test_a_key_names_the_request_and_is_reported_once():
    assert broken(STORES, STORES) == [("ACK-CONFIRMED", "ack-index/AppendEntries")]


def test_a_heartbeat_may_store_its_term_one_step_before_it_names_the_leader():
    stores = {"received": append((0, 0), source=2, term=3), "state": state(3)}
    gains, loses = {"state": state(3, has_leader=True)}, {"state": state(3)}
    asked = {"received": arrives("RequestVote", 4, **ending(2, 2))}
    refuses = asked | {"sent": leaves("RequestVoteReply", 3, vote_granted=False)}
    grants = asked | {
        "sent": leaves("RequestVoteReply", 4, vote_granted=True),
        "state": state(4, 1),
    }
    assert broken(stores, grants) == []
    assert "CONTACT-VOTE" in dict(broken(stores, gains, grants))
    # VOTE-STRANGER applies since the server has no vote.
    removal = {**FIRST, "term": 2, "members": {"voters": [1, 2]}}
    removed = {"event": "start", "state": state(), "log": [0, 0, None, 0, [FIRST, removal]]}
    assert broken(removed, stores, gains, refuses) == []
    assert "VOTE-STRANGER" in dict(broken(removed, stores, refuses))
    assert "VOTE-STRANGER" in dict(broken(removed, stores, gains, loses, gains, refuses))


def test_a_server_may_rely_on_the_entries_of_a_failed_write():
    gains = {"state": state(), "log": [0, 0, None, 2, [COMMAND]]}
    acknowledges = {"received": append((3, 2)), "sent": ack(3)}
    assert broken({"event": "failed_write", **gains}, acknowledges) == []
    assert broken(gains, acknowledges) != []
    assert broken(acknowledges) != []
