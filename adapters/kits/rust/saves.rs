//! The saves of a node: how each changes what the node reads, and which writes it becomes.

use crate::disk::Save;
use crate::errors::Effect;
use crate::parts::LogView;
use crate::world::{last_of, World};
use crate::{Id, Node, Position, Snapshot, Store};
use std::sync::Arc;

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

    /// Queues a write that replaces the log from an index on. Behind a record that the disk has
    /// dropped or cannot read, it never becomes durable.
    fn save_log(&mut self, mut saves: Vec<Save<N::Entry>>, mut from: Option<u64>) {
        self.change_saved(&saves);
        if let Some(hole) = self.recovery.hole {
            saves.retain(|save| save.store() != Store::Log);
            from = from.filter(|&from| from <= hole);
            if from.is_some() {
                (Arc::make_mut(&mut self.saved).damage, self.recovery.hole) = (None, None);
                saves.push(Save::Log(self.saved.clone()));
            }
        }
        self.queue(saves, from);
    }

    pub fn save_state(&mut self, term: u64, vote: Option<Id>, commit: u64) {
        let is_visible = (term, vote) != (self.saved.term, self.saved.vote)
            || Store::State.is_in(self.recovery.stale);
        if (is_visible || commit != self.saved.commit) && self.admits_save() {
            let save = Save::State { term, vote, commit };
            if is_visible {
                self.save(vec![save]);
            } else {
                self.save_quietly(save);
            }
        }
    }

    /// Saves consecutive entries, and keeps or deletes the entries after them.
    pub fn save_entries(&mut self, entries: Vec<N::Entry>, keeps_tail: bool) {
        let Some(first) = last_of::<N>(entries.get(..1).unwrap_or_default()) else { return };
        if !self.admits_save() {
            return;
        }
        // An append begins behind a torn record.
        let is_torn = self.saved.damage.is_some_and(|it| it.is_torn && it.index == first.index);
        let from = Some(first.index + u64::from(is_torn));
        let write = |world: &mut Self, mut entries: Vec<_>| {
            if let Some(last) = keeps_tail.then(|| last_of::<N>(&entries)).flatten() {
                entries.extend_from_slice(world.saved.entries(last.index + 1..));
            }
            world.save_log(vec![Save::Entries(entries)], from);
        };
        let is_cut = self.recovery.attempt.as_ref().is_some_and(|it| it.effect == Effect::Partial);
        let half = &entries[..entries.len() / 2];
        let splits = self.setup.splits_writes || is_cut;
        if splits && last_of::<N>(half).is_some_and(|last| !self.saved.holds(last)) {
            write(self, half.to_vec());
        }
        if !is_cut {
            write(self, entries);
        }
    }

    pub fn truncate(&mut self, index: u64) {
        let end = self.saved.last_index().max(self.recovery.hole.unwrap_or(0));
        if index < end && self.admits_save() {
            self.save_log(vec![Save::Truncation(index)], Some(index + 1));
        }
    }

    pub fn save_snapshot(&mut self, snapshot: Snapshot) {
        let mut before = self.saved.view.clone();
        before.truncate(0);
        self.recovery.bases =
            vec![before, LogView::after(snapshot.last(), snapshot.members.clone())];
        if self.admits_save() {
            self.save_log(Save::installing(snapshot).into(), Some(1));
        }
    }

    pub fn save_compaction(&mut self, snapshot: Snapshot, index: u64) {
        let (saved, last) = (&self.saved, self.saved.last_index());
        assert!(index <= last, "the log is compacted up to entry {index}, but ends at {last}");
        self.before_compaction.get_or_insert_with(|| saved.view.clone());
        let is_covered = index <= snapshot.index || self.setup.library.disk_faults.is_empty();
        let is_idle =
            self.writes.is_empty() && !self.is_atomic && self.may_be_quiet() && is_covered;
        // A leader's snapshot may contradict the log.
        let term =
            saved.term_at(index).map(|it| if index == snapshot.index { snapshot.term } else { it });
        let base = term.map(|term| Position { index, term }).filter(|&base| base != saved.base());
        let mut saves = Vec::from_iter(base.map(Save::Compaction));
        saves.extend((snapshot.index > saved.commit).then_some(Save::Commit(snapshot.index)));
        if base.is_none() || snapshot != saved.snapshot {
            saves.push(Save::Snapshot(snapshot));
        }
        let from = self.recovery.hole.filter(|&hole| base.is_some() && hole <= index);
        self.save_log(saves, from);
        if is_idle {
            self.complete_write(); // a crash before this write equals a crash before the event
        }
    }
}
