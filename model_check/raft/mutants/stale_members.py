"""Bugs by which a server acts on other members than those of its log (§6, §7).

The core reads its members from the log whenever it needs them. Most implementations keep them in a
variable, which every truncation, restart and snapshot must update.
"""

from dataclasses import dataclass, replace
from functools import partial

from model_check.kernel.explore import Beam
from model_check.raft.mutants.changes import joint, on_apply, single
from model_check.raft.mutants.mutant import control, loses_entry
from raft_ref import (
    AppendEntries,
    Compact,
    Config,
    Index,
    InstallSnapshot,
    Leader,
    Log,
    Members,
    NodeId,
    NodeState,
    TimeoutNow,
    Transition,
    commit,
    election,
    node,
    replication,
)
from raft_ref.extensions import contact, membership, snapshots, transfer
from raft_ref.members import members

LATEST = "A server always uses the latest configuration in its log, committed or not (§6)"
IN_SNAPSHOT = "A snapshot includes the latest configuration as of its last included index (§7)"
APPLIED = "On apply, a candidate has applied all committed configurations (dissertation §4.1; etcd)"

_ADVANCE_COMMIT = commit.advance_commit
_HANDLE_APPEND_ENTRIES = replication.handle_append_entries
_HANDLE_CONTACT_LOST = contact.handle_contact_lost
_MAY_LEAD = membership.may_lead
_RESTART = node.restart
_RESTORE = snapshots.restore
_SNAPSHOT_FOR = snapshots.snapshot_for

# --- members in a variable -------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class WithStaleMembers(NodeState):
    """The state of a server that may have failed to update its members."""

    stale: Members | None = None
    missed: Members | None = None
    """The members that it should have taken. The fault lasts while these are due."""


def _keeping(state: NodeState, stale: Members | None) -> NodeState:
    """``state`` with the members ``stale`` in place of the last ones of its log."""
    missed = state.log.members_at(state.log.last_index)
    fields = state.persistent, state.role, state.commit_index, state.last_applied
    return (
        WithStaleMembers(*fields) if stale == missed else WithStaleMembers(*fields, stale, missed)
    )


def _members_in_variable(config: Config, state: NodeState) -> Members:
    due = members(config, state)
    if isinstance(state, WithStaleMembers) and state.missed == due:
        return state.stale or due
    return due


in_variable = partial(
    loses_entry,
    also=((members, _members_in_variable),),
    initial=WithStaleMembers(),
    rule=LATEST,
    breaks="ELECT-QUORUM",
)


@in_variable(
    replication.handle_append_entries,
    seen_in=("camunda#57393", "rafter#34", "willemt/raft 218ca95", "canonical/raft#250"),
    bounds=single(
        "timeout 1, request 1, change 1, timeout 2, request 2, change 2, timeout 1",
        servers=4,
        max_log=3,
        configurations=("1+2+3", "1+2+4"),
    ),
    eager=True,
    beam=Beam(width=1000),
)
def truncated_configuration_stays(
    config: Config, state: NodeState, request: AppendEntries
) -> Transition:
    """A follower that deletes a configuration entry goes on using its members.

    The new leader's next change is one server away from the configuration before, and may be two
    away from the deleted one.
    """
    stored = _HANDLE_APPEND_ENTRIES(config, state, request)
    old, new = state.log, stored.state.log
    if new.configuration_index(new.last_index) < old.configuration_index(old.last_index):
        return replace(stored, state=_keeping(stored.state, old.members_at(old.last_index)))
    return stored


@in_variable(
    node.restart,
    seen_in=("camunda#57386", "PySyncObj b0907a2"),
    bounds=single("timeout 1, request 1, change 1, change 1, restart 2, timeout 2"),
)
def restart_forgets_uncommitted_configuration(state: NodeState) -> NodeState:
    """A server restarts with the last configuration that it knew to be committed.

    It has acknowledged a later one, so the leader may have committed that and begun the next.
    """
    return _keeping(_RESTART(state), state.log.members_at(state.commit_index))


# --- on apply --------------------------------------------------------------------------------

_LEFT_BEHIND = "timeout 1, change 1, change 1, request 1, timeout 2"

unapplied = partial(loses_entry, rule=APPLIED, breaks="CAMPAIGN-APPLIED")


@loses_entry(
    membership.recover_commit_index,
    rule="On apply, the commit index decides who votes, so it must survive a restart (etcd)",
    breaks="MEMBERS-KNOWN-COMMITTED",
    bounds=on_apply("timeout 1, change 1, change 1, request 1, restart 2, timeout 2"),
)
def members_on_apply_with_volatile_commit(config: Config, state: NodeState) -> Transition:
    """Configurations take effect when applied, and the commit index is volatile, as in Figure 2.

    A server that restarts is back in its first configuration, however many have followed.
    """
    return Transition(state)


def _unapplied(state: NodeState) -> list[Members]:
    entries = state.log.between(state.last_applied, state.commit_index)
    return [each.members for each in entries if each.members]


@unapplied(commit.advance_commit, seen_in="etcd#7280", bounds=on_apply(_LEFT_BEHIND))
def campaign_with_unapplied_configuration(state: NodeState, commit_index: Index) -> Transition:
    """A follower applies a configuration one AppendEntries late, and may campaign in between.

    Applying late is harmless by itself. But the server has meanwhile acknowledged the next change,
    so the members that it asks for votes are two changes old.
    """
    committed = replace(state, commit_index=commit_index)
    if isinstance(state.role, Leader) or _unapplied(state) or not _unapplied(committed):
        return _ADVANCE_COMMIT(state, commit_index)
    return Transition(committed)


_APPLIES_LATE = campaign_with_unapplied_configuration.replacements


def _apply_when_contact_ends(state: NodeState) -> Transition:
    applied = commit.apply_committed(state)
    return applied.followed_by(_HANDLE_CONTACT_LOST(applied.state))


@control(
    membership.may_lead,
    also=(*_APPLIES_LATE, (contact.handle_contact_lost, _apply_when_contact_ends)),
    rule=APPLIED,
    seen_in="etcd, by design",
    bounds=on_apply(_LEFT_BEHIND),
)
def campaign_waits_for_apply(config: Config, state: NodeState) -> bool:
    """A follower applies a configuration late, and does not campaign until then.

    Only candidates and leaders count by their members. Without a leader, it applies the
    configuration when it times out.
    """
    return not _unapplied(state) and _MAY_LEAD(config, state)


@unapplied(
    membership.may_lead,
    also=_APPLIES_LATE,
    seen_in="etcd#12133",
    bounds=joint(_LEFT_BEHIND, effective="apply"),
)
def campaign_guard_misses_joint(config: Config, state: NodeState) -> bool:
    """A follower that applies late waits with its campaign, but not for a joint configuration.

    The check knows only the older of two types of entry.
    """
    return all(each.outgoing for each in _unapplied(state)) and _MAY_LEAD(config, state)


@unapplied(
    node.handle_timeout_now,
    also=campaign_waits_for_apply.replacements[:-1],
    seen_in="etcd e6ce296",
    bounds=on_apply("timeout 1, change 1, change 1, request 1", max_term=2, transfer=True),
)
def campaign_guard_misses_transfer(
    config: Config, state: NodeState, request: TimeoutNow
) -> Transition:
    """A follower that applies late waits with its campaign, unless TimeoutNow asks for one.

    The leader knows that the target holds its log, not that the target has applied it.
    """
    if not transfer.obeys(config, state, request) or not _MAY_LEAD(config, state):
        return Transition(state)
    return transfer.marked(election.start_election(config, state))


# --- snapshots -------------------------------------------------------------------------------

wrong_snapshot = partial(loses_entry, rule=IN_SNAPSHOT, breaks="SNAPSHOT-MEMBERS")


def _with_base(state: NodeState, log: Log, named: Members | None) -> NodeState:
    return state.with_log(replace(log, snapshot_members=named))


@wrong_snapshot(
    snapshots.handle_compact,
    seen_in=("canonical/raft#354", "ClickHouse#105784"),
    bounds=on_apply(
        "timeout 1, request 1, change 1, change 1, compact 1, heartbeat 1, timeout 3",
        configurations=("1+3", "3"),
        snapshots=True,
    ),
)
def uncommitted_configuration_in_snapshot(
    config: Config, state: NodeState, event: Compact
) -> Transition:
    """A snapshot stores the last configuration of the log, even one after its own last entry.

    No truncation can undo that configuration, and a follower gets it without the entries before it.
    """
    if not config.snapshots or not snapshots.may_compact(state, event.index):
        return Transition(state)
    latest = state.log.members_at(state.log.last_index)
    return Transition(_with_base(state, state.log.compacted(event.index), latest))


@wrong_snapshot(
    snapshots.handle_compact,
    seen_in="swarmkit#238",
    bounds=joint(
        "timeout 1, change 1, heartbeat 1, change 1, compact 2, timeout 2", snapshots=True
    ),
)
def snapshot_drops_members(config: Config, state: NodeState, event: Compact) -> Transition:
    """A snapshot does not record the configuration entries that it replaces.

    The server falls back to the members that it was started with.
    """
    if not config.snapshots or not snapshots.may_compact(state, event.index):
        return Transition(state)
    first = state.log.snapshot_members
    return Transition(_with_base(state, state.log.compacted(event.index), first))


@wrong_snapshot(
    snapshots.snapshot_for,
    breaks="SNAPSHOT-TRUTHFUL",
    seen_in=("etcd e515a67", "etcd a424e5b"),
    bounds=joint(
        "timeout 1, change 1, request 1, compact 1, heartbeat 1, timeout 3",
        max_entries=2,
        configurations=("3",),
        effective="apply",
        snapshots=True,
    ),
)
def snapshot_drops_outgoing_voters(
    config: Config, state: NodeState, peer: NodeId
) -> InstallSnapshot:
    """InstallSnapshot names only the new voters of a joint configuration.

    Its receiver is elected without the old voters, who may have committed later entries.
    """
    request = _SNAPSHOT_FOR(config, state, peer)
    assert request.members is not None
    return replace(request, members=replace(request.members, outgoing=frozenset()))


@wrong_snapshot(
    snapshots.restore,
    seen_in=("scylla#9551", "openraft#1808", "async-raft#133"),
    bounds=joint(
        "timeout 1, change 1, compact 1, heartbeat 1, change 1, timeout 3", snapshots=True
    ),
)
def snapshot_keeps_stale_configuration(state: NodeState, request: InstallSnapshot) -> Transition:
    """A follower that replaces its log by a snapshot keeps the members of the discarded log.

    Its log is now recent enough to win votes, among servers that are no longer a quorum.
    """
    return _RESTORE(state, replace(request, members=state.log.members_at(state.log.last_index)))


def _members_once_loaded(config: Config, state: NodeState) -> Members:
    is_loaded = state.last_applied > state.log.snapshot_index
    return members(config, state) if is_loaded else _members_in_variable(config, state)


@in_variable(
    snapshots.restore,
    also=((members, _members_once_loaded),),
    rule=APPLIED,
    seen_in="etcd f1f74e0",
    bounds=on_apply(
        "timeout 1, change 1, compact 1, change 1, request 1, timeout 3",
        configurations=("1+3", "1"),
        snapshots=True,
    ),
)
def campaign_with_pending_snapshot(state: NodeState, request: InstallSnapshot) -> Transition:
    """A snapshot's members take effect when the next entry is applied. A server may campaign first.

    It finds no unapplied configuration entry in its log, since the snapshot has replaced them.
    """
    restored = _RESTORE(state, request)
    old = state.log.members_at(state.last_applied)
    return replace(restored, state=_keeping(restored.state, old))
