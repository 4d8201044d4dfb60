//! Injects errors into the writes, syncs and reads of a server's simulated disk.
//!
//! An adapter whose Raft library can handle such errors uses the `try_` methods of its [`Host`],
//! the handle to the server's simulated environment (`World`). The checker raft-ref chooses which
//! call fails: one of its events *arms* a [`Fault`], which lets some calls succeed and then strikes
//! once, or makes every call fail for a while.

use crate::protocol::adapter_error;
use crate::stores::{Stores, set_of};
use crate::world::World;
#[cfg(doc)]
use crate::{Damage, Library};
use crate::{Disk, Host, Node, Store};
use std::{io, sync::Arc, thread};

/// A fault of a disk; see [`Library::disk_faults`]. A pass names those that an adapter leaves out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DiskFault {
    /// [`Host::try_write`] may fail.
    WriteErrors,
    /// [`Host::try_sync`] may fail.
    SyncErrors,
    /// [`Host::try_read`] may fail.
    ReadErrors,
    /// Unsynced writes to different stores become durable in any order; see [`Host::barrier`].
    ReorderedWrites,
    /// [`Host::after_save`] calls back in any order.
    ReorderedCompletions,
    /// A crash may leave a part of a record; see [`Damage`].
    TornRecords,
    /// A synced record or snapshot may go bad; see [`Damage`].
    BadRecords,
}

/// The number of errors in one event after which the calls of that event succeed. A library that
/// retries in a loop would otherwise never return.
const MAX_ERRORS: u32 = 64;

/// How much of a failed write or sync is done.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Effect {
    None,
    Full,
    Partial,
}

impl Effect {
    /// The effects in the protocol's numbering.
    pub const ALL: [Self; 3] = [Self::None, Self::Full, Self::Partial];
}

/// A kind of call that can fail.
#[derive(Clone, Copy)]
pub enum Access {
    Write,
    Sync,
    Read,
}

/// The state of one kind of call.
#[derive(Clone, Copy, Default, Hash)]
pub struct Fault {
    /// The number of calls that succeed before one fails, and the effect of that one.
    pub armed: Option<(u64, Effect)>,
    /// Whether every call fails until the disk recovers.
    pub is_long: bool,
}

impl Fault {
    pub fn is_set(&self) -> bool {
        self.armed.is_some() || self.is_long
    }

    /// Returns the effect of the next call if it fails.
    fn next_failure(&self) -> Option<Effect> {
        match self.armed {
            _ if self.is_long => Some(Effect::None),
            Some((0, effect)) => Some(effect),
            _ => None,
        }
    }
}

/// The health of a disk. It survives a crash.
#[derive(Clone, Copy, Default, Hash)]
pub struct Health {
    /// The fault of each `Access`.
    pub faults: [Fault; 3],
    /// Whether no write will ever succeed again.
    pub has_failed: bool,
    /// The lowest index whose record was ever damaged.
    pub damaged_from: Option<u64>,
}

impl Health {
    pub fn of(&mut self, access: Access) -> &mut Fault {
        &mut self.faults[access as usize]
    }

    pub fn sync_may_fail(&self) -> bool {
        self.faults[Access::Sync as usize].is_set()
    }

    /// Ends all errors but those of a disk that has failed for good.
    pub fn recover(&mut self) {
        self.faults = Default::default();
        self.of(Access::Write).is_long = self.has_failed;
    }
}

/// A running call of `try_write`.
pub struct Attempt {
    pub effect: Effect,
    saves: usize,
}

impl<N: Node> Host<N> {
    /// Runs the saves in the function as one call of the storage, which may fail. It has then done
    /// none, some or all of them. The function must do nothing but save.
    pub fn try_write(&self, saves: impl FnOnce()) -> io::Result<()> {
        let is_attempt = self.world().begin_attempt();
        saves();
        let mut world = self.world();
        // A call that has saved nothing cannot fail.
        match is_attempt.then(|| world.recovery.attempt.take()).flatten() {
            Some(Attempt { saves: 1.., .. }) => world.strike(Access::Write),
            _ => Ok(()),
        }
    }

    /// Is a [`Host::sync`] that may fail. The disk has then dropped none, some or all of the
    /// unsynced writes. As in a page cache, [`Host::disk`] still shows them, and a second sync
    /// succeeds without them: only saving them again makes them durable.
    pub fn try_sync(&self) -> io::Result<()> {
        self.world().try_sync(None)
    }

    /// Is a [`Host::try_sync`] of only these stores. Without [`DiskFault::ReorderedWrites`], it
    /// syncs all.
    pub fn try_sync_stores(&self, stores: impl IntoIterator<Item = Store>) -> io::Result<()> {
        let stores = set_of(stores);
        self.world().try_sync(Some(stores))
    }

    /// Is a [`Host::disk`] that may fail.
    pub fn try_read(&self) -> io::Result<Arc<Disk<N::Entry>>> {
        let mut world = self.world();
        if world.may_fail(Access::Read) {
            world.strike(Access::Read)?;
        }
        Ok(world.saved.clone())
    }

    /// Returns the error for a fault that you write by hand. As after the kit's own errors, a panic
    /// then counts as a stop, and the server owes no progress until it is restarted.
    pub fn disk_error(&self) -> io::Error {
        self.require_faults("disk_error");
        self.world().error()
    }

    pub(crate) fn require_faults(&self, call: &str) {
        if !self.setup.library.can_stop() {
            adapter_error(format!(
                "`{call}` needs a fault: set Library::disk_faults, or add one by Library::call"
            ));
        }
    }
}

impl<N: Node> World<N> {
    fn may_fail(&mut self, access: Access) -> bool {
        self.lasting.health.of(access).is_set()
            && self.is_acting
            && self.recovery.errors < MAX_ERRORS
            && !thread::panicking() // an `unwrap` in a `Drop` would abort the process
    }

    /// Counts a call, and returns its result.
    fn strike(&mut self, access: Access) -> io::Result<()> {
        let fault = self.lasting.health.of(access);
        match &mut fault.armed {
            _ if fault.is_long => {}
            Some((successes @ 1.., _)) => {
                *successes -= 1;
                return Ok(());
            }
            armed => *armed = None,
        }
        Err(self.error())
    }

    fn error(&mut self) -> io::Error {
        self.recovery.has_error = true;
        self.recovery.errors += 1;
        io::Error::other("input/output error")
    }

    /// Begins a write that may fail, and returns whether it has. An inner `try_write` does not.
    fn begin_attempt(&mut self) -> bool {
        let begins = self.may_fail(Access::Write) && self.recovery.attempt.is_none();
        if begins {
            // The saves for an applied entry are atomic with a write that has already been made.
            let failure = self.lasting.health.of(Access::Write).next_failure();
            let effect = failure.filter(|_| !self.is_applying).unwrap_or(Effect::Full);
            self.recovery.attempt = Some(Attempt { effect, saves: 0 });
        }
        begins
    }

    /// Counts a save that would change the disk, and returns whether it takes effect.
    pub fn admits_save(&mut self) -> bool {
        let Some(attempt) = &mut self.recovery.attempt else { return true };
        attempt.saves += 1;
        match attempt.effect {
            Effect::None => false,
            Effect::Full => true,
            Effect::Partial => attempt.saves == 1 && !self.is_atomic,
        }
    }

    fn try_sync(&mut self, stores: Option<Stores>) -> io::Result<()> {
        let all = self.close_write();
        let reorders = self.setup.library.has(DiskFault::ReorderedWrites);
        let count = stores.filter(|_| reorders).map_or(all, |stores| self.move_forward(stores));
        // A sync can fail only if it has something to write: more writes than the last sync covers,
        // or data that an earlier failure has dropped.
        if self.may_fail(Access::Sync) && (count > self.blocking || self.is_stale()) {
            if let Some(effect) = self.lasting.health.of(Access::Sync).next_failure() {
                self.drop_unsynced(count, effect);
            }
            self.strike(Access::Sync)?;
        }
        (self.blocking, self.has_synced) = (count, true);
        Ok(())
    }
}
