//! The clients' reads, from `read_index` until the state machine has reached their index.

use crate::protocol::{AnsweredRead, Id};
use crate::storage::Store;
use raft::{Raft, ReadState};
use std::collections::BTreeSet;

#[derive(Hash)]
struct Read {
    number: u64,
    context: Vec<u8>,
    is_forwarded: bool,
    index: Option<u64>,
}

#[derive(Default, Hash)]
pub struct PendingReads {
    /// Stands in for a source of unique ids, so it survives a restart.
    last_id: u64,
    reads: Vec<Read>,
}

impl PendingReads {
    pub fn after_restart(&self) -> Self {
        Self { last_id: self.last_id, reads: Vec::new() }
    }

    /// Returns a context that no other read in the cluster ever has.
    pub fn begin(&mut self, server: Id, number: u64, is_forwarded: bool) -> Vec<u8> {
        self.last_id += 1;
        let context = format!("[{server},{}]", self.last_id).into_bytes();
        self.reads.push(Read { number, context: context.clone(), is_forwarded, index: None });
        context
    }

    pub fn confirm(&mut self, state: &ReadState) {
        // The contexts of one server ascend in this order.
        let wanted = (state.request_ctx.len(), &state.request_ctx);
        if let Ok(at) =
            self.reads.binary_search_by(|it| (it.context.len(), &it.context).cmp(&wanted))
        {
            self.reads[at].index.get_or_insert(state.index);
        }
    }

    /// Answers the reads that are due, and forgets those that a leader no longer has.
    pub fn answer(&mut self, applied: u64, raft: &Raft<Store>) -> Vec<AnsweredRead> {
        let mut answers = Vec::new();
        let confirmed = BTreeSet::from_iter(raft.read_states.iter().map(|it| &it.request_ctx));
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

pub fn id_in(context: &[u8]) -> u64 {
    serde_json::from_slice::<(Id, u64)>(context).expect("the context of a read").1
}
