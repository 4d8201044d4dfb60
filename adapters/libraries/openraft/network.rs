//! The simulated network of the adapter, the program through which the checker raft-ref
//! drives openraft one event at a time.
//!
//! An RPC becomes two messages, which raft-ref may delay, lose or repeat. The calling task waits
//! until the response is delivered, or until the call fails or times out.

use crate::api::{self, AppendRequest, Types, Vote, VoteResponse};
use crate::fingerprint::{Activity, digest};
use crate::host::SharedHost;
use crate::messages::{Appended, Payload, Request, Response, last_of};
use crate::protocol::Id;
use futures::channel::oneshot;
use openraft::{EmptyNode, RaftNetworkFactory};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, btree_map::Entry};
use std::mem;

/// The number of events `raft.tick` after which the transport gives up a call.
const TIMEOUT_TICKS: u32 = 10;

/// The reason why a call has no response.
#[derive(Clone, Copy, PartialEq)]
pub enum Failure {
    Network,
    /// It makes the caller back off.
    Unreachable,
}

/// The application's choices in passing requests to openraft.
#[derive(Clone, Copy)]
pub struct Transport {
    /// Whether a whole snapshot goes directly to the main task.
    pub snapshot_overtakes: bool,
    /// Whether both ends use `stream_append`, with several requests in flight.
    #[allow(dead_code, reason = "0.9 has no streams")]
    pub pipelines: bool,
}

impl Transport {
    /// One call of `Raft` for each request.
    pub const PLAIN: Self = Self { snapshot_overtakes: true, pipelines: false };
}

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
    /// The peers that have answered no AppendEntries since they were unreachable.
    unreachable: BTreeSet<Id>,
    /// The peers to which an AppendEntries has failed since time last began to pass. If such a
    /// peer is `unreachable`, its replication task may be backing off.
    just_failed: BTreeSet<Id>,
    /// Whether the transport sends only the first entry of the next batch.
    pub cuts_next_batch: bool,
    /// Whether it refuses the next batch as too large.
    pub refuses_next_batch: bool,
}

/// An RPC that awaits its response.
pub struct Call {
    caller: oneshot::Sender<Result<Response, Failure>>,
    is_heartbeat: bool,
    /// The sender's vote, if the request is a chunk of a snapshot.
    chunk_vote: Option<Vote>,
    /// Whether a timer has fired since the call began. A tick queues a heartbeat behind it.
    has_seen_timer: bool,
    /// The number of events `raft.tick` since the call began.
    age: u32,
}

impl Calls {
    pub fn crash(&mut self) {
        *self = Self { epochs: mem::take(&mut self.epochs), ..Self::default() };
    }

    /// Fails the open calls to `peer`, or to all peers.
    pub fn fail(&mut self, peer: Option<Id>, failure: Failure) {
        for (key, call) in mem::take(&mut self.waiting) {
            if peer.is_some_and(|peer| peer != key.0) {
                self.waiting.insert(key, call);
                continue;
            }
            if failure == Failure::Unreachable {
                self.unreachable.insert(key.0);
            }
            if call.chunk_vote.is_none() {
                self.just_failed.insert(key.0);
            }
            let _ = call.caller.send(Err(failure));
        }
    }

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
        if api::DESIGN.heartbeats_share_a_task && self.would_depose_later(peer, call, &response) {
            return Activity::None;
        }
        let Some(call) = self.waiting.remove(&(peer, call)) else { return Activity::None };
        let is_success =
            matches!(response, Response::Append(Appended::Success | Appended::UpTo(_)));
        if matches!(response, Response::Append(_)) {
            self.unreachable.remove(&peer);
        }
        let _ = call.caller.send(Ok(response));
        if call.is_heartbeat && is_success {
            return Activity::HeartbeatAnswered;
        }
        *self.epoch(peer) += 1;
        Activity::Other
    }

    /// Returns whether a response refuses a snapshot chunk with a higher vote, while another call
    /// to that peer is open or backs off. openraft would queue it until then, and change its term
    /// in a step without a message. So it is dropped: a later delivery has the same effect.
    fn would_depose_later(&self, peer: Id, call: u64, response: &Response) -> bool {
        let Response::Snapshot { vote: response } = response else { return false };
        let vote = self.waiting.get(&(peer, call)).and_then(|call| call.chunk_vote);
        let mut calls = self.waiting.range((peer, 0)..=(peer, u64::MAX));
        let backs_off = self.unreachable.contains(&peer) && self.just_failed.contains(&peer);
        vote.is_some_and(|vote| *response > vote)
            && (backs_off || calls.any(|(_, it)| it.chunk_vote.is_none()))
    }

    /// Notes that time passes, in which each backoff ends and each open call times out.
    pub fn note_timeouts(&mut self) {
        let appends = self.waiting.iter().filter(|(_, call)| call.chunk_vote.is_none());
        self.just_failed = appends.map(|(&(peer, _), _)| peer).collect();
    }

    /// Fails the calls that time out with this tick, by dropping them.
    pub fn tick(&mut self) {
        self.waiting.values_mut().for_each(|call| call.age += 1);
        self.waiting.retain(|_, call| call.age < TIMEOUT_TICKS);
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
    pub host: SharedHost,
    pub peer: Id,
}

impl Client {
    /// Sends a request, and waits for its response.
    pub async fn call(&self, request: Request) -> Result<Response, Failure> {
        self.send(request).await.unwrap_or(Err(Failure::Network))
    }

    pub async fn ask_for_vote(&self, request: Request) -> Result<VoteResponse, Failure> {
        match self.call(request).await? {
            Response::Vote(response) => Ok(response),
            other => unreachable!("{other:?} answers a VoteRequest"),
        }
    }

    pub async fn append(&self, mut request: AppendRequest) -> Result<Appended, Failure> {
        if request.entries.len() > 1 && mem::take(&mut self.host.get().calls.cuts_next_batch) {
            request.entries.truncate(1);
        }
        let last = last_of(&request);
        match self.call(Request::Append(request)).await? {
            Response::Append(Appended::Success) => Ok(Appended::UpTo(last)), // it may have been cut
            Response::Append(response) => Ok(response),
            other => unreachable!("{other:?} answers an AppendEntriesRequest"),
        }
    }

    /// Sends a request, and returns the future of its response.
    pub fn send(&self, request: Request) -> oneshot::Receiver<Result<Response, Failure>> {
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
            age: 0,
        };
        host.check_limits(&request);
        let round = host.reads.round;
        let payload = host.calls.begin(self.peer, round, &request, call);
        let description = host.describe_request(&request, round);
        host.send(self.peer, description, payload);
        response
    }
}
