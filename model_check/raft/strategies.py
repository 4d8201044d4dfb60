"""Hypothesis strategies for all public types of `raft_ref`, to property-test your own Raft.

They need the extra ``strategies``. Most strategies take the `Config` of a server:

    @given(st.data())
    def test_my_raft(data):
        config = data.draw(configs())
        state, event = data.draw(situations(config))
        assert my_step(config, state, event) == step(config, state, event)

Terms, indexes and lengths are small, so that values are often equal, in conflict, or one apart: the
cases that Raft's rules are about. Server numbers include 0, which is falsy in
Python. No strategy uses filters. All shrink to followers, short logs and early terms.

Roles, messages, events and fields of an extension are drawn only for a `Config` that turns it on.

A state is *consistent* if a server can reach it, as far as its own state shows:

- The base of the log is ``(0, 0)``, or a positive index and term. From there, terms never decrease,
  and the last one is at most ``current_term``.
- A server has a vote only from term 1 on, and only for a server of the cluster. A follower knows a
  leader only from term 1 on, and the leader is another server.
- A candidate or leader has voted for itself. The votes of a candidate include its own, and are not
  a majority. Its log has no entry of its term, since the term has had no leader.
- A leader has ``0 <= match_index < next_index <= last_index + 1`` for each peer. Of the entries of
  its term, it has committed exactly those that it knows a majority to hold.
- ``last_applied == commit_index``, which is between the log's base and its last index.

`step` keeps a state consistent for all events of `events_at`, but not for all of `events`: some of
these contradict entries that the server has committed, which cannot happen in a real cluster.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import lru_cache
from typing import TypeAlias, assert_never

from raft_ref import (
    NOOP,
    Appended,
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Candidate,
    ClientRequest,
    Command,
    Config,
    ConflictHint,
    ContactLost,
    ElectionTimeout,
    Entry,
    Event,
    Follower,
    HeartbeatTimeout,
    Index,
    IndexMap,
    Leader,
    Log,
    Message,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    PersistentState,
    PreCandidate,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    Receive,
    RequestVote,
    RequestVoteReply,
    ResetElectionTimer,
    Restart,
    Role,
    Send,
    Term,
    TimeoutNow,
    TransferRequest,
    TransferTimeout,
    Transition,
)

try:
    from hypothesis import strategies as st
except ImportError as error:
    raise ImportError(
        "model_check.raft.strategies needs hypothesis: in your clone, pip install '.[strategies]'"
    ) from error

MAX_TERM: Term = 5
"""The highest term."""
MAX_LENGTH = 5
"""The most entries in a log or message, and the highest index of a log's base."""

RoleType: TypeAlias = type[Follower] | type[Candidate] | type[Leader] | type[PreCandidate]
ROLE_TYPES: tuple[RoleType, ...] = (Follower, Candidate, Leader, PreCandidate)
MESSAGE_TYPES: tuple[type[Message], ...] = (
    RequestVoteReply,
    AppendEntriesReply,
    RequestVote,
    AppendEntries,
    PreVote,
    PreVoteReply,
    TimeoutNow,
)

_TERMS = st.integers(1, MAX_TERM)
_INDEXES = st.integers(0, 2 * MAX_LENGTH)

# --- configurations and states -----------------------------------------------------------------


@st.composite
def configs(
    draw: st.DrawFn, *, min_servers: int = 1, max_servers: int = 5, extensions: bool = False
) -> Config:
    """Configurations with ``min_servers`` to ``max_servers`` servers. Numbers start at 0 and may
    have gaps. With ``extensions``, any of those for elections may be on."""
    numbers = st.sampled_from(range(2 * max_servers))
    servers = draw(st.frozensets(numbers, min_size=min_servers, max_size=max_servers))
    is_on = st.booleans() if extensions else st.just(False)
    return Config(
        id=draw(st.sampled_from(sorted(servers))),
        servers=servers,
        max_entries_per_append=draw(st.integers(1, 3)),
        noop=draw(is_on),
        pre_vote=draw(is_on),
        sticky=draw(is_on),
        check_quorum=draw(is_on),
        transfer=draw(is_on),
    )


@lru_cache
def commands() -> st.SearchStrategy[Command]:
    """Commands: any Unicode text without surrogates, but often "a" or "b"."""
    return st.sampled_from(["a", "b"]) | st.text(max_size=8)


@lru_cache
def entries(*, min_term: Term = 1, max_term: Term = MAX_TERM) -> st.SearchStrategy[Entry]:
    """Log entries of terms from ``min_term`` to ``max_term``."""
    return st.builds(Entry, st.integers(min_term, max_term), commands())


@lru_cache
@st.composite
def logs(draw: st.DrawFn, *, max_term: Term = MAX_TERM, snapshots: bool = True) -> Log:
    """Logs whose terms never decrease. Without ``snapshots``, they start at index 1.

    With ``max_term`` 0, only the empty log.
    """
    base_index, base_term = 0, 0
    if snapshots and max_term > 0 and draw(st.booleans()):
        base_index = draw(st.integers(1, MAX_LENGTH))
        base_term = draw(st.integers(1, max_term))
    return Log(draw(_runs_of_entries(base_term, max_term)), base_index, base_term)


@lru_cache
def _runs_of_entries(after: Term, max_term: Term) -> st.SearchStrategy[tuple[Entry, ...]]:
    """Entries that can follow an entry of term ``after``: their terms never decrease."""
    first = max(after, 1)
    if first > max_term:
        return st.just(())
    return st.lists(entries(min_term=first, max_term=max_term), max_size=MAX_LENGTH).map(_in_order)


def _with_noops(config: Config, some: tuple[Entry, ...]) -> st.SearchStrategy[tuple[Entry, ...]]:
    """These entries, of which any may be a no-op if the server has that extension."""
    if not config.noop:
        return st.just(some)
    return st.tuples(*(st.sampled_from([each, Entry(each.term, NOOP)]) for each in some))


def _is_used(config: Config, kind: type) -> bool:
    """Whether servers with this configuration have a kind of role, message or event."""
    conditions: dict[type, object] = {
        Candidate: config.peers,
        PreCandidate: config.pre_vote and config.peers,
        ContactLost: config.pre_vote or config.sticky,
        QuorumCheck: config.check_quorum,
        **dict.fromkeys((PreVote, PreVoteReply), config.pre_vote),
        **dict.fromkeys((TimeoutNow, TransferRequest, TransferTimeout), config.transfer),
    }
    return bool(conditions.get(kind, True))


def _in_order(unordered: Iterable[Entry]) -> tuple[Entry, ...]:
    return tuple(sorted(unordered, key=lambda entry: entry.term))


def index_maps(
    servers: Collection[NodeId], *, min_index: Index = 0, max_index: Index = MAX_LENGTH
) -> st.SearchStrategy[IndexMap]:
    """Maps with an index from ``min_index`` to ``max_index`` for each of ``servers``."""
    indexes = st.tuples(*(st.integers(min_index, max_index) for _ in servers))
    return indexes.map(lambda drawn: IndexMap(tuple(zip(sorted(servers), drawn, strict=True))))


@st.composite
def persistent_states(
    draw: st.DrawFn, config: Config, role: RoleType = Follower
) -> PersistentState:
    """The persistent states that a server in this role can have; a follower can have any."""
    has_stood = role in (Candidate, Leader)
    term = draw(st.integers(1 if has_stood else 0, MAX_TERM))
    log = draw(logs(max_term=term - 1 if role is Candidate else term))
    log = replace(log, entries=draw(_with_noops(config, log.entries)))
    if has_stood:
        return PersistentState(term, config.id, log)
    # Only a server that has voted for itself can be candidate or leader, so this should not be
    # rare.
    vote = st.none() | st.just(config.id) | st.sampled_from(sorted(config.servers))
    return PersistentState(term, draw(vote) if term > 0 else None, log)


def roles(config: Config, persistent: PersistentState) -> st.SearchStrategy[Role]:
    """The roles that a server with the state ``persistent`` can have."""
    possible: list[RoleType] = [Follower, PreCandidate]
    if persistent.voted_for == config.id:
        has_had_leader = persistent.log.last_term == persistent.current_term
        possible += [Leader] if has_had_leader else [Candidate, Leader]
    possible = [kind for kind in possible if _is_used(config, kind)]
    return st.sampled_from(possible).flatmap(lambda kind: _roles(config, persistent, kind))


@st.composite
def _roles(draw: st.DrawFn, config: Config, persistent: PersistentState, kind: RoleType) -> Role:
    peers = config.peers
    if kind in (Candidate, PreCandidate):
        most = len(config.servers) // 2 - 1
        votes = draw(st.frozensets(st.sampled_from(peers), max_size=most)) | {config.id}
        return Candidate(votes) if kind is Candidate else PreCandidate(votes)
    if kind is Leader:
        next_index = draw(index_maps(peers, min_index=1, max_index=persistent.log.last_index + 1))
        matches = [(peer, draw(st.integers(0, index - 1))) for peer, index in next_index.items()]
        active = frozenset(peer for peer in peers if config.check_quorum and draw(st.booleans()))
        transferee = draw(st.sampled_from([None, *peers])) if config.transfer else None
        return Leader(next_index, IndexMap(tuple(matches)), active, transferee)
    leader = draw(st.sampled_from([None, *peers])) if persistent.current_term > 0 else None
    may_have_contact = leader is not None and _is_used(config, ContactLost)
    return Follower(leader, may_have_contact and draw(st.booleans()))


@st.composite
def node_states(
    draw: st.DrawFn, config: Config, *, among: Collection[RoleType] = ROLE_TYPES
) -> NodeState:
    """Consistent states of servers in one of the roles ``among``.

    Raises:
        ValueError: if the cluster can have no server in these roles. This is only so for candidates
            in a cluster of one server, which has a majority at once, and for pre-candidates there
            or without pre-vote.
    """
    possible = [kind for kind in ROLE_TYPES if kind in among and _is_used(config, kind)]
    if not possible:
        raise ValueError(f"a cluster of {len(config.servers)} has no server in a role among these")
    kind = draw(st.sampled_from(possible))
    persistent = draw(persistent_states(config, kind))
    role = draw(_roles(config, persistent, kind))
    committed = draw(st.integers(*_committable(persistent, role)))
    return NodeState(persistent, role, commit_index=committed, last_applied=committed)


def _committable(persistent: PersistentState, role: Role) -> tuple[Index, Index]:
    """The lowest and the highest commit index with which the state is consistent."""
    log = persistent.log
    if not isinstance(role, Leader):
        return log.snapshot_index, log.last_index
    held = sorted([log.last_index, *role.match_index.values()], reverse=True)
    held_by_majority = held[len(held) // 2]
    first_of_term = log.first_index_of(persistent.current_term)
    if held_by_majority >= first_of_term:
        return held_by_majority, held_by_majority
    return log.snapshot_index, first_of_term - 1


# --- messages ----------------------------------------------------------------------------------


def messages(
    config: Config, *, among: Collection[type[Message]] = MESSAGE_TYPES
) -> st.SearchStrategy[Message]:
    """Messages that are well formed for this receiver: `raft_ref.step` accepts them in every state.

    They are of the types ``among``. They may contradict entries that the server has committed;
    those of `messages_to` do not. Empty if the server has no peers.
    """
    if not config.peers:
        return st.nothing()
    return _messages(config, st.sampled_from(config.peers), st.just(config.id), _TERMS, among)


@st.composite
def _messages(
    draw: st.DrawFn,
    config: Config,
    sources: st.SearchStrategy[NodeId],
    destinations: st.SearchStrategy[NodeId],
    terms: st.SearchStrategy[Term],
    among: Collection[type[Message]] = MESSAGE_TYPES,
) -> Message:
    """Messages that are well formed if their source and destination are."""
    kinds = [kind for kind in MESSAGE_TYPES if kind in among and _is_used(config, kind)]
    kind = draw(st.sampled_from(kinds))
    term = draw(terms)
    common = {"source": draw(sources), "destination": draw(destinations), "term": term}
    if kind is RequestVoteReply:
        return RequestVoteReply(**common, vote_granted=draw(st.booleans()), committed=None)
    if kind is PreVoteReply:
        return PreVoteReply(**common, vote_granted=draw(st.booleans()))
    if kind is TimeoutNow:
        return TimeoutNow(**common)
    if kind is AppendEntriesReply:
        if draw(st.booleans()):
            return AppendEntriesReply(**common, success=True, match_index=draw(_INDEXES), hint=None)
        hint = draw(st.none() | _hints(term))
        return AppendEntriesReply(**common, success=False, match_index=0, hint=hint)
    index, index_term = draw(_positions(term))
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
        return PreVote(**common, last_log_index=index, last_log_term=index_term)
    return AppendEntries(
        **common,
        prev_log_index=index,
        prev_log_term=index_term,
        entries=draw(_with_noops(config, draw(_runs_of_entries(index_term, term)))),
        leader_commit=draw(_INDEXES),
    )


@lru_cache
def _hints(max_term: Term) -> st.SearchStrategy[ConflictHint]:
    return st.builds(
        ConflictHint, st.integers(1, 2 * MAX_LENGTH), st.none() | st.integers(1, max_term)
    )


@lru_cache
def _positions(
    max_term: Term, max_index: Index = 2 * MAX_LENGTH
) -> st.SearchStrategy[tuple[Index, Term]]:
    """Indexes, each with the term that an entry there can have; 0 for index 0."""
    drawn = st.tuples(st.integers(0, max_index), st.integers(1, max_term))
    return drawn.map(lambda position: position if position[0] > 0 else (0, 0))


def messages_to(
    config: Config, state: NodeState, *, among: Collection[type[Message]] = MESSAGE_TYPES
) -> st.SearchStrategy[Message]:
    """Well-formed messages that are relevant to a consistent ``state``, and contradict no committed
    entry.

    Terms and indexes are close to the server's own. An AppendEntries of its term or a later one
    comes from a log that has all entries that the server has committed. Empty if the server has no
    peers.
    """
    return _messages_to(config, state, among) if config.peers else st.nothing()


@st.composite
def _messages_to(
    draw: st.DrawFn, config: Config, state: NodeState, among: Collection[type[Message]]
) -> Message:
    current = max(state.current_term, 1)
    terms = st.just(current) | st.integers(max(current - 1, 1), current + 1)
    sources, destination = st.sampled_from(config.peers), st.just(config.id)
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
            return draw(_appends_from_a_log_like(state, message))
        case (
            RequestVoteReply()
            | AppendEntries()
            | AppendEntriesReply()
            | PreVoteReply()
            | TimeoutNow()
        ):
            return message
        case _:
            assert_never(message)


@st.composite
def _appends_from_a_log_like(
    draw: st.DrawFn, state: NodeState, message: AppendEntries
) -> AppendEntries:
    """``message`` with entries from a log that has all entries committed in ``state``."""
    log, term = state.log, message.term
    held = draw(st.integers(state.commit_index, log.last_index))
    kept = log.between(log.snapshot_index, held)
    covered: tuple[Entry, ...] = ()
    if log.snapshot_index > 0:
        # The sender may still hold, and send, entries that the receiver's snapshot covers.
        older, count = entries(max_term=log.snapshot_term), log.snapshot_index - 1
        last = entries(min_term=log.snapshot_term, max_term=log.snapshot_term)
        covered = _in_order(draw(st.lists(older, min_size=count, max_size=count)))
        covered += (draw(last),)
    # An entry of the sender's term, where the receiver may have an older one: the most likely
    # conflict.
    own = st.tuples(entries(min_term=term, max_term=term))
    after = kept[-1].term if kept else log.snapshot_term
    sender = Log(covered + kept + draw(own | _runs_of_entries(after, term)))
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


def events(config: Config) -> st.SearchStrategy[Event]:
    """Events with the messages of `messages`."""
    return _events(config, messages(config))


def events_at(config: Config, state: NodeState) -> st.SearchStrategy[Event]:
    """Events that are relevant to a consistent ``state``, and keep it consistent; see
    `messages_to`."""
    return _events(config, messages_to(config, state))


@st.composite
def _events(draw: st.DrawFn, config: Config, received: st.SearchStrategy[Message]) -> Event:
    added: list[Event] = [ContactLost(), QuorumCheck(), TransferTimeout()]
    added += map(TransferRequest, sorted(config.servers))
    used = [each for each in added if _is_used(config, type(each))]
    if used and draw(st.integers(0, 3)) == 3:
        return draw(st.sampled_from(used))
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


def outputs(config: Config) -> st.SearchStrategy[Output]:
    """Outputs of this server. Messages are well formed for their receivers."""
    indexes = st.integers(1, 2 * MAX_LENGTH)
    choices: list[st.SearchStrategy[Output]] = [
        st.just(ResetElectionTimer()),
        st.builds(NotLeader, st.sampled_from([None, *config.peers])),
        st.builds(Appended, indexes, _TERMS),
        st.builds(Apply, indexes, entries()),
    ]
    if config.peers:
        peers = st.sampled_from(config.peers)
        choices.append(st.builds(Send, _messages(config, st.just(config.id), peers, _TERMS)))
    return st.one_of(choices)


def transitions(config: Config) -> st.SearchStrategy[Transition]:
    """Transitions to a consistent state, with arbitrary outputs."""
    some_outputs = st.lists(outputs(config), max_size=3).map(tuple)
    return st.builds(Transition, node_states(config), some_outputs)
