//! Implements openraft's log storage on a simulated disk. This is part of the adapter, the program
//! through which the checker raft-ref drives openraft one event at a time.
//!
//! Reads see `disk.cached`, which includes the writes that a crash may still lose. Each write is
//! queued on the disk, which holds back the server's later messages until the write is durable.

use crate::host::SharedHost;
use crate::runtime::{idle, SteppedRuntime};
use crate::types::{members, Entry, LogId, StorageResult, Types, Vote};
use openraft::entry::RaftPayload;
use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{AsyncRuntime, LogState, RaftLogReader};
use std::{mem, ops::RangeBounds};

impl RaftLogReader<Types> for SharedHost {
    async fn try_get_log_entries<R: RangeBounds<u64>>(
        &mut self,
        range: R,
    ) -> StorageResult<Vec<Entry>> {
        Ok(self.get().disk.cached.log.range(range).map(|(_, entry)| Entry::clone(entry)).collect())
    }
}

impl RaftLogStorage<Types> for SharedHost {
    type LogReader = Self;

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn get_log_state(&mut self) -> StorageResult<LogState<Types>> {
        let stored = &self.get().disk.cached;
        Ok(LogState { last_purged_log_id: stored.purged, last_log_id: stored.last_log_id() })
    }

    async fn save_vote(&mut self, vote: &Vote) -> StorageResult {
        if self.get().disk.cached.vote.leader_id != vote.leader_id {
            self.get().reads.round = 0; // each term counts its rounds of read heartbeats anew
        }
        self.write(|stored| stored.vote = *vote).await;
        Ok(())
    }

    async fn read_vote(&mut self) -> StorageResult<Option<Vote>> {
        Ok(Some(self.get().disk.cached.vote))
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> StorageResult {
        let mut host = self.get();
        if host.settings.save_committed {
            host.disk.save_committed(committed);
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> StorageResult<Option<LogId>> {
        Ok(self.get().disk.cached.committed)
    }

    /// Makes the entries readable at once, but flushes them only when no other task can run. So any
    /// message that does not wait for the flush leaves before it.
    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> StorageResult
    where
        I: IntoIterator<Item = Entry>,
    {
        let host = self.clone();
        for entry in entries {
            host.get().disk.cached.append(entry);
        }
        drop(SteppedRuntime::spawn(async move {
            idle().await;
            host.get().flush();
            callback.log_io_completed(Ok(()));
        }));
        Ok(())
    }

    async fn truncate(&mut self, since: LogId) -> StorageResult {
        self.write(|stored| stored.log.retain(|&index, _| index < since.index)).await;
        Ok(())
    }

    /// Discards the entries up to `upto`, and keeps the configuration as of that entry for
    /// raft-ref.
    async fn purge(&mut self, upto: LogId) -> StorageResult {
        let arriving = self.get().machine.arriving.clone();
        self.write(|stored| {
            let kept = stored.log.split_off(&(upto.index + 1));
            let purged = mem::replace(&mut stored.log, kept);
            stored.purged = Some(upto);
            let snapshots = arriving.iter().chain(&stored.snapshot);
            let in_snapshots = snapshots
                .filter(|meta| meta.last_log_id == Some(upto))
                .map(|meta| meta.last_membership.membership());
            let in_log = purged.values().filter_map(|entry| entry.get_membership());
            if let Some(latest) = in_log.chain(in_snapshots).next_back() {
                stored.base_members = members(latest);
            }
        })
        .await;
        Ok(())
    }
}
