//! Lets the writes of a simulated disk become durable out of order, or get lost in a failed sync.
//!
//! A Raft library that keeps its term in one file and its log in another cannot rely on their order
//! at a crash, unless it syncs in between. So each write belongs to [`Store`]s, and only writes
//! that share a store keep their order. The methods here rearrange `World::writes`, a server's
//! queue of outstanding writes, oldest first. A sync waits for the first `blocking` of them.

use crate::errors::Effect;
use crate::world::World;
use crate::writes::Write;
#[cfg(doc)]
use crate::{Disk, DiskFault, Library};
use crate::{Host, Node};
use std::mem;

/// A file or a table. Writes to one store become durable in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Store {
    /// The term, the vote and the commit index.
    State,
    /// The entries.
    Log,
    /// [`Disk::snapshot`].
    Snapshot,
    /// The state machine, with [`Library::durable_machine`].
    Machine,
    /// [`Disk::data`].
    Data,
}

/// A set of stores, with a bit for each.
pub type Stores = u8;

pub fn set_of(stores: impl IntoIterator<Item = Store>) -> Stores {
    stores.into_iter().fold(0, |set, store| set | 1 << store as u8)
}

impl Store {
    pub(crate) fn is_in(self, stores: Stores) -> bool {
        stores & set_of([self]) != 0
    }
}

impl<N: Node> Host<N> {
    /// Lets later writes become durable only after the writes so far. The server does not wait.
    /// With [`DiskFault::ReorderedWrites`], call it where the storage promises that order, as
    /// within one file.
    pub fn barrier(&self) {
        let world = &mut *self.world();
        world.ordered = world.writes.len();
    }
}

impl<N: Node> World<N> {
    /// Returns whether the disk will never hold a part of what was saved.
    pub fn is_stale(&self) -> bool {
        self.recovery.stale != 0 || self.recovery.hole.is_some()
    }

    /// Returns whether a write can become durable only after an earlier write.
    fn must_follow(&self, later: usize, earlier: usize) -> bool {
        let write = &self.writes[later];
        earlier < write.follows || write.stores() & self.writes[earlier].stores() != 0
    }

    /// Moves the writes that a sync of these stores needs to the front of the queue, and returns
    /// their number.
    pub fn move_forward(&mut self, stores: Stores) -> usize {
        let count = self.writes.len();
        // The sync needs the writes of an earlier sync and those to its stores. It also needs all
        // that a needed write must follow, and all before a needed write that other work awaits.
        let mut is_needed = vec![false; count];
        for i in (0..count).rev() {
            let is_before = |later| self.must_follow(later, i) || self.writes[later].is_awaited();
            is_needed[i] = i < self.blocking
                || stores & self.writes[i].stores() != 0
                || (i + 1..count).any(|later| is_needed[later] && is_before(later));
        }
        let mut moved = Vec::from_iter(self.writes.drain(..).enumerate());
        moved.sort_by_key(|&(i, _)| !is_needed[i]);
        let old_places = Vec::from_iter(moved.iter().map(|&(i, _)| i));
        // `ordered` and `follows` count the oldest writes, and must cover the same writes after the
        // move. This returns how many of the new order include the `oldest` of the old.
        let prefix_with =
            |oldest| old_places.iter().rposition(|&i| i < oldest).map_or(0, |last| last + 1);
        self.ordered = prefix_with(self.ordered);
        for (_, write) in moved {
            self.writes.push_back(Write { follows: prefix_with(write.follows), ..write });
        }
        self.update_stages();
        is_needed.into_iter().filter(|&it| it).count()
    }

    /// Undoes what a failed sync of the oldest writes has not done. A write for which other work
    /// waits has its own sync, and stays. So does a compaction, which no retry would repeat.
    pub fn drop_unsynced(&mut self, count: usize, effect: Effect) {
        let stays = |it: &Write<N>| it.is_awaited() || it.changes(Store::Log) && it.from.is_none();
        let kept = self.writes.iter().rposition(stays).map_or(0, |i| i + 1).max(self.blocking);
        let first = match effect {
            Effect::None => kept,
            Effect::Partial => kept + count.saturating_sub(kept) / 2,
            Effect::Full => return,
        };
        // Once a store has lost a write, its later writes are lost too, even beyond the sync.
        let mut dropped = 0;
        for (i, write) in self.writes.iter_mut().enumerate().skip(first) {
            if i < count {
                dropped |= write.stores();
            }
            if Store::Log.is_in(dropped) {
                self.recovery.hole = write.from.take().into_iter().chain(self.recovery.hole).min();
            }
            write.saves.retain(|save| !save.store().is_in(dropped));
        }
        self.recovery.stale |= dropped & !set_of([Store::Log]);
        self.update_stages();
    }

    /// Gives each write the term, the vote and the log of the write before it, unless it changes
    /// them.
    fn update_stages(&mut self) {
        let mut before = self.durable.stage();
        for write in &mut self.writes {
            if !write.changes_vote() {
                (write.after.term, write.after.vote) = (before.term, before.vote);
            }
            if !write.changes(Store::Log) {
                write.after.log = before.log;
            }
            before = write.after.clone();
        }
    }

    /// Makes each write durable that need not follow one of the oldest, which a crash loses.
    pub fn keep_later_writes(&mut self, oldest: u64) {
        let mut lost = Vec::new();
        for i in 0..self.writes.len() {
            if (i as u64) < oldest || lost.iter().any(|&earlier| self.must_follow(i, earlier)) {
                lost.push(i);
            } else {
                self.durable.change(&self.writes[i].saves, N::describe_entry);
            }
        }
    }

    /// Returns the places, behind the writes of a sync, of the writes whose callbacks can overtake
    /// older ones.
    pub fn early_completions(&self) -> impl Iterator<Item = u64> + '_ {
        let unsynced = (0..).zip(self.writes.iter().skip(self.blocking));
        unsynced.filter(|(_, write)| !write.callbacks.is_empty()).skip(1).map(|(place, _)| place)
    }

    /// Makes the writes up to one durable, but reports only that one. The older writes stay in the
    /// queue for their reports.
    pub fn complete_out_of_order(&mut self, place: usize) {
        let Some(chosen) = self.writes.remove(place) else { return };
        for write in self.writes.range_mut(..place) {
            self.durable.change(&mem::take(&mut write.saves), N::describe_entry);
            (write.after, write.from) = (chosen.after.clone(), None);
        }
        self.writes.push_front(chosen);
        self.complete_write();
    }
}
