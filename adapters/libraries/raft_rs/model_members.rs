//! Models quorums and changes of members with plain sets, and compares raft-rs with that model
//! under random changes, valid or not, among nine servers.
//!
//! The comparison needs no cluster, and runs once in the adapter through which the checker raft-ref
//! drives raft-rs. `require_eq!` reports a difference as a broken promise of the library's
//! documentation. The checks of running servers use the same model of quorums.

use crate::members::{self, single_change};
use crate::models::{Random, message, node};
use crate::protocol::{Id, Members, Position};
use crate::storage::snapshot;
use raft::eraftpb::{ConfChangeTransition::*, ConfChangeType::*};
use raft::{Changer, ProgressTracker, prelude::*};
use std::collections::BTreeSet;

const SERVERS: Id = 9;

/// Returns the sets of which a quorum needs a majority.
fn voter_sets(members: &Members) -> impl Iterator<Item = &BTreeSet<Id>> {
    [&members.voters, &members.outgoing].into_iter().filter(|voters| !voters.is_empty())
}

/// Returns whether an election is won, or `None` while the missing votes can decide it.
pub fn election_result(members: &Members, vote: &dyn Fn(Id) -> Option<bool>) -> Option<bool> {
    let wins_if = |missing| {
        voter_sets(members).all(|voters| {
            2 * voters.iter().filter(|&&id| vote(id).unwrap_or(missing)).count() > voters.len()
        })
    };
    // The result is known if it is the same whether the missing votes are granted or refused.
    Some(wins_if(false)).filter(|&is_won| is_won == wins_if(true))
}

/// Returns the last index that may be committed, and whether two of the `groups` have it.
/// Group 0 stands for none.
pub fn quorum_index(
    members: &Members,
    matched: &dyn Fn(Id) -> u64,
    groups: Option<&[(Id, u64)]>,
) -> (u64, bool) {
    let (mut index, mut spans_groups) = (u64::MAX, true);
    for voters in voter_sets(members) {
        let own = || groups.into_iter().flatten().filter(|(id, _)| voters.contains(id));
        let in_two_groups = |index| {
            let mut found = own().filter(|&&(id, group)| group > 0 && matched(id) >= index);
            found.next().is_some_and(|first| found.any(|other| other.1 != first.1))
        };
        let is_enough = |&index: &u64| {
            let count = voters.iter().filter(|&&id| matched(id) >= index).count();
            // With two groups among the voters, an entry must be in two. With only one, a majority
            // is enough, unless some voter has no group: then all must have the entry.
            let suits_groups = match in_two_groups(0) {
                true => in_two_groups(index),
                false => own().all(|&(_, group)| group > 0) || count == voters.len(),
            };
            2 * count > voters.len() && suits_groups
        };
        let best = voters.iter().map(|&id| matched(id)).filter(is_enough).max();
        index = index.min(best.unwrap_or(0));
        spans_groups &= in_two_groups(0);
    }
    (index, spans_groups)
}

/// Returns the members after a joint or a simple change, or `None` if it is invalid.
fn changed(members: &Members, changes: &[ConfChangeSingle], is_joint: bool) -> Option<Members> {
    let mut new = members.clone();
    // The library ignores a change of server 0.
    for change in changes.iter().filter(|change| change.node_id != 0) {
        new.voters.remove(&change.node_id);
        new.learners.remove(&change.node_id);
        match change.change_type {
            AddNode => new.voters.insert(change.node_id),
            AddLearnerNode => new.learners.insert(change.node_id),
            RemoveNode => false,
        };
    }
    let fits = if is_joint {
        new.outgoing = members.voters.clone();
        !members.voters.is_empty()
    } else {
        (&members.voters ^ &new.voters).len() <= 1
    };
    (fits && members.outgoing.is_empty() && !new.voters.is_empty()).then_some(new)
}

pub fn compare(random: &mut Random) {
    check_pairs();
    for voters in (0..=SERVERS).cycle().take(30) {
        let mut node = node(voters);
        let mut model = Members { voters: (1..=voters).collect(), ..Members::default() };
        for _ in 0..12 {
            let change = random_change(random);
            let is_simple = Changer::new(node.raft.prs()).simple(&change.changes).is_ok();
            let expected = changed(&model, &change.changes, false).is_some();
            require_eq!(CHANGES, is_simple, expected, "simple({change:?}).is_ok() on {model:?}");
            let is_joint = change.transition != Auto || change.changes.len() > 1;
            let expected = if is_joint || !change.changes.is_empty() {
                changed(&model, &change.changes, is_joint)
            } else {
                Some(Members { outgoing: [].into(), ..model.clone() }).filter(|new| *new != model)
            };
            let result = node.apply_conf_change(&change).ok();
            let members = result.as_ref().map(members::of);
            require_eq!(CHANGES, members, expected, "{model:?} after {change:?}");
            if members != expected {
                break;
            }
            model = members.unwrap_or(model);
            let tracked = BTreeSet::from_iter(node.raft.prs().iter().map(|(&id, _)| id));
            require_eq!(CHANGES, tracked, model.all(), "the set of servers with a Progress");
            if let Some(state) = result {
                let auto_leave = is_joint && change.transition != Explicit;
                require_eq!(CHANGES, state.auto_leave, auto_leave, "auto_leave after {change:?}");
                (0..4).for_each(|_| compare_quorums(node.raft.mut_prs(), &model, random));
                check_restore(state, random.pick(&[0, 3]));
            }
        }
    }
}

/// Checks each two changes of one voter or non-member within a joint change.
fn check_pairs() {
    let types = [AddNode, AddLearnerNode, RemoveNode];
    let model = Members { voters: (1..=3).collect(), ..Members::default() };
    for pair in types.into_iter().flat_map(|first| types.map(|second| [first, second])) {
        for id in [2, 4] {
            let changes = pair.map(|change_type| single_change(id, change_type));
            let change = ConfChangeV2 { changes: changes.to_vec().into(), ..Default::default() };
            let members = node(3).apply_conf_change(&change).ok().as_ref().map(members::of);
            require_eq!(
                CHANGES,
                members,
                changed(&model, &changes, true),
                "the result of {change:?}"
            );
        }
    }
}

fn random_change(random: &mut Random) -> ConfChangeV2 {
    let transition = random.pick(&[Auto, Auto, Auto, Auto, Implicit, Explicit]);
    let mut change = ConfChangeV2 { transition, ..ConfChangeV2::default() };
    for _ in 0..random.pick(&[0, 0, 0, 1, 1, 2, 5]) {
        let highest = random.pick(&[2, SERVERS]);
        let change_type = random.pick(&[AddNode, AddLearnerNode, RemoveNode]);
        change.changes.push(single_change(random.between(0, highest), change_type));
    }
    change
}

fn compare_quorums(tracker: &mut ProgressTracker, model: &Members, random: &mut Random) {
    let (mut indexes, mut groups, mut votes) = (Vec::new(), Vec::new(), Vec::new());
    // This is the range of the commit groups, in which 0 is none.
    let (lowest, highest) = random.pick(&[(0, 1), (0, 3), (1, 1), (1, 2)]);
    tracker.reset_votes();
    for id in 1..=SERVERS {
        let (index, group) = (random.between(0, 6), random.between(lowest, highest));
        let vote = random.pick(&[None, Some(true), Some(true), Some(false)]);
        if let Some(progress) = tracker.get_mut(id) {
            (progress.matched, progress.commit_group_id) = (index, group);
        }
        vote.into_iter().for_each(|vote| tracker.record_vote(id, vote));
        indexes.push(index);
        groups.push((id, group));
        votes.push(vote);
    }
    let matched = |id| indexes[id as usize - 1];
    tracker.enable_group_commit(false);
    let (found, expected) =
        (tracker.maximal_committed_index(), quorum_index(model, &matched, None));
    require_eq!(QUORUMS, found, expected, "the commit index of {model:?} at {indexes:?}");
    tracker.enable_group_commit(true);
    let (found, expected) =
        (tracker.maximal_committed_index(), quorum_index(model, &matched, Some(&groups)));
    require_eq!(GROUP_COMMIT, found, expected, "that of {model:?} at {indexes:?} in {groups:?}");
    let result = election_result(model, &|id| votes[id as usize - 1]);
    let expected = result.map_or("Pending", |is_won| if is_won { "Won" } else { "Lost" });
    let found = format!("{:?}", tracker.tally_votes().2); // its type is private
    require_eq!(QUORUMS, found, expected, "the result of {model:?} with {votes:?}");
    let voters = &model.voters | &model.outgoing;
    let tally = |vote| voters.iter().filter(|&&id| votes[id as usize - 1] == Some(vote)).count();
    let (granted, refused, _) = tracker.tally_votes();
    require_eq!(QUORUMS, [granted, refused], [true, false].map(tally), "the tally of {model:?}");
    let (ids, count) = (tracker.conf().voters().ids(), voters.len());
    require_eq!(QUORUMS, (ids.len(), ids.is_empty()), (count, false), "(len, is_empty) of ids()");
    let is_voter = voter_sets(model).any(|voters| voters.contains(&1));
    require_eq!(QUORUMS, ids.contains(1), is_voter, "ids().contains(1) of {model:?}");
}

/// Sends a snapshot to a node that knows some `voters`, or none as a new node of TiKV.
fn check_restore(mut state: ConfState, voters: Id) {
    state.unknown_fields.add_varint(99, 1); // as from a later version
    let (mut node, members) = (node(voters), members::of(&state));
    let mut request = message(MessageType::MsgSnapshot, 2, 1);
    request.set_snapshot(snapshot(Position { index: 5, term: 1 }, state.clone()));
    let is_taken = node.step(request).is_ok() && node.snap().is_some();
    require_eq!(
        RESTORE,
        is_taken,
        members.all().contains(&1),
        "whether server 1 takes {members:?}"
    );
    if is_taken {
        let restored = node.raft.prs().conf().to_conf_state();
        let is_voter = voter_sets(&members).any(|voters| voters.contains(&1));
        require_eq!(RESTORE, members::of(&restored), members, "the configuration");
        let tracked = BTreeSet::from_iter(node.raft.prs().iter().map(|(&id, _)| id));
        require_eq!(RESTORE, tracked, members.all(), "the set of servers with a Progress");
        require_eq!(RESTORE, restored.auto_leave, state.auto_leave, "auto_leave");
        require_eq!(PROMOTABLE, node.raft.promotable(), is_voter, "promotable() after a snapshot");
    }
}
