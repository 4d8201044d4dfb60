//! The log store on a simulated disk, with its faults. This is part of the adapter, the program
//! through which the checker raft-ref drives openraft one event at a time. The module `api`
//! implements openraft's storage traits with it.
//!
//! Reads see `disk.cached`, which includes the writes that a crash may still lose.

use crate::api::{self, Entry, LogId, Types, Vote};
use crate::host::SharedHost;
use crate::runtime::{idle, spawn};
use crate::types::{members, membership_in};
use futures::channel::oneshot;
use openraft::{LogIdOptionExt, LogState};
use std::{io, mem, ops::RangeBounds};

/// An operation of the log store or the state machine that can fail.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Operation {
    SaveVote,
    Append,
    Flush,
    Read,
    Truncate,
    Purge,
    SaveCommitted,
    Apply,
    BuildSnapshot,
    GetSnapshot,
    InstallSnapshot,
}

#[derive(Default)]
pub struct StorageFaults {
    /// The operation that fails the next time.
    pub failing: Option<Operation>,
    pub delays_next_read: bool,
    /// A replication task's read, which goes on when this is dropped.
    pub delayed_read: Option<oneshot::Sender<()>>,
}

impl SharedHost {
    /// Returns an error if `operation` is to fail now.
    pub fn attempt(&self, operation: Operation) -> io::Result<()> {
        let failed = self.get().faults.failing.take_if(|failing| *failing == operation);
        failed.map_or(Ok(()), |_| Err(io::Error::other("an injected error")))
    }

    pub fn entries(&self, range: impl RangeBounds<u64>) -> io::Result<Vec<Entry>> {
        self.attempt(Operation::Read)?;
        Ok(self.get().disk.cached.log.range(range).map(|(_, entry)| Entry::clone(entry)).collect())
    }

    /// Reads for a replication task, which must expect a delay, and only some of the entries.
    pub async fn entries_to_send(&self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        if mem::take(&mut self.get().faults.delays_next_read) {
            let (sender, turn) = oneshot::channel();
            self.get().faults.delayed_read = Some(sender);
            let _ = turn.await;
        }
        let end =
            if self.get().settings.short_reads { start + (end - start).div_ceil(2) } else { end };
        self.entries(start..end)
    }

    pub fn log_state(&self) -> LogState<Types> {
        let stored = &self.get().disk.cached;
        LogState { last_purged_log_id: stored.purged, last_log_id: stored.last_log_id() }
    }

    pub fn stored_vote(&self) -> Option<Vote> {
        let stored = &self.get().disk.cached;
        (!stored.is_pristine()).then_some(stored.vote)
    }

    pub async fn store_vote(&self, vote: Vote) -> io::Result<()> {
        self.attempt(Operation::SaveVote)?;
        if self.get().disk.cached.vote.leader_id != vote.leader_id {
            self.get().reads.round = 0; // each term counts its rounds of read heartbeats anew
        }
        self.write(|stored| stored.vote = vote).await;
        Ok(())
    }

    pub fn store_committed(&self, committed: Option<LogId>) -> io::Result<()> {
        self.attempt(Operation::SaveCommitted)?;
        let mut host = self.get();
        if host.settings.save_committed {
            host.store_progress(committed, |stored| stored.committed = committed);
        }
        Ok(())
    }

    /// Makes the entries readable at once, but flushes them only when no other task can run. So any
    /// message that does not wait for the flush leaves before it.
    pub fn store_entries(
        &self,
        entries: impl IntoIterator<Item = Entry>,
        flushed: impl FnOnce(io::Result<()>) + 'static,
    ) -> io::Result<()> {
        self.attempt(Operation::Append)?;
        let (host, result) = (self.clone(), self.attempt(Operation::Flush));
        let first = host.get().disk.cached.last_log_id().next_index();
        entries.into_iter().for_each(|entry| host.get().disk.cached.append(entry));
        let half = host.get().split_point(first..);
        let split = move |host: &Self| half.map(|last| host.get().disk.split_last_write(last));
        if api::DESIGN.awaits_appends {
            drop(spawn(async move {
                idle().await;
                host.get().flush();
                split(&host);
                flushed(result);
            }));
        } else {
            host.get().disk.flush_in_background(Box::new(|| flushed(result)));
            split(&host);
        }
        Ok(())
    }

    pub async fn delete_from(&self, first: u64) -> io::Result<()> {
        self.attempt(Operation::Truncate)?;
        let half = self.get().split_point(first..);
        if let Some(last) = half {
            self.write(|stored| stored.log.retain(|&index, _| index <= last.index)).await;
        }
        self.write(|stored| stored.log.retain(|&index, _| index < first)).await;
        Ok(())
    }

    pub async fn delete_up_to(&self, last: LogId) -> io::Result<()> {
        self.attempt(Operation::Purge)?;
        self.get().note_purge(last);
        self.yield_to_snapshot().await;
        let half = self.get().split_point(..=last.index);
        for last in half.into_iter().chain([last]) {
            self.discard(last).await;
        }
        Ok(())
    }

    /// Discards the entries up to `last`, and keeps the configuration as of that entry for
    /// raft-ref.
    async fn discard(&self, last: LogId) {
        let arriving = self.get().machine.arriving.clone();
        self.write(|stored| {
            let kept = stored.log.split_off(&(last.index + 1));
            let purged = mem::replace(&mut stored.log, kept);
            stored.purged = Some(last);
            let snapshots = arriving.iter().chain(&stored.snapshot).chain(&stored.machine);
            let in_snapshots = snapshots
                .filter(|meta| meta.last_log_id == Some(last))
                .map(|meta| meta.last_membership.membership());
            let in_log = purged.values().filter_map(|entry| membership_in(entry));
            if let Some(latest) = in_log.chain(in_snapshots).next_back() {
                stored.base_members = members(latest);
            }
        })
        .await;
    }
}
