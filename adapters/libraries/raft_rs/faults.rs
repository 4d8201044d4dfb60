//! Injects the errors that raft-rs allows its `Storage` to return, and must survive: entries that
//! are fetched later or compacted meanwhile, and snapshots that are not ready.
//!
//! The simulated `Store` of a server under test asks its `Faults` before each such read. The
//! checker raft-ref turns them on by a run's settings and events, and decides when a fetch returns.

use crate::{protocol::Id, storage::Store};
use raft::{GetEntriesContext, RawNode, Result, StorageError};
use std::collections::{BTreeSet, VecDeque};
use std::hash::{Hash, Hasher};

/// The state of a storage's delays and races. A crash loses it.
#[derive(Default, Hash)]
pub struct Faults {
    /// Whether entries for followers are fetched asynchronously.
    pub fetches_later: bool,
    /// The fetches that have not returned, the oldest first.
    pub fetches: VecDeque<Fetch>,
    /// Whether another thread compacts the log during the next read of applied entries.
    pub is_racing: bool,
    /// The last entry that this thread has discarded. The disk still has it.
    pub compacted: u64,
    /// The value of the setting of this name.
    pub snapshot_source: &'static str,
    /// The followers for which a slow snapshot is being made.
    preparing: BTreeSet<Id>,
}

impl Faults {
    /// Returns whether a racing compaction discards the entry at `index` before it is read.
    pub fn is_compacted_first(&mut self, index: u64, applied: u64) -> bool {
        let strikes = self.is_racing && index <= applied;
        if strikes {
            (self.is_racing, self.compacted) = (false, applied);
        }
        strikes
    }

    /// Returns the error of a fetch from the index `low`, or else its context.
    pub fn before_fetch(
        &mut self,
        low: u64,
        applied: u64,
        context: GetEntriesContext,
    ) -> Result<GetEntriesContext> {
        if self.is_compacted_first(low, applied) {
            return Err(StorageError::Compacted.into());
        }
        if !self.fetches_later || !context.can_async() {
            return Ok(context);
        }
        let name = format!("{context:?}");
        if self.fetches.iter().all(|fetch| fetch.name != name) {
            self.fetches.push_back(Fetch { name, context });
        }
        Err(StorageError::LogTemporarilyUnavailable.into())
    }

    /// Returns whether a snapshot is not ready. A slow one is ready at the second request.
    pub fn delays_snapshot(&mut self, to: Id) -> bool {
        if self.snapshot_source != "slow" {
            return false;
        }
        let is_ready = self.preparing.remove(&to);
        if !is_ready {
            self.preparing.insert(to);
        }
        !is_ready
    }
}

/// An asynchronous fetch of entries.
pub struct Fetch {
    /// The text of the context, which cannot be compared otherwise.
    name: String,
    context: GetEntriesContext,
}

impl Fetch {
    /// Tells the node that the entries are there, and serves them during that call.
    pub fn complete(self, node: &mut RawNode<Store>) {
        node.store().faults.borrow_mut().fetches_later = false;
        node.on_entries_fetched(self.context);
        node.store().faults.borrow_mut().fetches_later = true;
    }
}

impl Hash for Fetch {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.name.hash(hasher);
    }
}
