//! Translates requests and responses for the adapter, the program through which the checker
//! raft-ref drives openraft one event at a time.
//!
//! raft-ref acts as the network. It gets each message in two forms: a description in the terms of
//! the Raft paper, which it checks, and an opaque payload, which it hands back on delivery. A round
//! is a number that a request carries and its reply echoes. It shows that the reply was sent after
//! a read began.

use crate::api::{self, AppendRequest, LogId, SnapshotMeta, Vote, VoteRequest, VoteResponse};
use crate::host::Host;
use crate::protocol::{Body, Id, Message, Position};
use crate::types::{index, members};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// A message as it travels. `epoch` tells equal requests apart, and `call` is the hash of the
/// request that a response answers. Saved runs contain payloads, so their encoding must not change.
#[derive(Serialize, Deserialize)]
pub enum Payload<'a> {
    Request { epoch: u64, round: u64, request: Cow<'a, Request> },
    Response { call: u64, response: Response },
}

impl Payload<'_> {
    pub fn encoded(&self) -> String {
        serde_json::to_string(self).expect("a payload can be encoded")
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub enum Request {
    Vote(VoteRequest),
    PreVote(VoteRequest),
    Append(AppendRequest),
    Snapshot(Chunk),
    Transfer { vote: Vote, target: Id, last: Option<LogId> },
}

/// A snapshot, or a part of it.
#[derive(Clone, Serialize, Deserialize)]
pub struct Chunk {
    pub vote: Vote,
    pub meta: SnapshotMeta,
    pub offset: u64,
    pub data: Vec<u8>,
    pub done: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Response {
    Vote(VoteResponse),
    Append(Appended),
    Snapshot {
        vote: Vote,
    },
    /// An `InstallSnapshotError`, which only 0.9 has.
    WrongChunk(serde_json::Value),
}

/// The response to an AppendEntries, for which each API has another type.
#[derive(Debug, Serialize, Deserialize)]
pub enum Appended {
    /// The follower has all entries of the request. Only 0.9 says so.
    Success,
    UpTo(Option<LogId>),
    /// A conflict without details. Only 0.9 says so.
    #[serde(rename = "Conflict")]
    Refused,
    #[serde(rename = "ConflictAt")]
    Conflict {
        at: Option<LogId>,
        hint: Option<Vec<LogId>>,
    },
    HigherVote(Vote),
}

pub fn last_of(request: &AppendRequest) -> Option<LogId> {
    request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id)
}

/// A message in the terms of the paper: the vote that determines its term, and its other fields.
type Description = (Vote, Body);

impl Host {
    /// Sends a message, which leaves once the outstanding writes are durable.
    pub fn send(&mut self, to: Id, (vote, body): Description, payload: String) {
        let term = self.settings.terms.of(vote.leader_id);
        if matches!(body, Body::RequestVoteReply { vote_granted: true, .. }) {
            self.granted.insert(term);
        }
        self.disk.send(Message { from: self.id, to, term, body, payload });
    }

    /// Returns a request in the terms of the paper.
    pub fn describe_request(&self, request: &Request, round: u64) -> Description {
        let terms = self.settings.terms;
        match request {
            Request::Vote(request) => {
                let last = terms.position(request.last_log_id);
                let body = Body::RequestVote {
                    last_log_index: last.index,
                    last_log_term: last.term,
                    by_transfer: api::is_by_transfer(request),
                    committed: None,
                };
                (request.vote, body)
            }
            Request::PreVote(request) => {
                let Position { index: last_log_index, term: last_log_term } =
                    terms.position(request.last_log_id);
                (request.vote, Body::PreVote { last_log_index, last_log_term, committed: None })
            }
            Request::Transfer { vote, .. } => (*vote, Body::TimeoutNow),
            Request::Append(request) => {
                let previous = terms.position(request.prev_log_id);
                let body = Body::AppendEntries {
                    prev_log_index: previous.index,
                    prev_log_term: previous.term,
                    entries: terms.entries(&request.entries),
                    leader_commit: index(request.leader_commit),
                    round,
                };
                (request.vote, body)
            }
            Request::Snapshot(Chunk { vote, meta, .. }) => {
                let last = terms.position(meta.last_log_id);
                let membership = meta.last_membership.membership();
                let body = Body::InstallSnapshot {
                    last_included_index: last.index,
                    last_included_term: last.term,
                    members: self.settings.membership.then(|| members(membership)),
                    round: snapshot_round(round),
                };
                (*vote, body)
            }
        }
    }

    /// Returns a response in the terms of the paper. Most of openraft's responses have neither a
    /// term nor an index, so these come from the request.
    pub fn describe_response(
        &self,
        request: &Request,
        round: u64,
        response: &Response,
    ) -> Description {
        let ack = |last, round| Body::AppendEntriesReply {
            success: true,
            match_index: index(last),
            round,
        };
        let refusal = |round| Body::AppendEntriesReply { success: false, match_index: 0, round };
        match (request, response) {
            (
                Request::PreVote(request),
                &Response::Vote(VoteResponse { vote, vote_granted, .. }),
            ) => {
                let vote = if vote_granted { request.vote } else { vote };
                (vote, Body::PreVoteReply { vote_granted, committed: None })
            }
            (_, &Response::Vote(VoteResponse { vote, vote_granted, .. })) => {
                (vote, Body::RequestVoteReply { vote_granted, committed: None })
            }
            (Request::Append(request), Response::Append(response)) => match *response {
                Appended::UpTo(last) => (request.vote, ack(last, round)),
                Appended::Success => (request.vote, ack(last_of(request), round)),
                Appended::Refused | Appended::Conflict { .. } => (request.vote, refusal(round)),
                Appended::HigherVote(vote) => (vote, refusal(0)),
            },
            (Request::Snapshot(request), Response::Snapshot { vote })
                if request.done && *vote <= request.vote =>
            {
                (request.vote, ack(request.meta.last_log_id, snapshot_round(round)))
            }
            _ => (self.disk.cached.vote, refusal(0)), // a stale snapshot, or only a chunk
        }
    }
}

/// Returns the round of a snapshot. Only the reply to a whole one, as in 0.10, can confirm a read.
fn snapshot_round(round: u64) -> u64 {
    if api::DESIGN.sends_chunks { 0 } else { round }
}
