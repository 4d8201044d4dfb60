//! Makes the requests that raft-rs's API allows, but that few applications make, such as a change
//! of members that changes nothing.
//!
//! The checker raft-ref causes each by an event at a `Peer`, a `RawNode` with its application.
//! Those that would disturb the cluster go to a separate leader instead. `require!` reports a
//! broken promise of the library's documentation.

use crate::members::single_change;
use crate::model_replication::replicating_leader;
use crate::models::{flush, message};
use crate::{Peer, check_ready::excessive_size, events::NON_MEMBER, protocol::Members};
use raft::eraftpb::{ConfChangeTransition::*, ConfChangeType::*, MessageType::*};
use raft::{INVALID_ID, prelude::*};

/// The transitions that the argument of the event `empty_change` selects.
pub const TRANSITIONS: [ConfChangeTransition; 3] = [Auto, Implicit, Explicit];
/// The number of arguments of the event `redundant_change`.
pub const REDUNDANT_CHANGES: u64 = 6;

impl Peer {
    /// Proposes a change that names no server. It is reported as the end of a joint configuration,
    /// or outside one, as the start of one with equal halves.
    pub fn propose_empty_change(&mut self, argument: u64) {
        let (old, transition) =
            (self.members(), TRANSITIONS[argument as usize % TRANSITIONS.len()]);
        let new = if old.outgoing.is_empty() { with_equal_halves(old) } else { old.leave_joint() };
        // The storage knows only the run's own kind of joint configuration.
        let enters = transition != Auto && !new.outgoing.is_empty();
        let transition = if enters { self.joint_transition() } else { transition };
        self.propose_change(&new, ConfChangeV2 { transition, ..ConfChangeV2::default() });
    }

    /// Proposes a change after which each server has the role that it had.
    pub fn propose_redundant_change(&mut self, argument: u64) {
        let mut new = self.members();
        let voter = new.voters.last().copied().unwrap_or(INVALID_ID);
        let steps = match argument {
            0 => vec![(voter, AddNode)],
            1 => vec![(new.learners.last().copied().unwrap_or(INVALID_ID), AddLearnerNode)],
            2 => vec![(NON_MEMBER, RemoveNode)],
            3 => vec![(INVALID_ID, AddNode)], // a cancelled change
            4 => vec![(voter, RemoveNode), (voter, AddLearnerNode), (voter, AddNode)],
            _ => vec![(NON_MEMBER, AddNode), (NON_MEMBER, RemoveNode)],
        };
        let changes = steps.iter().map(|&(id, kind)| single_change(id, kind)).collect();
        let mut change = ConfChangeV2 { changes, ..ConfChangeV2::default() };
        if steps.len() > 1 {
            (new, change.transition) = (with_equal_halves(new), self.joint_transition());
        }
        self.propose_change(&new, change);
    }

    fn joint_transition(&self) -> ConfChangeTransition {
        crate::members::joint_transition(self.settings.has("auto_leave"))
    }
}

fn with_equal_halves(members: Members) -> Members {
    Members { outgoing: members.voters.clone(), ..members }
}

/// Reads with an empty context at a separate leader. A cluster's reads are known by their contexts.
pub fn read_without_context() {
    let mut node = replicating_leader();
    node.read_index(Vec::new());
    let is_answered = (0..node.raft.election_timeout()).any(|_| {
        node.tick();
        for sent in std::mem::take(&mut node.raft.msgs) {
            if sent.msg_type == MsgHeartbeat {
                let answer = message(MsgHeartbeatResponse, sent.to, sent.term);
                let _ = node.step(Message { context: sent.context, ..answer });
            }
        }
        node.raft.ready_read_count() > 0
    });
    require!(READ_CONTEXT, is_answered, "a read with an empty context is never confirmed");
}

/// Fills a batch at a separate leader. In a cluster, 0.7.0 would break the promise in most runs.
pub fn fill_batch() {
    let mut node = replicating_leader();
    node.set_batch_append(true);
    let limit = 100;
    node.raft.max_msg_size = limit;
    (0..8).for_each(|_| _ = node.propose(Vec::new(), vec![1; 40]));
    if let Some(size) = flush(&mut node).iter().find_map(|it| excessive_size(&it.entries, limit)) {
        require!(BATCH_SIZE, false, "an append has {size} bytes; the limit is {limit}");
    }
}
