//! Declares and carries out the events by which the checker raft-ref causes the faults of a disk.
//!
//! An adapter lists the faults that its library's storage can have in `Library::disk_faults`, and
//! gets only the events for those. Names that begin with `raft.` are reserved: the adapter protocol
//! defines their meaning. An event either changes the disk's *health*, which says which later calls
//! fail, or crashes the server and changes what the crash leaves.
//!
//! Most events may come at any time. A `listed_only` event comes only when the server lists it: as
//! *offered* if it may happen now, or as *due* if it must happen eventually.

use crate::errors::{Access, Effect};
use crate::protocol::{CustomEvent, ListedEvent};
use crate::world::World;
use crate::{DiskFault, Library, Node};

const START: &str = "raft.start";
const DISK_RECOVERS: &str = "raft.disk_recovers";
const COMPLETE_WRITE: &str = "raft.complete_write";

/// What an event does.
#[derive(Clone, Copy)]
pub enum DiskEvent {
    /// Changes only the health of the disk, even at a stopped server.
    Health(HealthChange),
    /// Changes what a crash leaves, and restarts the server.
    Crash(Crash),
    CompleteWrite,
}

/// A change in which writes, syncs or reads fail.
#[derive(Clone, Copy)]
pub enum HealthChange {
    FailsOnce(Access),
    /// Every such call fails until `Recovers`.
    FailsLong(Access),
    /// Every write fails for the rest of the run.
    FailsForGood,
    Recovers,
}

/// What a crash does to the disk, besides losing the writes that are not durable.
#[derive(Clone, Copy)]
pub enum Crash {
    Clean,
    ReordersWrites,
    TearsRecord,
    SpoilsRecord,
}

/// Returns the events for the faults of a library, and the start of a server that has stopped.
pub fn declared<N: Node>(library: &Library<N>) -> Vec<(CustomEvent, DiskEvent)> {
    use {DiskFault::*, HealthChange::*};
    let new = CustomEvent::new;
    let up_to = |max, event| CustomEvent { argument: Some("number"), max, ..event };
    let often = |event| CustomEvent { weight: 2.0, ..event };
    let listed = |event| CustomEvent { listed_only: true, ..event };
    let mut events = Vec::new();

    let mut health = |event, change| events.push((event, DiskEvent::Health(change)));
    let mut errors = |fault, access, once, long| {
        if library.has(fault) {
            health(CustomEvent { arms: true, ..often(once) }, FailsOnce(access));
            health(CustomEvent { arms: true, ..long }, FailsLong(access));
        }
    };
    // Up to 8 gives each of three effects after zero to two successes; see `change_health`.
    let once = up_to(8, new("raft.write_error", "a later write fails"));
    errors(WriteErrors, Access::Write, once, new("raft.writes_fail", "every write fails"));
    let once = up_to(8, new("raft.sync_error", "a later sync fails"));
    errors(SyncErrors, Access::Sync, once, new("raft.syncs_fail", "every sync fails"));
    let once = up_to(3, new("raft.read_error", "a later read fails"));
    errors(ReadErrors, Access::Read, once, new("raft.reads_fail", "every read fails"));
    if library.has_any(&[WriteErrors, SyncErrors, ReadErrors]) {
        health(listed(new(DISK_RECOVERS, "the disk works again")), Recovers);
    }
    if library.has(WriteErrors) {
        health(listed(new("raft.disk_fails", "every write fails from now on")), FailsForGood);
    }

    if library.has(ReorderedCompletions) {
        let event = up_to(0, new(COMPLETE_WRITE, "a write is reported before older writes"));
        events.push((often(listed(event)), DiskEvent::CompleteWrite));
    }

    let mut crash = |is_possible, event, crash| {
        if is_possible {
            events.push((CustomEvent { like: Some("restart"), ..event }, DiskEvent::Crash(crash)));
        }
    };
    let event = new("raft.reorder_writes", "a crash keeps later writes, but not the oldest");
    crash(library.has(ReorderedWrites), often(up_to(1, event)), Crash::ReordersWrites);
    // Where members change, no server is sure to stay in a minority.
    let damages = |fault| library.has(fault) && !library.has_membership();
    let event = new("raft.torn_record", "a crash tears the last record");
    crash(damages(TornRecords), event, Crash::TearsRecord);
    let event = new("raft.bad_record", "a record goes bad while the server is down");
    crash(damages(BadRecords), up_to(2, event), Crash::SpoilsRecord);
    let event = new(START, "the stopped server is started again");
    crash(library.can_stop(), listed(event), Crash::Clean);
    events
}

impl<N: Node> World<N> {
    /// Applies a change. For `FailsOnce`, the argument says how many calls succeed first. That of a
    /// write or a sync also selects the effect of the failing call: it is `3 * successes + effect`.
    pub fn change_health(&mut self, change: HealthChange, argument: u64) {
        let health = &mut self.lasting.health;
        match change {
            HealthChange::FailsOnce(Access::Read) => {
                health.of(Access::Read).armed = Some((argument, Effect::None))
            }
            HealthChange::FailsOnce(access) => {
                health.of(access).armed = Some((argument / 3, Effect::ALL[(argument % 3) as usize]))
            }
            HealthChange::FailsLong(access) => health.of(access).is_long = true,
            HealthChange::FailsForGood => {
                health.has_failed = true;
                health.of(Access::Write).is_long = true;
            }
            HealthChange::Recovers => health.recover(),
        }
    }

    /// Changes the durable state to what this kind of crash leaves.
    pub fn prepare_crash(&mut self, crash: Crash, argument: u64) {
        match crash {
            Crash::Clean => {}
            Crash::ReordersWrites => self.keep_later_writes(argument.saturating_add(1)),
            Crash::TearsRecord => self.tear(),
            Crash::SpoilsRecord => self.spoil(argument),
        }
    }

    /// Returns the event that a faulty disk or a stopped server waits for.
    pub fn due_after_fault(&self) -> Option<ListedEvent> {
        let health = &self.lasting.health;
        let name = match health.faults.iter().any(|fault| fault.is_long) {
            _ if health.has_failed => None,
            true => Some(DISK_RECOVERS),
            false => (self.is_stopped() && !self.recovery.has_refused_start).then_some(START),
        };
        name.map(|name| ListedEvent { name, argument: 0 })
    }

    /// Returns an event for each callback that can overtake an older one.
    pub fn offered_completions(&self) -> impl Iterator<Item = ListedEvent> + '_ {
        let reorders = self.setup.library.has(DiskFault::ReorderedCompletions);
        let places = reorders.then(|| self.early_completions()).into_iter().flatten();
        places.map(|argument| ListedEvent { name: COMPLETE_WRITE, argument })
    }
}
