//! Runs the tests of single parts of raft-rs, the modules `model_*`, and has their shared helpers.
//!
//! The checker raft-ref drives small clusters of raft-rs, which cannot have uses such as nine
//! voters, invalid settings, or uninitialized nodes. So one of its events runs these tests, which
//! compare the library with simple models. A difference is a broken *promise* of the library's
//! documentation.

use crate::protocol::{BrokenPromise, Id, Members, Position};
use crate::storage::{Image, Store};
use crate::{model_log, model_members, model_node, model_replication, new_node, promises};
use raft::{Result, prelude::*};
use std::sync::OnceLock;

/// Reports the promises that the comparisons break. They depend on no server, so they run once.
pub fn compare() {
    static BROKEN: OnceLock<Vec<BrokenPromise>> = OnceLock::new();
    let run = || {
        let random = &mut Random(1);
        model_log::compare(random);
        model_members::compare(random);
        model_node::compare(random);
        model_replication::compare(random);
        promises::take_broken()
    };
    for BrokenPromise { promise, details } in BROKEN.get_or_init(run) {
        promises::report(promise, format_args!("{details}"));
    }
}

/// A linear congruential generator, so that each process draws the same inputs.
pub struct Random(u64);

impl Random {
    /// Returns a number from `low` to `high`, inclusive.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        // These are Knuth's constants for MMIX. Only the high bits are used, since the low ones
        // have short periods.
        self.0 = self.0.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
        low + (self.0 >> 33) % (high - low + 1)
    }

    pub fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.between(1, values.len() as u64) as usize - 1]
    }
}

/// Returns a node with an empty log, whose voters are the servers 1 to `voters`.
pub fn try_node(config: &Config, voters: Id) -> Result<RawNode<Store>> {
    let members = Members { voters: (1..=voters).collect(), ..Members::default() };
    new_node(config, Store::load(Image::initial(Position::default(), members), 0, false)?)
}

/// Returns server 1 with the default settings.
pub fn node(voters: Id) -> RawNode<Store> {
    try_node(&Config::new(1), voters).expect("a node with the default settings")
}

/// Returns a message to server 1.
pub fn message(msg_type: MessageType, from: Id, term: u64) -> Message {
    Message { msg_type, from, to: 1, term, ..Message::default() }
}

pub fn proposal(entries: Vec<Entry>) -> Message {
    Message { entries: entries.into(), ..message(MessageType::MsgPropose, 0, 0) }
}

/// Handles one `Ready` without applying changes of members, and returns its messages.
pub fn flush(node: &mut RawNode<Store>) -> Vec<Message> {
    let mut ready = node.ready();
    node.mut_store().save(&mut ready).expect("a Ready that can be stored");
    let mut messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
    messages.extend(node.advance(ready).take_messages());
    messages
}

/// Makes the node the leader of its next term, with a written first entry.
pub fn make_leader(node: &mut RawNode<Store>) {
    node.raft.become_follower(node.raft.term, raft::INVALID_ID);
    node.raft.become_candidate();
    node.raft.become_leader();
    flush(node);
}
