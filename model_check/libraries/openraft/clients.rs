//! The requests of clients and operators.

use crate::fingerprint::digest;
use crate::protocol::{Answer, AnsweredRead, Id, Members, Position};
use crate::types::{index, members};
use crate::Node;
use futures::channel::oneshot;
use openraft::{ChangeMembers, EmptyNode};
use std::collections::{BTreeMap, BTreeSet};

impl Node {
    /// Only an immediate `ForwardToLeader` is a refusal. A later one says that this server has
    /// dropped the entry, which another may still commit; the documentation promises nothing else.
    pub fn propose(&mut self, command: String) {
        let (raft, host, own) = (self.raft.clone(), self.host.clone(), command.clone());
        let (fail, mut failure) = oneshot::channel();
        let writer = digest((&command, index(host.get().disk.cached.last_log_id())));
        host.get().writers ^= writer;
        self.executor.start(async move {
            let result = raft.client_write(own.clone()).await;
            let mut host = host.get();
            host.writers ^= writer;
            match result {
                Ok(it) => {
                    let Position { index, term } = host.settings.terms.position(Some(it.log_id));
                    host.effects.answers.push(Answer::Committed { command: own, index, term });
                }
                Err(error) => drop(fail.send(error)),
            }
        });
        let Ok(Some(error)) = failure.try_recv() else { return };
        if let Some(hint) = error.forward_to_leader() {
            let effects = &mut self.host.get().effects;
            effects.redirect = hint.leader_id;
            effects.answers.push(Answer::Refused { command });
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
