//! Confirms the real bugs of raft-rs, whose own integration tests are not in the crate.
//! Each test passes on the release, and fails with its bug.

use raft::eraftpb::MessageType::*;
use raft::{GetEntriesContext, ProgressState, ReadOnlyOption, StateRole};
use raft::{prelude::*, storage::MemStorage};

type Node = RawNode<MemStorage>;
const LEARNER: u64 = 9;

/// Server 1 among these voters and one learner.
fn server(voters: &[u64]) -> Node {
    let config = Config { pre_vote: true, check_quorum: true, ..Config::new(1) };
    let storage = MemStorage::new_with_conf_state((voters.to_vec(), vec![LEARNER]));
    RawNode::new(&config, storage, &slog::Logger::root(slog::Discard, slog::o!())).unwrap()
}

fn message(msg_type: MessageType, from: u64, term: u64) -> Message {
    Message { msg_type, from, to: 1, term, ..Message::default() }
}

/// Delivers a message, and returns the messages that it causes.
fn deliver(node: &mut Node, message: Message) -> Vec<Message> {
    node.raft.msgs.clear();
    node.step(message).unwrap();
    std::mem::take(&mut node.raft.msgs)
}

fn persist(node: &mut Node) {
    let ready = node.ready();
    node.store().wl().append(ready.entries()).unwrap();
    node.advance(ready);
}

/// The leader of term 1, whose first entry all voters have acknowledged.
fn leader(voters: &[u64]) -> Node {
    let mut node = server(voters);
    node.raft.become_candidate();
    node.raft.become_leader();
    persist(&mut node);
    for &voter in &voters[1..] {
        deliver(&mut node, Message { index: 1, ..message(MsgAppendResponse, voter, 1) });
    }
    node
}

/// A follower of server 2 in term 2.
fn follower() -> Node {
    let mut node = server(&[1, 2, 3]);
    deliver(&mut node, message(MsgHeartbeat, 2, 2));
    node
}

fn follower_with_an_unapplied_change() -> Node {
    let mut node = follower();
    let entry_type = EntryType::EntryConfChange;
    let entries = vec![Entry { entry_type, index: 1, term: 2, ..Entry::default() }].into();
    deliver(&mut node, Message { entries, commit: 1, ..message(MsgAppend, 2, 2) });
    node
}

/// A leader that waits for its storage to fetch entries for the learner.
fn fetching_leader() -> (Node, GetEntriesContext) {
    let mut node = leader(&[1, 2]);
    node.store().wl().trigger_log_unavailable(true);
    deliver(&mut node, message(MsgHeartbeatResponse, LEARNER, 1));
    node.store().wl().trigger_log_unavailable(false);
    let fetch = node.store().wl().take_get_entries_context().unwrap();
    (node, fetch)
}

fn remove(node: &mut Node, node_id: u64) {
    let change_type = ConfChangeType::RemoveNode;
    node.apply_conf_change(&ConfChange { node_id, change_type, ..Default::default() }).unwrap();
}

fn read_from(sender: u64) -> Message {
    Message { entries: vec![Entry::default()].into(), ..message(MsgReadIndex, sender, 0) }
}

fn snapshot_at(index: u64) -> Message {
    let mut request = message(MsgSnapshot, 2, 2);
    let metadata = request.mut_snapshot().mut_metadata();
    (metadata.index, metadata.term) = (index, 2);
    metadata.mut_conf_state().voters = vec![1, 2, 3];
    request
}

#[test]
fn a_removal_releases_reads() {
    let mut node = leader(&[1, 2]);
    node.read_index(b"read".to_vec());
    remove(&mut node, 2);
    assert_eq!(node.ready().read_states().len(), 1);
}

#[test]
fn a_forwarded_read_keeps_its_sender() {
    assert_eq!(deliver(&mut follower(), read_from(3))[0].from, 3);
}

#[test]
fn a_read_can_be_forwarded_twice() {
    let forwarded = deliver(&mut follower(), read_from(3)).remove(0);
    assert_eq!(deliver(&mut follower(), forwarded).len(), 1);
}

#[test]
fn a_sole_voter_answers_a_learner() {
    let replies = deliver(&mut leader(&[1]), read_from(LEARNER));
    assert!(replies.iter().any(|reply| reply.msg_type == MsgReadIndexResp));
}

#[test]
fn lease_reads_need_the_quorum_check() {
    let config = Config { read_only_option: ReadOnlyOption::LeaseBased, ..Config::new(1) };
    assert!(config.validate().is_err());
}

#[test]
fn a_fetch_ends_at_a_deposed_leader() {
    let (mut node, fetch) = fetching_leader();
    deliver(&mut node, message(MsgHeartbeat, 2, 2));
    node.on_entries_fetched(fetch);
    assert_eq!(node.raft.msgs, []);
}

#[test]
fn a_fetch_ends_for_a_removed_follower() {
    let (mut node, fetch) = fetching_leader();
    remove(&mut node, LEARNER);
    node.on_entries_fetched(fetch);
    assert_eq!(node.raft.msgs, []);
}

#[test]
fn new_entries_must_be_synced() {
    let mut node = leader(&[1, 2]);
    node.propose(vec![], b"command".to_vec()).unwrap();
    assert!(node.ready().must_sync());
}

#[test]
fn a_limited_read_returns_an_entry() {
    let mut node = leader(&[1, 2]);
    node.propose(vec![], b"command".to_vec()).unwrap();
    persist(&mut node);
    let requests = deliver(&mut node, message(MsgHeartbeatResponse, LEARNER, 1));
    assert_eq!(requests[0].entries.len(), 1);
}

#[test]
fn an_overtaken_snapshot_is_persisted() {
    let mut node = follower();
    deliver(&mut node, snapshot_at(4));
    let ready = node.ready();
    let number = ready.number();
    node.store().wl().apply_snapshot(ready.snapshot().clone()).unwrap();
    node.advance_append_async(ready);
    deliver(&mut node, snapshot_at(7));
    node.on_persist_ready(number);
    assert_eq!(node.raft.raft_log.persisted, 4);
}

#[test]
fn an_unapplied_change_prevents_a_transfer() {
    let mut node = follower_with_an_unapplied_change();
    deliver(&mut node, message(MsgTimeoutNow, 2, 2));
    assert_eq!(node.raft.state, StateRole::Follower);
}

#[test]
fn an_unapplied_change_prevents_a_campaign() {
    let mut node = follower_with_an_unapplied_change();
    node.campaign().unwrap();
    assert_eq!(node.raft.state, StateRole::Follower);
}

#[test]
fn a_pre_candidate_grants_a_pre_vote() {
    let mut node = follower();
    while node.raft.state == StateRole::Follower {
        node.tick();
    }
    let replies = deliver(&mut node, message(MsgRequestPreVote, 3, 3));
    assert!(replies.iter().any(|reply| !reply.reject));
}

#[test]
fn a_new_pre_vote_forgets_old_refusals() {
    let mut node = server(&[1, 2, 3]);
    node.raft.become_candidate();
    deliver(&mut node, Message { reject: true, ..message(MsgRequestVoteResponse, 2, 1) });
    node.campaign().unwrap();
    deliver(&mut node, message(MsgRequestPreVoteResponse, 2, 2));
    assert_eq!(node.raft.state, StateRole::Candidate);
}

#[test]
fn an_outdated_pre_vote_is_answered() {
    let replies = deliver(&mut follower(), message(MsgRequestPreVote, 3, 1));
    assert!(replies.iter().any(|reply| reply.term == 2));
}

#[test]
fn a_new_server_votes_at_once() {
    let replies = deliver(&mut server(&[1, 2]), message(MsgRequestVote, 2, 1));
    assert!(replies.iter().any(|reply| !reply.reject));
}

#[test]
fn no_transfer_to_a_learner_starts() {
    let mut node = leader(&[1, 2]);
    node.transfer_leader(LEARNER);
    assert_eq!(node.propose(vec![], b"command".to_vec()), Ok(()));
}

#[test]
fn a_reply_counts_for_the_quorum_check() {
    let mut node = leader(&[1, 2]);
    for _ in 0..node.raft.election_timeout() {
        node.tick();
    }
    assert_eq!(node.raft.state, StateRole::Leader);
}

#[test]
fn the_leader_tracks_its_own_commit_index() {
    assert_eq!(leader(&[1, 2]).raft.prs().get(1).unwrap().committed_index, 1);
}

#[test]
fn a_leader_does_not_probe_itself() {
    assert_eq!(leader(&[1, 2]).raft.prs().get(1).unwrap().state, ProgressState::Replicate);
}

#[test]
fn a_new_leader_confirms_no_outdated_read() {
    // Server 2 can commit this entry without telling server 1.
    let mut node = follower();
    let entries = vec![Entry { index: 1, term: 2, ..Entry::default() }].into();
    deliver(&mut node, Message { entries, ..message(MsgAppend, 2, 2) });
    persist(&mut node);
    node.raft.become_candidate();
    node.raft.become_leader();
    node.read_index(vec![1]);
    deliver(&mut node, Message { context: vec![1].into(), ..message(MsgHeartbeatResponse, 3, 3) });
    assert!(node.ready().read_states().iter().all(|read| read.index >= 1));
}

#[test]
fn all_confirmed_reads_are_answered() {
    let mut node = leader(&[1, 2, 3]);
    for sender in [2, 3] {
        let mut read = read_from(u64::from(sender));
        read.entries[0].data = vec![sender].into();
        deliver(&mut node, read);
    }
    let confirmation = Message { context: vec![3].into(), ..message(MsgHeartbeatResponse, 2, 1) };
    let replies = deliver(&mut node, confirmation);
    assert_eq!(replies.iter().filter(|reply| reply.msg_type == MsgReadIndexResp).count(), 2);
}

#[test]
fn a_learner_votes() {
    let mut node = server(&[2, 3]);
    let change_type = ConfChangeType::AddLearnerNode;
    node.apply_conf_change(&ConfChange { node_id: 1, change_type, ..Default::default() }).unwrap();
    let replies = deliver(&mut node, message(MsgRequestVote, 2, 1));
    assert!(replies.iter().any(|reply| !reply.reject));
}

#[test]
fn an_unwritten_snapshot_is_not_persisted() {
    let mut node = follower();
    deliver(&mut node, snapshot_at(4));
    assert_eq!((node.raft.raft_log.committed, node.raft.raft_log.persisted), (4, 0));
}

#[test]
fn an_outgoing_voter_accepts_a_snapshot() {
    let mut request = snapshot_at(4);
    let members = request.mut_snapshot().mut_metadata().mut_conf_state();
    (members.voters, members.voters_outgoing) = (vec![2, 3, 4], vec![1, 2, 3]);
    assert_eq!(deliver(&mut follower(), request)[0].index, 4);
}

#[test]
fn an_election_spreads_the_commit_index() {
    let holding = |length, commit| {
        let mut node = follower();
        let entry_at = |index| Entry { index, term: 2, ..Entry::default() };
        let entries = (1..=length).map(entry_at).collect();
        deliver(&mut node, Message { entries, commit, ..message(MsgAppend, 2, 2) });
        node.campaign().unwrap();
        node
    };
    let request = holding(1, 1).raft.msgs.remove(0);
    let mut node = holding(2, 0);
    assert!(deliver(&mut node, Message { from: 3, to: 1, ..request })[0].reject);
    assert_eq!(node.raft.raft_log.committed, 1);
}

#[test]
fn a_committed_change_is_announced() {
    let mut node = leader(&[1, 2]);
    node.skip_bcast_commit(true);
    node.propose_conf_change(vec![], ConfChange { node_id: 3, ..Default::default() }).unwrap();
    persist(&mut node);
    let requests = deliver(&mut node, Message { index: 2, ..message(MsgAppendResponse, 2, 1) });
    assert_eq!(node.raft.raft_log.committed, 2);
    assert!(requests.iter().any(|request| request.commit == 2));
}
