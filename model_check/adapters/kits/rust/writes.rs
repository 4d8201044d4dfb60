//! The queue of writes between what a node has saved and what is durable.
//!
//! A blocking sync is simulated without a thread. The node runs to the end of its event, but the
//! messages after the sync stay with the write, and the write completes before the next event. So a
//! crash in between looks from outside exactly like a crash during the sync.

use crate::disk::Save;
use crate::messages::{report_all, Outgoing};
use crate::parts::LogView;
use crate::protocol::{self, adapter_error, BrokenPromise, PendingWrite};
use crate::server::Server;
use crate::world::{last_of, Callback, World};
use crate::{Harm, Id, Node, Promise, Role, Snapshot, Status};
use std::{mem, sync::Arc};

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
    after: (u64, Option<Id>, LogView),
    pub messages: Vec<Outgoing<N::Entry>>,
    pub callbacks: Vec<Callback<N>>,
    /// Whether the write changes nothing, and the kit calls no `flush` before its end.
    pub is_pause: bool,
}

impl<N: Node> World<N> {
    pub fn begin_write(&mut self, is_pause: bool) {
        if self.setup.splits_writes && !self.is_atomic && !is_pause {
            self.complete_quiet_saves(); // so that a crash can come between them and this write
        }
        self.writes.push_back(Write {
            saves: mem::take(&mut self.quiet),
            after: (self.saved.term, self.saved.vote, self.saved.view.clone()),
            messages: Vec::new(),
            callbacks: Vec::new(),
            is_pause,
        });
    }

    /// Queues a change of the disk.
    pub fn save(&mut self, save: Save<N::Entry>) {
        Arc::make_mut(&mut self.saved).change(&save, N::describe_entry);
        let is_full = self.writes.len() >= MAX_WRITES && self.writes.len() > self.blocking;
        if self.writes.is_empty() || !self.is_write_open && !is_full {
            self.begin_write(false);
        }
        let write = self.writes.back_mut().expect("a write has begun");
        write.saves.push(save);
        write.after = (self.saved.term, self.saved.vote, self.saved.view.clone());
        self.is_write_open = self.is_atomic || !self.setup.splits_writes;
        self.actions += 1;
    }

    /// Saves a change that raft-ref cannot see. At an idle disk it needs no step of its own: it
    /// becomes durable with the next write, or when something waits for it.
    pub fn save_quietly(&mut self, save: Save<N::Entry>) {
        if self.writes.is_empty() {
            Arc::make_mut(&mut self.saved).change(&save, N::describe_entry);
            self.quiet.push(save);
        } else {
            self.save(save);
        }
    }

    pub fn save_compaction(&mut self, snapshot: Snapshot, index: u64) {
        self.before_compaction.get_or_insert_with(|| self.saved.view.clone());
        let is_idle = self.writes.is_empty() && !self.is_atomic;
        self.save(Save::Compaction(snapshot, index));
        if is_idle {
            self.complete_write(); // a crash before this write equals a crash before the event
        }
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
        for save in self.quiet.drain(..) {
            self.durable.change(&save, N::describe_entry);
        }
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
        for save in &write.saves {
            self.durable.change(save, N::describe_entry);
        }
        self.blocking = self.blocking.saturating_sub(1);
        self.leaving.extend(write.messages);
        self.callbacks.extend(write.callbacks);
        true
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
            Some((term, _, log)) => (*term, log),
            None => (self.durable.term, &self.durable.view),
        };
        self.has_revealed_term |= term > synced_term;
        self.has_revealed_commit |= commit > log.last_index();
    }

    /// Returns whether the library has a term, a vote or a log that it has yet to flush.
    pub fn has_unflushed_state(&self, status: Status, log: &LogView) -> bool {
        let is_saved = (status.term, status.vote) == (self.saved.term, self.saved.vote);
        self.setup.library.unflushed.is_some() && !(is_saved && log.ends_like(&self.saved.view))
    }

    /// Returns the durable state and the outstanding writes. The work that the library has not
    /// flushed counts as one more write.
    pub fn report_disk(&self, status: Status, log: &LogView) -> protocol::Disk {
        let has_members = self.setup.library.has_membership();
        let report = |(term, vote, log): &(_, _, LogView), messages| PendingWrite {
            durable: log.report(*term, *vote, has_members),
            messages: report_all(messages),
        };
        let mut writes =
            Vec::from_iter(self.writes.iter().map(|it| report(&it.after, &it.messages)));
        let waits = !writes.is_empty() || self.awaits_apply();
        if waits && (!self.unflushed.is_empty() || self.has_unflushed_state(status, log)) {
            writes.push(report(&(status.term, status.vote, log.clone()), &self.unflushed));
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
        let (status, world, id) = (self.status(), self.world(), self.host.id());
        let durable = &world.durable;
        let is_elected = status.term <= durable.term && status.vote == durable.vote;
        let is_committed = status.commit <= durable.last_index();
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
        let mut log = self.flushed_log();
        if let (Some(last_index), Some(node)) = (self.library().last_index, &self.node) {
            log.truncate(last_index(node));
        }
        log
    }

    /// Returns the log that the disk will have once the library has handed out its work.
    pub fn flushed_log(&self) -> LogView {
        let ((snapshot, entries, _), world) = (self.unflushed(), self.world());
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
