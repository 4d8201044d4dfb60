//! Checks what raft-rs promises about a `Ready` and about its log's indexes, against what the
//! application has been handed, has written and has applied.
//!
//! A `Peer` is a `RawNode` with that application, as the checker raft-ref drives it. It takes each
//! `Ready` through this module. `require!(PROMISE, condition, ...)` reports a broken promise of the
//! library's documentation to raft-ref.

use crate::Peer;
use crate::calls::Completed;
use crate::storage::{Store, position_of};
use protobuf::Message as _;
use raft::{LightReady, NO_LIMIT, SoftState, prelude::*, util::entry_approximate_size};
use std::hash::{Hash, Hasher};

/// What the application knows from the `Ready`s so far.
pub struct Handed {
    hard_state: HardState,
    soft_state: SoftState,
    number: u64,
    /// The last committed entry.
    index: u64,
}

impl Handed {
    pub fn at_start(node: &RawNode<Store>) -> Self {
        let (hard_state, index) = (node.store().image().hard_state, node.store().applied);
        Self { hard_state, soft_state: SoftState::default(), number: 0, index }
    }

    /// Returns whether the node has changes for which a `Ready` must be synced.
    pub fn needs_sync(&self, raft: &Raft<Store>) -> bool {
        (raft.term, raft.vote) != (self.hard_state.term, self.hard_state.vote)
            || !raft.raft_log.unstable_entries().is_empty()
            || raft.snap().is_some()
    }
}

impl Hash for Handed {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let SoftState { leader_id, raft_state } = self.soft_state;
        [self.hard_state.commit, leader_id, raft_state as u64, self.index].hash(hasher);
    }
}

/// Returns the size of the entries, if they exceed a limit. One entry is always allowed.
pub fn excessive_size(entries: &[Entry], limit: u64) -> Option<u64> {
    let size = || entries.iter().map(|entry| u64::from(entry.compute_size())).sum();
    (entries.len() > 1 && limit != NO_LIMIT).then(size).filter(|&size| size > limit)
}

impl Peer {
    /// Returns whether the node has a `Ready` with something in it.
    pub fn has_ready(&self) -> bool {
        let (raft, handed) = (&self.node.raft, &self.handed);
        let has_work = handed.needs_sync(raft)
            || raft.raft_log.committed != handed.hard_state.commit
            || raft.soft_state() != handed.soft_state
            || raft.msgs.len() + raft.read_states.len() > 0
            || raft.raft_log.committed.min(self.last_to_apply()) > handed.index;
        let answer = self.node.has_ready();
        require_eq!(HAS_READY, answer, has_work, "has_ready()");
        answer && has_work
    }

    /// Returns the node's next `Ready`, and whether it has any work.
    pub fn take_ready(&mut self) -> (Ready, bool) {
        let is_announced = self.node.has_ready();
        let raft = &self.node.raft;
        let (needs_sync, unstable) = (self.handed.needs_sync(raft), raft.raft_log.unstable());
        let size: usize = unstable.entries.iter().map(entry_approximate_size).sum();
        require_eq!(UNSTABLE_SIZE, unstable.entries_size, size, "entries_size");
        let waiting = [unstable.entries.len(), raft.msgs.len(), raft.read_states.len()];
        let (hard_state, soft_state) = (raft.hard_state(), raft.soft_state());

        let ready = self.with_read_errors(RawNode::ready);
        require_eq!(MUST_SYNC, ready.must_sync(), needs_sync, "must_sync()");
        let changed = Some(&hard_state).filter(|&new| *new != self.handed.hard_state);
        require_eq!(READY_STATES, ready.hs(), changed, "hs()");
        let changed = Some(&soft_state).filter(|&new| *new != self.handed.soft_state);
        require_eq!(READY_STATES, ready.ss(), changed, "ss()");
        let messages = ready.messages().len() + ready.persisted_messages().len();
        let counts = [ready.entries().len(), messages, ready.read_states().len()];
        require_eq!(READY_CONTENTS, counts, waiting, "the count of entries, messages and reads");
        let number = ready.number();
        require!(READY_CONTENTS, number > self.handed.number, "a Ready has an old number");
        let index = position_of(ready.snapshot()).map_or(self.handed.index, |last| last.index);
        let has_work = needs_sync
            || counts != [0; 3]
            || (&hard_state, &soft_state) != (&self.handed.hard_state, &self.handed.soft_state)
            || !ready.committed_entries().is_empty();
        require!(
            HAS_READY,
            has_work || !is_announced,
            "has_ready() is true, but the Ready is empty"
        );
        self.handed = Handed { hard_state, soft_state, number, index };
        self.check_committed(ready.committed_entries());
        (ready, has_work)
    }

    pub fn check_light_ready(&mut self, light: &LightReady) {
        let committed = self.node.raft.raft_log.committed;
        let changed = (committed != self.handed.hard_state.commit).then_some(committed);
        require_eq!(READY_STATES, light.commit_index(), changed, "commit_index()");
        self.handed.hard_state.commit = committed;
        self.check_committed(light.committed_entries());
    }

    fn check_committed(&mut self, entries: &[Entry]) {
        let limit = self.config().max_committed_size_per_ready;
        if let Some(size) = excessive_size(entries, limit) {
            require!(COMMITTED_SIZE, false, "a Ready has {size} bytes; the limit is {limit}");
        }
        let allowed = self.last_to_apply();
        for Entry { index, term, data, .. } in entries {
            require_eq!(COMMITTED_ONCE, *index, self.handed.index + 1, "the next committed entry");
            require!(COMMITTED_DURABLE, *index <= allowed, "entry {index} is not persisted");
            self.handed.index = *index;
            if *term == self.node.raft.term {
                self.uncommitted_bytes = self.uncommitted_bytes.saturating_sub(data.len());
            }
        }
    }

    /// Returns the last entry that may be handed out once it is committed.
    fn last_to_apply(&self) -> u64 {
        let ahead = if self.leads() { self.settings.unpersisted_limit.0 } else { 0 };
        self.node.raft.raft_log.persisted.saturating_add(ahead)
    }

    /// Checks that the disk has the entry at the persisted index.
    pub fn check_persisted(&self, done: &Completed) {
        let log = &self.node.raft.raft_log;
        let (index, offset) = (log.persisted, log.unstable.offset);
        require!(PERSISTED, index < offset, "entry {index} is both persisted and unstable");
        let has_changed = index > done.before.persisted || log.unstable.snapshot.is_some();
        if has_changed && index + 1 >= log.first_index() {
            let is_written = self.durable.has(index, log.term(index).unwrap_or(0));
            require!(PERSISTED, is_written, "entry {index} is not on the disk");
        }
    }

    /// Checks the log's indexes at the end of an event.
    pub fn check_indexes(&self) {
        let log = &self.node.raft.raft_log;
        require_eq!(APPLIED, log.applied(), log.store().applied, "the applied index");
        if self.writes.is_empty() && !self.handed.needs_sync(&self.node.raft) {
            require_eq!(PERSISTED, log.persisted, log.last_index(), "after all writes, the index");
        }
    }
}
