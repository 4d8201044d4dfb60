//! The state machine of the adapter, the program through which the checker raft-ref drives openraft
//! one event at a time.
//!
//! It lives in memory, and has durable snapshots. Its only data is the last applied index: entries
//! are reported to raft-ref, which checks them. raft-ref may also delay each batch of entries, to
//! simulate a slow apply thread.

use crate::host::SharedHost;
use crate::protocol::Applied;
use crate::types::{index, Entry, LogId, SnapshotMeta, StorageResult, StoredMembership, Types};
use futures::channel::oneshot;
use openraft::entry::RaftPayload;
use openraft::storage::RaftStateMachine;
use openraft::{RaftSnapshotBuilder, Snapshot};
use std::io::Cursor;

/// The size of a snapshot's data, which is its last index.
pub const SNAPSHOT_BYTES: u64 = size_of::<u64>() as u64;

type Data = Box<Cursor<Vec<u8>>>;

/// The volatile state of the state machine.
#[derive(Default)]
pub struct Machine {
    pub applied: Option<LogId>,
    membership: StoredMembership,
    /// Whether each batch of entries waits for `take_turn`.
    pub lags: bool,
    waiting: Option<oneshot::Sender<()>>,
    /// The snapshot that is delivered in this event.
    pub arriving: Option<SnapshotMeta>,
}

impl Machine {
    /// Returns the state machine of a server that starts from `snapshot`.
    pub fn restored(snapshot: Option<SnapshotMeta>) -> Self {
        let meta = snapshot.unwrap_or_default();
        Self { applied: meta.last_log_id, membership: meta.last_membership, ..Self::default() }
    }

    pub fn is_waiting(&self) -> bool {
        self.waiting.is_some()
    }

    /// Lets the waiting batch of entries, if any, be applied.
    pub fn take_turn(&mut self) {
        if let Some(batch) = self.waiting.take() {
            let _ = batch.send(());
        }
    }
}

/// Returns the data that the snapshot with this metadata must have.
fn data(meta: &SnapshotMeta) -> Vec<u8> {
    index(meta.last_log_id).to_le_bytes().to_vec()
}

fn snapshot(meta: SnapshotMeta) -> Snapshot<Types> {
    Snapshot { snapshot: Box::new(Cursor::new(data(&meta))), meta }
}

impl RaftStateMachine<Types> for SharedHost {
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> StorageResult<(Option<LogId>, StoredMembership)> {
        let machine = &self.get().machine;
        Ok((machine.applied, machine.membership.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry>>(&mut self, entries: I) -> StorageResult<Vec<()>> {
        if self.get().machine.lags {
            let (sender, turn) = oneshot::channel();
            self.get().machine.waiting = Some(sender);
            let _ = turn.await;
        }
        let mut host = self.get();
        let apply = |entry: Entry| {
            let id = entry.log_id;
            host.machine.applied = Some(id);
            if let Some(membership) = entry.get_membership() {
                host.machine.membership = StoredMembership::new(Some(id), membership.clone());
            }
            if id.index > 0 {
                let entry = host.settings.terms.entry(&entry);
                host.effects.applied.push(Applied { index: id.index, entry });
            }
        };
        Ok(entries.into_iter().map(apply).collect())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        let host = self.get();
        let meta = SnapshotMeta {
            last_log_id: host.machine.applied,
            last_membership: host.machine.membership.clone(),
            snapshot_id: format!("{}-{}", host.id, index(host.machine.applied)),
        };
        SnapshotBuilder { host: self.clone(), meta }
    }

    async fn begin_receiving_snapshot(&mut self) -> StorageResult<Data> {
        Ok(Data::default())
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, received: Data) -> StorageResult {
        assert_eq!(received.into_inner(), data(meta), "the received snapshot is corrupt");
        self.write(|stored| stored.snapshot = Some(meta.clone())).await;
        let mut host = self.get();
        host.machine.applied = meta.last_log_id;
        host.machine.membership = meta.last_membership.clone();
        host.effects.restored = Some(host.settings.terms.position(meta.last_log_id));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> StorageResult<Option<Snapshot<Types>>> {
        Ok(self.get().disk.cached.snapshot.clone().map(snapshot))
    }
}

/// The state captured for a snapshot, which `build_snapshot` writes to the disk.
pub struct SnapshotBuilder {
    host: SharedHost,
    meta: SnapshotMeta,
}

impl RaftSnapshotBuilder<Types> for SnapshotBuilder {
    async fn build_snapshot(&mut self) -> StorageResult<Snapshot<Types>> {
        self.host.write(|stored| stored.snapshot = Some(self.meta.clone())).await;
        Ok(snapshot(self.meta.clone()))
    }
}
