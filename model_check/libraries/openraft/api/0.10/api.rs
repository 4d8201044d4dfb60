//! The types, calls and behaviour of openraft 0.10 that differ in other versions.

mod network;
mod release;
mod runtime;
mod storage;
mod watch;

use crate::events::{like, listed, with_server};
use crate::protocol::{CustomEvent, Event, Id};
use crate::{host::SharedHost, Node};
pub use network::respond;
pub use openraft::errors;
use openraft::{type_config::alias, EmptyNode, LogIdOptionExt, ReadPolicy};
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

/// The kinds of membership changes.
pub const CHANGES: &[&str] = &["joint_consensus", "single_server_changes"];
/// The node in the id of entry 0, if S1 calls `Raft::initialize`.
pub const FIRST_ENTRY_NODE: Id = 1;
/// Whether the main task waits until appended entries are durable.
pub const AWAITS_APPENDS: bool = false;
/// Whether a purge waits for the reads of closed replication tasks.
pub const AWAITS_READERS: bool = true;
/// Whether the amount of time matters between ticks, and the transport must time out its calls.
pub const HAS_DEADLINES: bool = true;
/// Whether one task sends heartbeats to a peer, and handles the results of its snapshots.
pub const HEARTBEATS_SHARE_A_TASK: bool = false;
/// Whether `Raft::new` loads the snapshot into a volatile state machine.
pub const LOADS_SNAPSHOT: bool = true;
/// Whether the library splits a snapshot into chunks.
pub const SENDS_CHUNKS: bool = false;

pub const EVENTS: [CustomEvent; 7] = [
    listed(like("election_timeout", "Raft.run", "the restarted leader begins to run")),
    like("election_timeout", "trigger.pre_vote", "the application calls elect(true)"),
    with_server("trigger.transfer_leader", "the application asks it to hand over"),
    listed(like("election_timeout", "transfer_expires", "the time for its transfer ends")),
    with_server("trigger.allow_next_revert", "that server's log may shrink once"),
    CustomEvent::new("trigger.refresh_server_state", "a removed leader is to step down"),
    like("propose", "client_write_many", "a second command follows in the same batch"),
];

/// Causes one of `EVENTS`.
pub fn custom(node: &mut Node, name: &str, server: Id, like: Option<Event>) {
    match (name, like) {
        ("Raft.run", _) => {
            node.is_running = true;
            node.attempt(release::run)
        }
        ("trigger.transfer_leader", _) => {
            if node.leads() {
                node.host.get().transfer_from = Some(*node.core.vote_ref());
            }
            node.attempt(|raft| async move { raft.trigger().transfer_leader(server).await.is_ok() })
        }
        ("trigger.allow_next_revert", _) => node.attempt(|raft| async move {
            raft.trigger().allow_next_revert(&server, true).await.is_ok()
        }),
        ("trigger.refresh_server_state", _) => node.attempt(|raft| async move {
            raft.trigger().refresh_server_state(None, None).await.is_ok()
        }),
        ("client_write_many", Some(Event::Propose { command })) => {
            node.attempt(|raft| release::write_many(raft, [command.clone(), command + "+1"]))
        }
        _ => None, // no transfer has expired
    };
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
