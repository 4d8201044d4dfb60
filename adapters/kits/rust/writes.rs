//! The queue of writes between what a Raft library under test has saved and what is durable.
//!
//! The checker raft-ref completes the oldest write with its event `persist`, or crashes the server
//! first. Messages and callbacks that must follow a write wait with it. The library's server, in
//! the adapter's wrapper, is called the *node*, and `World` is its simulated environment.
//!
//! A blocking sync is simulated without a thread. The node runs to the end of its event, but the
//! messages after the sync stay with the write, and the write completes before the next event. So a
//! crash in between looks from outside exactly like a crash during the sync.
//!
//! A sole voter needs care, since it elects itself and commits without any message. Its memory may
//! run ahead of its disk as long as it has not *revealed* that term or commit to anybody.

use crate::disk::{Save, Stage};
use crate::messages::{Outgoing, report_all};
use crate::parts::LogView;
use crate::protocol::{self, BrokenPromise, PendingWrite, adapter_error};
use crate::server::Server;
use crate::stores::{Stores, set_of};
use crate::world::{Callback, World, last_of};
use crate::{DiskFault, Harm, Node, Promise, Role, Status, Store};
use std::mem;

pub const DURABLE_LEADER: Promise = Promise {
    name: "durable-leader",
    text: "A sole voter reveals its term and its commits only once they are durable; a crash in \
           between is not tried.",
    source: "the paper, Figure 2, Persistent state",
    harm: Harm::Minor,
};

/// The length of the queue from which a write joins the last, as in a group commit.
const MAX_WRITES: usize = 8;

/// A write that is not durable yet, with the work that waits for it.
pub struct Write<N: Node> {
    pub saves: Vec<Save<N::Entry>>,
    /// The term, the vote and the log after the write.
    pub after: Stage,
    /// The first entry that it changes.
    pub from: Option<u64>,
    /// The number of the oldest writes, which it follows whatever their stores.
    pub follows: usize,
    pub messages: Vec<Outgoing<N::Entry>>,
    pub callbacks: Vec<Callback<N>>,
    /// Whether the write changes nothing, and the kit calls no `flush` before its end.
    pub is_pause: bool,
}

impl<N: Node> Write<N> {
    pub fn stores(&self) -> Stores {
        set_of(self.saves.iter().map(Save::store))
    }

    pub fn changes(&self, store: Store) -> bool {
        store.is_in(self.stores())
    }

    pub fn changes_vote(&self) -> bool {
        self.saves.iter().any(|save| matches!(save, Save::State { .. }))
    }

    pub fn is_awaited(&self) -> bool {
        !self.messages.is_empty() || !self.callbacks.is_empty()
    }
}

impl<N: Node> World<N> {
    /// Adds a write to the queue, with the saves that are in no write yet.
    pub fn begin_write(&mut self, is_pause: bool) {
        if self.setup.splits_writes && !self.is_atomic && !is_pause || !self.may_be_quiet() {
            self.complete_quiet_saves(); // so that a crash can come between them and this write
        }
        self.writes.push_back(Write {
            saves: mem::take(&mut self.quiet),
            after: self.writes.back().map_or_else(|| self.durable.stage(), |it| it.after.clone()),
            from: None,
            follows: 0,
            messages: Vec::new(),
            callbacks: Vec::new(),
            is_pause,
        });
    }

    /// Adds saves to the queue, as one write. `saved` has them already.
    pub fn queue(&mut self, saves: impl IntoIterator<Item = Save<N::Entry>>, from: Option<u64>) {
        // The saves join the last write if that is still open, or if the queue is full.
        let is_full = self.writes.len() >= MAX_WRITES && self.writes.len() > self.blocking;
        if self.writes.is_empty() || !self.is_write_open && !is_full {
            self.begin_write(false);
        }
        let earlier = self.writes.len() - 1;
        let write = &mut self.writes[earlier];
        for save in saves {
            match save {
                Save::State { term, vote, .. } => {
                    (write.after.term, write.after.vote) = (term, vote)
                }
                _ if save.store() == Store::Log => write.after.log = self.saved.view.clone(),
                _ => {}
            }
            // Saving a store again repairs what a failed sync has dropped from it. A commit index
            // alone does not bring back the term and the vote.
            if !matches!(save, Save::Commit(_)) {
                self.recovery.stale &= !set_of([save.store()]);
            }
            write.saves.push(save);
        }
        if !self.setup.library.disk_faults.is_empty() {
            write.from = write.from.into_iter().chain(from).min();
            write.follows = self.blocking.max(self.ordered).min(earlier);
        }
        self.is_write_open = self.joins_writes();
        self.actions += 1;
    }

    /// Returns whether the next save may join the last.
    pub fn joins_writes(&self) -> bool {
        self.is_atomic || self.is_applying || !self.setup.splits_writes && !self.may_lose_parts()
    }

    /// Returns whether no fault could tell a save at an idle disk from a durable save.
    pub fn may_be_quiet(&self) -> bool {
        !self.may_lose_parts() && !self.setup.library.durable_machine && !self.is_stale()
    }

    /// Returns whether a fault may keep some saves of an event, and lose others.
    fn may_lose_parts(&self) -> bool {
        self.setup.library.has(DiskFault::ReorderedWrites) || self.lasting.health.sync_may_fail()
    }

    /// Ends the last write, since something is going to wait for it. Returns the number of writes.
    pub fn close_write(&mut self) -> usize {
        if self.is_atomic {
            adapter_error("nothing can wait for the disk inside `atomically`: move that call out");
        }
        self.is_write_open = false;
        self.complete_quiet_saves();
        self.writes.len()
    }

    fn complete_quiet_saves(&mut self) {
        self.durable.change(&self.quiet, N::describe_entry);
        self.quiet.clear();
    }

    /// Queues a callback behind this number of writes.
    pub fn call_after(&mut self, writes: usize, callback: Callback<N>) {
        if writes > self.blocking {
            self.writes[writes - 1].callbacks.push(callback);
        } else {
            self.callbacks.push_back(callback); // the node runs ahead, as after any sync
        }
    }

    /// Makes the oldest write durable, and releases the work that has waited for it. Returns
    /// whether there was a write.
    pub fn complete_write(&mut self) -> bool {
        let Some(write) = self.writes.pop_front() else { return false };
        self.durable.change(&write.saves, N::describe_entry);
        let counts = self.writes.iter_mut().map(|later| &mut later.follows);
        for oldest in counts.chain([&mut self.blocking, &mut self.ordered]) {
            *oldest = oldest.saturating_sub(1);
        }
        self.leaving.extend(write.messages);
        self.callbacks.extend(write.callbacks);
        true
    }

    /// Completes the writes for which a sync waits.
    pub fn complete_sync(&mut self) {
        while self.blocking > 0 {
            self.complete_write();
        }
    }

    /// Lets the work of the next events gather in one batch.
    pub fn pause(&mut self) {
        if self.setup.has_slow_disk && !self.is_paused() {
            self.begin_write(true);
            self.is_write_open = false;
        }
    }

    pub fn is_paused(&self) -> bool {
        self.writes.back().is_some_and(|write| write.is_pause)
    }

    /// Completes a write within the step. No crash can then show what got out before it.
    pub fn complete_early(&mut self) -> bool {
        let has_revealed =
            mem::take(&mut self.has_revealed_term) | mem::take(&mut self.has_revealed_commit);
        if has_revealed && self.setup.has_slow_disk {
            let details = "it sends or applies before its write".into();
            self.out.broken.push(BrokenPromise { promise: DURABLE_LEADER.name, details });
        }
        self.complete_write()
    }

    /// Notes that others learn of a leader's term or of a commit index, without waiting for any
    /// write but those of a sync.
    pub fn reveal(&mut self, term: u64, commit: u64) {
        let (synced_term, log) = match self.blocking.checked_sub(1).map(|it| &self.writes[it].after)
        {
            Some(Stage { term, log, .. }) => (*term, log),
            None => (self.durable.term, &self.durable.view),
        };
        self.recovery.revealed_commit = self.recovery.revealed_commit.max(commit);
        self.has_revealed_term |= term > synced_term;
        self.has_revealed_commit |= commit > log.last_index();
    }

    /// Returns whether the disk holds the entries up to a commit index for good. A failed write may
    /// have left entries that its retry deletes first, so these count only once they are revealed.
    fn is_stored(&self, commit: u64) -> bool {
        let is_settled = !self.recovery.has_error || commit <= self.recovery.shown.status.commit;
        let keeps = |write: &Write<N>| commit <= write.after.log.last_index();
        commit <= self.durable.last_index()
            && (is_settled
                || commit <= self.recovery.revealed_commit && self.writes.iter().all(keeps))
    }

    /// Returns whether the library has a term, a vote or a log that it has yet to flush.
    pub fn has_unflushed_state(&self, status: Status, log: &LogView) -> bool {
        let is_saved = (status.term, status.vote) == (self.saved.term, self.saved.vote);
        let is_batching = self.setup.library.unflushed.is_some() && !self.is_stopped();
        is_batching && !(is_saved && log.ends_like(&self.saved.view))
    }

    /// Returns the durable state and the outstanding writes. The work that the library has not
    /// flushed counts as one more write.
    pub fn report_disk(&self, status: Status, log: &LogView) -> protocol::Disk {
        let has_members = self.setup.library.has_membership();
        let report = |Stage { term, vote, log }: &Stage, messages| PendingWrite {
            durable: log.report(*term, *vote, has_members),
            messages: report_all(messages),
        };
        let mut writes =
            Vec::from_iter(self.writes.iter().map(|it| report(&it.after, &it.messages)));
        let waits = !writes.is_empty() || self.awaits_apply();
        if waits && (!self.unflushed.is_empty() || self.has_unflushed_state(status, log)) {
            let flushed = Stage { term: status.term, vote: status.vote, log: log.clone() };
            writes.push(report(&flushed, &self.unflushed));
        }
        let durable = self.durable.view.report(self.durable.term, self.durable.vote, has_members);
        protocol::Disk { durable, writes }
    }
}

impl<N: Node> Server<N> {
    /// Returns whether a sole voter leads or commits in memory only, and has told nobody. raft-ref
    /// would take that for a commit, so the writes must complete within the step. If the library
    /// has let the commit out, the writes stay open, and a crash shows the loss.
    pub fn runs_ahead(&self) -> bool {
        let status = self.status();
        let world = self.world();
        let id = self.host.id();
        let durable = &world.durable;
        let is_elected = status.term <= durable.term && status.vote == durable.vote;
        let is_committed = world.is_stored(status.commit);
        let can_be_shown =
            world.has_revealed_commit || is_committed && (is_elected || world.has_revealed_term);
        if status.role != Role::Leader || can_be_shown {
            return false;
        }
        let is_ahead = world.blocking > 0 || world.machine.members.is_sole_voter(id);
        drop(world);
        is_ahead || self.log().last_members().is_sole_voter(id)
    }

    pub fn has_unflushed_state(&self) -> bool {
        let (status, log) = (self.status(), self.flushed_log());
        self.world().has_unflushed_state(status, &log)
    }

    /// Returns the log as the library sees it.
    pub fn log(&self) -> LogView {
        if let (Some(log), Some(node)) = (self.library().log, &self.node)
            && self.world().recovery.has_error
        {
            let (base, entries) = log(node);
            return self.world().log_in_memory(base, &entries);
        }
        let mut log = self.flushed_log();
        if let (Some(last_index), Some(node)) = (self.library().last_index, &self.node) {
            log.truncate(last_index(node));
        }
        log
    }

    /// Returns the log that the disk will have once the library has handed out its work.
    pub fn flushed_log(&self) -> LogView {
        let (snapshot, entries, _) = self.unflushed();
        let world = self.world();
        let saved = &world.saved;
        let is_saved = last_of::<N>(entries)
            .is_some_and(|last| last.index == saved.last_index() && saved.holds(last));
        let mut log = match snapshot.filter(|snapshot| snapshot.index != saved.base().index) {
            Some(snapshot) => LogView::after(snapshot.last(), snapshot.members),
            None if is_saved => return saved.view.clone(),
            None => saved.view.clone(),
        };
        log.write(entries, N::describe_entry);
        log
    }
}
