//! Makes changes of members that openraft's API allows, but that few applications make, since they
//! change nothing.
//!
//! The checker raft-ref causes them by an event at a running server (`Node`), whose argument
//! selects the change. If the members differ afterwards, that is reported as a broken promise of
//! openraft's documentation.

use crate::types::{everyone, members, nodes};
use crate::{Node, clients::Ends, promises::CHANGE_RESULT};
use futures::FutureExt;
use openraft::{ChangeMembers, LogIdOptionExt};
use std::collections::BTreeSet;

/// The number of arguments of the event `redundant_change`.
pub const REDUNDANT_CHANGES: u64 = 7;

impl Node {
    /// Asks for a change after which each server has the role that it had.
    pub fn request_redundant_change(&mut self, argument: u64) {
        let (raft, host, old) = (self.raft.clone(), self.host.clone(), self.members());
        let (nobody, non_member) = (BTreeSet::new(), BTreeSet::from([0]));
        let change = match argument {
            0 => ChangeMembers::AddVoterIds(nobody),
            1 => ChangeMembers::AddNodes(nodes(&nobody)),
            2 => ChangeMembers::RemoveVoters(non_member),
            3 => ChangeMembers::RemoveNodes(non_member),
            4 => ChangeMembers::RemoveVoters(old.learners.clone()),
            5 => ChangeMembers::AddVoters(nodes(&old.voters)),
            _ => ChangeMembers::SetNodes(nodes(&everyone(&old))),
        };
        let next = host.get().disk.cached.last_log_id().next_index();
        let call = async move {
            let Ok(reply) = raft.change_membership(change, true).await else { return };
            // Any change may end a joint configuration.
            if reply.log_id.index == next && old.outgoing.is_empty() {
                let result = members(&reply.membership.unwrap_or_default());
                host.get().compare(CHANGE_RESULT, "the configuration", result, old);
            }
        };
        self.call("change_membership".into(), Ends::AtRest, call.boxed_local());
    }
}
