//! Both ends of the RPCs of openraft 0.9, for servers that the checker raft-ref tests.
//!
//! `Client` is the simulated connection to one peer. It turns each call into a `Request`, which
//! raft-ref may delay, lose or repeat. `respond` passes a request that arrives to the receiver's
//! `Raft`. `Request` and `Response` are the adapter's own types, the same for all versions of
//! openraft.

use super::{AppendRequest, Raft, Snapshot, Types, VoteRequest, VoteResponse};
use crate::messages::{Appended, Chunk, Request, Response, last_of};
use crate::network::{Client, Failure, Transport};
use crate::protocol::Id;
use openraft::error::{Infallible, InstallSnapshotError, RPCError, RaftError, RemoteError};
use openraft::error::{NetworkError, PayloadTooLarge, Unreachable};
use openraft::raft::{AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse};
use openraft::{EmptyNode, RaftNetwork, network::RPCOption};
use std::{error::Error, io, mem};

type CallError<E = Infallible> = RPCError<Id, EmptyNode, RaftError<Id, E>>;
type Reply = AppendEntriesResponse<Id>;

fn failed<E: Error>(failure: Failure) -> CallError<E> {
    let cause = io::Error::other("no response");
    match failure {
        Failure::Network => NetworkError::new(&cause).into(),
        Failure::Unreachable => Unreachable::new(&cause).into(),
    }
}

impl RaftNetwork<Types> for Client {
    async fn vote(
        &mut self,
        request: VoteRequest,
        _: RPCOption,
    ) -> Result<VoteResponse, CallError> {
        self.ask_for_vote(Request::Vote(request)).await.map_err(failed)
    }

    async fn append_entries(
        &mut self,
        request: AppendRequest,
        _: RPCOption,
    ) -> Result<Reply, CallError> {
        let (last, count) = (last_of(&request), request.entries.len() as u64);
        if count > 1 && mem::take(&mut self.host.get().calls.refuses_next_batch) {
            return Err(PayloadTooLarge::new_entries_hint(count / 2).into());
        }
        Ok(match self.append(request).await.map_err(failed)? {
            Appended::UpTo(matched) if matched != last => Reply::PartialSuccess(matched),
            Appended::Success | Appended::UpTo(_) => Reply::Success,
            Appended::Refused | Appended::Conflict { .. } => Reply::Conflict,
            Appended::HigherVote(vote) => Reply::HigherVote(vote),
        })
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<Types>,
        _: RPCOption,
    ) -> Result<InstallSnapshotResponse<Id>, CallError<InstallSnapshotError>> {
        let InstallSnapshotRequest { vote, meta, offset, data, done } = request;
        let request = Request::Snapshot(Chunk { vote, meta, offset, data, done });
        match self.call(request).await.map_err(failed)? {
            Response::Snapshot { vote } => Ok(InstallSnapshotResponse { vote }),
            Response::WrongChunk(error) => {
                let error = serde_json::from_value(error).expect("an InstallSnapshotError");
                Err(RemoteError::new(self.peer, RaftError::APIError(error)).into())
            }
            other => unreachable!("{other:?} answers an InstallSnapshotRequest"),
        }
    }
}

/// Passes a request to its receiver, and returns the response, or `None` if the `Raft` has stopped.
pub async fn respond(raft: Raft, request: Request, transport: Transport) -> Option<Response> {
    match request {
        Request::Vote(request) => raft.vote(request).await.ok().map(Response::Vote),
        Request::Append(request) => {
            Some(Response::Append(match raft.append_entries(request).await.ok()? {
                Reply::Success => Appended::Success,
                Reply::PartialSuccess(matched) => Appended::UpTo(matched),
                Reply::Conflict => Appended::Refused,
                Reply::HigherVote(vote) => Appended::HigherVote(vote),
            }))
        }
        Request::Snapshot(Chunk { vote, meta, offset: 0, data, done: true })
            if transport.snapshot_overtakes =>
        {
            let snapshot = Snapshot { meta, snapshot: Box::new(io::Cursor::new(data)) };
            let vote = raft.install_full_snapshot(vote, snapshot).await.ok()?.vote;
            Some(Response::Snapshot { vote })
        }
        Request::Snapshot(Chunk { vote, meta, offset, data, done }) => {
            let request = InstallSnapshotRequest { vote, meta, offset, data, done };
            Some(match raft.install_snapshot(request).await {
                Ok(response) => Response::Snapshot { vote: response.vote },
                Err(error) => Response::WrongChunk(serde_json::json!(error.into_api_error()?)),
            })
        }
        Request::PreVote(_) | Request::Transfer { .. } => unreachable!("0.9 has no such request"),
    }
}
