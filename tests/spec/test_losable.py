"""A crash may lose exactly the changes on which no message and no commit depends."""

from dataclasses import replace

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Candidate,
    Entry,
    HeartbeatTimeout,
    Leader,
    Log,
    Members,
    NodeState,
    PersistentState,
    PreVote,
    PreVoteReply,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
)
from raft_ref.types import IndexMap
from spec.extensions.disk.losable import acknowledged_at, losable_after
from spec.observation.events import HarmlessMessage, TermlessHeartbeat, UnknownMessage
from spec.observation.extensions.disk import ReportedState, StorageReport
from spec.observation.extensions.pulling import Fetch
from spec.property_forms import Step

A, B, C = Entry(1, "v1"), Entry(1, "v2"), Entry(2, "v3")
TO_PEER = {"source": 1, "destination": 2}
LAST = {"last_log_index": 0, "last_log_term": 0}


def state(term, vote=None, *entries, commit=0, base=0):
    log = Log(entries).compacted(base) if base else Log(entries)
    return NodeState(PersistentState(term, vote, log), commit_index=commit)


def grant(term):
    return Receive(RequestVoteReply(**TO_PEER, term=term, vote_granted=True))


def ack(term, index, source=1):
    ends = {"source": source, "destination": 2 if source == 1 else 1}
    return Receive(AppendEntriesReply(**ends, term=term, success=True, match_index=index))


def request(*entries, commit=0):
    first = {"prev_log_index": 0, "prev_log_term": 0}
    return Receive(AppendEntries(**TO_PEER, **first, term=1, entries=entries, leader_commit=commit))


def step(after, *sent, event=None, outputs=()):
    return after, sent, event or HeartbeatTimeout(), outputs


def followed(steps):
    known, before = None, state(0)
    for after, sent, event, outputs in steps:
        known = losable_after(known, Step(1, before, event, after, outputs), sent, 3)
        before = after
    return known, before


def left(steps, recovered):
    """Return the persistent state from which the restart is checked."""
    known, before = followed(steps)
    return (acknowledged_at(known, Step(1, before, Restart(), recovered, ())) or before).persistent


VOTED, HOLDS, LEADS = (
    step(state(1, 2), grant(1)),
    step(state(1, None, A), ack(1, 1)),
    state(1, 1, A),
)
ADDED = Entry(1, None, Members.all_voting(range(1, 5)))
REFUSALS = (
    RequestVoteReply(**TO_PEER, term=2, vote_granted=False),
    PreVoteReply(**TO_PEER, term=2, vote_granted=False),
    AppendEntriesReply(**TO_PEER, term=2, success=False, match_index=0),
)
FETCH = Receive(Fetch(**TO_PEER, term=2, last_log_index=1, last_log_term=1))


@pytest.mark.parametrize(
    ("steps", "recovered"),
    [
        ([step(state(1, 2))], state(0)),
        ([step(state(1, 2))], state(1)),
        ([VOTED, step(state(2))], state(1, 2)),
        *(([VOTED, step(state(2), Receive(it))], state(1, 2)) for it in REFUSALS),
        ([step(state(1, 2)), step(state(2), grant(1))], state(1, 2)),
        ([step(state(1), Receive(PreVote(**TO_PEER, **LAST, term=2)))], state(0)),
        ([step(state(1, None, A), HarmlessMessage(1, "Ping", 1))], state(1)),
        ([step(state(1, None, A, B), ack(1, 1))], state(1, None, A)),
        ([HOLDS, step(state(2, None, C))], state(1, None, A)),
        ([HOLDS, step(state(2, None, C))], state(2)),
        ([HOLDS, step(state(2, None, C))], state(2, None, A)),
        ([step(state(1, None, A)), step(state(2, None, C), ack(1, 1))], state(1, None, A)),
        ([HOLDS, step(state(1, None, A, base=1))], state(1, None, A)),
        ([step(LEADS, request(A))], state(1, 1)),
        ([step(state(1, None, A, commit=1), event=request(A, commit=1))], state(1)),
    ],
)
def test_a_crash_may_lose_what_nothing_has_depended_on(steps, recovered):
    assert left(steps, recovered) == recovered.persistent


@pytest.mark.parametrize(
    ("steps", "recovered", "expected"),
    [
        ([step(state(1, 2))], state(1, 3), state(1)),
        ([step(state(1, 2))], state(2), state(1, 2)),
        ([VOTED], state(1), state(1, 2)),
        ([VOTED, step(state(2))], state(1), state(1, 2)),
        ([VOTED, step(state(2))], state(0), state(1, 2)),
        ([VOTED, step(state(2), Receive(REFUSALS[0]))], state(1), state(1, 2)),
        ([step(state(2), ack(2, 0))], state(0), None),
        ([step(state(1, 1), Receive(RequestVote(**TO_PEER, **LAST, term=1)))], state(1), None),
        ([step(state(1, 1), request())], state(1), None),
        ([step(state(1, 1), TermlessHeartbeat(1, "Beat"))], state(1), None),
        ([step(state(1), HarmlessMessage(1, "Ping", 1))], state(0), None),
        ([step(state(1, 2, A), UnknownMessage(1, "Own"))], state(1), None),
        ([step(state(1, None, A, B), ack(1, 2))], state(1, None, A), None),
        ([step(state(2, None, A), FETCH)], state(2), None),
        ([step(state(1, None, A))], state(0, None, A), None),
        ([step(state(1, None, A))], state(1, None, B), None),
        ([HOLDS, step(state(2, None, C), ack(2, 1))], state(2, None, A), None),
        ([HOLDS, step(state(1, None, A, base=1))], state(1), None),
        ([step(state(1, None, A, B, base=2), ack(1, 2))], state(1), None),
        ([step(LEADS, request(A, commit=1))], state(1, 1), None),
        ([step(LEADS, outputs=(Apply(1, A),))], state(1, 1), state(1, 1, A)),
        ([step(state(1)), step(state(1), event=Restart())], state(0), None),
    ],
)
def test_any_other_restart_is_checked_from_the_nearest_legal_state(steps, recovered, expected):
    assert left(steps, recovered) == (expected or steps[-1][0]).persistent


@pytest.mark.parametrize(
    ("entry", "arrivals", "is_kept"),
    [
        (A, [ack(1, 1, 2)], True),
        (A, [ack(1, 1, 2), ack(1, 1, 3)], False),
        (A, [ack(1, 1, 2), ack(0, 1, 3)], True),
        (ADDED, [ack(1, 1, 2), ack(1, 1, 3)], True),
    ],
)
def test_a_leader_keeps_an_entry_for_which_it_has_counted_itself(entry, arrivals, is_kept):
    steps = [step(state(1, 1, entry), event=arrival) for arrival in arrivals]
    steps += [step(state(1, 1, entry, commit=1)), step(state(2, None, entry, commit=1))]
    steps += [step(steps[-1][0], outputs=(Apply(1, entry),))]
    assert left(steps, state(1, 1)).log.entries == (entry,) * is_kept


def test_a_server_that_alternates_between_two_states_has_few_values():
    cycle = [step(state(1, 2, A)), step(state(1, 3, B))]
    assert followed(cycle * 2) == followed(cycle * 3)


def failed(memory, **report):
    storage = StorageReport(has_error=True, **report)
    return ReportedState(memory.persistent, commit_index=memory.commit_index, storage=storage)


@pytest.mark.parametrize(
    ("memory", "recovered", "is_legal"),
    [
        (state(1), state(1, 2), True),
        (state(1, 2), state(2, 3, C), True),
        (state(1, 2), state(1, 3), False),
        (state(1, 2), state(0), False),
        (state(1, None, A), state(1, None, A, B), True),
        (state(1, None, A), state(1, None, A, B, base=2), True),
        (state(1, None, A), state(1), False),
        (state(2, None, A), state(2, None, C), True),
        (state(2, None, A, commit=1), state(2, None, C), False),
    ],
)
def test_a_failed_write_may_leave_more_than_the_memory_has_shown(memory, recovered, is_legal):
    kept = left([step(failed(memory), UnknownMessage(1, "Own"))], recovered)
    assert kept == (recovered if is_legal else memory).persistent
    assert left([step(memory, UnknownMessage(1, "Own"))], recovered) == memory.persistent


def test_a_failed_start_promises_nothing():
    stopped = step(failed(state(1, 2), has_stopped=True), event=Restart())
    assert left([step(state(1, 2)), stopped], state(0)) == state(0).persistent


def test_a_failed_write_leaves_no_entry_without_its_term():
    assert left([step(failed(state(1)))], state(1, None, C)) == state(2, None, C).persistent


@pytest.mark.parametrize(("found", "is_legal"), [((A, B), True), ((Entry(2, "v4"),), False)])
def test_damage_may_uncover_replaced_entries(found, is_legal):
    persistent, storage = state(2, None, *found).persistent, StorageReport(damaged_from=1)
    kept = left([step(state(2, None, C), ack(2, 1))], ReportedState(persistent, storage=storage))
    assert (kept == persistent) == is_legal


@pytest.mark.parametrize(("term", "stored"), [(2, state(1, 1, A)), (3, state(2, None, A))])
def test_an_election_at_the_start_is_no_effect_of_a_failed_write(term, stored):
    elected = replace(state(term, 1, A, Entry(term, None)), role=Leader(IndexMap(), IndexMap()))
    assert (
        left([step(failed(state(1, 1, A)), UnknownMessage(1, "Own"))], elected) == stored.persistent
    )


def test_a_candidacy_that_a_start_resumes_keeps_the_entries_of_its_term():
    crashed = state(2, 1, A, Entry(2, None))
    resumed = replace(crashed, role=Candidate(frozenset({1})))
    steps = [step(state(2, 1, A), ack(2, 1)), step(failed(crashed))]
    assert left(steps, resumed) == crashed.persistent


def test_the_entry_of_an_election_that_a_start_wins_is_no_effect_of_a_failed_write():
    crashed = state(2, 1, A)
    elected = replace(state(2, 1, A, Entry(2, None)), role=Leader(IndexMap(), IndexMap()))
    assert left([step(failed(crashed), UnknownMessage(1, "Own"))], elected) == crashed.persistent
