//! Does the work that a node hands out in a `Ready`: sends messages, stores entries and applies
//! them. This is part of the adapter, the program through which the checker raft-ref drives raft-rs
//! one event at a time.
//!
//! raft-ref decides when the simulated disk completes a write, and when the simulated apply thread
//! takes a turn, so a crash can come before either. An asynchronous server takes each `Ready` at
//! once, and queues its write. A synchronous server leaves the work in the node until the disk's
//! turn, and then handles it as one `Ready`.

use crate::protocol::{self, Applied, Position};
use crate::storage::{describe_entry, is_change, position_of, Image};
use crate::Peer;
use protobuf::Message as _;
use raft::{prelude::*, INVALID_ID};

/// A write that the disk has not completed.
#[derive(Default)]
pub struct Write {
    /// The content of the disk after the write.
    pub image: Image,
    /// The messages that must wait for the write.
    pub messages: Vec<protocol::Message>,
    /// The last entry of a leader's snapshot, if the write stores such a snapshot.
    pub snapshot: Option<Position>,
    /// The number of the last `Ready` in the write; `None` for a compaction alone.
    pub ready: Option<u64>,
}

impl Peer {
    /// Does all work that need not wait for the disk or the apply thread.
    pub fn process_readies(&mut self) {
        if self.node.snap().is_some() {
            self.backlog.clear(); // the snapshot replaces these entries
        }
        while self.node.has_ready() && !self.is_batching() {
            self.process_ready();
        }
        self.note_unsent();
    }

    /// Returns whether a synchronous server has changes that wait for the disk. It goes on taking
    /// events, and later writes all their changes in one `Ready`.
    pub fn is_batching(&self) -> bool {
        let (raft, durable) = (&self.node.raft, &self.durable.hard_state);
        let needs_write = (raft.term, raft.vote) != (durable.term, durable.vote)
            || !raft.raft_log.unstable_entries().is_empty()
            || raft.snap().is_some();
        needs_write && self.settings.has("disk") && !self.is_asynchronous()
    }

    /// Takes the node's next `Ready`, and does or queues its work.
    pub fn process_ready(&mut self) {
        let mut ready = self.node.ready();
        self.node.mut_store().save(&ready).expect("a Ready that can be stored");
        self.send(ready.take_messages());
        self.backlog.extend(ready.take_committed_entries());
        ready.read_states().iter().for_each(|state| self.reads.confirm(state));
        if self.is_asynchronous() {
            self.write_later(ready);
        } else {
            self.write_now(ready);
        }
        while !self.settings.has("lag") && !self.backlog.is_empty() {
            self.apply_next();
        }
    }

    /// Makes a `Ready` durable at once, and sends the messages that depend on it.
    fn write_now(&mut self, mut ready: Ready) {
        let snapshot = position_of(ready.snapshot());
        self.send(ready.take_persisted_messages());
        self.unsent.clear();
        let mut light = self.node.advance_append(ready);
        if let Some(commit) = light.commit_index() {
            self.node.store().memory.wl().mut_hard_state().commit = commit;
        }
        self.durable = self.node.store().image();
        self.send(light.take_messages());
        self.backlog.extend(light.take_committed_entries());
        self.restore(snapshot);
    }

    /// Queues a `Ready` for the disk. If it needs no sync, it joins the last queued write, or is
    /// complete at once if there is none.
    fn write_later(&mut self, mut ready: Ready) {
        let is_complete = !ready.must_sync() && self.writes.is_empty();
        let mut write = if ready.must_sync() {
            Write { image: self.node.store().image(), ..self.write_for(&ready) }
        } else {
            let unchanged = || Write { image: self.durable.clone(), ..Write::default() };
            self.writes.pop_back().unwrap_or_else(unchanged)
        };
        if let Some(hard_state) = ready.hs() {
            write.image.hard_state.commit = hard_state.commit;
        }
        write.messages.extend(self.describe(ready.take_persisted_messages()));
        write.snapshot = position_of(ready.snapshot()).or(write.snapshot);
        write.ready = Some(ready.number());
        self.writes.push_back(write);
        self.node.advance_append_async(ready);
        if is_complete {
            self.complete_write();
        }
    }

    /// Returns the write to add a `Ready` to. That is a new write, unless the disk is far behind:
    /// then the last write is taken off the queue, so that one sync serves both (a group commit).
    fn write_for(&mut self, ready: &Ready) -> Write {
        let joins = self.writes.len() >= self.settings.max_writes() && ready.snapshot().is_empty();
        joins.then(|| self.writes.pop_back()).flatten().unwrap_or_default()
    }

    /// Makes the oldest write durable, sends the messages that waited for it, and tells the node.
    pub fn complete_write(&mut self) {
        let Some(write) = self.writes.pop_front() else { return };
        self.durable = write.image;
        self.effects.messages.extend(write.messages);
        if let Some(number) = write.ready {
            self.node.on_persist_ready(number);
        }
        self.restore(write.snapshot);
    }

    /// Discards the log up to `index`, and writes the result to the disk.
    pub fn compact(&mut self, index: u64) {
        if self.is_batching() {
            return; // a synchronous server compacts between one `Ready` and the next batch
        }
        if self.node.mut_store().compact(index).expect("a compaction of applied entries") {
            self.writes.push_back(Write { image: self.node.store().image(), ..Write::default() });
            if !self.is_asynchronous() {
                self.complete_write();
            }
        }
    }

    /// Applies the next batch of committed entries, as one turn of the apply thread.
    pub fn apply_next(&mut self) {
        let count = self.backlog.len().min(self.settings.apply_batch());
        let batch = Vec::from_iter(self.backlog.drain(..count));
        batch.iter().for_each(|entry| self.apply(entry));
        if let Some(last) = batch.last() {
            self.node.advance_apply_to(last.index);
        }
    }

    fn apply(&mut self, entry: &Entry) {
        self.node.mut_store().applied = entry.index;
        if is_change(entry) {
            self.apply_change(entry).expect("a valid change");
            if self.settings.has("step_down") && self.leads() && !self.node.raft.promotable() {
                let term = self.node.raft.term;
                self.node.raft.become_follower(term, INVALID_ID);
            }
        }
        let described = describe_entry(entry, || self.in_memory());
        self.effects.applied.push(Applied { index: entry.index, entry: described });
    }

    fn apply_change(&mut self, entry: &Entry) -> raft::Result<ConfState> {
        if entry.entry_type == EntryType::EntryConfChange {
            self.node.apply_conf_change(&ConfChange::parse_from_bytes(&entry.data)?)
        } else {
            self.node.apply_conf_change(&ConfChangeV2::parse_from_bytes(&entry.data)?)
        }
    }

    /// Loads a snapshot into the state machine. The library accepts that only once it is durable.
    fn restore(&mut self, snapshot: Option<Position>) {
        let Some(last) = snapshot else { return };
        self.node.mut_store().applied = last.index;
        self.node.advance_apply_to(last.index);
        self.effects.restored = snapshot;
    }

    fn send(&mut self, messages: Vec<Message>) {
        self.effects.messages.extend(self.describe(messages));
    }

    fn is_asynchronous(&self) -> bool {
        self.settings.is_asynchronous(self.node.raft.id)
    }
}
