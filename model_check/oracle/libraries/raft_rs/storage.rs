//! The `Storage` that the library reads, and the images of it that reach the disk.

use crate::protocol::{self, Members, Position, Stored};
use raft::{prelude::*, storage::MemStorage, GetEntriesContext, Result, StorageError, Unstable};

/// The contents of a storage at one moment.
#[derive(Clone, Default)]
pub struct Image {
    pub hard_state: HardState,
    /// The last discarded entry, and the configuration as of it.
    pub base: Position,
    pub base_members: Members,
    pub entries: Vec<Entry>,
}

impl Image {
    pub fn with(mut self, unstable: &Unstable) -> Self {
        if let Some(last) = unstable.snapshot.as_ref().map(Snapshot::get_metadata) {
            self.base = Position { index: last.index, term: last.term };
            self.base_members = Members::of(last.get_conf_state());
            self.entries.clear();
        }
        if !unstable.entries.is_empty() {
            self.entries.retain(|entry| entry.index < unstable.offset);
            self.entries.extend_from_slice(&unstable.entries);
        }
        self
    }

    pub fn members_at(&self, index: u64) -> Members {
        let entries = self.entries.iter().take_while(|entry| entry.index <= index);
        entries.fold(self.base_members.clone(), Members::after)
    }

    pub fn describe_entry(&self, entry: &Entry) -> protocol::Entry {
        let is_change = entry.entry_type != EntryType::EntryNormal;
        let is_command = !is_change && !entry.data.is_empty();
        protocol::Entry {
            term: entry.term,
            command: is_command.then(|| String::from_utf8_lossy(&entry.data).into()),
            members: is_change.then(|| self.members_at(entry.index - 1).after(entry)),
        }
    }

    pub fn describe(&self, with_members: bool) -> Stored {
        Stored {
            current_term: self.hard_state.term,
            voted_for: crate::known(self.hard_state.vote),
            log: self.entries.iter().map(|entry| self.describe_entry(entry)).collect(),
            snapshot_index: self.base.index,
            snapshot_term: self.base.term,
            snapshot_members: with_members.then(|| self.base_members.clone()),
        }
    }
}

/// The library's `MemStorage`, which calls itself incomplete, with what `Storage` also demands:
/// the term of the last discarded entry, and snapshots of the state machine.
pub struct Store {
    pub memory: MemStorage,
    /// The state machine. raft-ref needs no more of it than the last index applied.
    pub applied: u64,
    base: Position,
    base_members: Members,
    auto_leave: bool,
}

impl Store {
    pub fn load(image: Image, applied: u64, auto_leave: bool) -> Result<Self> {
        let Image { hard_state, base, base_members, entries } = image;
        let memory = MemStorage::new();
        if base.index > 0 {
            memory.wl().apply_snapshot(snapshot(base, base_members.conf_state(auto_leave)))?;
        }
        memory.wl().append(&entries)?;
        memory.wl().set_hardstate(hard_state);
        Ok(Self { memory, applied, base, base_members, auto_leave })
    }

    pub fn save(&mut self, ready: &Ready) -> Result<()> {
        let mut memory = self.memory.wl();
        if let Some(base) = position_of(ready.snapshot()) {
            memory.apply_snapshot(ready.snapshot().clone())?;
            self.base = base;
            self.base_members = Members::of(ready.snapshot().get_metadata().get_conf_state());
        }
        if let Some(hard_state) = ready.hs() {
            memory.set_hardstate(hard_state.clone());
        }
        memory.append(ready.entries())
    }

    /// Whether any entry was discarded. The library leaves the check of `applied` to its caller.
    pub fn compact(&mut self, index: u64) -> Result<bool> {
        if index <= self.base.index || index > self.applied {
            return Ok(false);
        }
        self.base_members = self.image().members_at(index);
        self.base = Position { index, term: self.term(index)? };
        self.memory.wl().compact(index)?; // keeps the entry at `index`, and so its term
        Ok(true)
    }

    pub fn image(&self) -> Image {
        let (low, high) = (self.base.index + 1, self.last_index().expect("the last index") + 1);
        let read = || self.entries(low, high, None, GetEntriesContext::empty(false));
        Image {
            entries: if low < high { read().expect("the stored entries") } else { Vec::new() },
            hard_state: self.memory.rl().hard_state().clone(),
            base: self.base,
            base_members: self.base_members.clone(),
        }
    }

    fn conf_state(&self) -> ConfState {
        self.image().members_at(self.applied).conf_state(self.auto_leave)
    }
}

impl Storage for Store {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(RaftState { conf_state: self.conf_state(), ..self.memory.initial_state()? })
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        if low <= self.base.index {
            return Err(StorageError::Compacted.into());
        }
        self.memory.entries(low, high, max_size, context)
    }

    fn term(&self, index: u64) -> Result<u64> {
        self.memory.term(index)
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.base.index + 1)
    }

    fn last_index(&self) -> Result<u64> {
        self.memory.last_index()
    }

    /// Made on demand: a new member refuses an older snapshot, which does not name it.
    fn snapshot(&self, request_index: u64, _to: u64) -> Result<Snapshot> {
        let index = self.applied;
        if index < request_index.max(self.base.index) {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        Ok(snapshot(Position { index, term: self.term(index)? }, self.conf_state()))
    }
}

/// The last entry of a snapshot; `None` if it is empty.
pub fn position_of(snapshot: &Snapshot) -> Option<Position> {
    let SnapshotMetadata { index, term, .. } = *snapshot.get_metadata();
    (index > 0).then_some(Position { index, term })
}

fn snapshot(last: Position, members: ConfState) -> Snapshot {
    let mut snapshot = Snapshot::default();
    let metadata = snapshot.mut_metadata();
    (metadata.index, metadata.term) = (last.index, last.term);
    metadata.set_conf_state(members);
    snapshot
}
