//! Checks that a server of raft-rs answers requests, and adopts its leader's commit index.
//!
//! Raft allows any message to be lost, and a later heartbeat makes up for most. So the checker
//! raft-ref would not notice an answer that is never made, by its rules of safety or of progress.
//! These checks run after every call of a `Peer`, a `RawNode` with its application. `Completed` has
//! that call and the messages that it has made. `require!` reports a broken promise of the library.

use crate::Peer;
use crate::calls::{Call, Completed};
use raft::eraftpb::MessageType::*;

impl Peer {
    pub fn check_messages(&self, done: &Completed) {
        for message in done.made {
            require!(
                OUTBOUND,
                message.to != self.node.raft.id,
                "{:?} is for the server itself",
                message.msg_type
            );
        }
        self.check_outdated_request(done);
        if !self.leads() {
            self.check_answered(done);
            self.check_commit_learned(done);
        }
    }

    fn check_outdated_request(&self, done: &Completed) {
        let Call::Step(request) = done.call else { return };
        let (config, term) = (self.config(), done.before.term);
        // raft-rs answers only these requests of an older term, and drops the others.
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
        let Some(message) = done.received(&[MsgAppend, MsgHeartbeat]) else { return };
        let log = &self.node.raft.raft_log;
        let acknowledged = done.sent(MsgAppendResponse).filter(|it| !it.reject);
        let index = match message.msg_type {
            MsgAppend => acknowledged.map_or(0, |answer| answer.index.min(message.commit)),
            _ => message.commit,
        };
        require!(LEARNS_COMMIT, log.committed >= index, "entry {index} is not committed");
    }
}
