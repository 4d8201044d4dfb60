"""Hypothesis strategies for a Raft server's configuration, log and state, for property-based tests.

A state is *consistent* if a server can reach it, as far as that state alone shows. For example, the
terms in its log never decrease, and a leader has voted for itself. The package's docstring has the
full list. Such states are built part by part, without filters.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import lru_cache
from typing import Any

from hypothesis import strategies as st

from model_check.raft.feature_bounds import SWITCHES
from model_check.raft.strategies.members import with_changing_members
from raft_ref import (
    NOOP,
    Candidate,
    ChangeRefused,
    Command,
    Config,
    ContactLost,
    Entry,
    Follower,
    Index,
    IndexMap,
    InstallSnapshot,
    Leader,
    Log,
    NodeId,
    NodeState,
    PersistentState,
    PreCandidate,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    ReadLost,
    ReadReady,
    ReadRequest,
    Restore,
    Role,
    Term,
    TimeoutNow,
)
from raft_ref.event_kinds import KINDS_BY_TYPE
from raft_ref.extensions.follower_reads import may_reply
from raft_ref.features import NEEDS, WITH_RULES, features_with
from raft_ref.types import AskedRead, ForwardedRead, Forwarding, Reads, WaitingRead

MAX_TERM: Term = 5
"""The default of ``max_term``: the highest term."""
MAX_LENGTH = 5
"""The default of ``max_length``: the most entries in a log or message, and the highest index of a
log's base."""
MAX_ROUND = 3
"""The highest round of heartbeats, and the highest number of a read."""

type RoleType = type[Follower] | type[Candidate] | type[Leader] | type[PreCandidate]
ROLE_TYPES: tuple[RoleType, ...] = (Follower, Candidate, Leader, PreCandidate)

_INDEPENDENT = tuple(name for name in SWITCHES if name in WITH_RULES and name not in NEEDS)
"""The features with rules that can be on whatever else is."""


@st.composite
def configs(
    draw: st.DrawFn,
    *,
    min_servers: int = 1,
    max_servers: int = 5,
    extensions: bool = False,
    membership: bool | None = None,
) -> Config:
    """Configurations with ``min_servers`` to ``max_servers`` servers. Numbers start at 0 and may
    have gaps. With ``extensions``, any of the features may be on. ``membership`` says whether the
    members can change; by default, that is a feature like the others."""
    numbers = st.sampled_from(range(2 * max_servers))
    servers = draw(st.frozensets(numbers, min_size=min_servers, max_size=max_servers))
    is_on = st.booleans() if extensions else st.just(False)
    has_reads = draw(is_on)
    has_leases = draw(is_on)
    changes = draw(is_on) if membership is None else membership
    is_joint = changes and draw(st.booleans())
    independent: dict[str, Any] = {name: draw(is_on) for name in _INDEPENDENT}
    return Config(
        id=draw(st.sampled_from(sorted(servers))),
        servers=servers,
        max_entries_per_append=draw(st.integers(1, 3)),
        **independent,
        read_index=has_reads and not has_leases,
        lease_reads=has_reads and has_leases,
        follower_reads=has_reads and draw(st.booleans()),
        single_server_changes=changes and (not is_joint or draw(st.booleans())),
        joint_consensus=is_joint,
        auto_leave=is_joint and draw(st.booleans()),
        members_on_apply=changes and draw(st.booleans()),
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
def logs(
    draw: st.DrawFn,
    *,
    max_length: int = MAX_LENGTH,
    max_term: Term = MAX_TERM,
    snapshots: bool = True,
) -> Log:
    """Logs whose terms never decrease. Without ``snapshots``, they start at index 1.

    With ``max_term`` 0, only the empty log.
    """
    base_index, base_term = 0, 0
    if snapshots and max_term > 0 and max_length > 0 and draw(st.booleans()):
        base_index = draw(st.integers(1, max_length))
        base_term = draw(st.integers(1, max_term))
    return Log(draw(runs_of_entries(base_term, max_term, max_length)), base_index, base_term)


@lru_cache
def runs_of_entries(
    after: Term, max_term: Term, max_length: int = MAX_LENGTH
) -> st.SearchStrategy[tuple[Entry, ...]]:
    """Entries that can follow an entry of term ``after``: their terms never decrease."""
    first = max(after, 1)
    if first > max_term:
        return st.just(())
    return st.lists(entries(min_term=first, max_term=max_term), max_size=max_length).map(in_order)


def with_noops(config: Config, some: tuple[Entry, ...]) -> st.SearchStrategy[tuple[Entry, ...]]:
    """These entries, of which any may be a no-op if the server has that extension."""
    if not config.noop:
        return st.just(some)
    return st.tuples(*(st.sampled_from([each, Entry(each.term, NOOP)]) for each in some))


def is_used(config: Config, kind: type) -> bool:
    """Whether servers with this configuration have a kind of role, message, event or output."""
    if kind in KINDS_BY_TYPE and (features := features_with(KINDS_BY_TYPE[kind].name)):
        return any(getattr(config, name) for name in features)
    conditions: dict[type, object] = {
        Candidate: config.peers,
        PreCandidate: config.pre_vote and config.peers,
        **dict.fromkeys((PreVote, PreVoteReply), config.pre_vote),
        TimeoutNow: config.transfer,
        **dict.fromkeys((ReadIndex, ReadIndexReply), config.follower_reads),
        **dict.fromkeys((InstallSnapshot, Restore), config.snapshots),
        ChangeRefused: config.changes_members,
        **dict.fromkeys((ReadReady, ReadLost), config.read_index or config.lease_reads),
    }
    return bool(conditions.get(kind, True))


def in_order(unordered: Iterable[Entry]) -> tuple[Entry, ...]:
    """Entries by ascending term."""
    return tuple(sorted(unordered, key=lambda entry: entry.term))


def index_maps(
    servers: Collection[NodeId], *, min_index: Index = 0, max_index: Index = MAX_LENGTH
) -> st.SearchStrategy[IndexMap]:
    """Maps with an index from ``min_index`` to ``max_index`` for each of ``servers``."""
    indexes = st.tuples(*(st.integers(min_index, max_index) for _ in servers))
    return indexes.map(lambda drawn: IndexMap(tuple(zip(sorted(servers), drawn, strict=True))))


@st.composite
def persistent_states(
    draw: st.DrawFn,
    config: Config,
    role: RoleType = Follower,
    *,
    max_term: Term = MAX_TERM,
    max_length: int = MAX_LENGTH,
) -> PersistentState:
    """The persistent states that a server in this role can have; a follower can have any."""
    has_stood = role in (Candidate, Leader)
    term = draw(st.integers(1 if has_stood else 0, max_term))
    log = draw(logs(max_length=max_length, max_term=term - 1 if role is Candidate else term))
    log = replace(log, entries=draw(with_noops(config, log.entries)))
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
    possible = [kind for kind in possible if is_used(config, kind)]
    return st.sampled_from(possible).flatmap(lambda kind: _roles(config, persistent, kind))


@st.composite
def _roles(draw: st.DrawFn, config: Config, persistent: PersistentState, kind: RoleType) -> Role:
    peers = config.peers
    if kind in (Candidate, PreCandidate):
        # The votes of peers, which with its own must be short of a majority.
        most = len(config.servers) // 2 - 1
        votes = draw(st.frozensets(st.sampled_from(peers), max_size=most)) | {config.id}
        return Candidate(votes) if kind is Candidate else PreCandidate(votes)
    if kind is Leader:
        next_index = draw(index_maps(peers, min_index=1, max_index=persistent.log.last_index + 1))
        matches = [(peer, draw(st.integers(0, index - 1))) for peer, index in next_index.items()]
        active = frozenset(peer for peer in peers if config.check_quorum and draw(st.booleans()))
        transferee = draw(st.sampled_from([None, *peers])) if config.transfer else None
        role = Leader(next_index, IndexMap(tuple(matches)), active, transferee)
        if not is_used(config, ReadRequest):
            return role
        return replace(role, reads=draw(_reads(config, persistent, role)))
    leader = draw(st.sampled_from([None, *peers])) if persistent.current_term > 0 else None
    may_have_restarted = config.lease_reads and persistent.current_term > 0
    may_have_contact = may_have_restarted or (leader is not None and is_used(config, ContactLost))
    return Follower(leader, may_have_contact and draw(st.booleans()))


@st.composite
def _reads(draw: st.DrawFn, config: Config, persistent: PersistentState, leader: Leader) -> Reads:
    last = draw(st.integers(0, MAX_ROUND))
    confirmed = draw(st.integers(0, last)) if config.peers else last
    answered = {}
    if confirmed < last:
        peers = st.sampled_from(config.peers)
        later = st.integers(confirmed + 1, last)
        answered = draw(st.dictionaries(peers, later, max_size=len(config.servers) // 2 - 1))
    committed, _ = _committable(persistent, leader)
    # Reads of confirmed rounds still wait only if the leader has no commit in its term.
    first = confirmed + 1 if persistent.log.term_at(committed) == persistent.current_term else 1
    rounds = draw(st.lists(st.integers(first, last), max_size=2)) if first <= last else []
    has_transferred = config.transfer and (leader.transferee is not None or draw(st.booleans()))
    may_revoke = config.lease_reads and config.changes_members
    return Reads(
        waiting=tuple(WaitingRead(*each) for each in enumerate(sorted(rounds), start=1)),
        round=last,
        confirmed=confirmed,
        answered=IndexMap(tuple(sorted(answered.items()))),
        expired=draw(st.integers(0, last)) if config.lease_reads else 0,
        has_transferred=config.lease_reads and has_transferred,
        revoked=draw(st.integers(0, confirmed)) if may_revoke else 0,
    )


@st.composite
def node_states(
    draw: st.DrawFn,
    config: Config,
    *,
    among: Collection[RoleType] = ROLE_TYPES,
    max_term: Term = MAX_TERM,
    max_length: int = MAX_LENGTH,
) -> NodeState:
    """Consistent states of servers in one of the roles ``among``.

    Raises:
        ValueError: if the cluster can have no server in these roles. This is only so for candidates
            in a cluster of one server, which has a majority at once, and for pre-candidates there
            or without pre-vote.
    """
    possible = [kind for kind in ROLE_TYPES if kind in among and is_used(config, kind)]
    if not possible:
        raise ValueError(f"a cluster of {len(config.servers)} has no server in a role among these")
    kind = draw(st.sampled_from(possible))
    persistent = draw(persistent_states(config, kind, max_term=max_term, max_length=max_length))
    role = draw(_roles(config, persistent, kind))
    committed = draw(st.integers(*_committable(persistent, role)))
    state = NodeState(persistent, role, commit_index=committed, last_applied=committed)
    if config.changes_members:
        state = draw(with_changing_members(config, state))
    if config.follower_reads and config.peers and state.current_term > 0:
        state = replace(state, forwarding=draw(st.none() | _forwardings(state)))
        if isinstance(state.role, Leader):
            state = replace(state, role=draw(_with_asked_reads(config, state, state.role)))
    return state


@st.composite
def _forwardings(draw: st.DrawFn, state: NodeState) -> Forwarding:
    """A server's requests for read indexes (dissertation §6.4). Reads wait only at a follower."""
    last = draw(st.integers(1, MAX_ROUND))
    count = draw(st.integers(0, last)) if isinstance(state.role, Follower) else 0
    first = last - count + 1
    replied = draw(st.integers(first - 1, last))
    index = state.last_applied + draw(st.integers(1, 2))
    waiting = (
        ForwardedRead(number, number, index if number <= replied else None)
        for number in range(first, last + 1)
    )
    return Forwarding(last, tuple(waiting))


@st.composite
def _with_asked_reads(draw: st.DrawFn, config: Config, state: NodeState, leader: Leader) -> Leader:
    """``leader`` with requests of followers. It has served each request that it may serve."""
    if leader.reads.round == 0:
        return leader
    peers = st.sampled_from(config.peers)
    numbers = st.integers(1, MAX_ROUND)
    requests = draw(st.dictionaries(peers, numbers, max_size=2))
    rounds = sorted(draw(st.integers(1, leader.reads.round)) for _ in requests)
    received = [*map(AskedRead, requests, requests.values(), rounds, strict=False)]
    asked = tuple(each for each in received if not may_reply(state, leader, each))
    served = sorted((each.follower, each.request) for each in received if each not in asked)
    return replace(leader, reads=replace(leader.reads, asked=asked, served=IndexMap(tuple(served))))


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
