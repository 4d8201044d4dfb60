"""Prepares a Raft server's state for HTML pages: role, term, vote, and its log as cells.

Counterexamples and the explorer show a run step by step. So a `StateView` also knows how it differs
from another state, usually the previous one, for the templates to highlight.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from typing import assert_never

from model_check.raft.own_messages import added_to_state
from model_check.stepped.describe import describe_log, describe_members, describe_value, server_name
from raft_ref import Candidate, Entry, Follower, Leader, NodeState, PreCandidate, Role, role_name
from raft_ref.types import Reads
from spec.observation.extensions.disk import disk_of

MOST_CELLS = 16
"""The number of entries that are drawn, from the end of a log."""
TERM_COLOURS = 6


@dataclass(frozen=True, slots=True)
class LogCell:
    """An entry of a server's log."""

    index: int
    entry: Entry
    is_committed: bool
    is_applied: bool
    is_new: bool

    @property
    def text(self) -> str:
        """Its configuration, or else its command."""
        if self.entry.members is not None:
            return describe_members(self.entry.members)
        return "no-op" if self.entry.payload is None else self.entry.payload


@dataclass(frozen=True, slots=True)
class StateView:
    """A state, and how it differs from another one."""

    state: NodeState
    hidden: Collection[str]
    """The fields that cannot be observed."""
    changed: frozenset[str]
    cells: tuple[LogCell, ...]
    facts: tuple[str, ...]
    """Its configurations, and the contents of its role and of its disk."""
    added: tuple[tuple[str, bool], ...]
    """Each field that a variant adds, with its value, and whether it differs."""

    @property
    def differences(self) -> list[str]:
        """The fields that differ from the other state, with their values in this one."""
        return [text for field, text in _fields(self.state).items() if field in self.changed]


def state_view(
    state: NodeState,
    other: NodeState | None = None,
    hidden: Collection[str] = (),
    applied: int | None = None,
) -> StateView:
    """``state`` compared with ``other``. ``applied`` replaces the state's own ``last_applied``."""
    other = other or state
    log = state.log
    applied = state.last_applied if applied is None else applied
    numbered = [*enumerate(log.entries, start=log.snapshot_index + 1)][-MOST_CELLS:]
    cells = tuple(
        LogCell(at, entry, at <= state.commit_index, at <= applied, other.log.entry_at(at) != entry)
        for at, entry in numbered
    )
    now = _fields(state)
    then = _fields(other)
    changed = frozenset(field for field in now if now[field] != then[field])
    before = {*_added(other)}
    added = tuple((text, text not in before) for text in _added(state))
    return StateView(state, hidden, changed, cells, _facts(state, hidden), added)


def describe_state(state: NodeState, hidden: Collection[str] = ()) -> str:
    """All of a state that can be observed, in one line."""
    shown = (text for field, text in _fields(state).items() if field not in hidden)
    return ", ".join((*shown, *_added(state), *_facts(state, hidden)))


def term_class(term: int) -> str:
    """The CSS class with the colour of a term. Terms that follow each other never share one."""
    return f"t{(term - 1) % TERM_COLOURS + 1 if term else 0}"


def _fields(state: NodeState) -> dict[str, str]:
    return {
        "role": role_name(state.role),
        "current_term": f"term {state.current_term}",
        "voted_for": f"voted for {server_name(state.voted_for)}",
        "log": f"log {describe_log(state.log)}",
        "commit_index": f"commit {state.commit_index}",
    }


def _added(state: NodeState) -> list[str]:
    return [f"{name} = {describe_value(it)}" for name, it in added_to_state(state).items()]


def _facts(state: NodeState, hidden: Collection[str]) -> tuple[str, ...]:
    return (*_of_members(state, hidden), *_of_role(state.role), *_of_disk(state))


def _of_members(state: NodeState, hidden: Collection[str]) -> Iterator[str]:
    """Both the latest and the committed configuration: a state does not say which is in force."""
    latest, committed = map(state.log.members_at, (state.log.last_index, state.commit_index))
    if latest is not None:
        yield f"latest configuration {describe_members(latest)}"
    if committed is not None and committed != latest and "commit_index" not in hidden:
        yield f"committed configuration {describe_members(committed)}"


def _of_role(role: Role) -> Iterator[str]:
    """Describe a role's fields. Another implementation shows none, so empty ones are skipped."""
    match role:
        case Follower(leader, in_contact):
            if leader is not None:
                yield f"follows {server_name(leader)}" + (" (in contact)" if in_contact else "")
            elif in_contact:
                yield "waits before it votes"
        case Candidate(votes) | PreCandidate(votes):
            if votes:
                kind = "votes" if isinstance(role, Candidate) else "pre-votes"
                yield f"has the {kind} of {', '.join(map(server_name, sorted(votes)))}"
        case Leader(next_index, match_index, active, transferee, reads):
            for peer, following in next_index.items():
                matched = match_index.get(peer, "none")
                yield f"{server_name(peer)}: match {matched}, next {following}"
            if active:
                yield f"has heard from {', '.join(map(server_name, sorted(active)))}"
            if transferee is not None:
                yield f"hands over to {server_name(transferee)}"
            yield from _of_reads(reads)
        case _:
            assert_never(role)


def _of_reads(reads: Reads) -> Iterator[str]:
    if reads.round:
        yield f"round {reads.round}, confirmed {reads.confirmed}"
    for peer, number in reads.answered.items():
        yield f"{server_name(peer)} has answered round {number}"
    for read in reads.waiting:
        yield f"read {read.id} waits"
    if reads.expired:
        yield f"leases expired up to round {reads.expired}"
    if reads.revoked:
        yield f"leases revoked up to round {reads.revoked}"
    if reads.has_transferred:
        yield "has given up leases"


def _of_disk(state: NodeState) -> Iterator[str]:
    disk = disk_of(state)
    if disk is not None and disk.writes:
        durable = _fields(NodeState(disk.durable))
        yield f"outstanding writes: {len(disk.writes)}"
        yield f"durable: {durable['current_term']}, {durable['voted_for']}, {durable['log']}"
