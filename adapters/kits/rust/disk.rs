//! The content of a server's simulated disk at one moment: term, vote, log and snapshot.
//!
//! The kit keeps two such values for each server of the Raft library under test: what the library
//! has saved, which the adapter reads by `Host::disk`, and what is durable, which a crash leaves.
//! Both change by a [`Save`]. The *base* of a log is the last entry that compaction has discarded.

use crate::log_view::{Describe, LogView};
use crate::{Damage, Id, Members, Position, Snapshot, Store};
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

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
    /// The record that cannot be read, with a [`crate::DiskFault`] that does such damage.
    pub damage: Option<Damage>,
    /// The durable state machine.
    pub(crate) machine: Option<Snapshot>,
    entries: Vec<E>,
    pub(crate) view: LogView,
}

/// The part of a disk that the checker raft-ref sees. Each outstanding write has one, which shows
/// what a crash after that write would leave.
#[derive(Clone)]
pub(crate) struct Stage {
    pub term: u64,
    pub vote: Option<Id>,
    pub log: LogView,
}

/// A change of one store, which is a file or a table of the disk.
pub(crate) enum Save<E> {
    State {
        term: u64,
        vote: Option<Id>,
        commit: u64,
    },
    /// Raises the commit index.
    Commit(u64),
    Entries(Vec<E>),
    Truncation(u64),
    /// Discards the entries up to this one.
    Compaction(Position),
    /// Replaces the log by an empty one after this entry.
    EmptyLog(Position, Members),
    /// Replaces the log by that of another disk.
    Log(Arc<Disk<E>>),
    Snapshot(Snapshot),
    Machine(Snapshot),
    Data(Vec<u8>),
}

impl<E> Save<E> {
    /// Returns the changes that put a snapshot in place of the whole log.
    pub fn installing(snapshot: Snapshot) -> [Self; 2] {
        [Self::EmptyLog(snapshot.last(), snapshot.members.clone()), Self::Snapshot(snapshot)]
    }

    pub fn store(&self) -> Store {
        match self {
            Self::State { .. } | Self::Commit(_) => Store::State,
            Self::Entries(_) | Self::Truncation(_) | Self::Compaction(_) => Store::Log,
            Self::EmptyLog(..) | Self::Log(_) => Store::Log,
            Self::Snapshot(_) => Store::Snapshot,
            Self::Machine(_) => Store::Machine,
            Self::Data(_) => Store::Data,
        }
    }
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

    /// Returns the last entry that the state machine holds at a start.
    pub fn applied(&self) -> u64 {
        self.machine_at_start().index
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

    /// Returns the number of stored entries up to `index`.
    fn count_up_to(&self, index: u64) -> usize {
        index.min(self.last_index()).saturating_sub(self.base().index) as usize
    }

    /// Returns a disk with a snapshot and no entries.
    pub(crate) fn new(snapshot: Snapshot) -> Self {
        let view = LogView::after(snapshot.last(), snapshot.members.clone());
        let (term, commit) = (snapshot.term, snapshot.index);
        let (data, entries) = (Vec::new(), Vec::new());
        Self {
            term,
            vote: None,
            commit,
            snapshot,
            data,
            damage: None,
            machine: None,
            entries,
            view,
        }
    }

    pub(crate) fn machine_at_start(&self) -> &Snapshot {
        self.machine.as_ref().unwrap_or(&self.snapshot)
    }

    pub(crate) fn stage(&self) -> Stage {
        Stage { term: self.term, vote: self.vote, log: self.view.clone() }
    }

    pub(crate) fn change(&mut self, saves: &[Save<E>], describe: Describe<E>) {
        saves.iter().for_each(|save| self.change_store(save, describe));
    }

    fn change_store(&mut self, save: &Save<E>, describe: Describe<E>) {
        match save {
            &Save::State { term, vote, commit } => {
                (self.term, self.vote, self.commit) = (term, vote, commit)
            }
            &Save::Commit(index) => self.commit = self.commit.max(index),
            Save::Entries(entries) => {
                let added = self.view.write(entries, describe);
                // The view has the new length already, so this keeps the entries before `added`.
                self.entries.truncate(self.count_up_to(u64::MAX) - added.len());
                self.entries.extend_from_slice(added);
            }
            &Save::Truncation(index) => {
                self.view.truncate(index);
                self.entries.truncate(self.count_up_to(index));
            }
            &Save::Compaction(base) => {
                self.entries.drain(..self.count_up_to(base.index));
                self.view = LogView::after(base, self.view.members_at(base.index).clone());
                self.view.write(&self.entries, describe);
            }
            Save::EmptyLog(base, members) => {
                (self.view, self.entries) = (LogView::after(*base, members.clone()), Vec::new())
            }
            Save::Log(other) => {
                (self.view, self.damage) = (other.view.clone(), other.damage);
                self.entries.clone_from(&other.entries);
            }
            Save::Snapshot(snapshot) => self.snapshot.clone_from(snapshot),
            Save::Machine(machine) => self.machine = Some(machine.clone()),
            Save::Data(data) => self.data.clone_from(data),
        }
    }
}
