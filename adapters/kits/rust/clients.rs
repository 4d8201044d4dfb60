//! Plays the clients and the operator of a Raft library under test.
//!
//! The checker raft-ref sends commands, reads and changes of members as events. This module passes
//! them to the *node*, the adapter's wrapper around the library, by the functions that the adapter
//! has listed in its `Library`. It remembers which client waits for which entry, and puts the
//! answers into `World::out`, the outputs that raft-ref gets at the end of the event.

use crate::server::Server;
use crate::world::World;
use crate::{Answer, Change, Entry, Id, Members, Node, Position, Proposal, Role, Suffrage};

/// The difference between the ids of a server's reads. The remainder is the server: the third read
/// at server 2 has the id 302.
pub const READ_ID_STEP: u64 = 100;

/// A client that waits at a leader for a command of that term.
#[derive(Hash)]
pub struct Client {
    command: String,
    entry: Position,
}

impl<N: Node> World<N> {
    /// Answers the client of an applied entry, and forgets the clients of earlier entries.
    pub fn answer_client(&mut self, applied: &Entry) {
        let Position { index, term } = applied.at;
        let reached = self.clients.partition_point(|client| client.entry.index <= index);
        for Client { command, entry } in self.clients.drain(..reached) {
            if entry == applied.at && command.as_bytes() == applied.command {
                self.out.answers.push(Answer::Committed { command, index, term });
            }
        }
    }

    /// Sorts the answers of an event, since a library may keep its clients in a `HashMap`.
    pub fn sort_answers(&mut self) {
        self.out.answers.sort_by_cached_key(|answer| match answer {
            Answer::Accepted { index, .. } | Answer::Committed { index, .. } => (None, *index),
            Answer::Refused { command } => (Some(command.clone()), 0),
        });
    }
}

impl<N: Node> Server<N> {
    /// Submits a command. At a leader, a client then waits for the next entry of the log.
    pub fn propose(&mut self, command: String) {
        let status = self.status();
        let last = self.log().last_index();
        let is_taken = self.act(|node| node.propose(command.clone().into()));
        let mut world = self.world();
        if !is_taken {
            world.out.answers.push(Answer::Refused { command });
        } else if status.role == Role::Leader && !self.features().own_answers {
            // A client that expects the same entry has not got it, although it was not refused.
            let kept = world.clients.partition_point(|client| client.entry.index <= last);
            world.clients.truncate(kept);
            let entry = Position { index: last + 1, term: status.term };
            world.clients.push_back(Client { command, entry });
        }
        world.out.redirect =
            status.leader.filter(|&id| status.role != Role::Leader && id != self.host.id());
    }

    /// Begins a read. It stays pending in later terms, in case the library still answers it.
    pub fn read(&mut self, number: u64) {
        if self.takes_reads() {
            let mut world = self.world();
            world.lasting.reads_begun += 1;
            let id = world.lasting.reads_begun * READ_ID_STEP + self.host.id();
            world.reads.begin(number, id);
            drop(world);
            self.submit_read(id);
        }
    }

    /// Submits the oldest read again under its id, if the library has not confirmed it.
    pub fn retry_read(&mut self) {
        let oldest = self.world().reads.retryable();
        if let Some(id) = oldest.filter(|_| self.takes_reads()) {
            self.submit_read(id);
        }
    }

    fn takes_reads(&self) -> bool {
        self.leads() || self.features().follower_reads
    }

    fn submit_read(&mut self, id: u64) {
        self.begin_round();
        self.call(self.library().read, id);
    }

    /// Asks a leader for other members, if one call of the node leads there from the last
    /// configuration in its log.
    pub fn change(&mut self, wanted: &Members) {
        let log = self.log();
        let old = log.last_members();
        let is_joint = !wanted.outgoing.is_empty();
        // No difference means leaving a joint configuration, one means a single change, and
        // outgoing voters mean entering a joint configuration.
        match (&old.changes_to(wanted)[..], self.library().joint) {
            _ if !self.leads() => {}
            ([], Some((_, leave))) if !is_joint => self.act(leave),
            ([change], _) if !is_joint => {
                let keeps_voters = change.from != Suffrage::Voter && change.to != Suffrage::Voter;
                let of_learner = self.library().change_learner.filter(|_| keeps_voters);
                self.call(self.library().change.or(of_learner), *change)
            }
            (changes @ [_, ..], Some((enter, _))) if is_joint && wanted.outgoing == old.voters => {
                self.act(|node| enter(node, changes))
            }
            _ => {}
        }
    }

    /// Asks a leader to make a server what it already is.
    pub fn change_nothing(&mut self, id: Id) {
        let now = self.log().last_members().suffrage(id);
        // Where ids are unique, removing a non-member would bar it without raft-ref's knowledge.
        if self.leads() && (now != Suffrage::NonMember || !self.features().stops_when_removed) {
            self.call(self.library().change, Change { id, from: now, to: now });
        }
    }

    /// Proposes a change after the proposals in `batch`, and before a removal that must be refused.
    pub fn change_in_batch(&mut self, wanted: &Members, mut batch: Vec<Proposal>) {
        let [change] = self.log().last_members().changes_to(wanted)[..] else { return };
        batch.push(Proposal::Change(change));
        let other = wanted.voters.iter().find(|&&id| id != self.host.id() && id != change.id);
        if let Some(&id) = other.filter(|_| wanted.voters.len() > 1) {
            let removal = Change { id, from: Suffrage::Voter, to: Suffrage::NonMember };
            batch.push(Proposal::Change(removal));
        }
        if self.leads() && wanted.outgoing.is_empty() {
            self.call(self.library().propose_batch, batch);
        }
    }
}
