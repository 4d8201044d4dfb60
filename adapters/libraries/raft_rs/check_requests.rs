//! Checks what raft-rs promises to its callers: the results of `step` and of proposals, the
//! bookkeeping of reads, and the status.
//!
//! A `Peer` is a `RawNode` with its application, as the checker raft-ref drives it. `Completed` is
//! one call of the node, with the state before it and the messages that it has made.
//! `require!(PROMISE, condition, ...)` reports a broken promise of the library's documentation.

use crate::calls::{Call, Completed};
use crate::model_members::election_result;
use crate::storage::{Store, is_change};
use crate::{Peer, reads};
use raft::eraftpb::MessageType::*;
use raft::{Error, INVALID_ID, NO_LIMIT, Result, StateRole, prelude::*};

impl Peer {
    /// Passes a message to the node, and checks the result.
    pub fn step(&mut self, mut message: Message) {
        let entries = message.take_entries();
        let (header, size) = (message.clone(), entries.first().map_or(0, |it| it.data.len()));
        message.set_entries(entries);
        let (msg_type, is_member) =
            (header.msg_type, self.node.raft.prs().get(header.from).is_some());
        let expected = match msg_type {
            MsgPropose => {
                return drop(
                    self.submit(Call::Step(&header), size, &mut |node| node.step(message.clone())),
                );
            }
            MsgHup | MsgBeat | MsgUnreachable | MsgSnapStatus | MsgCheckQuorum => {
                Err(Error::StepLocalMsg)
            }
            MsgAppendResponse
            | MsgHeartbeatResponse
            | MsgRequestVoteResponse
            | MsgRequestPreVoteResponse
                if !is_member =>
            {
                Err(Error::StepPeerNotFound)
            }
            _ => Ok(()),
        };
        let call = if expected.is_ok() { Call::Step(&header) } else { Call::Other };
        let result = self.call(call, |node| node.step(message));
        require_eq!(STEP_ERRORS, result, expected, "the result for {msg_type:?}");
    }

    /// Makes a proposal of `size` bytes, and checks the result.
    pub fn submit(
        &mut self,
        call: Call,
        size: usize,
        propose: &mut dyn FnMut(&mut RawNode<Store>) -> Result<()>,
    ) -> Result<()> {
        let raft = &self.node.raft;
        let must_accept = if self.leads() {
            raft.promotable() && raft.lead_transferee.is_none() && self.has_room_for(size)
        } else {
            raft.leader_id != INVALID_ID && self.settings.forwarding.is_on(raft.id)
        };
        let is_open = raft.prs().get(raft.id).is_some() && raft.lead_transferee.is_none();
        let may_accept = must_accept || self.leads() && is_open;
        let (last_index, waiting) = (raft.raft_log.last_index(), raft.msgs.len());
        let result = self.call(call, propose);
        let raft = &self.node.raft;
        let is_taken = raft.raft_log.last_index() > last_index
            || raft.msgs.iter().skip(waiting).any(|message| message.msg_type == MsgPropose);
        let expected = if is_taken { Ok(()) } else { Err(Error::ProposalDropped) };
        require_eq!(PROPOSAL, result, expected, "the result");
        require!(PROPOSAL, is_taken || !must_accept, "{size} bytes are dropped without a reason");
        require!(PROPOSAL, !is_taken || may_accept, "a proposal is taken, but must be dropped");
        result
    }

    /// Returns whether an entry keeps to `max_uncommitted_size`. The first one always does.
    fn has_room_for(&self, size: usize) -> bool {
        let used = self.uncommitted_bytes;
        size == 0 || used == 0 || (used + size) as u64 <= self.config().max_uncommitted_size
    }

    pub fn check_requests(&mut self, done: &Completed) {
        self.check_reads(done);
        if !self.leads() {
            self.uncommitted_bytes = 0;
            return self.check_forwarding(done);
        }
        self.check_pending_change(done);
        let (raft, limit) = (&self.node.raft, self.config().max_uncommitted_size);
        let newest = raft.raft_log.unstable_entries().iter().rev();
        for entry in newest.take_while(|entry| entry.index > done.before.last_index) {
            let (index, total) = (entry.index, self.uncommitted_bytes + entry.data.len());
            let fits = self.has_room_for(entry.data.len());
            require!(UNCOMMITTED, fits, "{total} bytes are uncommitted; the limit is {limit}");
            self.uncommitted_bytes = total;
            let is_noted = !is_change(entry) || raft.pending_conf_index >= index;
            require!(ONE_CHANGE, is_noted, "the new change {index} is not pending");
        }
    }

    fn check_pending_change(&self, done: &Completed) {
        let (raft, log, before) = (&self.node.raft, &self.node.raft.raft_log, &done.before);
        let index = raft.pending_conf_index;
        require_eq!(ONE_CHANGE, raft.has_pending_conf(), index > log.applied, "has_pending_conf()");
        if before.role == StateRole::Leader && index != before.pending_change {
            require!(ONE_CHANGE, before.pending_change <= log.applied, "the pending index moves");
        }
        if (before.applied + 1..=log.applied).contains(&index) && raft.lead_transferee.is_none() {
            let stays = *raft.prs().conf().auto_leave();
            require!(AUTO_LEAVE, !stays, "nothing is appended once entry {index} is applied");
        }
    }

    fn check_forwarding(&self, done: &Completed) {
        let raft = &self.node.raft;
        let origin = if let Call::Step(message) = done.call { message.from } else { raft.id };
        if let Some(sent) = done.sent(MsgPropose).or(done.sent(MsgReadIndex)) {
            let (found, expected) = ((sent.from, sent.to, sent.term), (origin, raft.leader_id, 0));
            require_eq!(FORWARDING, found, expected, "(from, to, term) of {:?}", sent.msg_type);
        } else if done.call == Call::Read || done.received(&[MsgReadIndex]).is_some() {
            require!(FORWARDING, raft.leader_id == INVALID_ID, "a read is dropped");
        }
    }

    fn check_reads(&self, done: &Completed) {
        let (raft, before) = (&self.node.raft, &done.before);
        let (pending, count) = (&raft.read_only.pending_read_index, raft.pending_read_count());
        require_eq!(PENDING_READS, pending.len(), count, "the number of stored reads");
        let local = raft.read_states.iter().skip(before.read_states);
        let local = local.map(|state| (raft.id, &state.request_ctx[..]));
        let remote = done.made.iter().filter(|it| it.msg_type == MsgReadIndexResp);
        let remote = remote.flat_map(|it| it.entries.iter().map(|entry| (it.to, &entry.data[..])));
        let mut answered = 0;
        for (receiver, context) in local.chain(remote) {
            let origin = reads::origin_of(context);
            require_eq!(READ_STATE, Some(receiver), origin, "the receiver of a read index");
            answered += 1;
        }
        if !self.leads() {
            require!(PENDING_READS, count == 0, "a non-leader keeps {count} reads");
            let is_due =
                raft.state == StateRole::Follower && done.received(&[MsgReadIndexResp]).is_some();
            return require!(READ_STATE, !is_due || answered > 0, "the leader's answer is dropped");
        }
        if !raft.promotable() {
            return; // the library does not say what a leader without a vote does
        }
        // A leader may drop a read until it has committed an entry of its term.
        let is_new =
            done.call == Call::Read && raft.raft_log.match_term(before.committed, raft.term);
        let accepted = before.pending_reads + usize::from(is_new);
        require!(READ_STATE, count + answered >= accepted, "the leader drops a read");
        let answer = done.received(&[MsgHeartbeatResponse]);
        // Find the read that this call may have given its quorum. If so, it must not be pending.
        let context = match done.call {
            Call::Read | Call::ApplyChange => {
                raft.read_only.read_index_queue.back().map(|it| &it[..])
            }
            _ => answer.map(|answer| &answer.context[..]),
        };
        if let Some(read) = context.and_then(|context| pending.get(context)) {
            let confirms = |id| {
                Some(
                    id == raft.id
                        || read.acks.contains(&id)
                        || answer.is_some_and(|it| it.from == id),
                )
            };
            let is_confirmed = election_result(&self.members(), &confirms) == Some(true);
            require!(READ_QUORUM, !is_confirmed, "a read stays pending, although it has a quorum");
        }
    }

    /// Checks the status and the getters at the end of an event.
    pub fn check_status(&mut self) {
        let (raft, log, status) = (&self.node.raft, &self.node.raft.raft_log, self.node.status());
        let Status { id, hs, ss, applied, progress } = status;
        let shown = [id, hs.term, hs.vote, hs.commit, ss.leader_id, applied];
        let expected = [raft.id, raft.term, raft.vote, log.committed, raft.leader_id, log.applied];
        require_eq!(STATUS, shown, expected, "[id, term, vote, commit, leader, applied]");
        require_eq!(STATUS, ss.raft_state, raft.state, "the role");
        require_eq!(STATUS, progress.is_some(), self.leads(), "progress.is_some()");
        let in_lease = self.leads() && self.config().check_quorum;
        require_eq!(STATUS, raft.in_lease(), in_lease, "in_lease()");
        require_eq!(STATUS, raft.group_commit(), self.groups.is_some(), "group_commit()");
        if self.leads() && self.config().max_uncommitted_size != NO_LIMIT {
            require_eq!(UNCOMMITTED, raft.uncommitted_size(), self.uncommitted_bytes, "the count");
        }
        let can_tell = self.leads() && log.match_term(log.applied, raft.term);
        let is_consistent =
            || self.groups.is_some() && self.quorum_index() == (log.committed, true);
        let expected = can_tell.then(is_consistent);
        let answer = self.node.raft.check_group_commit_consistent();
        require_eq!(GROUP_STATUS, answer, expected, "the answer");
    }
}
