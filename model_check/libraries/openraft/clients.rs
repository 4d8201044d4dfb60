//! Turns the requests of clients and operators into calls of openraft's API: writes, reads, log
//! compaction and membership changes. This is part of the adapter, the program through which the
//! checker raft-ref drives openraft one event at a time. A write or a read is a task that may
//! finish in a later event, and adds its answer to the effects of that event.

use crate::fingerprint::digest;
use crate::protocol::{Answer, AnsweredRead, Id, Members, Position};
use crate::types::{index, members};
use crate::Node;
use futures::channel::oneshot;
use openraft::{ChangeMembers, EmptyNode};
use std::collections::{BTreeMap, BTreeSet};

impl Node {
    /// Submits a command, and reports when it is committed or refused.
    ///
    /// Only an immediate `ForwardToLeader` is a refusal. Later, that error says that this server
    /// has dropped the entry, which another server may still commit.
    pub fn propose(&mut self, command: String) {
        let (raft, host, sent) = (self.raft.clone(), self.host.clone(), command.clone());
        let (fail, mut failure) = oneshot::channel();
        let writer = digest((&command, index(host.get().disk.cached.last_log_id())));
        host.get().writers ^= writer; // toggles this client in the hash of the waiting clients
        self.executor.start(async move {
            let result = raft.client_write(sent.clone()).await;
            let mut host = host.get();
            host.writers ^= writer;
            match result {
                Ok(reply) => {
                    let Position { index, term } = host.settings.terms.position(Some(reply.log_id));
                    host.effects.answers.push(Answer::Committed { command: sent, index, term });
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

    /// Begins a linearizable read, which is answered with the last applied index.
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

    /// Takes a snapshot, and asks to discard the log up to `index`. openraft purges only entries
    /// that its snapshot covers, and that it is not sending.
    pub fn compact(&mut self, index: u64) {
        let raft = self.raft.clone();
        self.executor.attempt(async move { raft.trigger().snapshot().await });
        let raft = self.raft.clone();
        self.executor.attempt(async move { raft.trigger().purge_log(index).await });
    }

    /// Appends one configuration entry on the way to `wanted`. The call is then cancelled, since
    /// raft-ref asks separately for a joint configuration and for its end.
    pub fn change(&mut self, wanted: &Members) {
        let current = members(self.core.membership_state.effective().membership());
        let retain = !wanted.learners.is_disjoint(&(&current.voters | &current.outgoing));
        let (raft, change) = (self.raft.clone(), change_towards(&current, wanted));
        self.executor.attempt(async move { raft.change_membership(change, retain).await });
    }
}

/// Returns the request that leads from `current` towards `wanted`. For example, from the voters {1,
/// 2} to {1, 3}, it replaces the voters if 3 is a learner, and otherwise adds 3 as a learner.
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
