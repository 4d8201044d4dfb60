//! The state machine of the adapter, the program through which the checker raft-ref drives openraft
//! one event at a time. The module `api` implements openraft's traits with it.
//!
//! Its only data is the last applied index: entries are reported to raft-ref, which checks them.
//! raft-ref may delay each batch of entries, and the building of each snapshot.

use crate::api::{self, Entry, LogId, SnapshotMeta, StoredMembership};
use crate::disk::{Contents, Store};
use crate::host::{Host, SharedHost};
use crate::protocol::Applied;
use crate::settings::Durable;
use crate::storage_errors::{Operation, Outcome};
use crate::types::{index, membership_in};
use futures::channel::oneshot;
use std::io;

/// The size of a snapshot's data, which is its last index.
pub const SNAPSHOT_BYTES: u64 = size_of::<u64>() as u64;

/// The volatile state of the state machine.
#[derive(Default)]
pub struct Machine {
    pub applied: Option<LogId>,
    pub membership: StoredMembership,
    /// The last entry that openraft has passed to `save_committed` since the start.
    pub committed: Option<LogId>,
    /// The index that it held at the start, once the stored snapshot was loaded.
    pub resumed_at: u64,
    /// Whether `Raft::new` has returned.
    pub has_started: bool,
    /// Whether the event of the start is over. The rules allow no compaction in it.
    pub may_compact: bool,
    /// Whether each batch of entries waits for `take_turn`.
    pub lags: bool,
    waiting: Option<oneshot::Sender<()>>,
    /// A snapshot builder, which goes on when this is dropped.
    pub building: Option<oneshot::Sender<()>>,
    /// Whether a snapshot builder has finished in this event.
    pub has_built: bool,
    /// The snapshot that is delivered in this event.
    pub arriving: Option<SnapshotMeta>,
}

impl Machine {
    /// Returns the state machine that the application passes to `Raft::new`.
    pub fn restored(stored: &Contents) -> Self {
        let meta =
            if api::DESIGN.loads_snapshot { stored.machine.as_ref() } else { stored.recovered() };
        let meta = meta.cloned().unwrap_or_default();
        let (applied, membership) = (meta.last_log_id, meta.last_membership);
        Self { applied, membership, resumed_at: index(applied), ..Self::default() }
    }

    pub fn is_waiting(&self) -> bool {
        self.waiting.is_some()
    }

    pub fn is_idle(&self) -> bool {
        self.waiting.is_none() && self.building.is_none()
    }

    /// Returns the last applied entry that metrics must show in place of `shown`. They may lag while
    /// a batch waits, since openraft may make several calls before it reports their result.
    pub fn due_in_metrics(&self, shown: Option<LogId>) -> Option<LogId> {
        if self.is_waiting() { shown.min(self.applied) } else { self.applied }
    }

    /// Lets the waiting batch of entries, if any, be applied.
    pub fn take_turn(&mut self) {
        self.waiting = None;
    }
}

/// Returns the data that the snapshot with this metadata must have.
pub fn data(meta: &SnapshotMeta) -> Vec<u8> {
    index(meta.last_log_id).to_le_bytes().to_vec()
}

impl Host {
    /// Applies an entry, and returns its index as the response for the client.
    pub fn apply(&mut self, entry: &Entry) -> u64 {
        let id = entry.log_id;
        self.machine.applied = Some(id);
        if let Some(membership) = membership_in(entry) {
            self.machine.membership = StoredMembership::new(Some(id), membership.clone());
        }
        if id.index > 0 {
            let entry = self.settings.terms.entry(entry);
            self.effects.applied.push(Applied { index: id.index, entry });
        }
        if self.settings.durable != Durable::Snapshot {
            let meta = self.captured();
            self.store_progress(Store::Machine, Some(id), |stored| {
                stored.machine = Some(meta.clone())
            });
        }
        id.index
    }

    fn captured(&self) -> SnapshotMeta {
        api::snapshot_meta(self.id, self.machine.applied, self.machine.membership.clone())
    }
}

impl SharedHost {
    /// Waits until a batch of entries may be applied, and returns how the call ends.
    pub async fn turn_to_apply(&self) -> io::Result<Outcome> {
        if self.get().machine.lags {
            let (sender, turn) = oneshot::channel();
            self.get().machine.waiting = Some(sender);
            let _ = turn.await;
        }
        self.attempt(Operation::Apply)
    }

    pub fn last_applied(&self) -> io::Result<(Option<LogId>, StoredMembership)> {
        self.attempt(Operation::ReadState)?;
        let machine = &self.get().machine;
        Ok((machine.applied, machine.membership.clone()))
    }

    pub fn builder(&self) -> SnapshotBuilder {
        SnapshotBuilder { host: self.clone(), meta: self.get().captured() }
    }

    /// Stores a snapshot, and loads it. A call that fails halfway does only the first.
    pub async fn install(&self, meta: &SnapshotMeta, received: &[u8]) -> io::Result<()> {
        assert_eq!(received, data(meta), "the received snapshot is corrupt");
        let outcome = self.attempt(Operation::InstallSnapshot)?;
        let has_started = self.get().machine.has_started;
        if has_started {
            let is_durable = self.get().settings.durable != Durable::Snapshot;
            if is_durable && self.get().settings.split_installs {
                self.write(Store::Machine, |stored| stored.machine = Some(meta.clone())).await;
            }
            self.write(Store::Machine, |stored| {
                stored.snapshot = Some(meta.clone());
                stored.machine = is_durable.then(|| meta.clone());
            })
            .await;
        }
        if outcome == Outcome::FailsHalfway {
            return outcome.result();
        }
        let (host, last) = (&mut *self.get(), meta.last_log_id);
        if has_started {
            host.effects.restored = Some(host.settings.terms.position(last));
            host.compactions.allow_purge(index(last) + 1);
        } else {
            host.machine.resumed_at = index(last);
        }
        (host.machine.applied, host.machine.membership) = (last, meta.last_membership.clone());
        outcome.result()
    }

    pub fn current_snapshot(&self) -> io::Result<Option<SnapshotMeta>> {
        self.attempt(Operation::GetSnapshot)?;
        Ok(self.get().disk.cached.snapshot.clone())
    }
}

/// The state captured for a snapshot.
pub struct SnapshotBuilder {
    host: SharedHost,
    meta: SnapshotMeta,
}

impl SnapshotBuilder {
    /// Stores the snapshot, unless a later one was installed meanwhile.
    pub async fn build(&self) -> io::Result<SnapshotMeta> {
        let (host, last) = (&self.host, self.meta.last_log_id);
        let has_started = host.get().machine.has_started;
        let may_compact = host.get().machine.may_compact;
        if has_started && (host.get().settings.slow_snapshots || !may_compact) {
            let (sender, turn) = oneshot::channel();
            host.get().machine.building = Some(sender);
            let _ = turn.await;
        }
        let outcome = host.attempt(Operation::BuildSnapshot)?;
        if has_started {
            host.get().note_built_snapshot(last);
        }
        host.write(Store::Machine, |stored| {
            if stored.snapshot_end() <= last {
                stored.snapshot = Some(self.meta.clone());
            }
        })
        .await;
        outcome.result().map(|()| self.meta.clone())
    }
}
