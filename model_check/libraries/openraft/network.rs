//! Implements openraft's network for the adapter, the program through which the checker raft-ref
//! drives openraft one event at a time.
//!
//! An RPC becomes two messages, which raft-ref may delay, lose or repeat. The calling task waits
//! until the response is delivered, or until its own timeout fires.

use crate::fingerprint::{digest, Activity};
use crate::host::SharedHost;
use crate::messages::{Payload, Request, Response};
use crate::protocol::Id;
use crate::types::{Raft, Types};
use futures::channel::oneshot;
use openraft::error::{Infallible, InstallSnapshotError, RPCError, RaftError, RemoteError};
use openraft::network::RPCOption;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, VoteRequest, VoteResponse};
use openraft::raft::{InstallSnapshotRequest, InstallSnapshotResponse};
use openraft::{EmptyNode, RaftNetwork, RaftNetworkFactory, Vote};
use std::borrow::Cow;
use std::collections::{btree_map::Entry, BTreeMap};

type CallResult<T, E = Infallible> = Result<T, RPCError<Id, EmptyNode, RaftError<Id, E>>>;

/// The RPCs of a server that await a response.
///
/// A response names its call by the hash of the request's payload. So a late response also answers
/// a retry of the same request, unless the caller has learnt something from that peer in between.
#[derive(Default)]
pub struct Calls {
    /// By peer, a counter that each request carries. It rises with every response but that to a
    /// successful heartbeat, and survives a crash.
    epochs: BTreeMap<Id, u64>,
    /// The open calls, by peer and hash of the payload.
    pub waiting: BTreeMap<(Id, u64), Call>,
}

/// An RPC that awaits its response.
pub struct Call {
    caller: oneshot::Sender<Response>,
    is_heartbeat: bool,
    /// The sender's vote, if the request is a chunk of a snapshot.
    chunk_vote: Option<Vote<Id>>,
    /// Whether a timer has fired since the call began. A tick queues a heartbeat behind it.
    has_seen_timer: bool,
}

impl Calls {
    fn epoch(&mut self, peer: Id) -> &mut u64 {
        self.epochs.entry(peer).or_default()
    }

    /// Registers a call, and returns a payload that no other open call to that peer has.
    fn begin(&mut self, peer: Id, round: u64, request: &Request, call: Call) -> String {
        self.forget_ended();
        loop {
            let (epoch, request) = (*self.epoch(peer), Cow::Borrowed(request));
            let payload = Payload::Request { epoch, round, request }.encoded();
            if let Entry::Vacant(free) = self.waiting.entry((peer, digest(&payload))) {
                free.insert(call);
                return payload;
            }
            *self.epoch(peer) += 1; // another task waits with the same request
        }
    }

    /// Passes a response to its caller, unless the call has ended. Returns how that may affect
    /// openraft's private state.
    pub fn resolve(&mut self, peer: Id, call: u64, response: Response) -> Activity {
        if self.would_depose_later(peer, call, &response) {
            return Activity::None;
        }
        let Some(call) = self.waiting.remove(&(peer, call)) else { return Activity::None };
        let is_success = matches!(response, Response::Append(AppendEntriesResponse::Success));
        let _ = call.caller.send(response);
        if call.is_heartbeat && is_success {
            return Activity::HeartbeatAnswered;
        }
        *self.epoch(peer) += 1;
        Activity::Other
    }

    /// Returns whether a response refuses a snapshot chunk with a higher vote, while another call
    /// to that peer is open. openraft would queue it until that call ends, and then change its term
    /// in a step without a message. So it is dropped: a later delivery has the same effect.
    fn would_depose_later(&self, peer: Id, call: u64, response: &Response) -> bool {
        let Response::Snapshot(response) = response else { return false };
        let vote = self.waiting.get(&(peer, call)).and_then(|call| call.chunk_vote);
        let mut calls = self.waiting.range((peer, 0)..=(peer, u64::MAX));
        vote.is_some_and(|vote| response.vote > vote)
            && calls.any(|(_, other)| other.chunk_vote.is_none())
    }

    pub fn note_timer(&mut self) {
        self.waiting.values_mut().for_each(|call| call.has_seen_timer = true);
    }

    /// Removes the calls whose callers have given up.
    pub fn forget_ended(&mut self) {
        self.waiting.retain(|_, call| !call.caller.is_canceled());
    }

    pub fn sends_snapshot(&self) -> bool {
        self.waiting.values().any(|call| call.chunk_vote.is_some())
    }

    pub fn digest(&self) -> u64 {
        let waiting = self.waiting.iter().map(|(name, call)| (name, call.has_seen_timer));
        digest((&self.epochs, Vec::from_iter(waiting)))
    }
}

impl RaftNetworkFactory<Types> for SharedHost {
    type Network = Client;

    async fn new_client(&mut self, peer: Id, _: &EmptyNode) -> Client {
        Client { host: self.clone(), peer }
    }
}

/// The connection to one peer.
pub struct Client {
    host: SharedHost,
    peer: Id,
}

impl Client {
    /// Sends a request, and returns the future of its response.
    fn call(&self, request: Request) -> oneshot::Receiver<Response> {
        let (caller, response) = oneshot::channel();
        let mut host = self.host.get();
        let call = Call {
            caller,
            is_heartbeat: matches!(&request, Request::Append(append) if append.entries.is_empty()),
            chunk_vote: if let Request::Snapshot(chunk) = &request {
                Some(chunk.vote)
            } else {
                None
            },
            has_seen_timer: false,
        };
        let round = host.reads.round;
        let payload = host.calls.begin(self.peer, round, &request, call);
        let description = host.describe_request(&request, round);
        host.send(self.peer, description, payload);
        response
    }
}

impl RaftNetwork<Types> for Client {
    async fn vote(
        &mut self,
        request: VoteRequest<Id>,
        _: RPCOption,
    ) -> CallResult<VoteResponse<Id>> {
        match self.call(Request::Vote(request)).await {
            Ok(Response::Vote(response)) => Ok(response),
            other => unreachable!("{other:?} answers a VoteRequest"),
        }
    }

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> CallResult<AppendEntriesResponse<Id>> {
        match self.call(Request::Append(request)).await {
            Ok(Response::Append(response)) => Ok(response),
            other => unreachable!("{other:?} answers an AppendEntriesRequest"),
        }
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> CallResult<InstallSnapshotResponse<Id>, InstallSnapshotError> {
        match self.call(Request::Snapshot(request)).await {
            Ok(Response::Snapshot(response)) => Ok(response),
            Ok(Response::WrongChunk(error)) => {
                Err(RemoteError::new(self.peer, RaftError::APIError(error)).into())
            }
            other => unreachable!("{other:?} answers an InstallSnapshotRequest"),
        }
    }
}

/// Passes a request to its receiver, and returns the response, or `None` if the `Raft` has stopped.
pub async fn respond(raft: &Raft, request: Request) -> Option<Response> {
    match request {
        Request::Vote(request) => raft.vote(request).await.ok().map(Response::Vote),
        Request::Append(request) => raft.append_entries(request).await.ok().map(Response::Append),
        Request::Snapshot(request) => match raft.install_snapshot(request).await {
            Ok(response) => Some(Response::Snapshot(response)),
            Err(error) => error.into_api_error().map(Response::WrongChunk),
        },
    }
}
