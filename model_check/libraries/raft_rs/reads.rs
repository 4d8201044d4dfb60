//! Tracks linearizable reads (ReadIndex) for the adapter, the program through which the checker
//! raft-ref drives raft-rs one event at a time.
//!
//! A read waits until the library confirms it with an index, and then until the state machine has
//! applied that index.

use crate::protocol::{AnsweredRead, Id};
use crate::storage::Store;
use raft::{Raft, ReadState};
use std::collections::BTreeSet;

/// A read that has not been answered.
#[derive(Hash)]
struct Read {
    /// raft-ref's name for the read.
    number: u64,
    /// The library's name for the read: `[SERVER,ID]` in JSON.
    context: Vec<u8>,
    /// Whether this server is a follower that has asked its leader for the index.
    is_forwarded: bool,
    /// The read index, once the library has returned it.
    index: Option<u64>,
}

/// The unanswered reads of one server, the oldest first.
#[derive(Default, Hash)]
pub struct PendingReads {
    /// The id of the latest read. It stands in for a source of unique ids, so it survives a
    /// restart.
    last_id: u64,
    reads: Vec<Read>,
}

impl PendingReads {
    pub fn after_restart(&self) -> Self {
        Self { last_id: self.last_id, reads: Vec::new() }
    }

    /// Adds a read, and returns its context, which no other read in the cluster ever has.
    pub fn begin(&mut self, server: Id, number: u64, is_forwarded: bool) -> Vec<u8> {
        self.last_id += 1;
        let context = format!("[{server},{}]", self.last_id).into_bytes();
        self.reads.push(Read { number, context: context.clone(), is_forwarded, index: None });
        context
    }

    /// Stores the index that the library has returned for a read.
    pub fn confirm(&mut self, state: &ReadState) {
        // The reads are sorted by the length and then the bytes of their contexts: [1,9], [1,10].
        let wanted = (state.request_ctx.len(), &state.request_ctx);
        if let Ok(slot) =
            self.reads.binary_search_by(|read| (read.context.len(), &read.context).cmp(&wanted))
        {
            self.reads[slot].index.get_or_insert(state.index);
        }
    }

    /// Removes the reads whose index is applied, and returns their answers. It also forgets the
    /// local reads that the library has dropped, as it does when a leader steps down.
    pub fn answer(&mut self, applied: u64, raft: &Raft<Store>) -> Vec<AnsweredRead> {
        let mut answers = Vec::new();
        let confirmed =
            BTreeSet::from_iter(raft.read_states.iter().map(|state| &state.request_ctx));
        self.reads.retain(|read| match read.index {
            Some(index) if index <= applied => {
                answers.push(AnsweredRead { read: read.number, index: applied });
                false
            }
            Some(_) => true,
            None => {
                read.is_forwarded
                    || raft.read_only.pending_read_index.contains_key(&read.context)
                    || confirmed.contains(&read.context)
            }
        });
        answers
    }

    pub fn numbers(&self) -> BTreeSet<u64> {
        self.reads.iter().map(|read| read.number).collect()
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
