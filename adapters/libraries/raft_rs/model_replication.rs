//! Tests single nodes of raft-rs in the states of replication that the cluster runs of the checker
//! raft-ref seldom reach: logs that differ in many terms, requested snapshots, and long batches.
//!
//! `node(3)` is a new server 1 of three voters, and `flush` handles its next `Ready`. `require!`
//! and `require_eq!` report a broken promise of the library's documentation to raft-ref.

use crate::models::{Random, flush, make_leader, message, node};
use crate::protocol::Position;
use crate::storage::{Store, snapshot};
use raft::eraftpb::MessageType::*;
use raft::{ProgressState, StateRole, prelude::*};

/// A term after those of all random logs.
const LATE_TERM: u64 = 30;

pub fn compare(random: &mut Random) {
    (0..60).for_each(|_| check_hints(random));
    check_requested_snapshot();
    check_restoring_roles();
    check_long_batch();
}

/// Returns a follower with a random log, and the term at each index from 0.
fn with_random_log(random: &mut Random) -> (RawNode<Store>, Vec<u64>) {
    let (mut node, mut terms, mut term) = (node(3), vec![0], 1);
    for index in 1..=random.between(1, 9) {
        term += random.pick(&[0, 0, 1, 2]);
        terms.push(term);
        node.raft.raft_log.append(&[Entry { index, term, ..Entry::default() }]);
    }
    node.raft.become_follower(LATE_TERM, 2);
    flush(&mut node);
    (node, terms)
}

/// Returns the last index up to `index` whose term is at most `term`.
fn last_up_to(terms: &[u64], index: u64, term: u64) -> u64 {
    terms.iter().take(index as usize + 1).filter(|&&own| own <= term).count() as u64 - 1
}

/// Checks that a follower and its leader each skip the entries that cannot match.
fn check_hints(random: &mut Random) {
    let ((mut leader, leading), (mut follower, following)) =
        (with_random_log(random), with_random_log(random));
    let (index, log_term) = (leading.len() as u64 - 1, leading[leading.len() - 1]);
    let _ = follower.step(Message { index, log_term, ..message(MsgAppend, 2, LATE_TERM + 1) });
    let Some(mut answer) = follower.raft.msgs.pop().filter(|it| it.reject) else { return };
    let mut hint = last_up_to(&following, index, log_term);
    require_eq!(REJECT_HINT, answer.reject_hint, hint, "that of {following:?} for {leading:?}");
    if random.pick(&[false, false, true]) {
        answer.log_term = 0; // as older versions send it
    } else {
        hint = last_up_to(&leading, hint, answer.log_term);
    }
    make_leader(&mut leader);
    let _ = leader.step(Message { from: 2, to: 1, ..answer });
    let (next, expected) = (leader.raft.prs().get(2).map(|it| it.next_idx), index.min(hint + 1));
    require_eq!(REJECTION, next, Some(expected), "the next index of {leading:?} for {following:?}");
}

/// Returns a leader whose first entry server 2 has acknowledged.
pub fn replicating_leader() -> RawNode<Store> {
    let mut node = node(3);
    make_leader(&mut node);
    let _ = node.step(Message { index: 1, ..message(MsgAppendResponse, 2, 1) });
    flush(&mut node);
    node
}

/// Checks that a request waits for a slow snapshot, and ends with the leader's term.
fn check_requested_snapshot() {
    let mut node = replicating_leader();
    let answer = message(MsgAppendResponse, 2, 1);
    let _ = node.step(Message { index: 1, reject: true, request_snapshot: 1, ..answer });
    node.mut_store().applied = 1; // only now can the storage make it
    let mut sent = 0;
    for _ in 0..node.raft.election_timeout() {
        node.tick();
        let _ = node.step(message(MsgHeartbeatResponse, 2, 1));
        sent += flush(&mut node).iter().filter(|it| it.msg_type == MsgSnapshot).count();
    }
    require_eq!(SNAPSHOT_REQUEST, sent, 1, "the number of snapshots for a request");
    make_leader(&mut node);
    let progress = node.raft.prs().get(2);
    let found = progress.map(|it| (it.state, it.pending_snapshot, it.pending_request_snapshot));
    require_eq!(NEW_PROGRESS, found, Some((ProgressState::Probe, 0, 0)), "(state, sent, asked)");
}

/// Checks that a leader takes no snapshot, and that a follower with one asks for no other.
fn check_restoring_roles() {
    let members = ConfState::from((vec![1, 2, 3], vec![]));
    let snapshot = snapshot(Position { index: 5, term: 1 }, members);
    let (mut leader, mut follower) = (replicating_leader(), node(3));
    let is_taken = leader.raft.restore(snapshot.clone()) && leader.raft.state == StateRole::Leader;
    require!(RESTORE, !is_taken, "a leader replaces its log");
    follower.raft.become_follower(1, 2);
    let asks = follower.raft.restore(snapshot) && follower.request_snapshot().is_ok();
    require!(SNAPSHOT_REQUEST, !asks, "a follower asks while it has an unwritten snapshot");
}

fn check_long_batch() {
    let mut node = replicating_leader();
    node.set_batch_append(true);
    (0..4).for_each(|_| _ = node.propose(Vec::new(), vec![1]));
    let appends = node.raft.msgs.iter().filter(|it| it.to == 2);
    let sent = Vec::from_iter(appends.flat_map(|it| it.entries.iter().map(|entry| entry.index)));
    let next = node.raft.prs().get(2).map_or(0, |it| it.next_idx);
    require_eq!(BATCH_APPEND, sent, Vec::from_iter(2..next), "the list of sent entries");
}
