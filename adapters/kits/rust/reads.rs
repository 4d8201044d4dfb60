//! Tracks the linearizable reads of one server of a Raft library under test (dissertation §6.4).
//!
//! A read first waits for the library to confirm its read index, and then until the state machine
//! has applied that index. Only then is it reported to the checker raft-ref as answered.

use crate::protocol::AnsweredRead;
use std::collections::{BTreeMap, BTreeSet};

/// The reads that wait for their index, and then until that index is applied. Each has raft-ref's
/// number, which is reused, and a unique id for the library.
#[derive(Debug, Default, Hash)]
pub struct Reads(BTreeMap<u64, PendingRead>);

#[derive(Debug, Hash)]
struct PendingRead {
    number: u64,
    index: Option<u64>,
}

impl Reads {
    /// Adds a read. Its id must be above all earlier ids.
    pub fn begin(&mut self, number: u64, id: u64) {
        self.0.insert(id, PendingRead { number, index: None });
    }

    /// Gives a pending read its index, unless it has an index.
    pub fn confirm(&mut self, id: u64, index: u64) {
        if let Some(read) = self.0.get_mut(&id) {
            read.index.get_or_insert(index);
        }
    }

    /// Gives up a read.
    pub fn remove(&mut self, id: u64) {
        self.0.remove(&id);
    }

    /// Gives up the reads without an index.
    pub fn remove_unconfirmed(&mut self) {
        self.0.retain(|_, read| read.index.is_some());
    }

    /// Returns the id of the oldest read, if that read still lacks its index.
    pub fn retryable(&self) -> Option<u64> {
        self.0.first_key_value().filter(|(_, read)| read.index.is_none()).map(|(&id, _)| id)
    }

    /// Removes and returns the reads whose index is applied.
    pub fn answer(&mut self, applied: u64) -> Vec<AnsweredRead> {
        let mut answered = Vec::new();
        self.0.retain(|_, read| {
            let reached = read.index.filter(|&index| index <= applied);
            answered.extend(reached.map(|index| AnsweredRead { read: read.number, index }));
            reached.is_none()
        });
        answered
    }

    /// Returns raft-ref's numbers of the pending reads.
    pub fn numbers(&self) -> BTreeSet<u64> {
        self.0.values().map(|read| read.number).collect()
    }
}
