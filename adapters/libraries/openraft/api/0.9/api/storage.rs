//! Implements the storage traits of openraft 0.9 for servers that the checker raft-ref tests.
//!
//! Each method only converts types, and calls `SharedHost`, the handle to a server's simulated disk
//! and state machine. An `outcome` says whether raft-ref lets the call fail, and how many entries
//! it handles first. `shared_items!` expands to the methods that all versions of openraft share.

use super::{Entry, LogId, Snapshot, SnapshotMeta, StoredMembership, Types, Vote};
use crate::host::SharedHost;
use crate::machine::{SnapshotBuilder, data};
use crate::storage_errors::{Operation, Outcome};
use crate::storage_traits::shared_items;
use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{LogState, RaftLogReader, RaftSnapshotBuilder, StorageError, StorageIOError};
use std::io::{self, Cursor};
use std::ops::RangeBounds;

type Result<T> = std::result::Result<T, StorageError<u64>>;
type Data = Box<Cursor<Vec<u8>>>;

fn failed(error: io::Error) -> StorageError<u64> {
    StorageIOError::write(&error).into()
}

fn snapshot(meta: SnapshotMeta) -> Snapshot {
    Snapshot { snapshot: Box::new(Cursor::new(data(&meta))), meta }
}

impl RaftLogReader<Types> for SharedHost {
    shared_items!(RaftLogReader);
}

impl RaftLogStorage<Types> for SharedHost {
    shared_items!(RaftLogStorage);

    async fn read_vote(&mut self) -> Result<Option<Vote>> {
        self.stored_vote().map_err(failed)
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> Result<()>
    where
        I: IntoIterator<Item = Entry>,
    {
        self.store_entries(entries, |result| callback.log_io_completed(result)).map_err(failed)
    }

    async fn truncate(&mut self, since: LogId) -> Result<()> {
        self.delete_from(since.index).await.map_err(failed)
    }
}

impl RaftStateMachine<Types> for SharedHost {
    shared_items!(RaftStateMachine);

    async fn apply<I: IntoIterator<Item = Entry>>(&mut self, entries: I) -> Result<Vec<u64>> {
        let outcome = self.turn_to_apply().await.map_err(failed)?;
        let entries = entries.into_iter().take(outcome.entries());
        let responses = entries.map(|entry| self.get().apply(&entry)).collect();
        outcome.result().map(|()| responses).map_err(failed)
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Data> {
        self.attempt(Operation::ReceiveSnapshot).and_then(Outcome::result).map_err(failed)?;
        Ok(Data::default())
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, data: Data) -> Result<()> {
        self.install(meta, data.get_ref()).await.map_err(failed)
    }
}

impl RaftSnapshotBuilder<Types> for SnapshotBuilder {
    async fn build_snapshot(&mut self) -> Result<Snapshot> {
        self.build().await.map(snapshot).map_err(failed)
    }
}
