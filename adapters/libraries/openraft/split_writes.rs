//! Splits the storage calls of openraft into several writes, so that the checker raft-ref can crash
//! a server between them. It applies to the runs with the setting `split_writes`.
//!
//! `RaftLogStorage` demands that writes keep their order and leave no hole, but not that a call is
//! atomic. Nothing orders the writes of the log store and those of the state machine. A `Host` is
//! one server's simulated storage and network.

use crate::api::{self, LogId};
use crate::disk::{Contents, Store, Write};
use crate::host::{Host, SharedHost};
use crate::runtime::{Executor, idle};
use crate::settings::Durable;
use crate::{promises::SNAPSHOT_COVERS_PURGE, protocol::Position, types::index};
use std::ops::RangeBounds;

/// The number of outstanding writes from which no more are split off, so that bursts stay cheap.
const MAX_WRITES: usize = 6;

impl Host {
    pub fn splits_writes(&self) -> bool {
        self.settings.split_writes
            && self.settings.slow_disk
            && self.machine.has_started
            && self.disk.writes.len() < MAX_WRITES
    }

    /// Returns the last entry of the first half of `range`, if a call on it is to be split there.
    pub fn split_point(&self, range: impl RangeBounds<u64>) -> Option<LogId> {
        let mut entries = self.splits_writes().then(|| self.disk.cached.log.range(range))?;
        let half = entries.clone().count() / 2;
        entries.nth(half.checked_sub(1)?).map(|(_, entry)| entry.log_id)
    }

    /// Starts a separate server that has crashed in `install_snapshot`, after it has replaced its
    /// state machine. In a cluster, that server could send its outdated snapshot without end.
    pub fn crash_in_install(&mut self) {
        let mut settings = self.settings.clone();
        settings.durable = Durable::Both;
        let installed =
            Contents::compacted(&settings.initial_members, Position { index: 3, term: 1 });
        let other = SharedHost::new(self.id, settings, Position { index: 1, term: 1 });
        other.get().disk.durable.machine = installed.snapshot;
        other.get().crash();
        let start = api::start(self.id, self.settings.config(self.id).clone(), other.clone());
        let has_started = matches!(Executor::new().attempt(start), Some(Ok(_)));
        let stored = other.get().disk.cached.clone();
        let (covered, purged) = (index(stored.snapshot_end()), index(stored.purged));
        self.expect(SNAPSHOT_COVERS_PURGE, covered >= purged || !has_started, || {
            format!("entry {purged} is purged, and the snapshot ends at entry {covered}")
        });
    }

    /// Stores that `entry` is committed or applied. That gets a write of its own, unless the server
    /// would then wait for appends that it has left to the background.
    pub fn store_progress(
        &mut self,
        store: Store,
        entry: Option<LogId>,
        change: impl Fn(&mut Contents),
    ) {
        let disk = &self.disk;
        let queued = disk.writes.back().map_or(&disk.durable, |write| &write.contents);
        let is_appending = queued.last_log_id() != disk.cached.last_log_id()
            || !disk.writes.iter().all(Write::is_awaited);
        if self.splits_writes() && !is_appending {
            change(&mut self.disk.cached);
            self.flush(store);
        } else {
            self.disk.amend(entry, change);
        }
    }
}

impl SharedHost {
    /// Lets an arriving snapshot be stored ahead of a purge that runs beside it. Without
    /// `split_writes`, the purge is first.
    pub async fn yield_to_snapshot(&self) {
        if self.get().settings.split_writes && self.get().machine.arriving.is_some() {
            idle().await;
        }
    }
}
