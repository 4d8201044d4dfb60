"""A violation within one server is a safety bug only if another server or a client can see a
consequence."""

import pytest

from model_check.findings.consequence import Consequence
from model_check.findings.lesser_consequences import lesser_consequence
from model_check.kernel.monitor import Violation
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    HeartbeatTimeout,
    RequestVote,
    RequestVoteReply,
    Restart,
    Send,
)
from raft_ref.disk import AsyncDisk, Write
from spec.observation.extensions.disk import ReportedState, with_disk
from spec.property_forms import Step
from tests.support.observed_steps import LEADER, A, B, server

TICK = HeartbeatTimeout()


def step(after, *messages, before=None, event=TICK):
    return Step(1, before or after, event, after, tuple(map(Send, messages)))


def vote(to, term=1, granted=True):
    return RequestVoteReply(source=1, destination=to, term=term, vote_granted=granted)


def ack(index):
    return AppendEntriesReply(source=1, destination=2, term=1, success=True, match_index=index)


ONE, TWO = server(term=1), server(term=2)
ASKS = RequestVote(source=1, destination=2, term=1, last_log_index=0, last_log_term=0)
SENDS = AppendEntries(
    source=1,
    destination=2,
    term=1,
    prev_log_index=0,
    prev_log_term=0,
    entries=(A,),
    leader_commit=0,
)
WAITING = with_disk(ONE, AsyncDisk(writes=(Write(ONE.persistent, (vote(2),)),)))
COMMITTED, REPLACED = server(log=(A,), commit=1), server(log=(B,), commit=1)
LEADING, OVERWRITTEN = (server(term=1, role=LEADER, log=(entry,)) for entry in (A, B))
CRASH = step(ReportedState(ONE.persistent), event=Restart())


@pytest.mark.parametrize(
    ("name", "steps", "reason"),
    [
        ("VoteOncePerTerm", [step(ONE, vote(2)), step(ONE, vote(3))], None),
        ("VoteOncePerTerm", [step(ONE, ASKS), step(ONE, vote(3))], None),
        ("VoteOncePerTerm", [step(ONE, vote(2)), CRASH], "second vote"),
        ("VoteOncePerTerm", [step(ONE, vote(2, granted=False)), step(ONE, vote(3))], "second vote"),
        ("VoteOncePerTerm", [step(ONE, vote(2)), step(TWO, vote(3, 2))], "second vote"),
        ("VoteOncePerTerm", [step(WAITING, vote(2)), CRASH, step(ONE, vote(3))], "second vote"),
        ("VoteOncePerTerm", [CRASH], "harmless_kinds"),
        ("MonotonicTerm", [step(TWO, vote(2, 2)), step(ONE, vote(3))], None),
        ("MonotonicTerm", [step(TWO, vote(2, 2)), step(ONE, ack(1))], None),
        ("MonotonicTerm", [step(TWO, vote(2, 2)), CRASH], "earlier term"),
        ("MonotonicTerm", [step(TWO), step(ONE, vote(3))], "earlier term"),
        ("MonotonicTerm", [step(TWO), CRASH], "harmless_kinds"),
        ("CommitStability", [step(REPLACED, ack(1), before=COMMITTED)], None),
        ("CommitStability", [step(REPLACED, ack(0), before=COMMITTED)], "this server's log"),
        ("CommitStability", [step(server(log=(A,)), ack(1), before=COMMITTED)], "index falls"),
        ("LeaderAppendOnly", [step(LEADING, SENDS), step(OVERWRITTEN, before=LEADING)], None),
        ("LeaderAppendOnly", [step(OVERWRITTEN, before=LEADING)], "to no server"),
        ("ClientRedirection", [step(ONE)], "no wrong result"),
    ],
)
def test_harm_is_seen_only_in_messages(name, steps, reason):
    lesser = lesser_consequence(Violation(name, ""), steps)
    assert lesser is None if reason is None else reason in lesser.reason


def test_an_unseen_violation_follows_a_stall_and_still_fails():
    seen = Consequence(rules=("VOTE-ONCE",), violated=("VoteOncePerTerm",), fail_on="safety")
    unseen = Consequence(**vars(seen) | {"lesser": (("VoteOncePerTerm", "forgets"),)})
    stall, rule = (
        Consequence(rules=(), violated=("Progress",)),
        Consequence(rules=("VOTE-ONCE",), violated=()),
    )
    assert seen.order < stall.order < unseen.order < rule.order
    assert unseen.fails


def test_a_crash_heads_a_cause_whose_other_violation_is_unseen():
    unseen = Consequence(
        rules=(), violated=("CommitStability",), lesser=(("CommitStability", "falls"),)
    )
    both = unseen.including(Consequence(rules=(), violated=("Totality",)))
    assert (both.violated, both.kind) == (("Totality", "CommitStability"), "safety")
    assert Consequence(rules=(), violated=("LogMatching",)).order < both.order < unseen.order
