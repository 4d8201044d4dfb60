"""Hypothesis strategies for the inputs and outputs of a Raft server's step, for property-based
tests.

`messages` and `events` are merely well formed. `messages_to` and `events_at` fit a given state:
their terms and indexes are close to the server's own, so that they reach the interesting branches,
and they contradict nothing that it has committed. `situations` draws a state with such an event.
"""

from collections.abc import Collection
from dataclasses import fields, replace
from functools import lru_cache, partial
from typing import assert_never, cast

from hypothesis import strategies as st

from model_check.raft.strategies.members import memberships, memberships_after, with_configurations
from model_check.raft.strategies.states import (
    MAX_LENGTH,
    MAX_ROUND,
    MAX_TERM,
    ROLE_TYPES,
    RoleType,
    commands,
    entries,
    in_order,
    is_used,
    node_states,
    runs_of_entries,
    with_noops,
)
from raft_ref import (
    Appended,
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ChangeRefused,
    ChangeRequest,
    ClientRequest,
    Compact,
    Config,
    ConflictHint,
    ContactLost,
    ElectionTimeout,
    Entry,
    Event,
    HeartbeatTimeout,
    Index,
    InstallSnapshot,
    LeaseExpired,
    Log,
    Message,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    ReadIndex,
    ReadIndexReply,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    RequestVote,
    RequestVoteReply,
    ResetElectionTimer,
    Restart,
    Restore,
    Send,
    Term,
    TimeoutNow,
    TransferRequest,
    TransferTimeout,
    Transition,
)
from raft_ref.types import Members

MESSAGE_TYPES: tuple[type[Message], ...] = (
    RequestVoteReply,
    AppendEntriesReply,
    RequestVote,
    AppendEntries,
    PreVote,
    PreVoteReply,
    TimeoutNow,
    InstallSnapshot,
    ReadIndex,
    ReadIndexReply,
)
_DEFAULT_TYPES = MESSAGE_TYPES[: MESSAGE_TYPES.index(ReadIndex)]
"""Without those of follower reads: a released default does not change."""

# --- messages ----------------------------------------------------------------------------------


def messages(
    config: Config,
    *,
    among: Collection[type[Message]] = _DEFAULT_TYPES,
    max_term: Term = MAX_TERM,
    max_length: int = MAX_LENGTH,
) -> st.SearchStrategy[Message]:
    """Messages that are well formed for this receiver: `raft_ref.step` accepts them in every state.

    They are of the types ``among``. They may contradict entries that the server has committed;
    those of `messages_to` do not. Empty if the server has no peers.
    """
    if not config.peers:
        return st.nothing()
    sources = st.sampled_from(config.peers)
    terms = st.integers(1, max_term)
    return _messages(config, sources, st.just(config.id), terms, among, max_length)


@st.composite
def _messages(
    draw: st.DrawFn,
    config: Config,
    sources: st.SearchStrategy[NodeId],
    destinations: st.SearchStrategy[NodeId],
    terms: st.SearchStrategy[Term],
    among: Collection[type[Message]] = MESSAGE_TYPES,
    max_length: int = MAX_LENGTH,
) -> Message:
    """Messages that are well formed if their source and destination are."""
    kinds = [kind for kind in MESSAGE_TYPES if kind in among and is_used(config, kind)]
    kind = draw(st.sampled_from(kinds))
    term = draw(terms)
    indexes = _indexes(max_length)
    common = {"source": draw(sources), "destination": draw(destinations), "term": term}
    if kind is RequestVoteReply:
        return RequestVoteReply(**common, vote_granted=draw(st.booleans()), committed=None)
    if kind is PreVoteReply:
        return PreVoteReply(**common, vote_granted=draw(st.booleans()), committed=None)
    if kind in (TimeoutNow, ReadIndex, ReadIndexReply):
        numbers = {"id": st.integers(1, MAX_ROUND), "index": indexes}
        own = {each.name: numbers[each.name] for each in fields(kind) if each.name in numbers}
        return cast("Message", draw(st.builds(partial(kind, **common), **own)))
    if kind in (AppendEntries, AppendEntriesReply, InstallSnapshot) and is_used(
        config, ReadRequest
    ):
        common["round"] = draw(st.integers(0, MAX_ROUND))
    if kind is InstallSnapshot:
        fixed = st.sampled_from([None, Members.all_voting(config.servers)])
        return InstallSnapshot(
            **common,
            last_included_index=draw(_indexes(max_length, 1)),
            last_included_term=draw(st.integers(1, term)),
            members=draw(memberships(config) if config.changes_members else fixed),
        )
    if kind is AppendEntriesReply:
        if draw(st.booleans()):
            return AppendEntriesReply(**common, success=True, match_index=draw(indexes), hint=None)
        hint = draw(st.none() | _hints(term, max_length))
        return AppendEntriesReply(**common, success=False, match_index=0, hint=hint)
    index, index_term = draw(_positions(term, 2 * max_length))
    if kind is RequestVote:
        marked = config.transfer and draw(st.booleans())
        return RequestVote(
            **common,
            last_log_index=index,
            last_log_term=index_term,
            by_transfer=marked,
            committed=None,
        )
    if kind is PreVote:
        return PreVote(**common, last_log_index=index, last_log_term=index_term, committed=None)
    some = draw(with_noops(config, draw(runs_of_entries(index_term, term, max_length))))
    return AppendEntries(
        **common,
        prev_log_index=index,
        prev_log_term=index_term,
        entries=draw(with_configurations(config, some)),
        leader_commit=draw(indexes),
    )


@lru_cache
def _indexes(max_length: int, least: Index = 0) -> st.SearchStrategy[Index]:
    """Indexes up to the end of the longest log after the highest base."""
    return st.integers(least, max(least, 2 * max_length))


@lru_cache
def _hints(max_term: Term, max_length: int) -> st.SearchStrategy[ConflictHint]:
    return st.builds(ConflictHint, _indexes(max_length, 1), st.none() | st.integers(1, max_term))


@lru_cache
def _positions(max_term: Term, max_index: Index) -> st.SearchStrategy[tuple[Index, Term]]:
    """Indexes, each with the term that an entry there can have; 0 for index 0."""
    drawn = st.tuples(st.integers(0, max_index), st.integers(1, max_term))
    return drawn.map(lambda position: position if position[0] > 0 else (0, 0))


def messages_to(
    config: Config, state: NodeState, *, among: Collection[type[Message]] = _DEFAULT_TYPES
) -> st.SearchStrategy[Message]:
    """Well-formed messages that are relevant to a consistent ``state``, and contradict no committed
    entry.

    Terms and indexes are close to the server's own. An AppendEntries or InstallSnapshot of its term
    or a later one comes from a log that has all entries that the server has committed. Empty if the
    server has no peers.
    """
    return _messages_to(config, state, among) if config.peers else st.nothing()


@st.composite
def _messages_to(
    draw: st.DrawFn, config: Config, state: NodeState, among: Collection[type[Message]]
) -> Message:
    current = max(state.current_term, 1)
    terms = st.just(current) | st.integers(max(current - 1, 1), current + 1)
    sources = st.sampled_from(config.peers)
    destination = st.just(config.id)
    message = draw(_messages(config, sources, destination, terms, among))
    last_index, last_term = state.log.last_index, state.log.last_term
    match message:
        case RequestVote(term=term) | PreVote(term=term):
            positions = _positions(term, last_index + 1)
            if last_term <= term:
                positions = st.just((last_index, last_term)) | positions
            index, index_term = draw(positions)
            return replace(message, last_log_index=index, last_log_term=index_term)
        case AppendEntriesReply(success=True):
            return replace(message, match_index=draw(st.integers(0, last_index + 1)))
        case AppendEntries(term=term) if term >= state.current_term:
            return draw(_appends_from_a_log_like(config, state, message))
        case InstallSnapshot(term=term) if term >= state.current_term:
            _, sender = draw(_logs_like(config, state, term))
            index = draw(st.integers(1, sender.last_index + 1))
            index_term = sender.term_at(index) or term
            return replace(message, last_included_index=index, last_included_term=index_term)
        case (
            RequestVoteReply()
            | InstallSnapshot()
            | AppendEntries()
            | AppendEntriesReply()
            | PreVoteReply()
            | TimeoutNow()
            | ReadIndex()
            | ReadIndexReply()
        ):
            return message
        case _:
            assert_never(message)


@st.composite
def _logs_like(draw: st.DrawFn, config: Config, state: NodeState, term: Term) -> tuple[Index, Log]:
    """An index from the commit index on, and a log of the leader of ``term`` that equals the log of
    ``state`` up to there."""
    log = state.log
    held = draw(st.integers(state.commit_index, log.last_index))
    kept = log.between(log.snapshot_index, held)
    covered: tuple[Entry, ...] = ()
    if log.snapshot_index > 0:
        # The sender may still hold, and send, entries that the receiver's snapshot covers.
        older = entries(max_term=log.snapshot_term)
        count = log.snapshot_index - 1
        last = entries(min_term=log.snapshot_term, max_term=log.snapshot_term)
        covered = in_order(draw(st.lists(older, min_size=count, max_size=count)))
        covered += (draw(last),)
    # An entry of the sender's term, where the receiver may have an older one: the most likely
    # conflict.
    own = st.tuples(entries(min_term=term, max_term=term))
    after = kept[-1].term if kept else log.snapshot_term
    new = draw(own | runs_of_entries(after, term))
    return held, Log(covered + kept + draw(with_configurations(config, new, log.members_at(held))))


@st.composite
def _appends_from_a_log_like(
    draw: st.DrawFn, config: Config, state: NodeState, message: AppendEntries
) -> AppendEntries:
    """``message`` with entries from a log that has all entries committed in ``state``."""
    held, sender = draw(_logs_like(config, state, message.term))
    prev_log_index = draw(st.just(held) | st.integers(0, sender.last_index))
    until = draw(st.just(sender.last_index) | st.integers(prev_log_index, sender.last_index))
    return replace(
        message,
        prev_log_index=prev_log_index,
        prev_log_term=sender.term_at(prev_log_index) or 0,
        entries=sender.between(prev_log_index, until),
        leader_commit=draw(st.integers(0, sender.last_index + 1)),
    )


# --- events, outputs and transitions -----------------------------------------------------------


def events(
    config: Config, *, max_term: Term = MAX_TERM, max_length: int = MAX_LENGTH
) -> st.SearchStrategy[Event]:
    """Events with the messages of `messages`."""
    received = messages(config, among=MESSAGE_TYPES, max_term=max_term, max_length=max_length)
    return _events(config, received, memberships(config), max_length)


def events_at(config: Config, state: NodeState) -> st.SearchStrategy[Event]:
    """Events that are relevant to a consistent ``state``, and keep it consistent; see
    `messages_to`."""
    latest = state.log.members_at(state.log.last_index) or Members(config.servers)
    changes = memberships_after(config, latest) | memberships(config)
    return _events(config, messages_to(config, state, among=MESSAGE_TYPES), changes)


@st.composite
def _events(
    draw: st.DrawFn,
    config: Config,
    received: st.SearchStrategy[Message],
    changes: st.SearchStrategy[Members],
    max_length: int = MAX_LENGTH,
) -> Event:
    added: dict[type, tuple[st.SearchStrategy[object], ...]] = {
        ContactLost: (),
        QuorumCheck: (),
        TransferTimeout: (),
        TransferRequest: (st.sampled_from(sorted(config.servers)),),
        Compact: (_indexes(max_length),),
        ReadRequest: (st.integers(1, MAX_ROUND),),
        LeaseExpired: (st.integers(1, MAX_ROUND),),
        ChangeRequest: (changes,),
    }
    used = [kind for kind in added if is_used(config, kind)]
    # A quarter of the events are those of extensions.
    if used and draw(st.integers(0, 3)) == 3:
        kind = draw(st.sampled_from(used))
        event: Event = draw(st.builds(kind, *added[kind]))
        return event
    # Kinds of events with more variety are drawn more often.
    bare: list[Event] = [ElectionTimeout(), HeartbeatTimeout(), Restart()]
    choice = draw(st.integers(0, 4 if received.is_empty else 14))
    if choice < 3:
        return bare[choice]
    return ClientRequest(draw(commands())) if choice < 5 else Receive(draw(received))


@st.composite
def situations(
    draw: st.DrawFn, config: Config, *, among: Collection[RoleType] = ROLE_TYPES
) -> tuple[NodeState, Event]:
    """Pairs of a consistent state and an event relevant to it; see `node_states` and
    `events_at`."""
    state = draw(node_states(config, among=among))
    return state, draw(events_at(config, state))


def outputs(
    config: Config, *, max_term: Term = MAX_TERM, max_length: int = MAX_LENGTH
) -> st.SearchStrategy[Output]:
    """Outputs of this server. Messages are well formed for their receivers."""
    indexes = _indexes(max_length, 1)
    terms = st.integers(1, max_term)
    choices: list[st.SearchStrategy[Output]] = [
        st.just(ResetElectionTimer()),
        st.builds(NotLeader, st.sampled_from([None, *config.peers])),
        st.builds(Appended, indexes, terms),
        st.builds(Apply, indexes, entries(max_term=max_term)),
    ]
    if is_used(config, Restore):
        choices.append(st.builds(Restore, indexes, terms))
    if is_used(config, ReadReady):
        reads = st.integers(1, MAX_ROUND)
        choices += [st.builds(ReadReady, reads, _indexes(max_length)), st.builds(ReadLost, reads)]
    if is_used(config, ChangeRefused):
        reasons = st.sampled_from(["change_pending", "not_adjacent", "no_commit_in_term"])
        choices.append(st.builds(ChangeRefused, reasons))
    if config.peers:
        peers = st.sampled_from(config.peers)
        sent = _messages(config, st.just(config.id), peers, terms, max_length=max_length)
        choices.append(st.builds(Send, sent))
    return st.one_of(choices)


def transitions(
    config: Config, *, max_term: Term = MAX_TERM, max_length: int = MAX_LENGTH
) -> st.SearchStrategy[Transition]:
    """Transitions to a consistent state, with arbitrary outputs."""
    some_outputs = st.lists(
        outputs(config, max_term=max_term, max_length=max_length), max_size=3
    ).map(tuple)
    states = node_states(config, max_term=max_term, max_length=max_length)
    return st.builds(Transition, states, some_outputs)
