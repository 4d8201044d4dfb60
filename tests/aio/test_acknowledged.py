"""A crash may lose exactly the changes on which no message and no commit depends."""

import pytest

from raft_ref.aio.acknowledged import AcknowledgedState
from raft_ref.aio.messages import APPEND_REPLY, OTHER, PRE_VOTE, VOTE, VOTE_REPLY, Message
from raft_ref.aio.states import INITIAL, Snapshot

A, B, C = ({"term": term, "command": "v1"} for term in (1, 1, 2))


def state(term, vote=None, *log, role="follower", commit=0):
    return Snapshot(term, vote, role, [*log], commit)


def grant(term, peer=2):
    return Message(peer, VOTE_REPLY, {"term": term, "vote_granted": True})


def ack(term, index, peer=2):
    return Message(peer, APPEND_REPLY, {"term": term, "success": True, "match_index": index})


def left(steps, recovered, arrivals=()):
    """Return the term, vote and log from which the restart is checked."""
    acknowledged = AcknowledgedState(1, 3, INITIAL)
    for message in arrivals:
        acknowledged.receive(message)
    for after, *messages in steps:
        acknowledged.observe(after, messages)
    nearest = acknowledged.nearest(recovered)
    return steps[-1][0].persistent if nearest is None else (*nearest.values(),)


@pytest.mark.parametrize(
    ("steps", "recovered", "expected"),
    [
        ([[state(1, 2)]], state(0), state(0)),
        ([[state(1, 2)]], state(1), state(1)),
        ([[state(1, 2)]], state(1, 3), state(1)),
        ([[state(1, 2)]], state(2), state(1, 2)),
        ([[state(1, 2), grant(1)]], state(1), state(1, 2)),
        ([[state(1, 2), grant(1)], [state(2)]], state(1, 2), state(1, 2)),
        ([[state(1, 2), grant(1)], [state(2)]], state(1), state(1, 2)),
        ([[state(1, 2), grant(1)], [state(2)]], state(0), state(1, 2)),
        ([[state(1, 2)], [state(2), grant(1)]], state(1, 2), state(1, 2)),
        ([[state(1, 1), Message(2, VOTE, {"term": 1})]], state(1), state(1, 1)),
        ([[state(1), Message(2, OTHER, {"term": 1})]], state(0), state(1)),
        ([[state(1), Message(2, PRE_VOTE, {"term": 2})]], state(0), state(0)),
        ([[state(1, None, A, B), ack(1, 1)]], state(1, None, A), state(1, None, A)),
        ([[state(1, None, A, B), ack(1, 2)]], state(1, None, A), state(1, None, A, B)),
        ([[state(1, None, A)]], state(0, None, A), state(1, None, A)),
        ([[state(1, None, A), ack(1, 1)], [state(2, None, C)]], state(1, None, A), None),
        ([[state(1, None, A), ack(1, 1)], [state(2, None, C)]], state(2), None),
        ([[state(1, None, A), ack(1, 1)], [state(2, None, C)]], state(2, None, A), None),
        ([[state(1, None, A)], [state(2, None, C), ack(1, 1)]], state(1, None, A), None),
        (
            [[state(1, None, A)], [state(2, None, C), ack(2, 1)]],
            state(2, None, A),
            state(2, None, C),
        ),
    ],
)
def test_a_restart_is_checked_from_the_nearest_legal_state(steps, recovered, expected):
    assert left(steps, recovered) == (expected or recovered).persistent


@pytest.mark.parametrize(
    ("arrivals", "log"),
    [([ack(1, 1)], [A]), ([ack(1, 1), ack(1, 1, 3)], []), ([ack(1, 1), ack(0, 1, 3)], [A])],
)
def test_a_leader_keeps_an_entry_for_which_it_has_counted_itself(arrivals, log):
    steps = [[state(1, 1, A, role="leader", commit=commit)] for commit in (0, 1)]
    assert left(steps, state(1, 1), arrivals) == (1, 1, log)
