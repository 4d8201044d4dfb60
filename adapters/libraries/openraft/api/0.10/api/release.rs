//! The calls and types of openraft 0.10.2 that its pre-releases have in another form: the start,
//! changes of members, and the reply to an AppendEntries.
//!
//! This is part of the adapter through which the checker raft-ref drives openraft, and compares
//! each step with the rules of Raft. For a pre-release, the build replaces this file. `SharedHost`
//! is a server's simulated storage and network, and `Appended` is the adapter's own form of that
//! reply.

use super::{AppendRequest, LogId, Raft, RaftState, Types, VoteRequest, runtime::CLOCK_STEP};
use crate::messages::Appended;
use crate::protocol::{Id, Members};
use crate::runtime::{Instant, read_clock};
use crate::types::Membership;
use crate::{clients::change_membership, host::SharedHost};
use openraft::raft::{AppendError, AppendResult, ConflictHint};
use openraft::{Config, EntryPayload, StorageHelper};
use std::{sync::Arc, time::Duration};

pub type Reply = AppendResult<Types>;
pub type StreamReply = Reply;

impl openraft::Instant for Instant {
    fn now() -> Self {
        read_clock(CLOCK_STEP)
    }

    fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    fn checked_sub(&self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

/// Returns a new server, and its state if it waits for `run`. A former leader waits, since it
/// campaigns at once, and the rules check a restart and an election in separate steps.
pub async fn start(
    id: Id,
    config: Arc<Config>,
    host: SharedHost,
) -> Result<(Raft, Option<RaftState>), String> {
    let was_leader = host.get().disk.cached.is_of_leader(id);
    let raft = Raft::build(id, config, host.clone(), host.clone(), host.clone()).await;
    let raft = raft.map_err(|error| error.to_string())?;
    host.get().errors.is_paused = true; // the following reads are the adapter's
    let (mut log, mut machine) = (host.clone(), host);
    let state = StorageHelper::new(&mut log, &mut machine).with_id(id).get_initial_state().await;
    let state = state.map_err(|error| error.to_string())?;
    // So does a sole voter, whatever its settings.
    let is_alone = state.vote_ref().leader_id.node_id == id
        && state.membership_state.effective().voter_ids().eq([id]);
    let waits = is_alone || (was_leader && raft.config().enable_leader_restore != Some(false));
    if !waits {
        raft.run();
    }
    Ok((raft, waits.then_some(state)))
}

pub async fn run(raft: Raft) -> bool {
    raft.run();
    true
}

/// Returns whether the rules describe the way to `wanted`. openraft skips the joint configuration
/// whenever all majorities intersect, even if several voters change, and may join three sets.
pub fn fits_rules(current: &Members, wanted: &Members) -> bool {
    let (old, new) = (&current.voters, &wanted.voters);
    if !current.outgoing.is_empty() {
        return new == old || *new == current.outgoing;
    }
    let shared = (old & new).len();
    // The fewest shared voters that a majority of `count` voters includes. The majorities of both
    // sets intersect if they need more than there are.
    let needed = |count: usize| (count / 2 + 1).saturating_sub(count - shared);
    (old ^ new).len() <= 1 || needed(old.len()) + needed(new.len()) <= shared
}

/// Appends a joint configuration as it is asked for, and leaves other changes to the library.
pub async fn change(raft: Raft, current: Members, wanted: Members) -> bool {
    if wanted.outgoing == current.voters {
        let joint =
            Membership::new_with_defaults(vec![wanted.outgoing, wanted.voters], wanted.learners);
        return raft.append_membership(joint, EntryPayload::Blank, []).await.is_ok();
    }
    fits_rules(&current, &wanted) && change_membership(raft, current, wanted).await
}

pub fn is_by_transfer(request: &VoteRequest) -> bool {
    request.leadership_transfer_from.is_some()
}

pub async fn write_many(raft: Raft, commands: [String; 2]) -> bool {
    raft.client_write_many(commands, Default::default()).await.is_ok()
}

pub async fn append(raft: Raft, request: AppendRequest) -> Option<StreamReply> {
    raft.append_entries(request).await.ok()
}

pub fn appended(reply: StreamReply) -> Appended {
    match reply {
        Ok(matched) => Appended::UpTo(matched),
        Err(AppendError::Conflict { log_id, hint }) => {
            Appended::Conflict { at: Some(log_id), hint: hint.map(|hint| hint.log_ids) }
        }
        Err(AppendError::HigherVote(vote)) => Appended::HigherVote(vote),
    }
}

pub fn stream_reply(
    response: Appended,
    _previous: Option<LogId>,
    last: Option<LogId>,
) -> StreamReply {
    reply(response, last)
}

pub fn reply(response: Appended, _last: Option<LogId>) -> Reply {
    match response {
        Appended::UpTo(matched) => Ok(matched),
        Appended::Conflict { at, hint } => Err(AppendError::Conflict {
            log_id: at.expect("a conflict names an entry"),
            hint: hint.map(ConflictHint::new),
        }),
        Appended::Success | Appended::Refused => unreachable!("only 0.9 has this response"),
        Appended::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
    }
}
