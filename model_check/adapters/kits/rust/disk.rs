//! The content of a disk at one moment.

use crate::log_view::{Describe, LogView};
use crate::{Id, Position, Snapshot};
use std::ops::{Bound, RangeBounds};

/// The persistent state of a server whose log entries have the type `E`.
#[derive(Clone, Debug)]
pub struct Disk<E> {
    pub term: u64,
    pub vote: Option<Id>,
    pub commit: u64,
    /// The latest snapshot, which may be ahead of the base. On a new disk, it has index 0 and the
    /// first members, also at a server that joins later.
    pub snapshot: Snapshot,
    /// The bytes of the last [`crate::Host::save_data`].
    pub data: Vec<u8>,
    entries: Vec<E>,
    pub(crate) view: LogView,
}

/// A change of a disk.
pub(crate) enum Save<E> {
    State { term: u64, vote: Option<Id>, commit: u64 },
    Entries(Vec<E>),
    Truncation(u64),
    Snapshot(Snapshot),
    Compaction(Snapshot, u64),
    Data(Vec<u8>),
}

impl<E: Clone> Disk<E> {
    /// Returns the last discarded entry, or zeros.
    pub fn base(&self) -> Position {
        self.view.base()
    }

    /// Returns the index of the last entry, or of the base if there are no entries.
    pub fn last_index(&self) -> u64 {
        self.view.last_index()
    }

    /// Returns the term of an entry or of the base.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        self.view.term_at(index)
    }

    /// Returns whether the log has an entry, or has discarded its index.
    pub fn holds(&self, entry: Position) -> bool {
        entry.index < self.base().index || self.term_at(entry.index) == Some(entry.term)
    }

    /// Returns the entries with these indexes, as far as the log has them. `..` gives all.
    pub fn entries(&self, indexes: impl RangeBounds<u64>) -> &[E] {
        let before = match indexes.start_bound() {
            Bound::Included(index) => index.saturating_sub(1),
            Bound::Excluded(&index) => index,
            Bound::Unbounded => 0,
        };
        let last = match indexes.end_bound() {
            Bound::Included(&index) => index,
            Bound::Excluded(index) => index.saturating_sub(1),
            Bound::Unbounded => u64::MAX,
        };
        &self.entries[self.count_up_to(before.min(last))..self.count_up_to(last)]
    }

    fn count_up_to(&self, index: u64) -> usize {
        index.min(self.last_index()).saturating_sub(self.base().index) as usize
    }

    /// Returns a disk with a snapshot and no entries.
    pub(crate) fn new(snapshot: Snapshot) -> Self {
        let view = LogView::after(snapshot.last(), snapshot.members.clone());
        let (term, commit) = (snapshot.term, snapshot.index);
        Self { term, vote: None, commit, snapshot, data: Vec::new(), entries: Vec::new(), view }
    }

    pub(crate) fn change(&mut self, save: &Save<E>, describe: Describe<E>) {
        match save {
            &Save::State { term, vote, commit } => {
                (self.term, self.vote, self.commit) = (term, vote, commit)
            }
            Save::Entries(entries) => {
                let added = self.view.write(entries, describe);
                self.entries.truncate(self.count_up_to(u64::MAX) - added.len());
                self.entries.extend_from_slice(added);
            }
            &Save::Truncation(index) => {
                self.view.truncate(index);
                self.entries.truncate(self.count_up_to(index));
            }
            Save::Snapshot(snapshot) => {
                self.view = LogView::after(snapshot.last(), snapshot.members.clone());
                (self.snapshot, self.entries) = (snapshot.clone(), Vec::new());
            }
            Save::Compaction(snapshot, index) => {
                self.discard(snapshot, *index, describe);
                (self.snapshot, self.commit) = (snapshot.clone(), self.commit.max(snapshot.index));
            }
            Save::Data(data) => self.data.clone_from(data),
        }
    }

    fn discard(&mut self, snapshot: &Snapshot, index: u64, describe: Describe<E>) {
        let last = self.last_index();
        assert!(index <= last, "the log is compacted up to entry {index}, but ends at {last}");
        if let Some(term) = self.term_at(index) {
            // A leader's snapshot may contradict the log.
            let term = if index == snapshot.index { snapshot.term } else { term };
            self.entries.drain(..self.count_up_to(index));
            let members = self.view.members_at(index).clone();
            self.view = LogView::after(Position { index, term }, members);
            self.view.write(&self.entries, describe);
        }
    }
}
