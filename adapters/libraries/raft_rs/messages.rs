//! Translates messages for the adapter, the program through which the checker raft-ref drives
//! raft-rs one event at a time.
//!
//! raft-ref acts as the network. It gets each message in two forms: a description in the terms of
//! the Raft paper, which it checks, and an opaque payload, which it hands back on delivery. A round
//! is a number that a heartbeat carries and its reply echoes. It shows that the reply was sent
//! after a read began.

use crate::protocol::{self, Body, Position};
use crate::{Peer, members, reads, storage::describe_entry};
use protobuf::Message as _;
use raft::eraftpb::{Message, MessageType::*};
use raft_ref_kit::parts::{from_hex, push_hex};
use serde_json::json;
use std::fmt::Write as _;

/// The kind of message by which a follower passes a client's command to its leader.
pub const FORWARDED_COMMAND: &str = "ForwardedCommand";
/// The kind of message by which a follower passes on a request for a leadership transfer.
pub const FORWARDED_TRANSFER: &str = "ForwardedTransfer";

/// Returns the payload of a message: `ROUND:PROTOBUF_IN_HEX`.
fn encode(round: u64, message: &Message) -> String {
    let bytes = message.write_to_bytes().expect("an encoded message");
    let mut text = String::with_capacity(2 * bytes.len() + 8);
    let _ = write!(text, "{round}:");
    push_hex(&mut text, &bytes);
    text
}

/// Returns the round and the message in a payload, or `None` if it is malformed.
pub fn decode(payload: &str) -> Option<(u64, Message)> {
    let (round, hex) = payload.split_once(':')?;
    Some((round.parse().ok()?, Message::parse_from_bytes(&from_hex(hex)?).ok()?))
}

/// Returns the messages for other servers, sorted by receiver. `check_messages` reports the rest.
pub fn by_receiver(messages: impl Iterator<Item = protocol::Message>) -> Vec<protocol::Message> {
    let mut messages = Vec::from_iter(messages.filter(|m| m.to != m.from));
    messages.sort_by_key(|m| m.to); // the library iterates over a hash map
    messages
}

impl Peer {
    /// Returns the messages in raft-ref's form.
    pub fn describe(&self, messages: Vec<Message>) -> Vec<protocol::Message> {
        by_receiver(self.describe_each(&messages))
    }

    /// Stores a description of each message that the node has queued. This cannot wait until they
    /// are sent, since the term, the round and the log may change before then.
    pub fn note_unsent(&mut self) {
        self.unsent.truncate(self.node.raft.msgs.len());
        for (slot, made) in self.node.raft.msgs.iter().enumerate() {
            match self.unsent.get(slot) {
                Some((noted, _)) if noted == made => {}
                Some(_) => self.unsent[slot] = (made.clone(), self.describe_new(made)),
                None => self.unsent.push((made.clone(), self.describe_new(made))),
            }
        }
    }

    /// Describes messages, using the descriptions from `note_unsent` where they still apply.
    fn describe_each<'a>(
        &'a self,
        messages: &'a [Message],
    ) -> impl Iterator<Item = protocol::Message> + 'a {
        messages.iter().enumerate().map(|(index, m)| match self.unsent.get(index) {
            Some((noted, described)) if noted == m => described.clone(),
            _ => self.describe_new(m), // also if `batch_append` has extended it
        })
    }

    /// Describes a message from the server's current state.
    fn describe_new(&self, m: &Message) -> protocol::Message {
        let raft = &self.node.raft;
        let round = match m.msg_type {
            MsgHeartbeat => self.round,
            MsgHeartbeatResponse => self.received_round,
            _ => 0,
        };
        // Forwarded proposals and reads have no term of their own, but raft-ref needs one.
        let term = if matches!(m.msg_type, MsgPropose | MsgReadIndex) { raft.term } else { m.term };
        let (body, payload) = (self.body_of(m, round), encode(round, m));
        protocol::Message { from: raft.id, to: m.to, term, body, payload }
    }

    /// Returns the kind and the fields of a message in the terms of the paper.
    fn body_of(&self, m: &Message, round: u64) -> Body {
        let (last_log_index, last_log_term, vote_granted) = (m.index, m.log_term, !m.reject);
        let committed = (m.commit > 0).then_some(Position { index: m.commit, term: m.commit_term });
        let read_id = || reads::id_in(&m.entries[0].data);
        let other = |kind: &str, fields| Body::Other { kind: kind.into(), fields };
        match m.msg_type {
            MsgRequestVote => {
                let by_transfer = m.context == raft::CAMPAIGN_TRANSFER;
                Body::RequestVote { last_log_index, last_log_term, by_transfer, committed }
            }
            MsgRequestVoteResponse => Body::RequestVoteReply { vote_granted, committed },
            MsgRequestPreVote => Body::PreVote { last_log_index, last_log_term, committed },
            MsgRequestPreVoteResponse => Body::PreVoteReply { vote_granted, committed },
            MsgAppend | MsgHeartbeat => {
                let describe = |entry| describe_entry(entry, || self.in_memory());
                Body::AppendEntries {
                    prev_log_index: m.index,
                    prev_log_term: m.log_term,
                    entries: m.entries.iter().map(describe).collect(),
                    leader_commit: m.commit,
                    round,
                }
            }
            MsgAppendResponse | MsgHeartbeatResponse => {
                let match_index = if m.reject { 0 } else { m.index };
                Body::AppendEntriesReply { success: !m.reject, match_index, round }
            }
            MsgSnapshot => {
                let last = m.get_snapshot().get_metadata();
                let members = members::of(last.get_conf_state());
                Body::InstallSnapshot {
                    last_included_index: last.index,
                    last_included_term: last.term,
                    members: self.settings.has("members").then_some(members),
                    round,
                }
            }
            MsgTimeoutNow => Body::TimeoutNow,
            MsgReadIndex if m.from == self.node.raft.id => Body::ReadIndex { id: read_id() },
            MsgReadIndex => {
                other("raft.RelayedReadIndex", json!({"id": read_id(), "origin": m.from}))
            }
            MsgReadIndexResp => Body::ReadIndexReply { id: read_id(), index: m.index },
            MsgPropose => other(FORWARDED_COMMAND, json!({})),
            MsgTransferLeader => other(FORWARDED_TRANSFER, json!({"target": m.from})),
            kind => other(&format!("{kind:?}"), json!({})),
        }
    }
}
