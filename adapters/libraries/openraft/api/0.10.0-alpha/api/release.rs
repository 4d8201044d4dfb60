//! The calls and types of openraft 0.10.0-alpha.34 that 0.10.2 has in another form: the start,
//! changes of members, and the reply to an AppendEntries.
//!
//! The adapter through which the checker raft-ref drives openraft is built from the folder of 0.10,
//! with this file in place of its namesake there. `SharedHost` is a server's simulated storage and
//! network, and `Appended` is the adapter's own form of that reply.

use super::{AppendRequest, LogId, Raft, RaftState, Types, VoteRequest, runtime::CLOCK_STEP};
pub use crate::clients::change_membership as change;
use crate::messages::{Appended, last_of};
use crate::runtime::{Instant, read_clock};
use crate::{host::SharedHost, protocol::Id, protocol::Members};
use openraft::Config;
use openraft::raft::{AppendEntriesResponse, StreamAppendError, StreamAppendResult};
use std::sync::Arc;

pub type Reply = AppendEntriesResponse<Types>;
pub type StreamReply = StreamAppendResult<Types>;

impl openraft::Instant for Instant {
    fn now() -> Self {
        read_clock(CLOCK_STEP)
    }
}

/// Returns a new server. It runs at once, so it has no state from before its start.
pub async fn start(
    id: Id,
    config: Arc<Config>,
    host: SharedHost,
) -> Result<(Raft, Option<RaftState>), String> {
    let raft = Raft::new(id, config, host.clone(), host.clone(), host).await;
    Ok((raft.map_err(|error| error.to_string())?, None))
}

pub async fn run(_: Raft) -> bool {
    true
}

/// Returns whether the rules describe the way to `wanted`. Here, it is always joint consensus.
pub fn fits_rules(_current: &Members, _wanted: &Members) -> bool {
    true
}

pub fn is_by_transfer(request: &VoteRequest) -> bool {
    request.leadership_transfer
}

pub async fn write_many(raft: Raft, commands: [String; 2]) -> bool {
    raft.client_write_many(commands).await.is_ok()
}

pub async fn append(raft: Raft, request: AppendRequest) -> Option<StreamReply> {
    let (previous, last) = (request.prev_log_id, last_of(&request));
    Some(raft.append_entries(request).await.ok()?.into_stream_result(previous, last))
}

pub fn appended(reply: StreamReply) -> Appended {
    match reply {
        Ok(matched) => Appended::UpTo(matched),
        Err(StreamAppendError::Conflict(at)) => Appended::Conflict { at: Some(at), hint: None },
        Err(StreamAppendError::HigherVote(vote)) => Appended::HigherVote(vote),
    }
}

pub fn stream_reply(
    response: Appended,
    previous: Option<LogId>,
    last: Option<LogId>,
) -> StreamReply {
    reply(response, last).into_stream_result(previous, last)
}

/// Returns the library's form of the response to a request that ends with `last`.
pub fn reply(response: Appended, last: Option<LogId>) -> Reply {
    match response {
        Appended::UpTo(matched) if matched == last => Reply::Success,
        Appended::UpTo(matched) => Reply::PartialSuccess(matched),
        Appended::Conflict { .. } => Reply::Conflict,
        Appended::Success | Appended::Refused => unreachable!("only 0.9 has this response"),
        Appended::HigherVote(vote) => Reply::HigherVote(vote),
    }
}
