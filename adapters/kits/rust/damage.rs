//! Simulates a torn or corrupt record on a server's disk, which the Raft library under test finds
//! when it restarts.
//!
//! The checker raft-ref causes such damage at a crash, but only if the adapter lists
//! `DiskFault::TornRecords` or `DiskFault::BadRecords`. `World` is the server's simulated
//! environment, and `Host` is the adapter's handle to it.

#[cfg(doc)]
use crate::Disk;
use crate::disk::Save;
use crate::world::World;
use crate::{Host, Members, Node, Position, Snapshot};

/// A record that cannot be read; see [`Disk::damage`]. The disk's log ends before it, and
/// `truncate(index - 1)` deletes it with all that follows. It comes only to a minority of the
/// servers, and only if the members cannot change.
///
/// A server may stop, or abstain until a leader has repaired its log. It may also cut a torn record
/// and go on; entries that it appends behind that record never become durable. After a bad record,
/// it must not vote as if it had never acknowledged the lost entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Damage {
    /// The first entry that cannot be read; 1 if `is_snapshot`.
    pub index: u64,
    /// Whether the record was being written at the crash, and so was never synced.
    pub is_torn: bool,
    /// Whether the snapshot is bad. The disk then has neither it nor any entry.
    pub is_snapshot: bool,
    /// The last entry that was durable, for a storage that keeps such ids apart.
    pub last: Position,
}

impl<N: Node> Host<N> {
    /// Says, in a fault that you write by hand, that the record of an entry has gone bad. The
    /// server may then lose the entries from `index` on, stop or abstain. Damage only a minority.
    pub fn mark_damaged(&self, index: u64) {
        self.require_faults("mark_damaged");
        self.world().mark_damaged(index);
    }
}

impl<N: Node> World<N> {
    fn mark_damaged(&mut self, index: u64) {
        if index > 0 {
            let from = &mut self.lasting.health.damaged_from;
            *from = Some(from.map_or(index, |from| from.min(index)));
        }
    }

    /// Leaves a part of a record behind the durable log.
    pub fn tear(&mut self) {
        let index = self.durable.last_index() + 1;
        self.damage(Damage { index, is_torn: true, ..Damage::default() });
    }

    /// Damages the record that lies this far before the last, or else the snapshot.
    pub fn spoil(&mut self, distance: u64) {
        let last = self.durable.last_index();
        let covered = self.durable.snapshot.index.max(self.durable.base().index);
        if last.saturating_sub(covered) > distance {
            self.damage(Damage { index: last - distance, ..Damage::default() });
        } else if last.max(covered) > 0 {
            self.damage(Damage { index: 1, is_snapshot: covered > 0, ..Damage::default() });
        }
    }

    /// Makes a durable record unreadable, unless the server belongs to the healthy majority. Only
    /// ids below half the number of voters are damaged, such as 1 and 2 of five.
    fn damage(&mut self, damage: Damage) {
        let (disk, voters) = (&mut self.durable, &self.setup.voters);
        let is_hidden = disk.damage.is_some_and(|earlier| earlier.index <= damage.index);
        if is_hidden || 2 * self.setup.id >= voters.len() as u64 {
            return;
        }
        let index = disk.last_index();
        let end = Position { index, term: disk.term_at(index).unwrap_or_default() };
        disk.damage = Some(Damage { last: disk.damage.map_or(end, |it| it.last), ..damage });
        if damage.is_snapshot {
            let empty = Snapshot::new(0, 0, Members::new(voters, [], []));
            disk.change(&Save::installing(empty), N::describe_entry);
        } else {
            disk.change(&[Save::Truncation(damage.index - 1)], N::describe_entry);
        }
        self.mark_damaged(damage.index);
    }
}
