//! Implements the storage traits of openraft 0.10 for servers that the checker raft-ref tests.
//!
//! Each method only converts types, and calls `SharedHost`, the handle to a server's simulated disk
//! and state machine. An `outcome` says whether raft-ref lets the call fail, and how many entries
//! it handles first. `shared_items!` expands to the methods that all versions of openraft share.

use super::{Entry, LogId, Snapshot, SnapshotMeta, StoredMembership, Types, Vote};
use crate::host::SharedHost;
use crate::machine::{SnapshotBuilder, data};
use crate::storage_traits::shared_items;
use futures::{Stream, StreamExt, TryStreamExt};
use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{LogIdOptionExt, LogState, RaftLogReader, RaftSnapshotBuilder};
use std::convert::identity as failed;
use std::io::Result;
use std::ops::RangeBounds;

fn snapshot(meta: SnapshotMeta) -> Snapshot {
    Snapshot { snapshot: data(&meta), meta }
}

impl RaftLogReader<Types> for SharedHost {
    shared_items!(RaftLogReader);

    async fn read_vote(&mut self) -> Result<Option<Vote>> {
        self.stored_vote()
    }
}

impl RaftLogStorage<Types> for SharedHost {
    shared_items!(RaftLogStorage);

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> Result<()>
    where
        I: IntoIterator<Item = Entry>,
    {
        self.store_entries(entries, |result| callback.io_completed(result))
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<()> {
        self.delete_from(last.next_index()).await
    }
}

impl RaftStateMachine<Types> for SharedHost {
    type SnapshotData = Vec<u8>;
    shared_items!(RaftStateMachine);

    async fn apply<S>(&mut self, entries: S) -> Result<()>
    where
        S: Stream<Item = Result<EntryResponder<Types>>> + Unpin,
    {
        let outcome = self.turn_to_apply().await?;
        let mut entries = entries.take(outcome.entries());
        while let Some((entry, responder)) = entries.try_next().await? {
            let response = self.get().apply(&entry);
            if let Some(responder) = responder {
                responder.send(response);
            }
        }
        outcome.result()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, data: Vec<u8>) -> Result<()> {
        self.install(meta, &data).await
    }
}

impl RaftSnapshotBuilder<Types> for SnapshotBuilder {
    type SnapshotData = Vec<u8>;

    async fn build_snapshot(&mut self) -> Result<Snapshot> {
        self.build().await.map(snapshot)
    }
}
