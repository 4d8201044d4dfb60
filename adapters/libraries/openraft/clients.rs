//! Turns the requests of clients and operators into calls of openraft's API: writes, reads, log
//! compaction and membership changes. This is part of the adapter, the program through which the
//! checker raft-ref drives openraft one event at a time. A call is a task that may finish in a
//! later event, and adds its answer to the effects of that event. A `Node` is one running server,
//! and its `host` is the simulated storage and network around it.

use crate::fingerprint::digest;
use crate::promises::*;
use crate::protocol::{Answer, AnsweredRead, Id, Members, OpenCall, Position};
use crate::types::{everyone, index, members, nodes};
use crate::{Node, api};
use futures::channel::oneshot;
use futures::future::{FutureExt, LocalBoxFuture};
use openraft::{ChangeMembers, EmptyNode, LogIdOptionExt};
use std::collections::{BTreeMap, BTreeSet};

/// The state from which on a call must end without help from other servers.
#[derive(Clone, Copy, Hash, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ends {
    Always,
    /// This index is applied, or no longer in the log.
    WithEntry(u64),
    /// The whole log is applied, and a leader has replicated it to all members.
    AtRest,
}

/// The calls that have not returned, apart from reads.
#[derive(Default)]
pub struct Clients {
    /// Their names, in the order in which they can end.
    pub open: BTreeMap<(Ends, u64), String>,
    begun: u64,
    pub digest: u64,
}

impl Clients {
    /// Returns whether a call other than a write is open. Its progress cannot be read.
    pub fn has_hidden_state(&self) -> bool {
        // The calls are sorted by how they end, which puts the writes in the middle.
        let outermost = [self.open.first_key_value(), self.open.last_key_value()];
        outermost.into_iter().flatten().any(|((ends, _), _)| !matches!(ends, Ends::WithEntry(_)))
    }
}

impl Node {
    /// Starts a call, and lists it as open until it returns.
    pub fn call(&mut self, name: String, ends: Ends, call: LocalBoxFuture<'static, ()>) {
        let (host, hash) = (self.host.clone(), digest((&name, ends)));
        let key = {
            let clients = &mut host.get().clients;
            clients.begun += 1;
            // A sum does not depend on the order of the calls, and one call can be taken out again.
            clients.digest = clients.digest.wrapping_add(hash);
            clients.open.insert((ends, clients.begun), name);
            (ends, clients.begun)
        };
        self.executor.start(call.map(move |()| {
            let clients = &mut host.get().clients;
            clients.open.remove(&key);
            clients.digest = clients.digest.wrapping_sub(hash);
        }));
    }

    /// Returns the first open call that must end.
    pub fn overdue_call(&self) -> Option<OpenCall> {
        let is_replicated = self.is_replicated();
        let host = self.host.get();
        let (applied, last) = (index(host.machine.applied), index(host.disk.cached.last_log_id()));
        host.clients.open.iter().find_map(|(&(ends, _), name)| {
            let promise = match ends {
                Ends::Always => CALL_ENDS,
                Ends::WithEntry(index) if index <= applied || index > last => WRITE_ENDS,
                Ends::AtRest if applied == last && is_replicated => WRITE_ENDS,
                _ => return None,
            };
            Some(OpenCall { promise: promise.name, call: name.clone() })
        })
    }

    /// Submits a command, and reports when it is committed or refused.
    ///
    /// Only an immediate `ForwardToLeader` is a refusal. Later, that error says that this server
    /// has dropped the entry, which another server may still commit.
    pub fn propose(&mut self, command: String) {
        let (raft, host, sent) = (self.raft.clone(), self.host.clone(), command.clone());
        let (fail, mut failure) = oneshot::channel();
        let next = host.get().disk.cached.last_log_id().next_index();
        let write = async move {
            match raft.client_write(sent.clone()).await {
                Ok(reply) => {
                    let mut host = host.get();
                    let Position { index, term } = host.settings.terms.position(Some(reply.log_id));
                    host.compare(WRITE_RESPONSE, "the entry of the result", reply.data, index);
                    host.effects.answers.push(Answer::Committed { command: sent, index, term });
                }
                Err(error) => drop(fail.send(error)),
            }
        };
        self.call(format!("client_write({command})"), Ends::WithEntry(next), write.boxed_local());
        let Ok(Some(error)) = failure.try_recv() else { return };
        if let Some(hint) = error.forward_to_leader() {
            let effects = &mut self.host.get().effects;
            // A leader that hands over names its target, and does not claim that it leads yet.
            effects.redirect = hint.leader_id.filter(|_| !self.leads());
            effects.answers.push(Answer::Refused { command });
        }
    }

    /// Begins a linearizable read, which is answered with the last applied index.
    pub fn read(&mut self, read: u64) {
        let (raft, host) = (self.raft.clone(), self.host.clone());
        host.get().reads.round += u64::from(self.leads());
        host.get().reads.pending.insert(read);
        self.executor.start(async move {
            let is_confirmed = api::ensure_linearizable(&raft).await;
            let mut host = host.get();
            host.reads.pending.remove(&read);
            if is_confirmed {
                let index = index(host.machine.applied);
                host.effects.read_ready.push(AnsweredRead { read, index });
            }
        });
    }

    pub fn take_snapshot(&mut self) {
        self.attempt(|raft| async move { raft.trigger().snapshot().await.is_ok() });
    }

    /// Asks to discard the log up to `index`. openraft purges only entries that its snapshot covers,
    /// and that it is not sending.
    pub fn purge(&mut self, index: u64) {
        let covered = self.host.get().disk.cached.snapshot_end().next_index();
        self.host.get().compactions.request_purge(covered.min(index.saturating_add(1)));
        self.attempt(|raft| async move { raft.trigger().purge_log(index).await.is_ok() });
    }

    /// Appends one configuration entry on the way to `wanted`. The call is then cancelled, since
    /// raft-ref asks separately for a joint configuration and for its end.
    pub fn change(&mut self, wanted: &Members) {
        let (current, wanted) = (self.members(), wanted.clone());
        self.attempt(|raft| api::change(raft, current, wanted));
    }

    /// Changes the voters by their difference, and lets the call leave the joint configuration.
    pub fn change_and_wait(&mut self, wanted: Members) {
        let (raft, host, current) = (self.raft.clone(), self.host.clone(), self.members());
        if !api::fits_rules(&current, &wanted) {
            return;
        }
        let (added, removed) = (&wanted.voters - &current.voters, &current.voters - &wanted.voters);
        let change = match (added.is_empty(), removed.is_empty()) {
            (true, false) => ChangeMembers::RemoveVoters(removed.clone()),
            (false, true) if added.is_subset(&current.learners) => {
                ChangeMembers::AddVoterIds(added)
            }
            (false, true) => ChangeMembers::AddVoters(nodes(&added)),
            _ => ChangeMembers::ReplaceAllVoters(wanted.voters.clone()),
        };
        let retain = retains(&current, &wanted);
        let next = host.get().disk.cached.last_log_id().next_index();
        let call = async move {
            let Ok(reply) = raft.change_membership(change, retain).await else { return };
            // After other entries, the result may be that of another operator's change.
            if reply.log_id.index <= next + 1 {
                let result = members(&reply.membership.unwrap_or_default());
                let kept = if retain { removed.clone() } else { BTreeSet::new() };
                let host = &mut host.get();
                host.compare(CHANGE_RESULT, "the retained set", &result.learners & &removed, kept);
                host.compare(
                    CHANGE_RESULT,
                    "the set of voters",
                    &result.voters | &result.outgoing,
                    wanted.voters,
                );
            }
        };
        self.call("change_membership".into(), Ends::AtRest, call.boxed_local());
    }

    /// Adds a learner, which may be a member already, and waits until it has caught up.
    pub fn add_learner(&mut self, id: Id) {
        let (raft, host) = (self.raft.clone(), self.host.clone());
        let call = async move {
            let Ok(reply) = raft.add_learner(id, EmptyNode {}, true).await else { return };
            let metrics = raft.metrics().borrow().clone();
            let Some(matched) = metrics.replication.and_then(|it| it.get(&id).copied()) else {
                return;
            };
            let lag = (reply.log_id.index + 1).saturating_sub(matched.next_index());
            let is_exempt = id == metrics.id
                || metrics.vote.leader_id != reply.log_id.leader_id
                || metrics.running_state.is_err();
            let is_near = lag <= raft.config().replication_lag_threshold;
            host.get().expect(LEARNER_UP_TO_DATE, is_near || is_exempt, || {
                format!("S{id} lacks {lag} entries")
            });
        };
        self.call(format!("add_learner({id})"), Ends::AtRest, call.boxed_local());
    }

    /// Initializes the server with the first voters, and returns `Some(false)` if it refuses.
    pub fn initialize(&mut self) -> Option<bool> {
        let voters = nodes(&members(&self.host.get().settings.initial_members).voters);
        self.attempt(|raft| async move { raft.initialize(voters).await.is_ok() })
    }
}

pub async fn change_membership(raft: api::Raft, current: Members, wanted: Members) -> bool {
    raft.change_membership(change_towards(&current, &wanted), retains(&current, &wanted))
        .await
        .is_ok()
}

/// Returns whether `wanted` keeps a current voter as a learner.
fn retains(current: &Members, wanted: &Members) -> bool {
    !wanted.learners.is_disjoint(&(&current.voters | &current.outgoing))
}

/// Returns the request that leads from `current` towards `wanted`. For example, from the voters {1,
/// 2} to {1, 3}, it replaces the voters if 3 is a learner, and otherwise adds 3 as a learner.
fn change_towards(current: &Members, wanted: &Members) -> ChangeMembers<Id, EmptyNode> {
    if wanted.voters == current.voters && wanted.outgoing.is_superset(&current.outgoing) {
        ChangeMembers::ReplaceAllNodes(nodes(&everyone(wanted)))
    } else if wanted.voters.is_subset(&everyone(current)) {
        ChangeMembers::ReplaceAllVoters(wanted.voters.clone())
    } else if wanted.voters.is_superset(&current.voters) {
        ChangeMembers::AddVoters(nodes(&wanted.voters))
    } else {
        ChangeMembers::AddNodes(nodes(&wanted.voters)) // only learners can replace voters
    }
}
