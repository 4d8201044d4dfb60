//! Checks the messages that raft-rs promises to send, and what a follower takes from its leader's.
//!
//! Raft allows any message to be lost, and a later heartbeat makes up for most. So neither the
//! rules of Raft nor the goals of progress notice a message that is never made.

use crate::calls::{Call, Completed};
use crate::{protocol::Id, Peer};
use raft::eraftpb::MessageType::*;
use raft::{prelude::*, ProgressState::Probe};

impl Peer {
    /// Checks a call, before which the messages `waiting` were made.
    pub fn check_messages(&self, done: &Completed, waiting: &[Message]) {
        let raft = &self.node.raft;
        self.check_outdated_request(done);
        if !self.leads() {
            self.check_answered(done);
            return self.check_commit_learned(done);
        }
        self.check_heartbeats(done);
        if raft.store().delays.get() == done.before.delays {
            let batches = if self.config().batch_append { waiting } else { &[] };
            for (&id, now) in raft.prs().iter().filter(|(&id, _)| id != raft.id) {
                self.check_appends(done, batches, id, now);
            }
        }
    }

    /// Checks that a follower gets the append that is due, which may join one of the `batches`.
    fn check_appends(&self, done: &Completed, batches: &[Message], id: Id, now: &Progress) {
        let (raft, log, before) = (&self.node.raft, &self.node.raft.raft_log, &done.before);
        let answer = done.received(&[MsgAppendResponse, MsgHeartbeatResponse]);
        let (answer, old) = (answer.filter(|it| it.from == id), done.earlier(id));
        let is_proposal = done.call == Call::Propose || done.received(&[MsgPropose]).is_some();
        let has_acknowledged = old.is_some_and(|old| now.matched > old.matched);
        let lags = now.matched < before.last_index;
        let has_next_entry = || (log.first_index()..=log.last_index()).contains(&now.next_idx);

        // A first contact and these answers also end the pause after a probe.
        let resumes = match (old, answer) {
            (None, _) => raft.promotable() && has_next_entry(),
            (_, Some(answer)) if answer.msg_type == MsgHeartbeatResponse => {
                lags || now.pending_request_snapshot != 0
            }
            (Some(old), Some(answer)) if answer.reject => {
                now.state == Probe && (answer.request_snapshot != 0 || now.next_idx < old.next)
            }
            _ => has_acknowledged && has_next_entry(),
        };
        let needs_entries = resumes
            || is_proposal && log.last_index() > before.last_index
            || lags && raft.lead_transferee == Some(id) && before.transferee != Some(id);
        let broadcasts = !self.config().skip_bcast_commit;
        let needs_commit = if log.committed > before.committed {
            old.is_some() && (broadcasts || before.pending_change > before.applied)
        } else {
            let was_paused = has_acknowledged && old.is_some_and(|old| old.is_paused);
            broadcasts && was_paused && now.committed_index < log.committed
        };
        if !needs_entries && !needs_commit {
            return;
        }

        let needs_snapshot = now.next_idx < log.first_index() || now.pending_request_snapshot != 0;
        let is_paused = now.is_paused() && !(resumes && now.state == Probe);
        if is_paused || needs_snapshot && !now.recent_active {
            return;
        }
        let appends = batches.iter().chain(done.made).filter(|it| it.to == id);
        let commit = appends.filter(|it| it.msg_type == MsgAppend).map(|it| it.commit).max();
        require!(SENDS_ENTRIES, !needs_entries || commit.is_some(), "server {id} gets nothing");
        let is_told = !needs_commit || commit == Some(log.committed);
        require!(SENDS_COMMIT, is_told, "server {id} is not told of commit {}", log.committed);
    }

    fn check_heartbeats(&self, done: &Completed) {
        let raft = &self.node.raft;
        // A repeated request is sent with its own context, which need not be the newest.
        let is_repeated = done.received(&[MsgReadIndex]).is_some()
            && raft.pending_read_count() == done.before.pending_reads;
        let newest = raft.read_only.read_index_queue.back().filter(|_| !is_repeated);
        for Message { to, commit, context, .. } in
            done.made.iter().filter(|it| it.msg_type == MsgHeartbeat)
        {
            let expected = raft.prs().get(*to).map(|it| it.matched.min(raft.raft_log.committed));
            require_eq!(HEARTBEAT_FIELDS, Some(*commit), expected, "the commit for server {to}");
            let lacks_read = newest.is_some_and(|read| read[..] != context[..]);
            require!(HEARTBEAT_FIELDS, !lacks_read, "server {to} is not asked about the read");
        }
    }

    fn check_outdated_request(&self, done: &Completed) {
        let Call::Step(request) = done.call else { return };
        let (config, term) = (self.config(), done.before.term);
        let is_due = match request.msg_type {
            MsgAppend | MsgHeartbeat => config.check_quorum || config.pre_vote,
            other => other == MsgRequestPreVote,
        };
        if is_due && request.term < term {
            let is_told = done.made.iter().any(|it| (it.to, it.term) == (request.from, term));
            require!(TELLS_TERM, is_told, "an old {:?} gets no answer", request.msg_type);
        }
    }

    fn check_answered(&self, done: &Completed) {
        let Some(request) = done.received(&[MsgAppend, MsgHeartbeat, MsgSnapshot]) else { return };
        let Some(answer) = done.made.iter().find(|it| it.to == request.from) else {
            return require!(ANSWERS, false, "{:?} gets no answer", request.msg_type);
        };
        let (log, found) = (&self.node.raft.raft_log, (answer.reject, answer.index));
        if answer.request_snapshot != 0 {
            let is_current = answer.reject && answer.index >= log.committed;
            return require!(SNAPSHOT_REQUEST, is_current, "the leader would ignore the request");
        }
        if request.msg_type == MsgHeartbeat {
            require_eq!(ANSWERS, answer.context, request.context, "the context");
        } else if request.msg_type == MsgSnapshot || request.index < done.before.committed {
            let is_confirmed = !answer.reject && answer.index >= log.committed;
            require!(ANSWERS, is_confirmed, "commit {} is not acknowledged", log.committed);
        } else if answer.reject {
            let expected = (!log.match_term(request.index, request.log_term), request.index);
            require_eq!(ANSWERS, found, expected, "(reject, index)");
        }
    }

    fn check_commit_learned(&self, done: &Completed) {
        let (raft, log) = (&self.node.raft, &self.node.raft.raft_log);
        let Some(message) = done.received(&[MsgAppend, MsgHeartbeat, MsgReadIndexResp]) else {
            return;
        };
        let acknowledged = done.sent(MsgAppendResponse).filter(|it| !it.reject);
        let index = match message.msg_type {
            MsgAppend => acknowledged.map_or(0, |answer| answer.index.min(message.commit)),
            MsgHeartbeat => message.commit,
            _ => {
                let is_news =
                    raft.state == raft::StateRole::Follower && message.index > log.committed;
                if !is_news || !log.match_term(message.index, message.term) {
                    return;
                }
                message.index
            }
        };
        require!(LEARNS_COMMIT, log.committed >= index, "entry {index} is not committed");
    }
}
