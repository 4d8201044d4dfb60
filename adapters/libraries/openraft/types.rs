//! Converts openraft's types to the terms of the Raft paper, in which the checker raft-ref compares
//! a server with the rules of Raft.
//!
//! openraft's log begins at index 0, with the initial members. raft-ref sees that entry as
//! `snapshot_members`, so indexes need no translation.

use crate::api::{Entry, LeaderId, LogId};
use crate::protocol::{self, Id, Members, Position};
use openraft::{EmptyNode, EntryPayload};
use std::collections::{BTreeMap, BTreeSet};

pub type Membership = openraft::Membership<Id, EmptyNode>;

/// The mapping from openraft's terms to those of the paper.
///
/// A term of openraft may have several leaders, ordered by id. So a term of the paper is a pair
/// (term, id). The pairs are numbered in order: with three servers, (1, 3) is 3 and (2, 1) is 4.
#[derive(Clone, Copy)]
pub struct Terms {
    pub servers: u64,
    /// The term in which the cluster starts. Terms up to this map to themselves.
    pub first: u64,
}

impl Terms {
    /// Returns the paper's term for a leader.
    pub fn of(self, leader: LeaderId) -> u64 {
        let between = leader.term.checked_sub(self.first + 1);
        between.map_or(leader.term, |terms| self.first + terms * self.servers + leader.node_id)
    }

    /// Returns the index and the paper's term of an entry, or zeros for `None`.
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

    /// Appends an entry to a log in raft-ref's form.
    pub fn push(self, log: &mut protocol::Log, entry: &Entry) {
        let term = self.of(entry.log_id.leader_id);
        match &entry.payload {
            EntryPayload::Normal(command) => log.push(term, Some(command.as_bytes()), None),
            _ => log.push(term, None, self.entry(entry).members),
        }
    }

    /// Converts entries to raft-ref's form, without the entry at index 0.
    pub fn entries<'a>(self, log: impl IntoIterator<Item = &'a Entry>) -> Vec<protocol::Entry> {
        let reported = log.into_iter().filter(|entry| entry.log_id.index > 0);
        reported.map(|entry| self.entry(entry)).collect()
    }
}

pub fn index(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.index)
}

pub fn nodes(ids: &BTreeSet<Id>) -> BTreeMap<Id, EmptyNode> {
    ids.iter().map(|&id| (id, EmptyNode {})).collect()
}

pub fn membership_in(entry: &Entry) -> Option<&Membership> {
    match &entry.payload {
        EntryPayload::Membership(membership) => Some(membership),
        _ => None,
    }
}

/// Returns the voters and learners.
pub fn everyone(members: &Members) -> BTreeSet<Id> {
    &(&members.voters | &members.outgoing) | &members.learners
}

/// Converts a configuration, which may be joint, to raft-ref's form.
pub fn members(membership: &Membership) -> Members {
    let is_learner = |id: &Id| !membership.get_joint_config().iter().any(|half| half.contains(id));
    let mut halves = membership.get_joint_config().iter().rev().cloned();
    Members {
        voters: halves.next().unwrap_or_default(),
        outgoing: halves.next().unwrap_or_default(),
        learners: membership.nodes().map(|(id, _)| *id).filter(is_learner).collect(),
    }
}
