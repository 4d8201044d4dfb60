//! The storage traits of openraft 0.10, on the adapter's log store and state machine.

use super::{Entry, LogId, Snapshot, SnapshotMeta, StoredMembership, Types, Vote};
use crate::host::SharedHost;
use crate::machine::{data, SnapshotBuilder};
use futures::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{LogIdOptionExt, LogState, RaftLogReader, RaftSnapshotBuilder};
use std::io::Result;
use std::ops::RangeBounds;

fn snapshot(meta: SnapshotMeta) -> Snapshot {
    Snapshot { snapshot: data(&meta), meta }
}

impl RaftLogReader<Types> for SharedHost {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> Result<Vec<Entry>> {
        self.entries(range)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>> {
        self.entries_to_send(start, end).await
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>> {
        Ok(self.stored_vote())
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
        self.store_vote(*vote).await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<()> {
        self.store_committed(committed)
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>> {
        Ok(self.get().disk.cached.committed)
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> Result<()>
    where
        I: IntoIterator<Item = Entry>,
    {
        self.store_entries(entries, |result| callback.io_completed(result))
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<()> {
        self.delete_from(last.next_index()).await
    }

    async fn purge(&mut self, last: LogId) -> Result<()> {
        self.delete_up_to(last).await
    }
}

impl RaftStateMachine<Types> for SharedHost {
    type SnapshotData = Vec<u8>;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership)> {
        let machine = &self.get().machine;
        Ok((machine.applied, machine.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> Result<()>
    where
        S: Stream<Item = Result<EntryResponder<Types>>> + Unpin,
    {
        self.turn_to_apply().await?;
        while let Some((entry, responder)) = entries.try_next().await? {
            let response = self.get().apply(&entry);
            if let Some(responder) = responder {
                responder.send(response);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        self.builder()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, data: Vec<u8>) -> Result<()> {
        self.install(meta, &data).await
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>> {
        Ok(self.current_snapshot()?.map(snapshot))
    }
}

impl RaftSnapshotBuilder<Types> for SnapshotBuilder {
    type SnapshotData = Vec<u8>;

    async fn build_snapshot(&mut self) -> Result<Snapshot> {
        self.build().await.map(snapshot)
    }
}
