//! The simulated environment of one server: its disk, state machine, open RPCs and clients.
//! openraft's tasks share it with the adapter, the program through which the checker raft-ref
//! drives openraft one event at a time.

use crate::disk::{Contents, Disk};
use crate::machine::Machine;
use crate::network::Calls;
use crate::protocol::{Effects, Id, Log, Position, Reads, Stored};
use crate::runtime::idle;
use crate::settings::Settings;
use std::cell::{RefCell, RefMut};
use std::{collections::BTreeSet, rc::Rc};

/// All state of a server outside the library.
pub struct Host {
    pub id: Id,
    pub settings: Settings,
    pub disk: Disk,
    pub machine: Machine,
    pub calls: Calls,
    pub reads: Reads,
    /// A hash of the commands whose clients wait for an answer.
    pub writers: u64,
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

    /// Discards all that a crash loses, and restores the state machine from the durable snapshot.
    pub fn crash(&mut self) {
        self.disk = Disk::holding(self.disk.durable.clone());
        self.machine = Machine::restored(self.disk.durable.snapshot.clone());
        self.calls.waiting.clear();
        self.reads.pending.clear();
        self.writers = 0;
        let term = self.term();
        self.granted.retain(|&granted| granted == term);
    }

    pub fn flush(&mut self) {
        self.disk.flush(self.settings.terms);
    }

    /// Completes the writes that raft-ref may not delay: all without `slow_disk`, and otherwise
    /// those of a leader that no message has overtaken.
    ///
    /// The library has waited for such a write, so a crash during it equals a crash before the
    /// event. Delaying it would falsely show a leader that loses entries and goes on leading, since
    /// an openraft leader resumes its role after a restart.
    pub fn complete_fast_writes(&mut self) {
        let leads = |disk: &Contents| disk.vote.committed && disk.vote.leader_id.node_id == self.id;
        while let Some(write) = self.disk.writes.front() {
            let is_of_leader = leads(&self.disk.cached) || leads(&self.disk.durable);
            if self.settings.slow_disk && (write.is_overtaken || !is_of_leader) {
                return;
            }
            self.disk.complete_write();
        }
    }

    /// Returns the term, vote and log of `contents` in raft-ref's form.
    pub fn stored(&self, contents: &Contents) -> Stored {
        let (terms, leader) = (self.settings.terms, contents.vote.leader_id);
        let has_voted = leader.node_id == self.id || self.granted.contains(&terms.of(leader));
        let base = terms.position(contents.purged);
        let mut log = Log::default();
        contents.log.range(1..).for_each(|(_, entry)| terms.push(&mut log, entry));
        Stored {
            current_term: terms.of(leader),
            voted_for: has_voted.then_some(leader.node_id),
            log,
            snapshot_index: base.index,
            snapshot_term: base.term,
            snapshot_members: self.settings.membership.then(|| contents.base_members.clone()),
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
        let disk = match snapshot.index {
            0 => Disk::initialized(&settings.initial_members, snapshot.term),
            _ => Disk::compacted(&settings.initial_members, snapshot),
        };
        Self(Rc::new(RefCell::new(Host {
            id,
            machine: Machine::restored(disk.durable.snapshot.clone()),
            disk,
            settings,
            writers: 0,
            calls: Calls::default(),
            reads: Reads::default(),
            effects: Effects::default(),
            granted: BTreeSet::new(),
        })))
    }

    pub fn get(&self) -> RefMut<'_, Host> {
        self.0.borrow_mut()
    }

    /// Writes to the disk, after every message that does not wait for this write has left.
    pub async fn write(&self, change: impl FnOnce(&mut Contents)) {
        idle().await;
        let mut host = self.get();
        change(&mut host.disk.cached);
        host.flush();
    }
}
