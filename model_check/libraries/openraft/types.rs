//! openraft's types, and their meaning in the paper's terms.
//!
//! openraft's log begins at index 0, with the initial members. Every server starts with that entry,
//! and raft-ref sees it as `snapshot_members`. So indexes need no translation.

use crate::protocol::{self, Id, Members, Position};
use crate::runtime::{Instant, SteppedRuntime};
use openraft::{EmptyNode, EntryPayload, LeaderId};
use std::io::Cursor;

openraft::declare_raft_types!(pub Types: R = (), Node = EmptyNode, AsyncRuntime = SteppedRuntime);

pub type Raft = openraft::Raft<Types>;
pub type RaftState = openraft::RaftState<Id, EmptyNode, Instant>;
pub type Entry = openraft::Entry<Types>;
pub type LogId = openraft::LogId<Id>;
pub type Vote = openraft::Vote<Id>;
pub type Membership = openraft::Membership<Id, EmptyNode>;
pub type StoredMembership = openraft::StoredMembership<Id, EmptyNode>;
pub type SnapshotMeta = openraft::SnapshotMeta<Id, EmptyNode>;
pub type StorageResult<T = ()> = Result<T, openraft::StorageError<Id>>;

/// A term of openraft may have several leaders, ordered by id. So a term of the paper is a pair
/// (term, id). The pairs are numbered in order: with three servers, (1, 3) is 3 and (2, 1) is 4.
/// An old cluster begins at (`first`, 0), which is `first`: the library gets the term that was drawn.
#[derive(Clone, Copy)]
pub struct Terms {
    pub servers: u64,
    pub first: u64,
}

impl Terms {
    pub fn of(self, leader: LeaderId<Id>) -> u64 {
        let between = leader.term.checked_sub(self.first + 1);
        between.map_or(leader.term, |terms| self.first + terms * self.servers + leader.node_id)
    }

    pub fn position(self, id: Option<LogId>) -> Position {
        id.map(|id| Position { index: id.index, term: self.of(id.leader_id) }).unwrap_or_default()
    }

    pub fn entry(self, entry: &Entry) -> protocol::Entry {
        let (command, members) = match &entry.payload {
            EntryPayload::Blank => (None, None),
            EntryPayload::Normal(command) => (Some(command.clone()), None),
            EntryPayload::Membership(membership) => (None, Some(members(membership))),
        };
        protocol::Entry { term: self.of(entry.log_id.leader_id), command, members }
    }

    pub fn push(self, log: &mut protocol::Log, entry: &Entry) {
        let term = self.of(entry.log_id.leader_id);
        match &entry.payload {
            EntryPayload::Normal(command) => log.push(term, Some(command.as_bytes()), None),
            _ => log.push(term, None, self.entry(entry).members),
        }
    }

    pub fn entries<'a>(self, log: impl IntoIterator<Item = &'a Entry>) -> Vec<protocol::Entry> {
        log.into_iter().filter(|each| each.log_id.index > 0).map(|each| self.entry(each)).collect()
    }
}

pub fn index(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.index)
}

pub fn members(membership: &Membership) -> Members {
    let mut halves = membership.get_joint_config().iter().rev().cloned();
    Members {
        voters: halves.next().unwrap_or_default(),
        outgoing: halves.next().unwrap_or_default(),
        learners: membership.learner_ids().collect(),
    }
}
