//! Translates requests and responses for the adapter, the program through which the checker
//! raft-ref drives openraft one event at a time.
//!
//! raft-ref acts as the network. It gets each message in two forms: a description in the terms of
//! the Raft paper, which it checks, and an opaque payload, which it hands back on delivery. A round
//! is a number that a request carries and its reply echoes. It shows that the reply was sent after
//! a read began.

use crate::host::Host;
use crate::protocol::{Body, Id, Message};
use crate::types::{index, members, Types, Vote};
use openraft::error::InstallSnapshotError;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, VoteRequest, VoteResponse};
use openraft::raft::{InstallSnapshotRequest, InstallSnapshotResponse};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// A message as it travels. `epoch` tells equal requests apart, and `call` is the hash of the
/// request that a response answers.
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
    Vote(VoteRequest<Id>),
    Append(AppendEntriesRequest<Types>),
    Snapshot(InstallSnapshotRequest<Types>),
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Response {
    Vote(VoteResponse<Id>),
    Append(AppendEntriesResponse<Id>),
    Snapshot(InstallSnapshotResponse<Id>),
    WrongChunk(InstallSnapshotError),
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
                    by_transfer: false,
                    committed: None,
                };
                (request.vote, body)
            }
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
            Request::Snapshot(InstallSnapshotRequest { vote, meta, .. }) => {
                let last = terms.position(meta.last_log_id);
                let membership = meta.last_membership.membership();
                let body = Body::InstallSnapshot {
                    last_included_index: last.index,
                    last_included_term: last.term,
                    members: self.settings.membership.then(|| members(membership)),
                    round: 0,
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
            (_, &Response::Vote(VoteResponse { vote, vote_granted, .. })) => {
                (vote, Body::RequestVoteReply { vote_granted, committed: None })
            }
            (Request::Append(request), Response::Append(response)) => {
                let last = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
                match *response {
                    AppendEntriesResponse::Success => (request.vote, ack(last, round)),
                    AppendEntriesResponse::PartialSuccess(last) => (request.vote, ack(last, round)),
                    AppendEntriesResponse::Conflict => (request.vote, refusal(round)),
                    AppendEntriesResponse::HigherVote(vote) => (vote, refusal(0)),
                }
            }
            (Request::Snapshot(request), Response::Snapshot(response))
                if request.done && response.vote <= request.vote =>
            {
                (request.vote, ack(request.meta.last_log_id, 0))
            }
            _ => (self.disk.cached.vote, refusal(0)), // a stale snapshot, or only a chunk
        }
    }
}
