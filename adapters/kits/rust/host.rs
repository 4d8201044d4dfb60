//! [`Host`] is the storage, the network and the state machine of one server of a Raft library under
//! test.
//!
//! An adapter's [`Node`] wraps the library, and gets a host in `Node::start`. Whenever the library
//! wants to save, send or apply, the node calls the host. Nothing real happens: the host queues the
//! work, and the checker raft-ref decides when each write completes, each message arrives and each
//! entry is applied.

use crate::apply::Task;
use crate::disk::Save;
use crate::protocol::{BrokenPromise, adapter_error};
use crate::saves::Tail;
use crate::setup::Setup;
use crate::world::{Callback, World, last_of};
use crate::{Answer, Disk, Id, Node, Snapshot, Suffrage};
#[cfg(doc)]
use crate::{DiskFault, Features, Library};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{fmt, mem};

/// The world of one server. Call it with as few waits as the library's documentation
/// allows: each wait that you add hides the bugs that it prevents.
///
/// Each save is a write of its own. Writes become durable at any later time, so a crash can come
/// before and between them; in order, unless the library has [`DiskFault::ReorderedWrites`]. `send`
/// and `apply` do not wait for them, except after `sync`.
///
/// A clone is a handle to the same world, and is `Send` and `Sync` if the entries are. After a
/// crash, old handles have no effect, so a `Drop` of the library saves nothing.
pub struct Host<N: Node> {
    pub(crate) setup: Arc<Setup<N>>,
    world: Arc<Mutex<World<N>>>,
}

impl<N: Node> Host<N> {
    /// Returns the server's id.
    pub fn id(&self) -> Id {
        self.setup.id
    }

    /// Returns all that the node has saved so far, durable or not. In `start`, that is what the
    /// crash has left. The call is cheap, so it can serve each read of the library's storage.
    pub fn disk(&self) -> Arc<Disk<N::Entry>> {
        self.world().saved.clone()
    }

    /// Returns the state machine: its last applied entry, and the members as of that entry. After a
    /// restart, it is the disk's snapshot, unless it is durable.
    pub fn machine(&self) -> Snapshot {
        self.world().machine.clone()
    }

    /// Says, in `start`, that a durable state machine has applied the entries up to `index`. The
    /// kit takes the index on trust; with [`Library::durable_machine`], it ignores the call.
    pub fn resume(&self, index: u64) {
        let mut world = self.world();
        if index > world.machine.index && !self.setup.library.durable_machine {
            let Some(term) = world.saved.term_at(index) else {
                panic!("the state machine has applied entry {index}, which the log lacks");
            };
            let members = world.saved.view.members_at(index).clone();
            world.advance_machine(Snapshot::new(index, term, members));
            world.recovery.resumed_at =
                (!self.setup.library.disk_faults.is_empty()).then_some(index);
        }
    }

    /// Returns, in `start`, whether the server starts for the first time and with an empty disk.
    pub fn is_new(&self) -> bool {
        self.world().is_new
    }

    /// Returns the first voters, if the server is new and is among them.
    pub fn bootstrap_voters(&self) -> Option<&BTreeSet<Id>> {
        Some(&self.setup.voters).filter(|voters| self.is_new() && voters.contains(&self.id()))
    }

    /// Returns whether the server was first added as a voter or as a learner. It stays the same
    /// after a promotion and a restart, and needs [`Features::starts_on_join`].
    pub fn joined_as(&self) -> Suffrage {
        if self.world().lasting.joined_as_learner { Suffrage::Learner } else { Suffrage::Voter }
    }

    /// Writes the term, the vote and the commit index, which is 0 if the library stores none. A
    /// vote of 0 counts as `None`.
    pub fn save_state(&self, term: u64, vote: impl Into<Option<Id>>, commit: u64) {
        let vote = vote.into().filter(|&id| id != 0);
        self.world().save_state(term, vote, commit);
    }

    /// Writes consecutive entries in place of all entries from the first of them on. A crash may
    /// keep only some.
    pub fn save_entries(&self, entries: impl IntoIterator<Item = N::Entry>) {
        let entries = Vec::from_iter(entries);
        self.world().save_entries(entries, Tail::Deleted);
    }

    /// Is `save_entries` for a store of keys: it overwrites these entries, and keeps all later
    /// entries. Delete those with `truncate`, where the library does.
    pub fn put_entries(&self, entries: impl IntoIterator<Item = N::Entry>) {
        let entries = Vec::from_iter(entries);
        self.world().save_entries(entries, Tail::Kept);
    }

    /// Deletes the entries after `index`.
    pub fn truncate(&self, index: u64) {
        self.world().truncate(index);
    }

    /// Writes a leader's snapshot in place of the whole log; to keep the entries after it, use
    /// `save_compaction`. Also call `restore`.
    pub fn save_snapshot(&self, snapshot: Snapshot) {
        self.world().save_snapshot(snapshot);
    }

    /// Writes a snapshot whose last entry is in the log, and discards the entries up to `index`. It
    /// raises the stored commit index to the snapshot. If the library takes two steps, first pass
    /// the index of [`Disk::base`], and then the snapshot [`Disk::snapshot`]. That first step can
    /// also store a leader's snapshot before `save_snapshot` cuts the log.
    pub fn save_compaction(&self, snapshot: Snapshot, index: u64) {
        if self.setup.library.compact.is_none() {
            adapter_error("the library compacts its log: give it a `compact`, which may be empty");
        }
        let mut world = self.world();
        if world.admits_save() {
            world.save_compaction(snapshot, index);
        }
    }

    /// Replaces [`Disk::data`], which has what else the library stores.
    pub fn save_data(&self, data: Vec<u8>) {
        let mut world = self.world();
        if world.admits_save() {
            world.save_quietly(Save::Data(data));
        }
    }

    /// Makes one write of the saves in the function. Use it only if the library requires such a
    /// storage, or brings it.
    pub fn atomically<T>(&self, saves: impl FnOnce() -> T) -> T {
        let was_atomic = mem::replace(&mut self.world().is_atomic, true);
        let result = saves();
        let mut world = self.world();
        world.is_atomic = was_atomic;
        world.is_write_open &= world.joins_writes();
        result
    }

    /// Blocks the server until all writes are durable. The call returns at once, but later messages
    /// wait for the writes, and so does the next event. A crash meanwhile loses the messages.
    pub fn sync(&self) {
        let mut world = self.world();
        world.blocking = world.close_write();
        world.has_synced = true;
    }

    /// Sends messages now. A message to the server itself is never lost.
    pub fn send(&self, messages: impl IntoIterator<Item = N::Message>) {
        for message in messages {
            let world = &mut *self.world();
            world.send_after(world.blocking, &message);
        }
    }

    /// Sends messages once the writes so far are durable. The server runs on meanwhile.
    pub fn send_after_save(&self, messages: impl IntoIterator<Item = N::Message>) {
        for message in messages {
            let mut world = self.world();
            let writes = world.close_write();
            world.send_after(writes, &message);
        }
    }

    /// Calls `done` once the writes so far are durable. The server runs on meanwhile. Without a
    /// `sync`, that may take time even if nothing is written.
    pub fn after_save(&self, done: impl FnOnce(&mut N) + Send + 'static) {
        let mut world = self.world();
        let is_idle = world.close_write() == 0;
        if is_idle && self.setup.calls_back_late && !world.has_synced {
            world.begin_write(false);
        }
        let writes = world.close_write();
        world.call_after(writes, Callback::Closure(Box::new(done)));
    }

    /// Passes committed entries, including no-ops and changes, to the apply thread, which may lag.
    pub fn apply(&self, entries: impl IntoIterator<Item = N::Entry>) {
        let entries = Vec::from_iter(entries);
        let mut world = self.world();
        if let Some(last) = last_of::<N>(&entries) {
            world.reveal(0, last.index);
            let after_sync = if world.blocking > 0 { last.index } else { 0 };
            world.tasks.push_back(Task { after_sync, ..Task::new(None, entries) });
        }
        drop(world);
        self.apply_at_once();
    }

    /// Passes a leader's snapshot to the apply thread, which applies earlier entries first.
    pub fn restore(&self, snapshot: Snapshot) {
        if self.world().is_resuming() {
            return self.restore_now(snapshot);
        }
        self.world().tasks.push_back(Task::new(Some(snapshot), Vec::new()));
        self.apply_at_once();
    }

    /// Loads a leader's snapshot on the caller's thread, so entries that wait for the apply thread
    /// are applied over it. Use it if neither the library nor its documentation orders the two
    /// threads. It does not call [`crate::Library::restored`].
    pub fn restore_now(&self, snapshot: Snapshot) {
        let mut world = self.world();
        if world.is_resuming() {
            world.recovery.resumed_at = Some(snapshot.index);
        } else {
            world.out.restored = Some(snapshot.last());
        }
        world.save_machine(&snapshot);
        world.advance_machine(snapshot);
    }

    /// Returns when the apply thread has done all the work that `apply` and `restore` have given it.
    /// That work needs the node, so write `self.host.clone().wait_for_apply(self)`. If the library
    /// always waits, set [`Features::applies_at_once`] instead.
    pub fn wait_for_apply(&self, node: &mut N) {
        while !self.world().tasks.is_empty() {
            self.apply_next(Some(node));
        }
    }

    /// Calls `done` once the apply thread has done its work so far.
    pub fn after_apply(&self, done: impl FnOnce(&mut N) + Send + 'static) {
        let callback = Callback::Closure(Box::new(done));
        let mut world = self.world();
        match world.tasks.back_mut() {
            Some(task) => task.callbacks.push(callback),
            None => world.callbacks.push_back(callback),
        }
    }

    /// Lets the kit answer a read once the entries up to `index` are applied.
    pub fn read_ready(&self, id: u64, index: u64) {
        self.world().reads.confirm(id, index);
    }

    /// Ends a read that the library has refused.
    pub fn read_failed(&self, id: u64) {
        self.world().reads.remove(id);
    }

    /// Reports what the library has told the client of a command, such as a late refusal. Without
    /// [`Features::own_answers`], the kit answers `Committed` when the command's entry is applied,
    /// and a pass needs `allow_untested = ["answers"]` in `raft-ref.toml`.
    pub fn answer(&self, answer: Answer) {
        let mut world = self.world();
        if let Answer::Committed { index, .. } = answer {
            world.reveal(0, index);
        }
        world.out.answers.push(answer);
    }

    /// Marks a point at which another thread may compact the disk, without [`Library::compact`].
    /// With [`Features::concurrent_compaction`], call it first in each read of the log.
    pub fn race(&self) {
        self.world().race();
    }

    /// Reports that the promise of this name is broken, unless the condition holds.
    pub fn require(&self, promise: &'static str, condition: bool, details: impl fmt::Display) {
        if !condition {
            let details = details.to_string();
            self.world().out.broken.push(BrokenPromise { promise, details });
        }
    }

    pub(crate) fn new(world: World<N>) -> Self {
        Self { setup: world.setup.clone(), world: Arc::new(world.into()) }
    }

    /// Locks the world. The guard must be gone before the node is called.
    pub(crate) fn world(&self) -> MutexGuard<'_, World<N>> {
        self.world.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<N: Node> Clone for Host<N> {
    fn clone(&self) -> Self {
        Self { setup: self.setup.clone(), world: self.world.clone() }
    }
}

impl<N: Node> fmt::Debug for Host<N> {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        formatter.debug_tuple("Host").field(&self.id()).finish()
    }
}
