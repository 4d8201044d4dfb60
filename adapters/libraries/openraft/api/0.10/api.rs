//! Connects the adapter, through which the checker raft-ref drives openraft, to version 0.10.
//!
//! Each version has such a module `api` with the same names, so that the rest of the adapter
//! compiles with any. It has the version's types, its behaviour (`DESIGN`), and the calls that only
//! it offers, as events that raft-ref may cause. A `Node` is one running server, and `SharedHost`
//! is its simulated storage and network.

mod network;
mod pipeline;
mod release;
mod runtime;
mod storage;
mod watch;

use crate::design::Design;
use crate::events::{like, listed, with_server};
use crate::promises::{INVALID_REQUEST, METRICS_OF_STORAGE};
use crate::protocol::{CustomEvent, Event, Id};
use crate::{Node, clients::Ends, host::SharedHost};
use futures::FutureExt;
pub use network::respond;
pub use openraft::errors;
use openraft::{ChangeMembers, Precondition};
use openraft::{EmptyNode, LogIdOptionExt, ReadPolicy, type_config::alias};
pub use release::{change, fits_rules, is_by_transfer, start};

openraft::declare_raft_types!(
    pub Types: R = u64, Node = EmptyNode, AsyncRuntime = runtime::SteppedRuntime
);

pub type Raft = openraft::Raft<Types, SharedHost>;
pub type RaftState = openraft::RaftState<Types>;
pub type Entry = alias::DefaultEntryOf<Types>;
pub type LeaderId = alias::LeaderIdOf<Types>;
pub type LogId = alias::LogIdOf<Types>;
pub type Vote = openraft::Vote<LeaderId>;
pub type StoredMembership = alias::StoredMembershipOf<Types>;
pub type Snapshot = alias::SnapshotOf<Types, Vec<u8>>;
pub type SnapshotMeta = alias::SnapshotMetaOf<Types>;
pub type AppendRequest = openraft::raft::AppendEntriesRequest<Types>;
pub type VoteRequest = openraft::raft::VoteRequest<Types>;
pub type VoteResponse = openraft::raft::VoteResponse<Types>;

pub const DESIGN: Design = Design {
    changes: &["joint_consensus", "single_server_changes"],
    first_entry_node: 1,
    awaits_appends: false,
    awaits_readers: true,
    has_deadlines: true,
    heartbeats_share_a_task: false,
    loads_snapshot: true,
    sends_chunks: false,
    streams_appends: true,
};

pub const EVENTS: [CustomEvent; 9] = [
    listed(like("election_timeout", "Raft.run", "the restarted leader begins to run")),
    like("election_timeout", "trigger.pre_vote", "the application calls elect(true)"),
    with_server("trigger.transfer_leader", "the application asks it to hand over"),
    listed(like("election_timeout", "transfer_expires", "the time for its transfer ends")),
    with_server("trigger.allow_next_revert", "that server's log may shrink once"),
    CustomEvent::new("trigger.refresh_server_state", "a removed leader is to step down"),
    like("propose", "client_write_many", "a second command follows in the same batch"),
    CustomEvent::new("inspect", "the application reads the progress and the state machine"),
    CustomEvent::new("change_membership_if", "its precondition does not hold"),
];

/// Causes one of `EVENTS`.
pub fn custom(node: &mut Node, name: &str, server: Id, like: Option<Event>) {
    match (name, like) {
        ("Raft.run", _) => {
            node.is_running = true;
            node.attempt(release::run);
        }
        ("trigger.transfer_leader", _) => {
            if node.leads() {
                node.host.get().transfer_from = Some(*node.core.vote_ref());
            }
            node.attempt(
                |raft| async move { raft.trigger().transfer_leader(server).await.is_ok() },
            );
        }
        ("trigger.allow_next_revert", _) => {
            node.attempt(|raft| async move {
                raft.trigger().allow_next_revert(&server, true).await.is_ok()
            });
        }
        ("trigger.refresh_server_state", _) => {
            node.attempt(|raft| async move {
                raft.trigger().refresh_server_state(None, None).await.is_ok()
            });
        }
        ("client_write_many", Some(Event::Propose { command })) => {
            node.attempt(|raft| release::write_many(raft, [command.clone(), command + "+1"]));
        }
        ("inspect", _) => inspect(node),
        ("change_membership_if", _) => fail_preconditions(node),
        _ => {} // no transfer has expired
    }
}

/// Compares the progress watchers with the storage, and calls the state machine's task.
fn inspect(node: &mut Node) {
    let raft = node.raft.clone();
    {
        let host = &mut *node.host.get();
        let applied = raft.watch_apply_progress().get();
        for (name, shown, due) in [
            ("commit progress", raft.watch_commit_progress().get(), committed(&node.core)),
            ("apply progress", applied, host.machine.due_in_metrics(applied)),
            (
                "snapshot progress",
                raft.watch_snapshot_progress().get(),
                host.disk.cached.snapshot_end(),
            ),
        ] {
            host.compare(METRICS_OF_STORAGE, name, shown.index(), due.index());
        }
    }
    let call = async move { drop(raft.with_state_machine(|_| async {}.boxed_local()).await) };
    node.call("with_state_machine".into(), Ends::Always, call.boxed_local());
}

/// Asks for the present voters, on conditions that name an entry or a leader that never existed.
fn fail_preconditions(node: &mut Node) {
    let unknown = LogId::new(Vote::new(u64::MAX, 0).leader_id, 0);
    for condition in [
        Precondition::CommittedLeaderId { committed_leader_id: unknown.leader_id },
        Precondition::LastLogId { last_log_id: Some(unknown) },
        Precondition::LastMembershipLogId { last_membership_log_id: Some(unknown) },
    ] {
        let details = format!("{condition} is not refused");
        let change = ChangeMembers::ReplaceAllVoters(node.members().voters);
        let result = node.attempt(|raft| async move {
            raft.change_membership_if(change, true, [condition]).await.is_ok()
        });
        node.host.get().expect(INVALID_REQUEST, result == Some(false), || details);
    }
}

pub fn committed(core: &RaftState) -> Option<LogId> {
    core.local_committed().copied()
}

pub fn snapshot_meta(
    _server: Id,
    last_log_id: Option<LogId>,
    last_membership: StoredMembership,
) -> SnapshotMeta {
    SnapshotMeta { last_log_id, last_membership }
}

pub fn snapshot_id(meta: &SnapshotMeta) -> u64 {
    meta.last_log_id.next_index()
}

pub async fn elect(raft: Raft, pre_vote: bool) -> bool {
    raft.trigger().elect(pre_vote).await.is_ok()
}

pub async fn ensure_linearizable(raft: &Raft) -> bool {
    raft.ensure_linearizable(ReadPolicy::ReadIndex).await.is_ok()
}
