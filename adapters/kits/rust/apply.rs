//! Simulates the thread that applies the committed entries of a Raft library under test, and the
//! snapshots of its state machine.
//!
//! The adapter queues work with `Host::apply` and `Host::restore`. The work can wait until the
//! checker raft-ref gives the thread a turn, so applying can lag behind the commit, as in a real
//! application. The machine keeps no commands, since raft-ref checks them as they are applied.
//!
//! `Host` is the adapter's handle to one server's simulated environment, `World` is the state
//! behind that handle, and `Server` passes raft-ref's events to the *node*, which wraps the
//! library.

use crate::disk::Save;
use crate::protocol::Applied;
use crate::server::Server;
use crate::world::{Callback, World};
use crate::{Host, Node, Snapshot};
use std::{collections::VecDeque, mem};

/// A snapshot or a batch of entries, with the work that waits for it.
pub struct Task<N: Node> {
    pub snapshot: Option<Snapshot>,
    pub entries: VecDeque<N::Entry>,
    pub callbacks: Vec<Callback<N>>,
    /// The last index of its entries if the node has handed them out after a sync, and else 0.
    pub after_sync: u64,
}

impl<N: Node> Task<N> {
    pub fn new(snapshot: Option<Snapshot>, entries: Vec<N::Entry>) -> Self {
        Self { snapshot, entries: entries.into(), callbacks: Vec::new(), after_sync: 0 }
    }
}

impl<N: Node> Host<N> {
    /// Runs the tasks within the library's call, if it applies at once and they need no node.
    pub(crate) fn apply_at_once(&self) {
        let library = &self.setup.library;
        let needs_node = library.applied.is_some() || library.restored.is_some();
        let is_at_once = self.setup.features.applies_at_once || library.backlog.is_some();
        while is_at_once && !needs_node && !self.world().tasks.is_empty() {
            self.apply_next(None);
        }
    }

    /// Lets the apply thread take one turn. A turn ends after a change of members, so that events
    /// can come between two changes.
    pub(crate) fn apply_next(&self, mut node: Option<&mut N>) {
        if self.world().apply_is_blocked() {
            self.world().complete_early();
        }
        let snapshot = self.world().tasks.front_mut().and_then(|task| task.snapshot.take());
        if let Some(snapshot) = snapshot {
            self.restore_now(snapshot.clone());
            if let Some((restored, node)) = self.setup.library.restored.zip(node.as_deref_mut()) {
                restored(node, &snapshot);
            }
        }
        let next_entry = || self.world().tasks.front_mut()?.entries.pop_front();
        while let Some(entry) = next_entry() {
            let has_changed_members = self.apply_entry(node.as_deref_mut(), &entry);
            if has_changed_members {
                break;
            }
        }
        let world = &mut *self.world();
        if let Some(task) = world.tasks.front_mut().filter(|task| task.entries.is_empty()) {
            world.callbacks.extend(task.callbacks.drain(..));
            world.tasks.pop_front();
        }
    }

    /// Applies an entry, and returns whether it has changed the members.
    fn apply_entry(&self, node: Option<&mut N>, entry: &N::Entry) -> bool {
        let applied = self.setup.library.applied.zip(node);
        let is_durable = self.setup.library.durable_machine;
        // A durable state machine has the entry even if the server stops in `applied`.
        let early = is_durable.then(|| self.world().take_entry(entry));
        if let Some((applied, node)) = applied {
            let mut world = self.world();
            // What the node saves in `applied` joins a durable machine's write, so that a crash
            // keeps both or none.
            let was_applying = mem::replace(&mut world.is_applying, is_durable);
            world.is_write_open |= is_durable;
            drop(world);
            applied(node, entry);
            let mut world = self.world();
            world.is_applying = was_applying;
            world.is_write_open &= world.joins_writes();
        }
        let mut world = self.world();
        let next = early.unwrap_or_else(|| world.take_entry(entry));
        let is_change = next.members != world.machine.members;
        if is_change {
            world.lasting.learners |= world.added_learners(&next.members);
            if self.setup.features.may_lose_reads && next.members.is_sole_voter(self.id()) {
                world.reads.remove_unconfirmed(); // no reply will confirm them
            }
        }
        world.advance_machine(next);
        is_change
    }
}

impl<N: Node> World<N> {
    /// Reports an entry as applied, and returns the state machine after it.
    fn take_entry(&mut self, entry: &N::Entry) -> Snapshot {
        let mut members = self.machine.members.clone();
        let described = N::describe_entry(entry, &members);
        self.answer_client(&described);
        let (at, entry) = (described.at, described.report(&mut members));
        self.out.applied.push(Applied { index: at.index, entry });
        let is_snapshot = self.machine.index == self.saved.snapshot.index;
        if at.index == 1 && is_snapshot && !self.setup.library.durable_machine {
            self.recovery.resumed_at = None; // the library replays its whole log instead
        }
        let next = Snapshot::new(at.index, at.term, members);
        self.save_machine(&next);
        next
    }

    /// Writes a durable state machine.
    pub fn save_machine(&mut self, machine: &Snapshot) {
        if self.setup.library.durable_machine {
            self.save(vec![Save::Machine(machine.clone())]);
        }
    }

    /// Returns whether a snapshot that is loaded now is where a durable state machine resumes.
    pub fn is_resuming(&self) -> bool {
        self.is_starting && self.setup.library.durable_machine && self.out.applied.is_empty()
    }

    /// Moves the state machine to `next`, and notes if that removes a server that must then stop.
    pub fn advance_machine(&mut self, next: Snapshot) {
        let id = self.setup.id;
        let stops = self.setup.features.stops_when_removed;
        self.lasting.is_removed |= stops && self.machine.members.has(id) && !next.members.has(id);
        self.machine = next;
    }

    /// Returns whether the next task must wait for a sync. Other tasks may run ahead of it, since
    /// their entries are committed even if this server crashes.
    pub fn apply_is_blocked(&self) -> bool {
        let id = self.setup.id;
        // Only a sole voter can apply an entry that no disk has: it is inside a sync, and has
        // handed out a commit that lies beyond the synced log.
        // Without a task, the next item is in the library's queue, and may have followed the sync.
        self.blocking > 0
            && self.has_revealed_commit
            && self.tasks.front().is_none_or(|task| task.after_sync > self.durable.last_index())
            && (self.machine.members.is_sole_voter(id)
                || self.saved.view.last_members().is_sole_voter(id))
    }

    /// Returns whether the node waits for the apply thread.
    pub fn awaits_apply(&self) -> bool {
        self.tasks.iter().any(|task| !task.callbacks.is_empty())
    }

    /// Returns a snapshot of the state machine, if the log can be compacted up to `index` with it.
    fn snapshot_for(&self, index: u64) -> Option<Snapshot> {
        let machine = &self.machine;
        let base = self.saved.base().index;
        let stored = self.saved.snapshot.index;
        // Neither the log's base nor the stored snapshot may move back, and one must advance.
        let is_new = index > base || machine.index > stored;
        let fits = base <= index && index.max(stored) <= machine.index;
        (is_new && fits && self.saved.holds(machine.last()))
            .then(|| Snapshot::new(machine.index, machine.term, machine.members.clone()))
    }

    /// Counts a read of the log. If raft-ref has scheduled a compaction for this read, compacts the
    /// log, as another thread of the application could.
    pub fn race(&mut self) {
        // The library may not know yet what this event has applied.
        let is_known = self.out.applied.is_empty() && self.out.restored.is_none();
        let index = self.machine.index;
        if self.race > 0 && self.may_race && is_known && index > self.saved.base().index {
            self.race -= 1;
            if let Some(snapshot) = self.snapshot_for(index).filter(|_| self.race == 0) {
                self.save_compaction(snapshot, index);
            }
        }
    }
}

impl<N: Node> Server<N> {
    /// Counts the items that wait for the apply thread, in the kit's queue and in the library's.
    pub fn backlog(&self) -> usize {
        let queued = self.library().backlog.and_then(|backlog| self.node.as_ref().map(backlog));
        self.world().tasks.len() + queued.unwrap_or(0)
    }

    /// Lets the apply thread take its next item, if there is any.
    pub fn take_apply_turn(&mut self) {
        let host = self.host.clone();
        if !host.world().tasks.is_empty() {
            self.act(|node| host.apply_next(Some(node)));
        } else if let Some(apply_next) = self.library().apply_next.filter(|_| self.backlog() > 0) {
            self.act(apply_next);
        }
    }

    /// Lets the node take a snapshot of the state machine, and discard the entries up to `index`.
    pub fn compact(&mut self, index: u64) {
        let is_saved = self.log().base() == self.host.disk().base();
        let snapshot = self.world().snapshot_for(index).filter(|_| is_saved);
        if let (Some(compact), Some(snapshot)) = (self.library().compact, snapshot) {
            self.act_racing(false, |node| compact(node, snapshot, index));
        }
    }
}
