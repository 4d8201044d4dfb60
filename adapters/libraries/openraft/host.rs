//! The simulated environment of one server: its disk, state machine, open RPCs and clients.
//! openraft's tasks share it with the adapter, the program through which the checker raft-ref
//! drives openraft one event at a time.

use crate::api::Vote;
use crate::checks::Compactions;
use crate::clients::Clients;
use crate::disk::{Contents, Disk, Store, Write};
use crate::log_store::SlowReads;
use crate::machine::Machine;
use crate::network::Calls;
use crate::protocol::{self, Effects, Id, Log, PendingWrite, Position, Reads, State, Stored};
use crate::runtime::idle;
use crate::settings::{Durable, Settings};
use crate::storage_errors::{Operation, Outcome, StorageErrors};
use crate::types::members;
use std::cell::{RefCell, RefMut};
use std::{collections::BTreeSet, io, rc::Rc};

/// All state of a server outside the library.
pub struct Host {
    pub id: Id,
    pub settings: Settings,
    pub disk: Disk,
    pub machine: Machine,
    pub calls: Calls,
    pub reads: Reads,
    pub clients: Clients,
    pub slow_reads: SlowReads,
    pub errors: StorageErrors,
    pub compactions: Compactions,
    /// The last leader that is known to have begun a transfer.
    pub transfer_from: Option<Vote>,
    /// The outputs of the current event.
    pub effects: Effects,
    /// The terms in which the server has granted a vote. A stored `Vote` does not say so: it is also
    /// adopted from other messages, like a term of the paper.
    pub granted: BTreeSet<u64>,
}

impl Host {
    /// Returns the current term, numbered as in the Raft paper, where a term has only one leader.
    pub fn term(&self) -> u64 {
        self.settings.terms.of(self.disk.cached.vote.leader_id)
    }

    /// Discards all that a crash loses, and restores the state machine from the disk.
    pub fn crash(&mut self) {
        let mut stored = self.disk.durable.clone();
        if self.settings.durable == Durable::StateMachine {
            stored.snapshot = None;
        }
        self.machine = Machine::restored(&stored);
        self.compactions = Compactions::at_start(&stored);
        self.errors.crash();
        self.disk = Disk::holding(stored);
        self.calls.crash();
        self.reads.pending.clear();
        (self.clients, self.slow_reads, self.transfer_from) = Default::default();
        let term = self.term();
        self.granted.retain(|&granted| granted == term);
    }

    pub fn flush(&mut self, store: Store) {
        self.disk.flush(store, self.settings.terms);
    }

    pub fn complete_write(&mut self) {
        let may_fail = self.disk.may_fail_next();
        let outcome =
            if may_fail { self.errors.outcome(Operation::Flush) } else { Outcome::Succeeds };
        self.disk.complete_write(outcome, self.settings.reordered_completions);
    }

    /// Completes the writes that raft-ref may not delay: all without `slow_disk`, and otherwise
    /// those that a leader awaits, unless a message has overtaken them. Returns whether there was any.
    ///
    /// The library has waited for such a write, so a crash during it equals a crash before the
    /// event. Delaying it would falsely show a leader that loses entries and goes on leading, since
    /// a leader of openraft 0.9 resumes its role after a restart.
    ///
    /// After an error, no awaited write is delayed: the library had waited for it before that call.
    pub fn complete_fast_writes(&mut self) -> bool {
        let mut has_completed = false;
        while let Some(write) = self.disk.writes.front() {
            let disk = &self.disk;
            let leads = disk.cached.is_of_leader(self.id) || disk.durable.is_of_leader(self.id);
            let is_fast = ((leads && !write.is_overtaken) || self.errors.has_failed())
                && disk.writes.iter().any(Write::is_awaited);
            if self.settings.slow_disk && !is_fast {
                break;
            }
            self.complete_write();
            has_completed = true;
        }
        has_completed
    }

    /// Returns the part of the server's state that lies outside the library.
    pub fn state(&self) -> State {
        let writes = self.disk.writes.iter().map(|write| PendingWrite {
            durable: self.stored(&write.contents),
            messages: write.messages.clone(),
        });
        State {
            stored: self.stored(&self.disk.cached),
            disk: protocol::Disk {
                durable: self.stored(&self.disk.durable),
                writes: writes.collect(),
            },
            reads: self.reads.clone(),
            ..State::default()
        }
    }

    /// Returns the term, vote and log of `contents` in raft-ref's form.
    pub fn stored(&self, contents: &Contents) -> Stored {
        let (terms, leader) = (self.settings.terms, contents.vote.leader_id);
        let has_voted = leader.node_id == self.id || self.granted.contains(&terms.of(leader));
        let mut log = Log::default();
        // A log that ends before the stored snapshot is void: `Raft::new` purges it.
        let (base, base_members) = match contents.recovered() {
            Some(meta) if meta.last_log_id > contents.last_log_id() => {
                (meta.last_log_id, members(meta.last_membership.membership()))
            }
            _ => {
                contents.log.range(1..).for_each(|(_, entry)| terms.push(&mut log, entry));
                (contents.purged, contents.base_members.clone())
            }
        };
        let base = terms.position(base);
        Stored {
            current_term: terms.of(leader),
            voted_for: has_voted.then_some(leader.node_id),
            log,
            snapshot_index: base.index,
            snapshot_term: base.term,
            snapshot_members: self.settings.membership.then_some(base_members),
        }
    }
}

/// A shared handle to a `Host`. It implements openraft's log store, state machine and network.
#[derive(Clone)]
pub struct SharedHost(Rc<RefCell<Host>>);

impl SharedHost {
    /// Returns the host of a new server, whose log begins after `snapshot`.
    pub fn new(id: Id, mut settings: Settings, snapshot: Position) -> Self {
        settings.terms.first = snapshot.term;
        let initial = &settings.initial_members;
        // Only one voter starts empty: once it has voted, it cannot campaign without entry 0.
        let is_empty = settings.initialize && (id == 1 || initial.get_node(&id).is_none());
        let mut stored = match (snapshot.index, snapshot.term) {
            (0, 0) if is_empty => Contents::empty(initial, 0),
            (0, term) => Contents::initialized(initial, term),
            _ => Contents::compacted(initial, snapshot),
        };
        stored.machine = stored.snapshot.clone().filter(|_| settings.durable != Durable::Snapshot);
        Self(Rc::new(RefCell::new(Host {
            id,
            machine: Machine::restored(&stored),
            compactions: Compactions::at_start(&stored),
            disk: Disk::holding(stored),
            settings,
            clients: Clients::default(),
            slow_reads: SlowReads::default(),
            errors: StorageErrors::default(),
            transfer_from: None,
            calls: Calls::default(),
            reads: Reads::default(),
            effects: Effects::default(),
            granted: BTreeSet::new(),
        })))
    }

    pub fn get(&self) -> RefMut<'_, Host> {
        self.0.borrow_mut()
    }

    /// Begins a call of the storage. Returns its error if it fails at once, and else how it ends.
    pub fn attempt(&self, operation: Operation) -> io::Result<Outcome> {
        let outcome = self.get().errors.outcome(operation);
        if outcome == Outcome::FailsAtOnce {
            outcome.result()?;
        }
        Ok(outcome)
    }

    /// Writes to the disk, after every message that does not wait for this write has left.
    pub async fn write(&self, store: Store, change: impl FnOnce(&mut Contents)) {
        idle().await;
        let mut host = self.get();
        change(&mut host.disk.cached);
        host.flush(store);
    }
}
