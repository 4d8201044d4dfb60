//! Handles a server of a Raft library under test whose simulated disk has returned an error.
//!
//! The library may then *stop* on purpose, by `Host::stop` or a panic. The checker raft-ref accepts
//! that, while any other panic is a bug. The kit drops the *node*, the adapter's wrapper around the
//! library, and shows its last state until a restart. If the library goes on instead, its memory
//! may differ from its disk, so the kit reads the log from the node.

use crate::errors::Attempt;
use crate::parts::LogView;
use crate::protocol::{self, Effects};
use crate::server::{NEVER_RESTS, Server};
use crate::stores::Stores;
use crate::world::World;
use crate::{Host, Members, Node, Position, Role, Status};
use std::{fmt::Display, mem, panic};

/// What raft-ref sees of a node.
#[derive(Clone, Default)]
pub struct Memory {
    pub status: Status,
    pub log: LogView,
    pub members: Option<Members>,
}

/// The part of a world that concerns faults of the disk.
#[derive(Default)]
pub struct Recovery {
    /// Whether a call has failed since the start.
    pub has_error: bool,
    /// The number of errors in this event.
    pub errors: u32,
    pub attempt: Option<Attempt>,
    /// The stores, but for the log, in which the disk will never hold what was saved.
    pub stale: Stores,
    /// The index from which the disk will never hold the log that was saved.
    pub hole: Option<u64>,
    /// The empty logs before and after the last `save_snapshot`. Memory may begin with either.
    pub bases: Vec<LogView>,
    /// The memory before this event.
    pub shown: Memory,
    /// The memory at the stop.
    pub stopped: Option<Memory>,
    /// Why the server stops in this event.
    pub reason: Option<String>,
    /// Whether the server has stopped at its start because of damage, so that no new start is due.
    pub has_refused_start: bool,
    /// The commit index that a failed start shows, so that the next start may recover it.
    pub commit_at_crash: u64,
    /// The highest commit index that the library has applied, answered or sent.
    pub revealed_commit: u64,
    /// What the state machine held at the restart, until it moves on.
    pub resumed_at: Option<u64>,
}

impl<N: Node> Host<N> {
    /// Stops the server on purpose, as after an error that it cannot handle. That is no crash: the
    /// server restarts once its disk works. A panic after an error or after damage, as by `unwrap`,
    /// has the same effect.
    pub fn stop(&self, reason: impl Display) -> ! {
        self.require_faults("stop");
        let reason = reason.to_string();
        let mut world = self.world();
        let may_stop = world.may_stop() || !world.is_first_event;
        assert!(may_stop, "the server refuses to start from a healthy disk: {reason}");
        (world.recovery.has_error, world.recovery.reason) = (true, Some(reason));
        drop(world);
        panic::resume_unwind(Box::new(()))
    }
}

impl<N: Node> World<N> {
    fn may_stop(&self) -> bool {
        self.recovery.has_error || self.lasting.health.damaged_from.is_some()
    }

    pub fn is_stopped(&self) -> bool {
        self.recovery.stopped.is_some()
    }

    /// Returns the world of this server after its stop. Unsynced writes may still complete.
    fn after_stop(&mut self, memory: Option<Memory>) -> Self {
        let mut next = Self::new(self.setup.clone(), self.durable.clone(), self.lasting);
        for write in &mut self.writes {
            write.messages.clear();
            self.callbacks.extend(write.callbacks.drain(..)); // they are dropped with the node
        }
        (next.writes, next.leaving) = (mem::take(&mut self.writes), mem::take(&mut self.leaving));
        (next.out, next.rounds) = (mem::take(&mut self.out), mem::take(&mut self.rounds));
        (next.saved, next.machine) = (self.saved.clone(), self.machine.clone());
        next.before_compaction = self.before_compaction.take();
        if memory.is_none() {
            // No state would explain the outputs of this event, so the stop loses them.
            next.leaving.retain(|message| message.is_reported());
            next.out = Effects { broken: mem::take(&mut next.out.broken), ..Effects::default() };
        }
        next.out.election_timer = "unknown";
        let is_damaged = self.lasting.health.damaged_from.is_some();
        next.recovery = Recovery {
            has_error: true,
            stopped: Some(memory.unwrap_or_else(|| self.recovery.shown.clone())),
            reason: self.recovery.reason.take(),
            // A start that stops at damage, and not at a passing error, would stop again.
            has_refused_start: self.is_first_event && is_damaged && self.recovery.errors == 0,
            resumed_at: self.recovery.resumed_at,
            ..Recovery::default()
        };
        next
    }

    /// Returns what a server shows that has failed to start.
    fn memory_on_disk(&self) -> Memory {
        let (disk, commit) = (&self.durable, self.recovery.commit_at_crash);
        let commit = commit.clamp(disk.base().index, disk.last_index());
        let status = Status { term: disk.term, vote: disk.vote, commit, ..Status::default() };
        Memory { status, log: disk.view.clone(), members: None }
    }

    /// Returns the entries of `Library::log`, behind the part of the disk's log that precedes them.
    pub fn log_in_memory(&self, base: Position, entries: &[N::Entry]) -> LogView {
        let saved = &self.saved;
        // After a failed `save_snapshot`, memory may begin at another base than the disk.
        let mut log = match self.recovery.bases.iter().find(|it| it.base().index == base.index) {
            Some(known) if base != saved.base() => known.clone(),
            None if !saved.holds(base) => {
                LogView::after(base, saved.view.members_at(base.index).clone())
            }
            _ => saved.view.clone(),
        };
        log.truncate(base.index);
        log.write(entries, N::describe_entry);
        log
    }
}

impl<N: Node> Server<N> {
    /// Runs the library's work of one event, which a stop may cut short.
    pub fn until_stop(&mut self, work: impl FnOnce(&mut Self)) {
        if !self.library().can_stop() {
            return work(self);
        }
        self.note_memory();
        let host = self.host.clone();
        let is_stop = |text: &str| host.world().may_stop() && !text.contains(NEVER_RESTS);
        let panic = protocol::expected_panic(|| work(self), is_stop);
        let mut world = host.world();
        // The library may have caught the unwinding of `stop`.
        world.recovery.reason = world.recovery.reason.take().or(panic);
        if world.recovery.reason.is_some() {
            drop(world);
            self.halt();
        }
    }

    pub fn note_memory(&self) {
        let memory = self.memory();
        self.world().recovery.shown = memory;
    }

    /// Drops the node of a server that has stopped.
    fn halt(&mut self) {
        let mut world = self.world();
        world.complete_sync();
        (world.recovery.has_error, world.is_acting, world.may_race) = (true, false, false);
        if self.node.is_none() {
            (world.recovery.shown, world.recovery.resumed_at) = (world.memory_on_disk(), None);
        }
        drop(world);
        // A panic may have emptied a `Slot`, or poisoned a lock.
        let mut memory = None;
        protocol::panics(|| memory = self.node.is_some().then(|| self.memory_at_stop()));
        let stopped = self.world().after_stop(memory);
        let failed = mem::replace(self, self.with_world(stopped));
        protocol::panics(|| drop(failed));
    }

    /// Returns the memory of a node that has stopped halfway through an event.
    fn memory_at_stop(&self) -> Memory {
        let mut memory = self.memory();
        if self.library().log.is_none() && self.library().unflushed.is_none() {
            // The commit index may cover entries that were never saved.
            let world = self.world();
            let known = world.recovery.shown.status.commit.max(world.machine.index);
            memory.status.commit = memory.status.commit.min(known);
        }
        memory
    }

    /// Returns the memory that raft-ref sees. After a failed write, a sole voter may lead or commit
    /// in memory only, with no write left that could catch up. That counts once it is revealed.
    pub fn memory(&self) -> Memory {
        let world = self.world();
        if let Some(memory) = &world.recovery.stopped {
            return memory.clone();
        }
        let has_error = world.recovery.has_error;
        drop(world);
        let members = self.library().members.and_then(|members| self.node.as_ref().map(members));
        let mut memory = Memory { status: self.status(), log: self.log(), members };
        if has_error && self.runs_ahead() {
            let (world, status) = (self.world(), &mut memory.status);
            let revealed = world.recovery.revealed_commit.min(world.durable.last_index());
            status.commit = status.commit.min(revealed).max(world.recovery.shown.status.commit);
            if status.term > world.durable.term || status.vote != world.durable.vote {
                (status.role, memory.log) = (Role::Candidate, world.durable.view.clone());
            }
        }
        memory
    }

    /// Returns the last entry that the server knows to be committed, and that its disk has.
    pub fn durable_commit(&self) -> u64 {
        let (Memory { status, log, .. }, world) = (self.memory(), self.world());
        let (disk, base) = (&world.durable, world.durable.base().index);
        let mut indexes = (base..=status.commit.min(disk.last_index())).rev();
        indexes.find(|&index| log.term_at(index) == disk.term_at(index)).unwrap_or(base)
    }
}
