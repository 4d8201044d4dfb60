//! Translates membership changes for the adapter, the program through which the checker raft-ref
//! drives raft-rs one event at a time.
//!
//! raft-ref names whole configurations (`Members`), such as voters {1, 2, 3}, while the library's
//! entries hold differences, such as "add voter 3". A proposal also carries the whole configuration
//! in its context. So the log shows what was asked for, and raft-ref can compare that with the
//! configuration that the library computes from the differences.

use crate::protocol::{Id, Members};
use raft::prelude::*;
use serde_json::json;

impl Members {
    /// Converts a configuration from the library's form.
    pub fn of(state: &ConfState) -> Self {
        // For a few ids, inserting is cheaper than `collect`, which sorts a copy first.
        let mut members = Self::default();
        members.voters.extend(&state.voters);
        members.outgoing.extend(&state.voters_outgoing);
        members.learners.extend(state.learners.iter().chain(&state.learners_next));
        members
    }

    /// Converts the configuration to the library's form.
    pub fn conf_state(&self, auto_leave: bool) -> ConfState {
        ConfState {
            voters: self.voters.iter().copied().collect(),
            voters_outgoing: self.outgoing.iter().copied().collect(),
            learners: self.learners.difference(&self.outgoing).copied().collect(),
            learners_next: self.learners.intersection(&self.outgoing).copied().collect(),
            auto_leave: auto_leave && !self.outgoing.is_empty(),
            ..ConfState::default()
        }
    }

    /// Returns the configuration as JSON, for the context of a proposal.
    pub fn context(&self) -> Vec<u8> {
        let Self { voters, outgoing, learners } = self;
        json!({"learners": learners, "outgoing": outgoing, "voters": voters}).to_string().into()
    }

    /// Returns the members after the change in `entry`.
    pub fn after(self, entry: &Entry) -> Self {
        if entry.context.is_empty() {
            return Self { outgoing: [].into(), ..self }; // the library's own entry, for auto-leave
        }
        serde_json::from_slice(&entry.context).expect("the context of a change")
    }

    /// Returns the proposal that leads to `new`, or `None` if the library cannot express it.
    pub fn change_to(&self, new: &Self, auto_leave: bool) -> Option<ConfChangeV2> {
        let mut change = ConfChangeV2::default();
        for node_id in &(&self.voters | &self.learners) | &(&new.voters | &new.learners) {
            let change_type = new.change_type_for(node_id);
            if change_type != self.change_type_for(node_id) {
                change.changes.push(single_change(node_id, change_type));
            }
        }
        if new.outgoing.is_empty() {
            return (change.changes.len() <= 1).then_some(change);
        }
        change.transition = match auto_leave {
            true => ConfChangeTransition::Implicit,
            false => ConfChangeTransition::Explicit,
        };
        (new.outgoing == self.voters && !change.changes.is_empty()).then_some(change)
    }

    /// Returns the type of change that makes a server what it is here: a voter, a learner or a
    /// non-member.
    fn change_type_for(&self, id: Id) -> ConfChangeType {
        match (self.voters.contains(&id), self.learners.contains(&id)) {
            (true, _) => ConfChangeType::AddNode,
            (_, true) => ConfChangeType::AddLearnerNode,
            _ => ConfChangeType::RemoveNode,
        }
    }
}

pub fn single_change(node_id: Id, change_type: ConfChangeType) -> ConfChangeSingle {
    ConfChangeSingle { node_id, change_type, ..Default::default() }
}

/// Returns a change in the library's older format, if it affects one server and is not joint.
pub fn as_v1(change: &ConfChangeV2) -> Option<ConfChange> {
    let [ConfChangeSingle { node_id, change_type, .. }] = *change.changes else { return None };
    let is_simple = change.transition == ConfChangeTransition::Auto;
    is_simple.then(|| ConfChange { node_id, change_type, ..Default::default() })
}
