//! Simulates storage for the adapter, the program through which the checker raft-ref drives raft-rs
//! one event at a time.
//!
//! `Store` is the `Storage` that the library reads, and a crash loses it. An `Image` is a copy of
//! its content that stands for the disk, and a restart loads it. A `LogView` is the log in the form
//! that is reported to raft-ref.

use crate::protocol::{self, Members, Position};
use crate::read_errors::{Read, ReadErrors};
use crate::{faults::Faults, members};
use raft::{GetEntriesContext, Result, StorageError, prelude::*, storage::MemStorage};
use raft_ref_kit::parts::LogView;
use std::cell::{Ref, RefCell};
use std::rc::Rc;

/// Returns the empty log that follows a snapshot, or `None` for an empty snapshot.
pub fn log_after(snapshot: &Snapshot) -> Option<LogView> {
    let base = position_of(snapshot)?;
    Some(LogView::after(base, members::of(snapshot.get_metadata().get_conf_state())))
}

/// Replaces the entries of `log` from `index` on.
pub fn write(log: &mut LogView, index: u64, entries: &[Entry]) {
    log.truncate(index.saturating_sub(1));
    for entry in entries {
        let members = is_change(entry).then(|| members::after(log.last_members(), entry));
        log.push(entry.term, command_in(entry), members);
    }
}

/// Returns an entry in raft-ref's form. `log` is called only for a membership change, which depends
/// on the configuration before it.
pub fn describe_entry(entry: &Entry, log: impl FnOnce() -> LogView) -> protocol::Entry {
    protocol::Entry {
        term: entry.term,
        command: command_in(entry).map(|bytes| String::from_utf8_lossy(bytes).into()),
        members: is_change(entry).then(|| members::after(log().members_at(entry.index - 1), entry)),
    }
}

pub fn is_change(entry: &Entry) -> bool {
    entry.entry_type != EntryType::EntryNormal
}

fn command_in(entry: &Entry) -> Option<&[u8]> {
    (!is_change(entry) && !entry.data.is_empty()).then_some(&entry.data)
}

/// A list of entries whose copies are prefixes of one vector, so that an append copies nothing.
#[derive(Clone, Default)]
pub struct SharedEntries {
    all: Rc<RefCell<Vec<Entry>>>,
    length: usize,
}

impl SharedEntries {
    pub fn read(&self) -> Ref<'_, [Entry]> {
        Ref::map(self.all.borrow(), |all| &all[..self.length])
    }

    /// Replaces all but the first `kept` entries. Other copies stay as they are.
    fn write(&mut self, kept: usize, entries: Vec<Entry>) {
        self.length = self.length.min(kept);
        // Other copies may still use the entries beyond this one's end, so stop sharing.
        if self.length < self.all.borrow().len() {
            let prefix = self.read().to_vec();
            self.all = Rc::new(prefix.into());
        }
        self.length += entries.len();
        self.all.borrow_mut().extend(entries);
    }
}

/// The contents of a storage at one moment. Copies share their log.
#[derive(Clone, Default)]
pub struct Image {
    pub hard_state: HardState,
    pub log_view: LogView,
    pub entries: SharedEntries,
}

impl Image {
    /// Returns a disk that has only a snapshot and its term. At index 0, it has only the term.
    pub fn initial(snapshot: Position, members: Members) -> Self {
        let base = if snapshot.index > 0 { snapshot } else { Position::default() };
        let mut disk = Self { log_view: LogView::after(base, members), ..Self::default() };
        (disk.hard_state.term, disk.hard_state.commit) = (snapshot.term, snapshot.index);
        disk
    }

    pub fn last_index(&self) -> u64 {
        self.log_view.base().index + self.entries.length as u64
    }

    /// Returns a copy without the entries after `last`.
    pub fn up_to(&self, last: u64) -> Self {
        let mut copy = self.clone();
        copy.log_view.truncate(last);
        copy.entries.length = (copy.log_view.last_index() - copy.log_view.base().index) as usize;
        copy
    }

    /// Returns whether the log has this entry, or the snapshot covers its index.
    pub fn has(&self, index: u64, term: u64) -> bool {
        let Some(slot) = index.checked_sub(self.log_view.base().index + 1) else { return true };
        self.entries.read().get(slot as usize).is_some_and(|entry| entry.term == term)
    }
}

/// The `Storage` of a node. It wraps the library's incomplete `MemStorage`, and adds the term of
/// the last discarded entry, and snapshots of the state machine.
pub struct Store {
    pub memory: MemStorage,
    /// The last applied index, which is all that raft-ref needs of a state machine.
    pub applied: u64,
    /// The log, as it was read back from `memory` after each write.
    pub log_view: LogView,
    pub entries: SharedEntries,
    auto_leave: bool,
    pub faults: RefCell<Faults>,
    pub read_errors: ReadErrors,
}

impl Store {
    /// Returns a store with the content of `image`.
    pub fn load(image: Image, applied: u64, auto_leave: bool) -> Result<Self> {
        let Image { hard_state, log_view, entries } = image;
        let (memory, base) = (MemStorage::new(), log_view.base());
        if base.index > 0 {
            let members = members::conf_state(log_view.members_at(base.index), auto_leave);
            memory.wl().apply_snapshot(snapshot(base, members))?;
        }
        memory.wl().append(&entries.read())?;
        memory.wl().set_hardstate(hard_state);
        let (faults, read_errors) = Default::default();
        let mut store =
            Self { memory, applied, log_view, entries, auto_leave, faults, read_errors };
        store.read_back(base.index + 1)?;
        Ok(store)
    }

    /// Stores the snapshot, the hard state and the entries of a `Ready`.
    pub fn save(&mut self, ready: &mut Ready) -> Result<()> {
        if let Some(log_view) = log_after(ready.snapshot()) {
            if log_view.base().index == self.log_view.base().index {
                // A follower may request the snapshot that it has, which `MemStorage` would refuse.
                let hard_state = self.image().hard_state;
                self.memory = MemStorage::new();
                self.memory.wl().set_hardstate(hard_state);
            }
            self.memory.wl().apply_snapshot(ready.snapshot().clone())?;
            self.rebase(log_view)?;
        }
        if let Some(hard_state) = ready.hs() {
            self.memory.wl().set_hardstate(hard_state.clone());
        }
        let entries = ready.take_entries();
        self.memory.wl().append(&entries)?;
        entries.first().map_or(Ok(()), |first| self.read_back(first.index))
    }

    /// Discards the entries up to `index`, and returns whether any were discarded. It refuses an
    /// index that is not applied, since the library leaves that check to its caller.
    pub fn compact(&mut self, index: u64) -> Result<bool> {
        if index <= self.log_view.base().index || index > self.applied {
            return Ok(false);
        }
        let base = Position { index, term: self.memory.term(index)? };
        self.memory.wl().compact(index)?; // keeps the entry at `index`, and so its term
        self.rebase(LogView::after(base, self.log_view.members_at(index).clone()))?;
        Ok(true)
    }

    /// Rebuilds the view of the log on a new base, after a snapshot or a compaction.
    fn rebase(&mut self, log_view: LogView) -> Result<()> {
        self.log_view = log_view;
        self.read_back(0)
    }

    /// Copies the entries from the index `from` on out of `memory`, so that raft-ref sees the log
    /// that the library has really stored.
    fn read_back(&mut self, from: u64) -> Result<()> {
        let (first, high) = (self.log_view.base().index + 1, self.last_index()? + 1);
        let low = from.min(high).max(first);
        let context = GetEntriesContext::empty(false);
        let read =
            if low < high { self.memory.entries(low, high, None, context)? } else { Vec::new() };
        write(&mut self.log_view, low, &read);
        self.entries.write((low - first) as usize, read);
        Ok(())
    }

    pub fn image(&self) -> Image {
        let hard_state = self.memory.rl().hard_state().clone();
        Image { hard_state, log_view: self.log_view.clone(), entries: self.entries.clone() }
    }

    fn conf_state(&self) -> ConfState {
        members::conf_state(self.log_view.members_at(self.applied), self.auto_leave)
    }

    fn first(&self) -> u64 {
        self.log_view.base().index.max(self.faults.borrow().compacted) + 1
    }

    fn term_at(&self, index: u64) -> Result<u64> {
        // The term of the last discarded entry stays.
        let is_gone = index + 1 < self.first();
        if is_gone || self.faults.borrow_mut().is_compacted_first(index + 1, self.applied) {
            return Err(StorageError::Compacted.into());
        }
        self.memory.term(index)
    }
}

impl Storage for Store {
    fn initial_state(&self) -> Result<RaftState> {
        self.read_errors.check(Read::Other)?;
        Ok(RaftState { conf_state: self.conf_state(), ..self.memory.initial_state()? })
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        self.read_errors.check(Read::Other)?;
        if low < self.first() {
            return Err(StorageError::Compacted.into());
        }
        let context = self.faults.borrow_mut().before_fetch(low, self.applied, context);
        self.memory.entries(low, high, max_size, context?)
    }

    fn term(&self, index: u64) -> Result<u64> {
        self.read_errors.check(Read::Term)?;
        self.term_at(index)
    }

    fn first_index(&self) -> Result<u64> {
        self.read_errors.check(Read::FirstIndex)?;
        Ok(self.first())
    }

    fn last_index(&self) -> Result<u64> {
        self.read_errors.check(Read::LastIndex)?;
        self.memory.last_index()
    }

    /// Returns a snapshot of the current state machine, or that of the last compaction. The older
    /// one must name the receiver, which would refuse it otherwise.
    fn snapshot(&self, request_index: u64, to: u64) -> Result<Snapshot> {
        self.read_errors.check(Read::Other)?;
        let (index, needed) = (self.applied, request_index.max(self.first() - 1));
        let base = self.log_view.base();
        let base_members = self.log_view.members_at(base.index);
        let is_stored = self.faults.borrow().snapshot_source == "stored";
        if is_stored && base.index >= needed.max(1) && base_members.has(to) {
            return Ok(snapshot(base, members::conf_state(base_members, self.auto_leave)));
        }
        if index < needed || self.faults.borrow_mut().delays_snapshot(to) {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        Ok(snapshot(Position { index, term: self.term_at(index)? }, self.conf_state()))
    }
}

/// Returns the last entry that a snapshot covers, or `None` for an empty snapshot.
pub fn position_of(snapshot: &Snapshot) -> Option<Position> {
    let SnapshotMetadata { index, term, .. } = *snapshot.get_metadata();
    (index > 0).then_some(Position { index, term })
}

pub fn snapshot(last: Position, members: ConfState) -> Snapshot {
    let mut snapshot = Snapshot::default();
    let metadata = snapshot.mut_metadata();
    (metadata.index, metadata.term) = (last.index, last.term);
    metadata.set_conf_state(members);
    snapshot
}
