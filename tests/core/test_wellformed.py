"""The limits of well-formed messages, and the error that names the field which is out of them."""

import pickle
from dataclasses import replace

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    CommitClaim,
    Config,
    ConflictHint,
    Entry,
    InstallSnapshot,
    MalformedEvent,
    Members,
    Message,
    NodeState,
    PreVote,
    ReadIndexReply,
    Receive,
    RequestVote,
    RequestVoteReply,
    step,
)

SERVER_1 = Config(id=1, servers=frozenset({1, 2, 3}))
KNOWN, UNKNOWN = Members.all_voting({1, 2, 3}), Members.all_voting({1, 4})

VOTE = RequestVote(source=2, destination=1, term=3, last_log_index=1, last_log_term=3)
PRE_VOTE = PreVote(source=2, destination=1, term=3, last_log_index=1, last_log_term=3)
GRANTED = RequestVoteReply(source=2, destination=1, term=1, vote_granted=True)
APPEND = AppendEntries(
    source=2,
    destination=1,
    term=3,
    prev_log_index=1,
    prev_log_term=2,
    entries=(Entry(2, "a"), Entry(3, "b")),
    leader_commit=0,
)
MATCHED = AppendEntriesReply(source=2, destination=1, term=1, success=True, match_index=0)
REJECTED = replace(MATCHED, success=False, term=3)
READ_INDEX = ReadIndexReply(source=2, destination=1, term=1, id=1, index=0)
SNAPSHOT = InstallSnapshot(
    source=2, destination=1, term=3, last_included_index=1, last_included_term=3
)


@pytest.mark.parametrize(
    "message",
    [
        VOTE,
        PRE_VOTE,
        GRANTED,
        APPEND,
        MATCHED,
        SNAPSHOT,
        READ_INDEX,
        replace(GRANTED, committed=CommitClaim(1, 1)),
        replace(APPEND, entries=(Entry(2, None, KNOWN),)),
        replace(REJECTED, hint=ConflictHint(1, 1)),
        replace(REJECTED, hint=ConflictHint(1, 3)),
        replace(REJECTED, hint=ConflictHint(1, None)),
        replace(SNAPSHOT, members=KNOWN),
    ],
)
def test_a_message_at_the_limits_is_handled(message: Message) -> None:
    state = step(SERVER_1, NodeState(), Receive(message)).state
    assert state.current_term == (0 if isinstance(message, PreVote) else message.term)


UP_TO_TERM = "from 1 to the message's term 3"
ASCENDING = "entries must be in terms that never decrease"

MALFORMED: list[tuple[Message, str]] = [
    (replace(GRANTED, source=1), "source must be one of the other servers [2, 3], not 1"),
    (replace(GRANTED, source=4), "source must be one of the other servers [2, 3], not 4"),
    (replace(GRANTED, destination=3), "destination must be this server, 1, not 3"),
    (replace(GRANTED, term=0), "term must be at least 1, not 0"),
    (replace(VOTE, last_log_index=-1), "last_log_index must be at least 0, not -1"),
    (replace(VOTE, last_log_index=0), "last_log_term must be 0 where last_log_index is 0, not 3"),
    (replace(VOTE, last_log_term=0), f"last_log_term must be {UP_TO_TERM}, not 0"),
    (replace(VOTE, last_log_term=4), f"last_log_term must be {UP_TO_TERM}, not 4"),
    (replace(PRE_VOTE, last_log_term=4), f"last_log_term must be {UP_TO_TERM}, not 4"),
    (replace(VOTE, committed=CommitClaim(0, 1)), "committed.index must be at least 1, not 0"),
    (replace(VOTE, committed=CommitClaim(1, 0)), f"committed.term must be {UP_TO_TERM}, not 0"),
    (replace(VOTE, committed=CommitClaim(1, 4)), f"committed.term must be {UP_TO_TERM}, not 4"),
    (replace(APPEND, prev_log_index=-1), "prev_log_index must be at least 0, not -1"),
    (replace(APPEND, prev_log_index=0), "prev_log_term must be 0 where prev_log_index is 0, not 2"),
    (replace(APPEND, prev_log_term=0), f"prev_log_term must be {UP_TO_TERM}, not 0"),
    (replace(APPEND, prev_log_term=4, entries=()), f"prev_log_term must be {UP_TO_TERM}, not 4"),
    (replace(APPEND, entries=APPEND.entries[::-1]), f"{ASCENDING}, from 2 to 3, not [3, 2]"),
    (replace(APPEND, entries=(Entry(1, ""),)), f"{ASCENDING}, from 2 to 3, not [1]"),
    (replace(APPEND, entries=(Entry(4, ""),)), f"{ASCENDING}, from 2 to 3, not [4]"),
    (
        replace(APPEND, prev_log_index=0, prev_log_term=0, entries=(Entry(0, ""),)),
        f"{ASCENDING}, from 1 to 3, not [0]",
    ),
    (
        replace(APPEND, entries=(Entry(2, "a"), Entry(2, None, UNKNOWN))),
        "members must be among the servers [1, 2, 3], not [1, 4]",
    ),
    (replace(APPEND, leader_commit=-1), "leader_commit must be at least 0, not -1"),
    (replace(APPEND, round=-1), "round must be at least 0, not -1"),
    (replace(MATCHED, round=-1), "round must be at least 0, not -1"),
    (replace(MATCHED, match_index=-1), "match_index must be at least 0, not -1"),
    (replace(REJECTED, match_index=1), "match_index of a rejection must be 0, not 1"),
    (
        replace(MATCHED, hint=ConflictHint(1, 1)),
        "hint of an acknowledgement must be absent, not given",
    ),
    (replace(REJECTED, hint=ConflictHint(0, None)), "hint.index must be at least 1, not 0"),
    (
        replace(REJECTED, hint=ConflictHint(1, 0)),
        f"hint.term must be absent, or {UP_TO_TERM}, not 0",
    ),
    (
        replace(REJECTED, hint=ConflictHint(1, 4)),
        f"hint.term must be absent, or {UP_TO_TERM}, not 4",
    ),
    (replace(SNAPSHOT, last_included_index=0), "last_included_index must be at least 1, not 0"),
    (replace(SNAPSHOT, last_included_term=4), f"last_included_term must be {UP_TO_TERM}, not 4"),
    (replace(READ_INDEX, id=0), "id must be at least 1, not 0"),
    (replace(READ_INDEX, index=-1), "index must be at least 0, not -1"),
    (replace(SNAPSHOT, round=-1), "round must be at least 0, not -1"),
    (replace(SNAPSHOT, members=UNKNOWN), "members must be among the servers [1, 2, 3], not [1, 4]"),
]


@pytest.mark.parametrize(("message", "problem"), MALFORMED)
def test_a_message_beyond_a_limit_is_refused_with_the_field_and_its_limits(
    message: Message, problem: str
) -> None:
    with pytest.raises(MalformedEvent) as refusal:
        step(SERVER_1, NodeState(), Receive(message))
    assert str(refusal.value) == problem


def test_the_error_can_be_sent_to_another_process() -> None:
    error = pickle.loads(pickle.dumps(MalformedEvent("term", "at least 1", "0")))  # noqa: S301
    assert error.args == (error.field, error.allowed, error.found) == ("term", "at least 1", "0")
