//! The requests of clients and operators.

use crate::protocol::{AnsweredRead, Id, Members};
use crate::types::{index, members};
use crate::Node;
use openraft::{ChangeMembers, EmptyNode};
use std::collections::{BTreeMap, BTreeSet};

impl Node {
    pub fn propose(&mut self, command: String) {
        let raft = self.raft.clone();
        let result = self.executor.attempt(async move { raft.client_write(command).await });
        if let Some(Err(error)) = result {
            self.host.get().effects.redirect =
                error.forward_to_leader().and_then(|it| it.leader_id);
        }
    }

    pub fn read(&mut self, read: u64) {
        let (raft, host) = (self.raft.clone(), self.host.clone());
        host.get().reads.round += u64::from(self.core.server_state.is_leader());
        host.get().reads.pending.insert(read);
        self.executor.start(async move {
            let result = raft.ensure_linearizable().await;
            let mut host = host.get();
            host.reads.pending.remove(&read);
            if result.is_ok() {
                let index = index(host.machine.applied);
                host.effects.read_ready.push(AnsweredRead { read, index });
            }
        });
    }

    /// openraft purges only entries that its snapshot covers, and that it is not sending.
    pub fn compact(&mut self, index: u64) {
        let raft = self.raft.clone();
        self.executor.attempt(async move { raft.trigger().snapshot().await });
        let raft = self.raft.clone();
        self.executor.attempt(async move { raft.trigger().purge_log(index).await });
    }

    /// The call is cancelled after its first entry, since raft-ref asks for each entry by itself.
    pub fn change(&mut self, wanted: &Members) {
        let current = members(self.core.membership_state.effective().membership());
        let retain = !wanted.learners.is_disjoint(&(&current.voters | &current.outgoing));
        let (raft, change) = (self.raft.clone(), change_towards(&current, wanted));
        self.executor.attempt(async move { raft.change_membership(change, retain).await });
    }
}

fn change_towards(current: &Members, wanted: &Members) -> ChangeMembers<Id, EmptyNode> {
    let all = |members: &Members| &(&members.voters | &members.outgoing) | &members.learners;
    let nodes = |ids: &BTreeSet<Id>| BTreeMap::from_iter(ids.iter().map(|&id| (id, EmptyNode {})));
    if wanted.voters == current.voters && wanted.outgoing.is_superset(&current.outgoing) {
        ChangeMembers::ReplaceAllNodes(nodes(&all(wanted)))
    } else if wanted.voters.is_subset(&all(current)) {
        ChangeMembers::ReplaceAllVoters(wanted.voters.clone())
    } else if wanted.voters.is_superset(&current.voters) {
        ChangeMembers::AddVoters(nodes(&wanted.voters))
    } else {
        ChangeMembers::AddNodes(nodes(&wanted.voters)) // only learners can replace voters
    }
}
