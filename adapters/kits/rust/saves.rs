//! Turns the storage calls of a Raft library under test into writes of a simulated disk.
//!
//! A *save* is one such call, such as `Host::save_entries`. A *write* is a group of saves that
//! become durable together, when the checker raft-ref says so. So a save takes effect twice on the
//! server's `World`, its simulated environment. It changes `saved` at once, so that the library
//! reads what it has written. It changes `durable` only when its write leaves the queue; see
//! `writes`.

use crate::disk::Save;
use crate::errors::Effect;
use crate::parts::LogView;
use crate::world::{World, last_of};
use crate::{Id, Node, Position, Snapshot, Store};
use std::sync::Arc;

const FIRST_INDEX: u64 = 1;

/// What a save of entries does with the entries after its last.
#[derive(Clone, Copy, PartialEq)]
pub enum Tail {
    Deleted,
    Kept,
}

impl<N: Node> World<N> {
    fn change_saved(&mut self, saves: &[Save<N::Entry>]) {
        Arc::make_mut(&mut self.saved).change(saves, N::describe_entry);
    }

    /// Queues a write that leaves the log as it is.
    pub fn save(&mut self, saves: Vec<Save<N::Entry>>) {
        self.change_saved(&saves);
        self.queue(saves, None);
    }

    /// Saves a change that raft-ref cannot see. At an idle disk it needs no step of its own: it
    /// becomes durable with the next write, or when something waits for it.
    pub fn save_quietly(&mut self, save: Save<N::Entry>) {
        let saves = [save];
        self.change_saved(&saves);
        if self.writes.is_empty() && self.may_be_quiet() {
            self.quiet.extend(saves);
        } else {
            self.queue(saves, None);
        }
    }

    /// Queues a write that replaces the log from the index `replaced_from` on.
    ///
    /// The disk may have a hole: a record that it has dropped or cannot read. A write behind the
    /// hole never becomes durable, and a write that covers the hole repairs the whole log.
    fn save_log(&mut self, mut saves: Vec<Save<N::Entry>>, mut replaced_from: Option<u64>) {
        self.change_saved(&saves);
        if let Some(hole) = self.recovery.hole {
            saves.retain(|save| save.store() != Store::Log);
            let covers_hole = replaced_from.is_some_and(|index| index <= hole);
            if covers_hole {
                Arc::make_mut(&mut self.saved).damage = None;
                self.recovery.hole = None;
                saves.push(Save::Log(self.saved.clone()));
            } else {
                replaced_from = None;
            }
        }
        self.queue(saves, replaced_from);
    }

    /// Saves the term, the vote and the commit index, of which raft-ref sees the first two.
    pub fn save_state(&mut self, term: u64, vote: Option<Id>, commit: u64) {
        let was_lost = Store::State.is_in(self.recovery.stale);
        let is_visible = term != self.saved.term || vote != self.saved.vote || was_lost;
        let is_new = is_visible || commit != self.saved.commit;
        if !is_new || !self.admits_save() {
            return;
        }
        let save = Save::State { term, vote, commit };
        if is_visible {
            self.save(vec![save]);
        } else {
            self.save_quietly(save);
        }
    }

    /// Saves consecutive entries. Their first half may get a write of its own, so that a crash or
    /// an error can keep that half alone.
    pub fn save_entries(&mut self, entries: Vec<N::Entry>, tail: Tail) {
        let Some(first) = last_of::<N>(entries.get(..1).unwrap_or_default()) else { return };
        if !self.admits_save() {
            return;
        }
        // An append begins behind a torn record, and so does not repair it.
        let is_torn = self.saved.damage.is_some_and(|it| it.is_torn && it.index == first.index);
        let replaced_from = if is_torn { first.index + 1 } else { first.index };

        let attempt = self.recovery.attempt.as_ref();
        let fails_halfway = attempt.is_some_and(|it| it.effect == Effect::Partial);
        let first_half = &entries[..entries.len() / 2];
        let is_split = self.setup.splits_writes || fails_halfway;
        if is_split && last_of::<N>(first_half).is_some_and(|last| !self.saved.holds(last)) {
            self.write_entries(first_half.to_vec(), tail, replaced_from);
        }
        if !fails_halfway {
            self.write_entries(entries, tail, replaced_from);
        }
    }

    fn write_entries(&mut self, mut entries: Vec<N::Entry>, tail: Tail, replaced_from: u64) {
        if tail == Tail::Kept
            && let Some(last) = last_of::<N>(&entries)
        {
            entries.extend_from_slice(self.saved.entries(last.index + 1..));
        }
        self.save_log(vec![Save::Entries(entries)], Some(replaced_from));
    }

    /// Deletes the entries after `last_kept`. A hole counts as an entry.
    pub fn truncate(&mut self, last_kept: u64) {
        let last_index = self.saved.last_index().max(self.recovery.hole.unwrap_or(0));
        if last_kept < last_index && self.admits_save() {
            self.save_log(vec![Save::Truncation(last_kept)], Some(last_kept + 1));
        }
    }

    /// Puts a snapshot in place of the whole log.
    pub fn save_snapshot(&mut self, snapshot: Snapshot) {
        let mut old_base = self.saved.view.clone();
        old_base.truncate(old_base.base().index);
        let new_base = LogView::after(snapshot.last(), snapshot.members.clone());
        self.recovery.bases = vec![old_base, new_base];
        if self.admits_save() {
            self.save_log(Save::installing(snapshot).into(), Some(FIRST_INDEX));
        }
    }

    /// Saves a snapshot, and discards the entries up to `index`.
    pub fn save_compaction(&mut self, snapshot: Snapshot, index: u64) {
        let last = self.saved.last_index();
        assert!(index <= last, "the log is compacted up to entry {index}, but ends at {last}");
        self.before_compaction.get_or_insert_with(|| self.saved.view.clone());
        // The write can complete at once if no fault could show the difference: the disk is idle,
        // and the snapshot covers all that is discarded.
        let is_idle = self.writes.is_empty() && !self.is_atomic && self.may_be_quiet();
        let is_covered = index <= snapshot.index || self.setup.library.disk_faults.is_empty();

        let new_base = self.base_after_compaction(&snapshot, index);
        let mut saves = Vec::from_iter(new_base.map(Save::Compaction));
        if snapshot.index > self.saved.commit {
            saves.push(Save::Commit(snapshot.index));
        }
        if new_base.is_none() || snapshot != self.saved.snapshot {
            saves.push(Save::Snapshot(snapshot));
        }
        let discarded_hole = self.recovery.hole.filter(|&hole| new_base.is_some() && hole <= index);
        self.save_log(saves, discarded_hole);
        if is_idle && is_covered {
            self.complete_write(); // a crash before this write equals a crash before the event
        }
    }

    /// Returns the last entry that a compaction discards, unless the log's base stays as it is.
    fn base_after_compaction(&self, snapshot: &Snapshot, index: u64) -> Option<Position> {
        let term_in_log = self.saved.term_at(index)?;
        // A leader's snapshot may contradict the log.
        let term = if index == snapshot.index { snapshot.term } else { term_in_log };
        Some(Position { index, term }).filter(|&base| base != self.saved.base())
    }
}
