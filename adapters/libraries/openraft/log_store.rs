//! The log store on a simulated disk, with its faults. This is part of the adapter, the program
//! through which the checker raft-ref drives openraft one event at a time. The module `api`
//! implements openraft's storage traits with it.
//!
//! Reads see `disk.cached`, which includes the writes that a crash may still lose.

use crate::api::{self, Entry, LogId, Types, Vote};
use crate::disk::Store;
use crate::host::SharedHost;
use crate::runtime::{idle, spawn};
use crate::storage_errors::{Operation, Outcome};
use crate::types::{index, members, membership_in};
use futures::channel::oneshot;
use openraft::{LogIdOptionExt, LogState};
use std::{io, mem, ops::RangeBounds};

#[derive(Default)]
pub struct SlowReads {
    pub delays_next: bool,
    /// A replication task's read, which goes on when this is dropped.
    pub delayed: Option<oneshot::Sender<()>>,
}

impl SharedHost {
    pub fn entries(&self, range: impl RangeBounds<u64>) -> io::Result<Vec<Entry>> {
        self.attempt(Operation::Read)?;
        Ok(self.get().disk.cached.log.range(range).map(|(_, entry)| Entry::clone(entry)).collect())
    }

    /// Reads for a replication task, which must expect a delay, and only some of the entries.
    pub async fn entries_to_send(&self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        let is_delayed = mem::take(&mut self.get().slow_reads.delays_next);
        if is_delayed {
            let (sender, turn) = oneshot::channel();
            self.get().slow_reads.delayed = Some(sender);
            let _ = turn.await;
        }
        let end =
            if self.get().settings.short_reads { start + (end - start).div_ceil(2) } else { end };
        self.entries(start..end)
    }

    pub fn log_state(&self) -> io::Result<LogState<Types>> {
        self.attempt(Operation::ReadState)?;
        let stored = &self.get().disk.cached;
        Ok(LogState { last_purged_log_id: stored.purged, last_log_id: stored.last_log_id() })
    }

    pub fn stored_vote(&self) -> io::Result<Option<Vote>> {
        self.attempt(Operation::ReadState)?;
        let stored = &self.get().disk.cached;
        Ok((!stored.is_pristine()).then_some(stored.vote))
    }

    pub async fn store_vote(&self, vote: Vote) -> io::Result<()> {
        let outcome = self.attempt(Operation::SaveVote)?;
        if api::DESIGN.awaits_appends && vote.committed && vote.leader_id.node_id == self.get().id {
            // No error separates a leader's vote from its first entry. The leader would append that
            // entry in the step of its restart, in which the rules allow no change of the log.
            outcome.result()?;
            self.get().errors.is_paused = true;
        }
        if self.get().disk.cached.vote.leader_id != vote.leader_id {
            self.get().reads.round = 0; // each term counts its rounds of read heartbeats anew
        }
        self.write(Store::Log, |stored| stored.vote = vote).await;
        outcome.result()
    }

    pub fn stored_committed(&self) -> io::Result<Option<LogId>> {
        if self.get().settings.save_committed {
            self.attempt(Operation::ReadState)?;
        }
        Ok(self.get().disk.cached.committed)
    }

    pub fn store_committed(&self, committed: Option<LogId>) -> io::Result<()> {
        self.get().machine.committed = committed;
        if !self.get().settings.save_committed {
            return Ok(()); // as the trait's default does
        }
        let outcome = self.attempt(Operation::SaveCommitted)?;
        self.get().store_progress(Store::Log, committed, |stored| stored.committed = committed);
        outcome.result()
    }

    /// Makes the entries readable at once, but flushes them only when no other task can run. So any
    /// message that does not wait for the flush leaves before it.
    pub fn store_entries(
        &self,
        entries: impl IntoIterator<Item = Entry>,
        flushed: impl FnOnce(io::Result<()>) + 'static,
    ) -> io::Result<()> {
        let (host, outcome) = (self.clone(), self.attempt(Operation::Append)?);
        let first = host.get().disk.cached.last_log_id().next_index();
        for entry in entries.into_iter().take(outcome.entries()) {
            host.get().disk.cached.append(entry);
        }
        // With `split_writes`, a crash may leave only the entries up to `half`.
        let half = host.get().split_point(first..);
        let split = move |host: &Self| half.map(|last| host.get().disk.split_last_write(last));
        // What a failed append has written still reaches the disk.
        if outcome != Outcome::Succeeds && api::DESIGN.awaits_appends {
            host.get().flush(Store::Log);
        } else if outcome != Outcome::Succeeds {
            host.get().disk.flush_unreported();
        } else if api::DESIGN.awaits_appends {
            drop(spawn(async move {
                idle().await;
                let outcome = host.get().errors.outcome(Operation::Flush);
                host.get().flush(Store::Log);
                if outcome == Outcome::Succeeds {
                    split(&host);
                } else {
                    host.get().disk.fail_last_write(outcome);
                }
                flushed(outcome.result());
            }));
        } else {
            host.get().disk.flush_in_background(Box::new(flushed));
            split(&host);
        }
        outcome.result()
    }

    pub async fn delete_from(&self, first: u64) -> io::Result<()> {
        let outcome = self.attempt(Operation::Truncate)?;
        let first = match outcome {
            Outcome::FailsHalfway => first.max(index(self.get().disk.cached.last_log_id())),
            _ => first,
        };
        let half = self.get().split_point(first..);
        for end in half.map(|last| last.index + 1).into_iter().chain([first]) {
            self.write(Store::Log, |stored| stored.log.retain(|&index, _| index < end)).await;
        }
        outcome.result()
    }

    pub async fn delete_up_to(&self, last: LogId) -> io::Result<()> {
        let outcome = self.attempt(Operation::Purge)?;
        self.get().note_purge(last);
        self.yield_to_snapshot().await;
        let oldest = self.get().disk.cached.log.values().next().map(|entry| entry.log_id);
        let last = match oldest {
            Some(oldest) if outcome == Outcome::FailsHalfway && oldest.index < last.index => oldest,
            _ => last,
        };
        let half = self.get().split_point(..=last.index);
        for last in half.into_iter().chain([last]) {
            self.discard(last).await;
        }
        outcome.result()
    }

    /// Discards the entries up to `last`, and keeps the configuration as of that entry for
    /// raft-ref.
    async fn discard(&self, last: LogId) {
        let arriving = self.get().machine.arriving.clone();
        self.write(Store::Log, |stored| {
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
