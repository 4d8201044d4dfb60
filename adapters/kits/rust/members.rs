//! Cluster configurations and their changes, for the adapter of a Raft library under test.
//!
//! The checker raft-ref names whole configurations ([`Members`]), such as voters {1, 2, 3}, while
//! most libraries take differences ([`Change`]), such as "add voter 3". The kit converts between
//! the two without the library, so that raft-ref can check the library's result.

use crate::{Id, Members};
use std::collections::BTreeSet;

/// What a server is in a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Suffrage {
    Voter,
    Learner,
    NonMember,
}

/// Adds, promotes, demotes or removes a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    pub id: Id,
    pub from: Suffrage,
    pub to: Suffrage,
}

impl Members {
    /// Returns a configuration. Only a joint one has `outgoing` voters. Those of them that will
    /// become learners are among the `learners`, too.
    pub fn new<'a>(
        voters: impl IntoIterator<Item = &'a Id>,
        outgoing: impl IntoIterator<Item = &'a Id>,
        learners: impl IntoIterator<Item = &'a Id>,
    ) -> Self {
        // For a few ids, inserting is cheaper than `collect`, which sorts a copy first.
        let mut members = Self::default();
        members.voters.extend(voters);
        members.outgoing.extend(outgoing);
        members.learners.extend(learners);
        members
    }

    /// Returns the members after a server has got this suffrage.
    #[must_use]
    pub fn with(&self, id: Id, suffrage: Suffrage) -> Self {
        let mut next = self.clone();
        next.voters.remove(&id);
        next.learners.remove(&id);
        next.voters.extend((suffrage == Suffrage::Voter).then_some(id));
        next.learners.extend((suffrage == Suffrage::Learner).then_some(id));
        next
    }

    /// Returns the joint configuration that leaves these voters. Change the result by `with`.
    #[must_use]
    pub fn enter_joint(&self) -> Self {
        Self { outgoing: self.voters.clone(), ..self.clone() }
    }

    /// Returns the members without the outgoing voters.
    #[must_use]
    pub fn leave_joint(&self) -> Self {
        Self::new(&self.voters, [], &self.learners)
    }

    /// Returns what a server is once a joint configuration is left.
    pub fn suffrage(&self, id: Id) -> Suffrage {
        match (self.voters.contains(&id), self.learners.contains(&id)) {
            (true, _) => Suffrage::Voter,
            (_, true) => Suffrage::Learner,
            _ => Suffrage::NonMember,
        }
    }

    /// Returns whether a server is a voter, an outgoing voter or a learner.
    pub fn has(&self, id: Id) -> bool {
        self.suffrage(id) != Suffrage::NonMember || self.outgoing.contains(&id)
    }

    /// Returns the voters, the outgoing voters and the learners.
    pub fn all(&self) -> BTreeSet<Id> {
        self.voters.iter().chain(&self.outgoing).chain(&self.learners).copied().collect()
    }

    /// Returns whether a server is a quorum by itself.
    pub fn is_sole_voter(&self, id: Id) -> bool {
        self.voters.iter().eq([&id]) && self.outgoing.is_subset(&self.voters)
    }

    /// Returns the changes that lead to other members, by rising id.
    pub fn changes_to(&self, wanted: &Self) -> Vec<Change> {
        let change = |&id| Change { id, from: self.suffrage(id), to: wanted.suffrage(id) };
        let ids = &self.all() | &wanted.all();
        ids.iter().map(change).filter(|change| change.from != change.to).collect()
    }
}
