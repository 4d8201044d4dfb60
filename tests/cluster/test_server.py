"""One server of the cluster, without effects: timers, requests, messages, changes."""

from collections.abc import Callable
from dataclasses import replace
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as some

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Log,
    PersistentState,
    RequestVoteReply,
)
from raft_ref.cluster.server.commands import as_entry, as_text
from raft_ref.cluster.server.frames import Forward, ForwardedReply, ForwardId, Frame, RaftFrame
from raft_ref.cluster.server.replication import server_config
from raft_ref.cluster.server.replies import NOT_DONE, UNKNOWN, Count, Done, Failed, Reply
from raft_ref.cluster.server.roster import Roster
from raft_ref.cluster.server.server import Batch, CommandRequested, FrameArrived, Server
from raft_ref.cluster.server.storage import change_between, changed
from raft_ref.cluster.server.timers import Timing

SERVERS = frozenset({1, 2, 3})
TIMING = Timing(election_timeout=1, heartbeat_interval=0.25, request_timeout=10)
SET = as_text((b"SET", b"k", b"v"))


def new_server(persistent: PersistentState = PersistentState(), protocol: int = 10) -> Server:  # noqa: B008
    """A server that starts an election without a pre-vote, and by default needs no entry to raise
    its protocol."""
    config = replace(server_config(1, SERVERS), pre_vote=False, sticky=False, check_quorum=False)
    server = Server(config, persistent, TIMING, Random(1), now=0)  # noqa: S311
    server.state_machine.roster = Roster(protocol=protocol)
    return server


def new_leader() -> Server:
    return elected(new_server())


def elected(server: Server) -> Server:
    server.handle(2, [])
    vote = RequestVoteReply(source=2, destination=1, term=1, vote_granted=True)
    server.handle(2, [FrameArrived(2, RaftFrame(vote))])
    assert server.is_leader
    return server


def new_follower() -> Server:
    server = new_server()
    server.handle(0.1, [FrameArrived(2, RaftFrame(heartbeat()))])
    return server


def heartbeat(*entries: Entry, term: int = 1, commit: int = 0) -> AppendEntries:
    return AppendEntries(
        source=2,
        destination=1,
        term=term,
        prev_log_index=0,
        prev_log_term=0,
        entries=entries,
        leader_commit=commit,
    )


def acknowledge(server: Server, index: int, peer: int = 2) -> Batch:
    term = server.state.current_term
    reply = AppendEntriesReply(
        source=peer, destination=1, term=term, success=True, match_index=index
    )
    return server.handle(2, [FrameArrived(peer, RaftFrame(reply))])


def appends(batch: Batch, peer: int = 2) -> list[AppendEntries]:
    return [
        frame.message
        for destination, frame in batch.sends
        if isinstance(frame, RaftFrame)
        and isinstance(frame.message, AppendEntries)
        and destination == peer
    ]


def frames(batch: Batch, kind: type[Frame]) -> list[Frame]:
    return [frame for _, frame in batch.sends if isinstance(frame, kind)]


# --- timers ----------------------------------------------------------------------------------


def test_an_election_begins_at_the_timeout() -> None:
    server = new_server()
    assert 1 <= server.deadline <= 2
    server.handle(server.deadline - 0.001, [])
    assert server.state.current_term == 0
    server.handle(server.deadline, [])
    assert server.state.current_term == 1


def test_inputs_are_handled_before_timeouts() -> None:
    server = new_server()
    server.handle(100, [FrameArrived(2, RaftFrame(heartbeat()))])
    assert server.leader == 2
    assert server.deadline > 100


def test_a_leader_sends_heartbeats() -> None:
    leader = new_leader()
    assert leader.deadline == 2.25
    assert len(appends(leader.handle(2.25, []))) == 1


@pytest.mark.parametrize("arguments", [(1, 1, 1), (1, 0, 1), (1, 0.5, 0)])
def test_invalid_timeouts_are_refused(arguments: tuple[float, float, float]) -> None:
    election, beat, request = arguments
    with pytest.raises(ValueError, match="must be"):
        Timing(election_timeout=election, heartbeat_interval=beat, request_timeout=request)


# --- requests --------------------------------------------------------------------------------


def test_a_leader_replies_when_the_entry_is_committed() -> None:
    leader = new_leader()
    assert leader.handle(2, [CommandRequested(7, SET)]).replies == ()
    assert acknowledge(leader, 2).replies == ((7, Done()),)
    assert leader.open_requests == 0


def test_a_follower_forwards_requests_and_relays_replies() -> None:
    follower = new_follower()
    ((destination, forward),) = follower.handle(0.2, [CommandRequested(7, SET)]).sends
    assert destination == 2
    assert isinstance(forward, Forward)
    assert (forward.term, forward.command) == (1, SET)
    answer = FrameArrived(2, ForwardedReply(forward.id, Count(5)))
    assert follower.handle(0.3, [answer, answer]).replies == ((7, Count(5)),)


def test_a_leader_replies_to_the_server_that_forwarded() -> None:
    leader, identifier = new_leader(), ForwardId(99, 1)
    leader.handle(2, [FrameArrived(3, Forward(identifier, 1, SET))])
    assert frames(acknowledge(leader, 2), ForwardedReply) == [ForwardedReply(identifier, Done())]


def test_a_forwarded_request_is_appended_once() -> None:
    leader, forward = new_leader(), Forward(ForwardId(99, 1), 1, SET)
    leader.handle(2, [FrameArrived(3, forward), FrameArrived(3, forward)])
    leader.handle(2, [FrameArrived(3, forward)])
    assert leader.state.log.last_index == 2


def test_a_former_leader_rejects_a_forwarded_request() -> None:
    leader, identifier = new_leader(), ForwardId(99, 1)
    leader.handle(2, [FrameArrived(2, RaftFrame(heartbeat(term=2)))])
    refused = leader.handle(2, [FrameArrived(3, Forward(identifier, 1, SET))])
    assert frames(refused, ForwardedReply) == [ForwardedReply(identifier, None)]
    follower = new_follower()
    (forward,) = frames(follower.handle(0.2, [CommandRequested(7, SET)]), Forward)
    assert isinstance(forward, Forward)
    refusal = FrameArrived(2, ForwardedReply(forward.id, None))
    assert frames(follower.handle(0.3, [refusal]), Forward) == []
    again = follower.handle(0.4, [FrameArrived(2, RaftFrame(heartbeat(term=2)))])
    assert len(frames(again, Forward)) == 1


def test_a_restarted_leader_ignores_requests_for_its_old_term() -> None:
    restarted = new_server(PersistentState(current_term=1, voted_for=1))
    batch = restarted.handle(0.1, [FrameArrived(3, Forward(ForwardId(99, 1), 1, SET))])
    assert (batch.sends, batch.steps) == ((), ())


def code(reply: Reply) -> str:
    assert isinstance(reply, Failed)
    return reply.code


def test_without_a_leader_a_request_is_not_done() -> None:
    server = new_server()
    server.handle(0.1, [CommandRequested(7, SET)])
    ((request, reply),) = server.handle(10.1, []).replies
    assert (request, code(reply)) == (7, NOT_DONE)


@pytest.mark.parametrize("make", [new_leader, new_follower])
def test_the_outcome_of_a_late_request_is_unknown(make: Callable[[], Server]) -> None:
    server = make()
    server.handle(0.2, [CommandRequested(7, SET)])
    ((request, reply),) = server.handle(12, []).replies
    assert (request, code(reply)) == (7, UNKNOWN)
    assert server.open_requests == 0


def test_a_request_whose_entry_was_replaced_is_retried() -> None:
    leader = new_leader()
    leader.handle(2, [CommandRequested(7, SET)])
    other = heartbeat(Entry(2, "[]"), Entry(2, "[]"), term=2, commit=2)
    batch = leader.handle(3, [FrameArrived(2, RaftFrame(other))])
    assert batch.replies == ()
    (forward,) = frames(batch, Forward)
    assert isinstance(forward, Forward)
    assert (forward.term, forward.command) == (2, SET)


# --- consecutive AppendEntries -----------------------------------------------------------------


def test_the_entries_of_a_batch_are_sent_in_one_message() -> None:
    leader = new_leader()
    acknowledge(leader, 1)
    large = as_text((b"SET", b"k", b"v" * 40_000))
    batch = leader.handle(2, [CommandRequested(number, large) for number in range(3)])
    (message,) = appends(batch)
    assert [each.payload for each in message.entries] == [as_entry([large])] * 3
    assert (message.prev_log_index, message.leader_commit) == (1, 1)


def test_new_entries_wait_until_earlier_ones_are_acknowledged() -> None:
    leader = new_leader()
    for number in (1, 2):
        assert appends(leader.handle(2, [CommandRequested(number, SET)])) == []
    (rest,) = appends(acknowledge(leader, 1))
    assert (rest.prev_log_index, len(rest.entries)) == (1, 2)


def test_new_entries_wait_at_most_until_the_next_heartbeat() -> None:
    leader = new_leader()
    leader.handle(2, [CommandRequested(1, SET)])
    (message,) = appends(leader.handle(3, []))
    assert (message.prev_log_index, len(message.entries)) == (1, 1)
    (idle,) = appends(leader.handle(4, []))
    assert (idle.prev_log_index, idle.entries) == (2, ())


# --- changes of the persistent state ---------------------------------------------------------

logs = some.lists(some.integers(1, 3), max_size=6).map(sorted)


@pytest.mark.expensive
@given(logs, logs, some.integers(0, 3), some.none() | some.integers(1, 3))
def test_a_change_leads_from_one_state_to_the_other(
    one: list[int], other: list[int], term: int, vote: int | None
) -> None:
    # Log Matching: index and term determine the entry and all before it.
    before, after = (
        Log(tuple(Entry(t, f"{index}.{t}.{terms[:index]}") for index, t in enumerate(terms)))
        for terms in (one, other)
    )
    old, new = PersistentState(1, None, before), PersistentState(term, vote, after)
    change = change_between(old, new)
    if old == new:
        assert change is None
    else:
        assert change is not None
        assert changed(old, change) == new


def test_a_change_has_only_the_new_entries() -> None:
    log = Log((Entry(1, "a"), Entry(1, "b")))
    grown = PersistentState(1, None, log.append(Entry(2, "c")))
    change = change_between(PersistentState(1, None, log), grown)
    assert change is not None
    assert (change.start, change.entries) == (3, (Entry(2, "c"),))


def test_an_unexpected_entry_does_not_stop_the_server() -> None:
    """The wire refuses such a command. If one arrives nevertheless, its outcome is unknown."""
    server = new_leader()
    acknowledge(server, 1)
    server.handle(2, [FrameArrived(2, Forward(ForwardId(1, 1), 1, "[],[]"))])
    (answer,) = [
        frame for _, frame in acknowledge(server, 2).sends if isinstance(frame, ForwardedReply)
    ]
    assert isinstance(answer.reply, Failed)
    assert answer.reply.code == UNKNOWN


def test_the_number_of_incarnations_is_limited(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("raft_ref.cluster.server.requests.MAX_INCARNATIONS", 2)
    server = new_leader()
    for incarnation in range(4):
        server.handle(2, [FrameArrived(2, Forward(ForwardId(incarnation, 1), 1, SET))])
    assert server.open_requests == 2
    server.handle(2, [FrameArrived(2, Forward(ForwardId(1, 2), 1, SET))])
    assert server.open_requests == 3


@pytest.mark.expensive
@given(logs, logs, some.integers(0, 6))
def test_a_change_moves_the_base_of_the_log(one: list[int], other: list[int], base: int) -> None:
    before, after = (
        Log(tuple(Entry(t, f"{index}.{t}.{terms[:index]}") for index, t in enumerate(terms)))
        for terms in (one, other)
    )
    old = PersistentState(3, None, before)
    new = PersistentState(4, None, after.compacted(min(base, after.last_index)))
    change = change_between(old, new)
    assert change is not None
    assert changed(old, change) == new
