"""Events that a server ignores, rejects, or only answers."""

from dataclasses import replace
from itertools import product

from hypothesis import given

from model_check.raft.strategies import commands
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Candidate,
    ClientRequest,
    Command,
    Config,
    ElectionTimeout,
    Event,
    Follower,
    HeartbeatTimeout,
    Leader,
    Message,
    NodeState,
    NotLeader,
    Receive,
    RequestVoteReply,
    ResetElectionTimer,
    Send,
    Term,
    Transition,
    step,
)
from raft_ref.events import ApplyTurn
from tests.support.examples import FEWER, for_all
from tests.support.server_states import (
    LEADERS,
    NON_LEADERS,
    RECEIVED_APPENDS,
    leader_of,
    received,
    sent,
)


def is_ignored(config: Config, state: NodeState, event: Event) -> bool:
    return step(config, state, event) == Transition(state, ())


def of_term(message: RequestVoteReply | AppendEntriesReply, term: Term) -> Message:
    """The reply with another term. Its hint is removed, since that may be of a later term."""
    if isinstance(message, AppendEntriesReply):
        message = replace(message, hint=None)
    return replace(message, term=term)


REPLIES = received(of=[RequestVoteReply, AppendEntriesReply])


@for_all(REPLIES)
def test_replies_of_an_older_term_are_ignored(
    situation: tuple[Config, NodeState, Message],
) -> None:
    config, state, message = situation
    if isinstance(message, RequestVoteReply | AppendEntriesReply):
        older = of_term(message, 1)
        newer = replace(state, persistent=replace(state.persistent, current_term=7))
        assert is_ignored(config, newer, Receive(older))


@for_all(REPLIES)
def test_a_follower_ignores_replies_of_its_term(
    situation: tuple[Config, NodeState, Message],
) -> None:
    config, state, message = situation
    if not isinstance(state.role, Follower):
        state = replace(state, role=Follower())
    if isinstance(message, RequestVoteReply | AppendEntriesReply) and state.current_term > 0:
        assert is_ignored(config, state, Receive(of_term(message, state.current_term)))


@given(received(Leader, of=[RequestVoteReply, AppendEntries]))
@FEWER
def test_a_leader_ignores_votes_and_requests_of_its_term(
    situation: tuple[Config, NodeState, Message],
) -> None:
    config, state, message = situation
    if isinstance(message, RequestVoteReply | AppendEntries):
        same_term = message.term == state.current_term
        assert not same_term or is_ignored(config, state, Receive(message))


@for_all(NON_LEADERS)
def test_a_vote_counts_once_and_a_refusal_does_not_count(
    situation: tuple[Config, NodeState],
) -> None:
    config, state = situation
    if not isinstance(state.role, Candidate):
        return
    for source in config.peers:
        known = source in state.role.votes_granted
        reply = RequestVoteReply(
            source=source, destination=config.id, term=state.current_term, vote_granted=known
        )
        assert is_ignored(config, state, Receive(reply))


@for_all(LEADERS)
def test_a_leader_ignores_replies_that_tell_it_nothing_new(
    situation: tuple[Config, NodeState],
) -> None:
    config, state = situation
    leader = leader_of(state)
    for peer in config.peers:
        known = leader.match_index[peer]
        reply = AppendEntriesReply(
            source=peer,
            destination=config.id,
            term=state.current_term,
            success=True,
            match_index=known,
        )
        assert is_ignored(config, state, Receive(reply))
        too_much = replace(reply, match_index=state.log.last_index + 1)
        assert is_ignored(config, state, Receive(too_much))
        caught_up = replace(leader, next_index=leader.next_index.with_index(peer, known + 1))
        rejection = replace(reply, success=False, match_index=0)
        assert is_ignored(config, replace(state, role=caught_up), Receive(rejection))


@for_all(LEADERS)
def test_a_leader_updates_indexes_on_a_new_reply_and_sends_more(
    situation: tuple[Config, NodeState],
) -> None:
    config, state = situation
    leader = leader_of(state)
    for peer, match_index in product(config.peers, range(state.log.last_index + 1)):
        known, next_index = leader.match_index[peer], leader.next_index[peer]
        reply = AppendEntriesReply(
            source=peer,
            destination=config.id,
            term=state.current_term,
            success=True,
            match_index=match_index,
        )
        acknowledged = step(config, state, Receive(reply))
        after = leader_of(acknowledged.state)
        assert after.match_index[peer] == max(known, match_index)
        assert after.next_index[peer] == max(next_index, match_index + 1)
        lacks_more = bool(state.log.between(after.next_index[peer] - 1, state.log.last_index))
        assert len(sent(acknowledged)) == (match_index > known and lacks_more)
        rejected = step(config, state, Receive(replace(reply, success=False, match_index=0)))
        # Neither acknowledged entries nor those that a snapshot covers are sent again.
        backs_off = next_index - 1 > max(known, state.log.snapshot_index)
        assert leader_of(rejected.state).next_index[peer] == next_index - backs_off
        assert len(sent(rejected)) == backs_off


@for_all(LEADERS)
def test_a_leader_has_no_election_timer(situation: tuple[Config, NodeState]) -> None:
    assert is_ignored(*situation, ElectionTimeout())


@for_all(LEADERS)
def test_a_heartbeat_changes_nothing_and_is_sent_to_all_peers(
    situation: tuple[Config, NodeState],
) -> None:
    config, state = situation
    transition = step(config, state, HeartbeatTimeout())
    assert transition.state == state
    assert [message.destination for message in sent(transition)] == list(config.peers)
    for message in sent(transition):
        assert isinstance(message, AppendEntries)
        assert message.leader_commit == state.commit_index
        next_index = leader_of(state).next_index[message.destination]
        assert message.prev_log_index == max(next_index - 1, state.log.snapshot_index)
        lacking = state.log.last_index - message.prev_log_index
        assert len(message.entries) == min(lacking, config.max_entries_per_append)


@for_all(NON_LEADERS)
def test_a_non_leader_ignores_heartbeat_timeouts(situation: tuple[Config, NodeState]) -> None:
    assert is_ignored(*situation, HeartbeatTimeout())


@for_all(NON_LEADERS, commands())
def test_a_non_leader_names_the_leader_to_clients(
    situation: tuple[Config, NodeState], command: Command
) -> None:
    config, state = situation
    leader = state.role.leader if isinstance(state.role, Follower) else None
    expected = Transition(state, (NotLeader(leader),))
    assert step(config, state, ClientRequest(command)) == expected


@for_all(RECEIVED_APPENDS)
def test_requests_of_an_older_term_are_rejected(
    situation: tuple[Config, NodeState, Message],
) -> None:
    config, state, message = situation
    if not isinstance(message, AppendEntries):
        return
    state = replace(state, persistent=replace(state.persistent, current_term=7))
    transition = step(config, state, Receive(message))
    (reply,) = sent(transition)
    assert transition == Transition(state, (Send(reply),))
    assert isinstance(reply, AppendEntriesReply)
    assert (reply.success, reply.destination) == (False, message.source)


@for_all(RECEIVED_APPENDS)
def test_a_request_of_the_current_leader_is_accepted_if_the_logs_match(
    situation: tuple[Config, NodeState, Message],
) -> None:
    config, state, message = situation
    if not isinstance(message, AppendEntries) or message.term < state.current_term:
        return
    transition = step(config, state, Receive(message))
    (reply,) = sent(transition)
    assert isinstance(reply, AppendEntriesReply)
    log, index = state.log, message.prev_log_index
    terms = {log.snapshot_index: log.snapshot_term} | {
        index: entry.term for index, entry in enumerate(log.entries, start=log.snapshot_index + 1)
    }
    # Entries that a snapshot covers are committed, so the logs match there anyway.
    expected = index < log.snapshot_index or terms.get(index) == message.prev_log_term
    assert reply.success == expected
    assert transition.state.role == Follower(message.source)
    assert transition.outputs[0] == ResetElectionTimer()


def test_a_turn_to_apply_changes_nothing_since_the_core_applies_at_once():
    assert is_ignored(Config(id=1, servers=frozenset({1, 2})), NodeState(), ApplyTurn())
