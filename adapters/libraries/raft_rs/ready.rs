//! Does the work that a node hands out in a `Ready`: sends messages, stores entries and applies
//! them. This is part of the adapter, the program through which the checker raft-ref drives raft-rs
//! one event at a time.
//!
//! raft-ref decides when the simulated disk completes a write, and when the simulated apply thread
//! takes a turn, so a crash can come before either. An asynchronous server takes each `Ready` at
//! once, and queues its write. A synchronous server leaves the work in the node until the disk's
//! turn, and then handles it as one `Ready`. So does an asynchronous one during a write, with the
//! setting `busy_disk=wait`.

use crate::calls::Call;
use crate::protocol::{self, Applied, Position};
use crate::storage::{Image, describe_entry, is_change, position_of};
use crate::{Peer, members, split_writes::Parts};
use protobuf::Message as _;
use raft::{INVALID_ID, prelude::*};

/// A write that the disk has not completed.
#[derive(Default)]
pub struct Write {
    /// The content of the disk after the write.
    pub image: Image,
    /// The messages that must wait for the write.
    pub messages: Vec<protocol::Message>,
    /// The last entry of a leader's snapshot, if the write stores such a snapshot.
    pub snapshot: Option<Position>,
    /// The number of the last `Ready` in the write; `None` for a compaction or an earlier part.
    pub ready: Option<u64>,
}

impl Peer {
    /// Does all work that need not wait for the disk or the apply thread.
    pub fn process_readies(&mut self) {
        if self.node.snap().is_some() {
            if self.settings.application.drop_replaced_entries {
                self.backlog.clear();
            }
            self.apply_backlog(); // the state machine takes entries and snapshots in order
        }
        while self.has_ready() && !self.is_batching() {
            let had_work = self.process_ready();
            if !had_work {
                break;
            }
        }
        self.note_unsent();
    }

    /// Returns whether the node has changes that wait for the disk. It goes on taking events, and
    /// later hands out all their changes in one `Ready`.
    pub fn is_batching(&self) -> bool {
        let has_any = || self.settings.application.late_ready && self.node.has_ready();
        let waits = match self.is_asynchronous() {
            true => !self.writes.is_empty() && self.settings.application.busy_disk == "wait",
            false => self.settings.has("disk"),
        };
        waits && (self.handed.needs_sync(&self.node.raft) || has_any())
    }

    /// Takes the node's next `Ready`, does or queues its work, and returns whether there was any.
    pub fn process_ready(&mut self) -> bool {
        let (mut ready, has_work) = self.take_ready();
        let parts = Parts::of(&ready);
        self.node.mut_store().save(&mut ready).expect("a Ready that can be stored");
        self.send(ready.take_messages());
        self.backlog.extend(ready.take_committed_entries());
        ready
            .take_read_states()
            .iter()
            .for_each(|state| self.reads.confirm(self.node.raft.id, state));
        if self.is_asynchronous() {
            self.write_later(ready, &parts);
        } else {
            self.write_now(ready);
        }
        if !self.settings.has("lag") {
            self.apply_backlog();
        }
        has_work
    }

    /// Makes a `Ready` durable at once, and sends the messages that depend on it.
    fn write_now(&mut self, mut ready: Ready) {
        let snapshot = position_of(ready.snapshot());
        if ready.must_sync() {
            self.durable = self.node.store().image();
        }
        self.send(ready.take_persisted_messages());
        self.unsent.clear();
        // The library's guide applies the entries of a `Ready` before it hands the `Ready` back.
        let as_guide = !self.settings.has("lag") && !self.settings.application.advance_append;
        if as_guide {
            self.apply_entries(usize::MAX);
        }
        let before = self.begin_call();
        let advance = if as_guide { RawNode::advance } else { RawNode::advance_append };
        let mut light = self.with_read_errors(|node| advance(node, ready));
        self.end_call(Call::Other, before, light.messages());
        self.check_light_ready(&light);
        if let Some(commit) = light.commit_index() {
            self.node.store().memory.wl().mut_hard_state().commit = commit;
        }
        if !self.settings.application.lazy_commit_index {
            self.durable = self.node.store().image();
        }
        self.send(light.take_messages());
        self.backlog.extend(light.take_committed_entries());
        self.restore(snapshot);
        if as_guide {
            self.check_indexes();
            self.apply_entries(usize::MAX);
            self.call(Call::Other, |node| node.advance_apply());
        }
    }

    /// Queues a `Ready` for the disk. If it needs no sync, it joins the last queued write, or is
    /// complete at once if there is none.
    fn write_later(&mut self, mut ready: Ready, parts: &Parts) {
        let is_complete = !ready.must_sync() && self.writes.is_empty();
        let mut write = if ready.must_sync() {
            Write { image: self.node.store().image(), ..self.write_for(&ready, parts) }
        } else {
            let unchanged = || Write { image: self.durable.clone(), ..Write::default() };
            self.writes.pop_back().unwrap_or_else(unchanged)
        };
        let is_lazy = self.settings.application.lazy_commit_index;
        if let Some(hard_state) = ready.hs().filter(|_| !is_lazy) {
            write.image.hard_state.commit = hard_state.commit;
        }
        write.messages.extend(self.describe(ready.take_persisted_messages()));
        self.unsent.clear();
        write.snapshot = position_of(ready.snapshot()).or(write.snapshot);
        write.ready = Some(ready.number());
        self.writes.push_back(write);
        self.with_read_errors(|node| node.advance_append_async(ready));
        if is_complete {
            self.complete_write();
        }
    }

    /// Returns the write to add a `Ready` to. That is a new write, unless the disk is far behind:
    /// then the last write is taken off the queue, so that one sync serves both (a group commit).
    /// With `split_writes`, the earlier parts of a new write are queued first.
    fn write_for(&mut self, ready: &Ready, parts: &Parts) -> Write {
        let may_join =
            ready.snapshot().is_empty() || self.settings.application.busy_disk == "merge";
        if may_join && self.writes.len() >= self.settings.max_writes() {
            return self.writes.pop_back().unwrap_or_default();
        }
        if self.settings.application.split_writes {
            let old = self.writes.back().map_or(&self.durable, |write| &write.image);
            let images = parts.between(old, &self.node.store().image());
            self.writes.extend(images.into_iter().map(|image| Write { image, ..Write::default() }));
        }
        Write::default()
    }

    /// Makes the oldest write durable, and returns it.
    pub fn store_oldest_write(&mut self) -> Option<Write> {
        let mut write = self.writes.pop_front()?;
        std::mem::swap(&mut self.durable, &mut write.image);
        self.store_commit_index();
        Some(write)
    }

    /// Returns the places of the writes whose `Ready` can be reported before an older one.
    pub fn early_completions(&self) -> impl Iterator<Item = u64> + '_ {
        let readies = (0..).zip(&self.writes).filter(|(_, write)| write.ready.is_some());
        readies.skip(1).map(|(place, _)| place)
    }

    /// Completes the writes up to one, but tells the node only of that one. The older writes stay
    /// in the queue for their calls of `on_persist_ready`.
    pub fn complete_out_of_order(&mut self, place: usize) {
        let Some(mut chosen) = self.writes.remove(place) else { return };
        for older in self.writes.range_mut(..place).rev() {
            chosen.messages.splice(..0, older.messages.drain(..));
            chosen.snapshot = chosen.snapshot.or(older.snapshot.take());
            older.image = chosen.image.clone();
        }
        self.writes.push_front(chosen);
        self.complete_write();
    }

    /// Makes the oldest write durable, sends the messages that waited for it, and tells the node.
    pub fn complete_write(&mut self) {
        let Some(write) = self.store_oldest_write() else { return };
        self.effects.messages.extend(write.messages);
        if let Some(number) = write.ready {
            self.call(Call::Other, |node| node.on_persist_ready(number));
        }
        self.restore(write.snapshot);
    }

    /// Discards the log up to `index`, and writes the result to the disk.
    pub fn compact(&mut self, index: u64) {
        if self.is_batching() {
            return; // a server compacts between one `Ready` and the next batch
        }
        let has_compacted =
            self.node.mut_store().compact(index).expect("a compaction of applied entries");
        if has_compacted {
            self.writes.push_back(Write { image: self.node.store().image(), ..Write::default() });
            if !self.is_asynchronous() {
                self.complete_write();
            }
        }
    }

    /// Applies the next batch of committed entries, as one turn of the apply thread.
    pub fn apply_next(&mut self) {
        if let Some(index) = self.apply_entries(self.settings.apply_batch()) {
            self.call(Call::Other, |node| node.advance_apply_to(index));
        }
    }

    fn apply_backlog(&mut self) {
        while !self.backlog.is_empty() {
            self.apply_next();
        }
    }

    /// Applies up to `count` committed entries, and returns the index of the last.
    fn apply_entries(&mut self, count: usize) -> Option<u64> {
        let batch = Vec::from_iter(self.backlog.drain(..count.min(self.backlog.len())));
        batch.iter().for_each(|entry| self.apply(entry));
        self.store_commit_index();
        batch.last().map(|entry| entry.index)
    }

    /// Stores the commit index together with a durable state machine, as the library's guide asks.
    fn store_commit_index(&mut self) {
        let (store, disk) = (self.node.store(), &mut self.durable);
        if self.settings.application.state_machine == "durable" {
            let index = store.applied.min(disk.last_index()); // master may apply unwritten entries
            disk.hard_state.commit = disk.hard_state.commit.max(index);
        }
    }

    fn apply(&mut self, entry: &Entry) {
        let index = entry.index;
        self.node.mut_store().applied = index;
        // The state machine has the entry even if the node stops while it takes a change.
        let described = describe_entry(entry, || self.node.store().log_view.clone());
        self.effects.applied.push(Applied { index, entry: described });
        if is_change(entry) {
            let result = self.apply_change(entry).map(|state| members::of(&state));
            require_eq!(CHANGES, result, Ok(self.members()), "the result of change {index}");
            if self.node.snap().is_none() {
                // An application can go on without a change only if a snapshot replaces it.
                result.expect("a valid change");
            }
            if self.settings.application.step_down && self.leads() && !self.node.raft.promotable() {
                let term = self.node.raft.term;
                self.call(Call::Other, |node| node.raft.become_follower(term, INVALID_ID));
            }
            self.configure_members();
        }
    }

    fn apply_change(&mut self, entry: &Entry) -> raft::Result<ConfState> {
        if entry.entry_type == EntryType::EntryConfChange {
            let change = ConfChange::parse_from_bytes(&entry.data)?;
            self.call(Call::ApplyChange, |node| node.apply_conf_change(&change))
        } else {
            let change = ConfChangeV2::parse_from_bytes(&entry.data)?;
            self.call(Call::ApplyChange, |node| node.apply_conf_change(&change))
        }
    }

    /// Loads a snapshot into the state machine. The library accepts that only once it is durable.
    fn restore(&mut self, snapshot: Option<Position>) {
        let Some(last) = snapshot else { return };
        self.node.mut_store().applied = last.index;
        self.call(Call::Other, |node| node.advance_apply_to(last.index));
        self.effects.restored = snapshot;
    }

    fn send(&mut self, messages: Vec<Message>) {
        if !messages.is_empty() {
            self.effects.messages.extend(self.describe(messages));
        }
    }

    fn is_asynchronous(&self) -> bool {
        self.settings.is_asynchronous(self.node.raft.id)
    }
}
