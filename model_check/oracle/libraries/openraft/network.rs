//! Remote calls. The request and the response are one message each.

use crate::host::SharedHost;
use crate::messages::{Payload, Request, Response};
use crate::protocol::Id;
use crate::types::{Raft, Types};
use futures::channel::oneshot;
use openraft::error::{Infallible, InstallSnapshotError, RPCError, RaftError, RemoteError};
use openraft::network::RPCOption;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, VoteRequest, VoteResponse};
use openraft::raft::{InstallSnapshotRequest, InstallSnapshotResponse};
use openraft::{EmptyNode, RaftNetwork, RaftNetworkFactory};
use std::collections::BTreeMap;

type CallResult<T, E = Infallible> = Result<T, RPCError<Id, EmptyNode, RaftError<Id, E>>>;

#[derive(Default)]
pub struct Calls {
    /// The calls to each peer. The count survives a crash, so no response fits a later call.
    pub count: BTreeMap<Id, u64>,
    pub waiting: BTreeMap<(Id, u64), oneshot::Sender<Response>>,
}

impl Calls {
    fn begin(&mut self, peer: Id, caller: oneshot::Sender<Response>) -> u64 {
        let call = self.count.entry(peer).or_default();
        *call += 1;
        self.waiting.insert((peer, *call), caller);
        *call
    }

    /// Does nothing if the call has ended.
    pub fn resolve(&mut self, peer: Id, call: u64, response: Response) {
        if let Some(caller) = self.waiting.remove(&(peer, call)) {
            let _ = caller.send(response);
        }
    }
}

impl RaftNetworkFactory<Types> for SharedHost {
    type Network = Client;

    async fn new_client(&mut self, peer: Id, _: &EmptyNode) -> Client {
        Client { host: self.clone(), peer }
    }
}

pub struct Client {
    host: SharedHost,
    peer: Id,
}

impl Client {
    fn call(&self, request: Request) -> oneshot::Receiver<Response> {
        let (caller, response) = oneshot::channel();
        let mut host = self.host.get();
        let (call, round) = (host.calls.begin(self.peer, caller), host.reads.round);
        let meaning = host.describe_request(&request, round);
        host.send(self.peer, meaning, &Payload::Request { call, round, request });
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

/// The receiver's side of a call. There is no response if the `Raft` has stopped.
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
