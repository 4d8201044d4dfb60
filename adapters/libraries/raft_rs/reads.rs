//! Tracks linearizable reads (ReadIndex) for the adapter, the program through which the checker
//! raft-ref drives raft-rs one event at a time.
//!
//! A read waits until the library confirms it with an index, and then until the state machine has
//! applied that index.

use crate::protocol::{AnsweredRead, Id};
use crate::storage::Store;
use raft::{Raft, ReadState};
use raft_ref_kit::parts::Reads;
use std::collections::{BTreeMap, BTreeSet};

/// The unanswered reads of one server. The library knows a read by its context: `[SERVER,ID]`.
#[derive(Default, Hash)]
pub struct PendingReads {
    /// The id of the latest read. It stands in for a source of unique ids, so it survives a
    /// restart.
    last_id: u64,
    reads: Reads,
    /// The contexts of the reads that have no index, and were not forwarded to a leader.
    local: BTreeMap<u64, Vec<u8>>,
}

impl PendingReads {
    pub fn after_restart(&self) -> Self {
        Self { last_id: self.last_id, ..Self::default() }
    }

    /// Adds a read, and returns its context, which no other read in the cluster ever has.
    pub fn begin(&mut self, server: Id, number: u64, is_forwarded: bool) -> Vec<u8> {
        self.last_id += 1;
        let context = format!("[{server},{}]", self.last_id).into_bytes();
        self.reads.begin(number, self.last_id);
        if !is_forwarded {
            self.local.insert(self.last_id, context.clone());
        }
        context
    }

    /// Stores the index that the library has returned, if the read is of this server.
    pub fn confirm(&mut self, server: Id, state: &ReadState) {
        if origin_of(&state.request_ctx) == Some(server) {
            let id = id_in(&state.request_ctx);
            self.reads.confirm(id, state.index);
            self.local.remove(&id);
        }
    }

    /// Removes the reads whose index is applied, and returns their answers. It also forgets the
    /// local reads that the library has dropped, as it does when a leader steps down.
    pub fn answer(&mut self, applied: u64, raft: &Raft<Store>) -> Vec<AnsweredRead> {
        let confirmed =
            BTreeSet::from_iter(raft.read_states.iter().map(|state| &state.request_ctx));
        self.local.retain(|&id, context| {
            let is_kept = raft.read_only.pending_read_index.contains_key(context)
                || confirmed.contains(context);
            if !is_kept {
                self.reads.remove(id);
            }
            is_kept
        });
        let answers = self.reads.answer(applied).into_iter();
        answers.map(|answer| AnsweredRead { index: applied, ..answer }).collect()
    }

    pub fn numbers(&self) -> BTreeSet<u64> {
        self.reads.numbers()
    }
}

/// Returns the server at which a read began, or `None` if no server has made this context.
pub fn origin_of(context: &[u8]) -> Option<Id> {
    serde_json::from_slice::<(Id, u64)>(context).ok().map(|(server, _)| server)
}

/// Returns the id in the context of a read.
pub fn id_in(context: &[u8]) -> u64 {
    serde_json::from_slice::<(Id, u64)>(context).expect("the context of a read").1
}
