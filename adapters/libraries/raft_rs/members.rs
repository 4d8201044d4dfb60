//! Translates membership changes for the adapter, the program through which the checker raft-ref
//! drives raft-rs one event at a time.
//!
//! raft-ref names whole configurations (`Members`), such as voters {1, 2, 3}, while the library's
//! entries hold differences, such as "add voter 3". A proposal also carries the whole configuration
//! in its context. So the log shows what was asked for, and raft-ref can compare that with the
//! configuration that the library computes from the differences.

use raft::prelude::*;
use raft_ref_kit::{Change, Id, Members, Suffrage};
use serde_json::json;

/// Converts a configuration from the library's form.
pub fn of(state: &ConfState) -> Members {
    let learners = state.learners.iter().chain(&state.learners_next);
    Members::new(&state.voters, &state.voters_outgoing, learners)
}

/// Converts a configuration to the library's form.
pub fn conf_state(members: &Members, auto_leave: bool) -> ConfState {
    let Members { voters, outgoing, learners } = members;
    ConfState {
        voters: voters.iter().copied().collect(),
        voters_outgoing: outgoing.iter().copied().collect(),
        learners: learners.difference(outgoing).copied().collect(),
        learners_next: learners.intersection(outgoing).copied().collect(),
        auto_leave: auto_leave && !outgoing.is_empty(),
        ..ConfState::default()
    }
}

/// Returns a configuration as JSON, for the context of a proposal.
pub fn context(Members { voters, outgoing, learners }: &Members) -> Vec<u8> {
    json!({"learners": learners, "outgoing": outgoing, "voters": voters}).to_string().into()
}

/// Returns the members after the change in `entry`.
pub fn after(before: &Members, entry: &Entry) -> Members {
    if entry.context.is_empty() {
        return before.leave_joint(); // the library's own entry, for auto-leave
    }
    serde_json::from_slice(&entry.context).expect("the context of a change")
}

/// Returns the proposal that leads to `new`, or `None` if the library cannot express it.
pub fn proposal(old: &Members, new: &Members, auto_leave: bool) -> Option<ConfChangeV2> {
    let mut change = ConfChangeV2::default();
    for Change { id, to, .. } in old.changes_to(new) {
        let change_type = match to {
            Suffrage::Voter => ConfChangeType::AddNode,
            Suffrage::Learner => ConfChangeType::AddLearnerNode,
            Suffrage::NonMember => ConfChangeType::RemoveNode,
        };
        change.changes.push(single_change(id, change_type));
    }
    // Without a joint configuration, the library changes at most one server.
    if new.outgoing.is_empty() {
        return (change.changes.len() <= 1).then_some(change);
    }
    change.transition = joint_transition(auto_leave);
    (new.outgoing == old.voters && !change.changes.is_empty()).then_some(change)
}

pub fn joint_transition(auto_leave: bool) -> ConfChangeTransition {
    match auto_leave {
        true => ConfChangeTransition::Implicit,
        false => ConfChangeTransition::Explicit,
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
