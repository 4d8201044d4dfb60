//! The messages of raft-rs in the terms of the paper. A payload is `ROUND:PROTOBUF_IN_HEX`.

use crate::protocol::{self, Body, Members, Position};
use crate::{reads, Peer};
use protobuf::Message as _;
use raft::eraftpb::{Message, MessageType::*};
use serde_json::json;

pub const FORWARDED_COMMAND: &str = "ForwardedCommand";

fn encode(round: u64, message: &Message) -> String {
    let bytes = message.write_to_bytes().expect("an encoded message");
    bytes.iter().fold(format!("{round}:"), |text, byte| text + &format!("{byte:02x}"))
}

pub fn decode(payload: &str) -> Option<(u64, Message)> {
    let (round, hex) = payload.split_once(':')?;
    let byte = |at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
    let bytes: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect::<Option<_>>()?;
    Some((round.parse().ok()?, Message::parse_from_bytes(&bytes).ok()?))
}

impl Peer {
    pub fn describe(&self, mut messages: Vec<Message>) -> Vec<protocol::Message> {
        let raft = &self.node.raft;
        messages.sort_by_key(|m| m.to); // the library iterates over a hash map
        let describe = |m: &Message| {
            let round = match m.msg_type {
                MsgHeartbeat => self.round,
                MsgHeartbeatResponse => self.received_round,
                _ => 0,
            };
            let term =
                if matches!(m.msg_type, MsgPropose | MsgReadIndex) { raft.term } else { m.term };
            let (body, payload) = (self.body_of(m, round), encode(round, m));
            protocol::Message { from: raft.id, to: m.to, term, body, payload }
        };
        messages.iter().filter(|m| m.to != raft.id).map(describe).collect()
    }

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
                let log = self.node.store().image();
                Body::AppendEntries {
                    prev_log_index: m.index,
                    prev_log_term: m.log_term,
                    entries: m.entries.iter().map(|entry| log.describe_entry(entry)).collect(),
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
                let members = Members::of(last.get_conf_state());
                Body::InstallSnapshot {
                    last_included_index: last.index,
                    last_included_term: last.term,
                    members: self.settings.has("members").then_some(members),
                    round,
                }
            }
            MsgTimeoutNow => Body::TimeoutNow,
            MsgReadIndex if m.from == self.node.raft.id => Body::ReadIndex { id: read_id() },
            MsgReadIndex => other("ForwardedRead", json!({"origin": m.from})),
            MsgReadIndexResp => Body::ReadIndexReply { id: read_id(), index: m.index },
            MsgPropose => other(FORWARDED_COMMAND, json!({})),
            kind => other(&format!("{kind:?}"), json!({})),
        }
    }
}
