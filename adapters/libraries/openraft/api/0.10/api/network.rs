//! Both ends of the RPCs of openraft 0.10, for servers that the checker raft-ref tests.
//!
//! `Client` is the simulated connection to one peer. It turns each call into a `Request`, which
//! raft-ref may delay, lose or repeat. `respond` passes a request that arrives to the receiver's
//! `Raft`. `Request` and `Response` are the adapter's own types, the same for all versions of
//! openraft.

use super::pipeline::{Responses, pipelined};
use super::{AppendRequest, Raft, Snapshot, Types, Vote, VoteRequest, VoteResponse, release};
use crate::messages::{Chunk, Request, Response, last_of};
use crate::network::{Client, Failure, Transport};
use futures::future::{Either, LocalBoxFuture, ok, select};
use futures::{FutureExt, Stream, StreamExt, stream};
use openraft::RaftNetworkV2;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, stream_append_sequential};
use openraft::raft::{SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse};
use std::{future::Future, io, pin::pin};

pub type CallResult<T> = Result<T, RPCError<Types>>;

pub fn failed(failure: Failure) -> RPCError<Types> {
    let cause = io::Error::other("no response");
    match failure {
        Failure::Network => NetworkError::new(&cause).into(),
        Failure::Unreachable => Unreachable::new(&cause).into(),
    }
}

impl RaftNetworkV2<Types> for Client {
    type SnapshotData = Vec<u8>;

    async fn vote(&mut self, request: VoteRequest, _: RPCOption) -> CallResult<VoteResponse> {
        self.ask_for_vote(Request::Vote(request)).await.map_err(failed)
    }

    async fn pre_vote(&mut self, request: VoteRequest, _: RPCOption) -> CallResult<VoteResponse> {
        self.ask_for_vote(Request::PreVote(request)).await.map_err(failed)
    }

    async fn append_entries(
        &mut self,
        request: AppendRequest,
        _: RPCOption,
    ) -> CallResult<release::Reply> {
        let last = last_of(&request);
        Ok(release::reply(self.append(request).await.map_err(failed)?, last))
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> LocalBoxFuture<'s, CallResult<Responses<'s>>>
    where
        S: Stream<Item = AppendRequest> + Unpin + 'static,
    {
        if self.host.get().settings.transport.pipelines {
            return ok(pipelined(self, input.boxed_local())).boxed_local();
        }
        stream_append_sequential(self, input, option)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let whole =
            Chunk { vote, meta: snapshot.meta, offset: 0, data: snapshot.snapshot, done: true };
        match select(pin!(cancel), pin!(self.call(Request::Snapshot(whole)))).await {
            Either::Left((closed, _)) => Err(closed.into()),
            Either::Right((response, _)) => match response.map_err(failed)? {
                Response::Snapshot { vote } => Ok(SnapshotResponse { vote }),
                other => unreachable!("{other:?} answers a snapshot"),
            },
        }
    }

    /// Sends the request, and loses the response, which openraft only logs.
    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> CallResult<TransferLeaderResponse<Types>> {
        let (vote, target) = (*request.from_leader(), *request.to_node_id());
        drop(self.send(Request::Transfer { vote, target, last: request.last_log_id().copied() }));
        Err(failed(Failure::Network))
    }
}

/// Passes a request to its receiver, and returns the response, or `None` if there is none to send.
pub async fn respond(raft: Raft, request: Request, transport: Transport) -> Option<Response> {
    match request {
        Request::Vote(request) => raft.vote(request).await.ok().map(Response::Vote),
        Request::PreVote(request) => raft.pre_vote(request).await.ok().map(Response::Vote),
        Request::Append(request) => {
            let reply = if transport.pipelines {
                pin!(raft.stream_append(stream::iter([request]))).next().await?.ok()?
            } else {
                release::append(raft, request).await?
            };
            Some(Response::Append(release::appended(reply)))
        }
        Request::Snapshot(Chunk { vote, meta, data, .. }) => {
            let snapshot = Snapshot { meta, snapshot: data };
            let vote = raft.install_full_snapshot(vote, snapshot).await.ok()?.vote;
            Some(Response::Snapshot { vote })
        }
        Request::Transfer { vote, target, last } => {
            let _ =
                raft.handle_transfer_leader(TransferLeaderRequest::new(vote, target, last)).await;
            None
        }
    }
}
