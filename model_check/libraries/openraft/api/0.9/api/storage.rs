//! The storage traits of openraft 0.9, on the adapter's log store and state machine.

use super::{Entry, LogId, Snapshot, SnapshotMeta, StoredMembership, Types, Vote};
use crate::host::SharedHost;
use crate::machine::{data, SnapshotBuilder};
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
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> Result<Vec<Entry>> {
        self.entries(range).map_err(failed)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>> {
        self.entries_to_send(start, end).await.map_err(failed)
    }
}

impl RaftLogStorage<Types> for SharedHost {
    type LogReader = Self;

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn get_log_state(&mut self) -> Result<LogState<Types>> {
        Ok(self.log_state())
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<()> {
        self.store_vote(*vote).await.map_err(failed)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>> {
        Ok(self.stored_vote())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<()> {
        self.store_committed(committed).map_err(failed)
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>> {
        Ok(self.get().disk.cached.committed)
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

    async fn purge(&mut self, last: LogId) -> Result<()> {
        self.delete_up_to(last).await.map_err(failed)
    }
}

impl RaftStateMachine<Types> for SharedHost {
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership)> {
        let machine = &self.get().machine;
        Ok((machine.applied, machine.membership.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry>>(&mut self, entries: I) -> Result<Vec<u64>> {
        self.turn_to_apply().await.map_err(failed)?;
        Ok(entries.into_iter().map(|entry| self.get().apply(&entry)).collect())
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Data> {
        Ok(Data::default())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        self.builder()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, data: Data) -> Result<()> {
        self.install(meta, data.get_ref()).await.map_err(failed)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>> {
        Ok(self.current_snapshot().map_err(failed)?.map(snapshot))
    }
}

impl RaftSnapshotBuilder<Types> for SnapshotBuilder {
    async fn build_snapshot(&mut self) -> Result<Snapshot> {
        self.build().await.map(snapshot).map_err(failed)
    }
}
