//! Connects the adapter, through which the checker raft-ref drives openraft, to version 0.9.
//!
//! Each version has such a module `api` with the same names, so that the rest of the adapter
//! compiles with any. It has the version's types, its behaviour (`DESIGN`), and the events that
//! raft-ref may cause only in this version. `SharedHost` is a server's simulated storage and
//! network.

mod network;
mod runtime;
mod storage;

pub use crate::clients::change_membership as change;
use crate::design::Design;
use crate::host::SharedHost;
use crate::protocol::{CustomEvent, Event, Id, Members};
use crate::{Node, events::fault_of_leader, runtime::Instant, types::index};
pub use network::respond;
pub use openraft::error as errors;
use openraft::{Config, EmptyNode};
use std::{io::Cursor, sync::Arc};

openraft::declare_raft_types!(
    pub Types: R = u64, Node = EmptyNode, AsyncRuntime = runtime::SteppedRuntime
);

pub type Raft = openraft::Raft<Types>;
pub type RaftState = openraft::RaftState<Id, EmptyNode, Instant>;
pub type Entry = openraft::Entry<Types>;
pub type LeaderId = openraft::LeaderId<Id>;
pub type LogId = openraft::LogId<Id>;
pub type Vote = openraft::Vote<Id>;
pub type StoredMembership = openraft::StoredMembership<Id, EmptyNode>;
pub type Snapshot = openraft::Snapshot<Types>;
pub type SnapshotMeta = openraft::SnapshotMeta<Id, EmptyNode>;
pub type AppendRequest = openraft::raft::AppendEntriesRequest<Types>;
pub type VoteRequest = openraft::raft::VoteRequest<Id>;
pub type VoteResponse = openraft::raft::VoteResponse<Id>;

pub const DESIGN: Design = Design {
    changes: &["joint_consensus"],
    first_entry_node: 0,
    awaits_appends: true,
    awaits_readers: false,
    has_deadlines: false,
    heartbeats_share_a_task: true,
    loads_snapshot: false,
    sends_chunks: true,
    streams_appends: false,
};

pub const EVENTS: [CustomEvent; 1] =
    [fault_of_leader("PayloadTooLarge", "the transport refuses the next batch")];

pub fn custom(_: &mut Node, name: &str, _: u64, _: Option<Event>) {
    unreachable!("{name} is not among the declared events")
}

/// Returns a new server. It runs at once, so it has no state from before its start.
pub async fn start(
    id: Id,
    config: Arc<Config>,
    host: SharedHost,
) -> Result<(Raft, Option<RaftState>), String> {
    let raft = Raft::new(id, config, host.clone(), host.clone(), host).await;
    Ok((raft.map_err(|error| error.to_string())?, None))
}

pub fn committed(core: &RaftState) -> Option<LogId> {
    core.committed
}

pub fn snapshot_meta(
    server: Id,
    last_log_id: Option<LogId>,
    last_membership: StoredMembership,
) -> SnapshotMeta {
    SnapshotMeta {
        last_log_id,
        last_membership,
        snapshot_id: format!("{server}-{}", index(last_log_id)),
    }
}

pub fn snapshot_id(meta: &SnapshotMeta) -> &str {
    &meta.snapshot_id
}

/// Returns whether the rules describe the way to `wanted`. Here, it is always joint consensus.
pub fn fits_rules(_current: &Members, _wanted: &Members) -> bool {
    true
}

pub fn is_by_transfer(_: &VoteRequest) -> bool {
    false
}

pub async fn elect(raft: Raft, _pre_vote: bool) -> bool {
    raft.trigger().elect().await.is_ok()
}

pub async fn ensure_linearizable(raft: &Raft) -> bool {
    raft.ensure_linearizable().await.is_ok()
}
