//! Makes one call of raft-rs, and checks it against the promises of the library's documentation.
//! This is part of the adapter, the program through which the checker raft-ref drives raft-rs one
//! event at a time.
//!
//! A `Peer` is one server: a `RawNode` with the application around it. `Peer::call` copies the
//! node's state, makes the call, and hands both states and the new messages to the modules
//! `check_*`.

use crate::protocol::Id;
use crate::{Peer, storage::Store};
use raft::eraftpb::{Message, MessageType};
use raft::{Progress, ProgressState, RawNode, SnapshotStatus, StateRole};

/// The kind of a call, as far as promises depend on it.
#[derive(Clone, Copy, PartialEq)]
pub enum Call<'a> {
    /// `step`. The message lacks its entries.
    Step(&'a Message),
    Tick,
    Campaign,
    Propose,
    Read,
    Transfer(Id),
    ReportSnapshot(Id, SnapshotStatus),
    ReportUnreachable(Id),
    ApplyChange,
    /// A change of group commit.
    Regroup,
    Other,
}

/// A node before a call.
pub struct Before {
    pub term: u64,
    pub vote: Id,
    pub role: StateRole,
    pub leader: Id,
    pub elapsed: usize,
    pub last_index: u64,
    pub committed: u64,
    pub persisted: u64,
    pub applied: u64,
    pub pending_change: u64,
    pub transferee: Option<Id>,
    pub requested_snapshot: u64,
    pub pending_reads: usize,
    pub read_states: usize,
    /// The number of messages that waited for a `Ready`.
    pub waiting: usize,
    /// The members, if the node was a leader.
    peers: Vec<(Id, Replication)>,
}

/// A `Progress` without its window, which is too large to copy for each call.
#[derive(Clone, Copy)]
pub struct Replication {
    pub state: ProgressState,
    pub matched: u64,
    pub next: u64,
    pub is_paused: bool,
    pub pending_snapshot: u64,
    pub is_active: bool,
    pub committed: u64,
}

impl Replication {
    fn of(progress: &Progress) -> Self {
        Self {
            state: progress.state,
            matched: progress.matched,
            next: progress.next_idx,
            is_paused: progress.is_paused(),
            pending_snapshot: progress.pending_snapshot,
            is_active: progress.recent_active,
            committed: progress.committed_index,
        }
    }
}

/// A call that has returned.
pub struct Completed<'a> {
    pub call: Call<'a>,
    pub before: Before,
    /// The messages that the call has made.
    pub made: &'a [Message],
    /// The node's term after the call.
    term: u64,
}

impl Completed<'_> {
    /// Returns the stepped message, if it has one of these types and the node's present term.
    pub fn received(&self, types: &[MessageType]) -> Option<&Message> {
        let Call::Step(message) = self.call else { return None };
        let is_current = message.term == self.term || message.term == 0;
        (is_current && types.contains(&message.msg_type)).then_some(message)
    }

    /// Returns the first message of a type that the call has made.
    pub fn sent(&self, msg_type: MessageType) -> Option<&Message> {
        self.made.iter().find(|message| message.msg_type == msg_type)
    }

    /// Returns what a leader knew about a member before the call.
    pub fn earlier(&self, id: Id) -> Option<Replication> {
        self.before.peers.iter().find(|peer| peer.0 == id).map(|peer| peer.1)
    }
}

impl Peer {
    /// Runs `action` on the node, and checks it as a call of the given kind.
    pub fn call<T>(&mut self, call: Call, action: impl FnOnce(&mut RawNode<Store>) -> T) -> T {
        let before = self.begin_call();
        let result = self.with_read_errors(action);
        let messages = std::mem::take(&mut self.node.raft.msgs);
        self.end_call(call, before, &messages);
        self.node.raft.msgs = messages;
        result
    }

    pub fn begin_call(&mut self) -> Before {
        // One tick has always passed, so that a restart of the timer shows.
        if !self.has_real_ticks {
            self.node.raft.election_elapsed = self.node.raft.election_elapsed.max(1);
        }
        let raft = &self.node.raft;
        let peers = raft.prs().iter().filter(|_| self.leads());
        Before {
            term: raft.term,
            vote: raft.vote,
            role: raft.state,
            leader: raft.leader_id,
            elapsed: raft.election_elapsed,
            last_index: raft.raft_log.last_index(),
            committed: raft.raft_log.committed,
            persisted: raft.raft_log.persisted,
            applied: raft.raft_log.applied,
            pending_change: raft.pending_conf_index,
            transferee: raft.lead_transferee,
            requested_snapshot: raft.pending_request_snapshot,
            pending_reads: raft.pending_read_count(),
            read_states: raft.ready_read_count(),
            waiting: raft.msgs.len(),
            peers: peers.map(|(&id, progress)| (id, Replication::of(progress))).collect(),
        }
    }

    /// Checks a call. `messages` are those that waited before it, and then its own.
    pub fn end_call(&mut self, call: Call, before: Before, messages: &[Message]) {
        let (waiting, made) = messages.split_at(before.waiting.min(messages.len()));
        let done = Completed { call, before, made, term: self.node.raft.term };
        if self.node.raft.election_elapsed < done.before.elapsed {
            self.effects.election_timer = "reset";
        }
        self.check_elections(&done);
        self.check_requests(&done);
        self.check_persisted(&done);
        self.check_replication(&done, waiting);
        self.check_messages(&done);
        if self.leads() && done.before.role != StateRole::Leader {
            self.settings.unpersisted_limit.configure_leader(&mut self.node.raft);
        }
    }
}
