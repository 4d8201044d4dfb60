//! The bugs of raft-rs 0.7.0 on its public API, without raft-ref. A test passes if its bug exists.

use protobuf::Message as _;
use raft::{prelude::*, storage::MemStorage};

type Node = RawNode<MemStorage>;

fn start(id: u64, storage: MemStorage) -> Node {
    start_with(&Config::new(id), storage)
}

fn start_with(config: &Config, storage: MemStorage) -> Node {
    RawNode::new(config, storage, &slog::Logger::root(slog::Discard, slog::o!())).unwrap()
}

#[derive(Default)]
struct Cluster {
    nodes: Vec<Node>,
    in_flight: Vec<Message>,
    reads: Vec<ReadState>,
    /// The server whose writes reach only its cache.
    stalled_disk: Option<u64>,
}

impl Cluster {
    fn new(voters: &[u64], learners: &[u64]) -> Self {
        let storage = || MemStorage::new_with_conf_state((voters.to_vec(), learners.to_vec()));
        let nodes = voters.iter().chain(learners).map(|&id| start(id, storage())).collect();
        Self { nodes, ..Self::default() }
    }

    fn node(&mut self, id: u64) -> &mut Node {
        &mut self.nodes[id as usize - 1]
    }

    fn process_readies(&mut self, id: u64) {
        let node = &mut self.nodes[id as usize - 1];
        while node.has_ready() {
            let mut ready = node.ready();
            if !ready.snapshot().is_empty() {
                node.store().wl().apply_snapshot(ready.snapshot().clone()).unwrap();
            }
            node.store().wl().append(ready.entries()).unwrap();
            if let Some(hard_state) = ready.hs() {
                node.store().wl().set_hardstate(hard_state.clone());
            }
            self.reads.extend(ready.take_read_states());
            self.in_flight.extend(ready.take_messages());
            if self.stalled_disk == Some(id) {
                node.advance_append_async(ready);
                continue;
            }
            self.in_flight.extend(ready.take_persisted_messages());
            let committed = ready.take_committed_entries();
            let mut light = node.advance_append(ready);
            self.in_flight.extend(light.take_messages());
            for entry in committed.iter().chain(light.committed_entries()) {
                if entry.entry_type == EntryType::EntryConfChange {
                    let change = ConfChange::parse_from_bytes(&entry.data).unwrap();
                    node.apply_conf_change(&change).unwrap();
                }
            }
            node.advance_apply();
        }
    }

    /// Delivers the messages between these servers until none is left.
    fn settle(&mut self, ids: &[u64]) {
        loop {
            ids.iter().for_each(|&id| self.process_readies(id));
            let is_inside = |m: &Message| ids.contains(&m.from) && ids.contains(&m.to);
            let Some(at) = self.in_flight.iter().position(is_inside) else { return };
            let message = self.in_flight.remove(at);
            let _ = self.node(message.to).step(message);
        }
    }

    /// Delivers the messages of one server, but not the answers.
    fn deliver_from(&mut self, id: u64) {
        self.process_readies(id);
        for message in std::mem::take(&mut self.in_flight) {
            self.node(message.to).step(message).unwrap();
        }
    }

    fn elect(&mut self, id: u64, reachable: &[u64]) {
        self.node(id).campaign().unwrap();
        self.settle(reachable);
    }

    fn change_leader(&mut self, node_id: u64, change_type: ConfChangeType) {
        let change = ConfChange { node_id, change_type, ..Default::default() };
        self.node(node_id).propose_conf_change(vec![], change).unwrap();
    }

    /// Proposes a command, and returns its index once it is committed.
    fn write(&mut self, id: u64, reachable: &[u64]) -> u64 {
        self.node(id).propose(vec![], b"kept".to_vec()).unwrap();
        self.settle(reachable);
        let log = &self.node(id).raft.raft_log;
        assert_eq!(log.committed, log.last_index());
        log.committed
    }

    /// The last message that a server has sent.
    fn last_from(&mut self, id: u64) -> Message {
        self.process_readies(id);
        self.in_flight.iter().rfind(|m| m.from == id).unwrap().clone()
    }

    /// Elects server 3 without server 1, and returns whether the two commit different entries.
    fn loses_entry(&mut self, index: u64) -> bool {
        self.elect(3, &[2, 3]);
        self.write(3, &[2, 3]);
        let [old, new] = [0, 2].map(|slot| &self.nodes[slot].raft.raft_log);
        old.committed.min(new.committed) >= index && old.term(index) != new.term(index)
    }

    /// Gives a server its messages, and restarts it between steps 4 and 5 of the library's guide.
    fn crash_before_hard_state(&mut self, id: u64) {
        for message in std::mem::take(&mut self.in_flight) {
            assert_eq!(message.to, id);
            self.node(id).step(message).unwrap();
        }
        let (ready, storage) = (self.node(id).ready(), self.node(id).store().clone());
        storage.wl().append(ready.entries()).unwrap();
        *self.node(id) = start(id, storage);
    }

    fn index_of_read(&mut self, id: u64, context: &[u8]) -> u64 {
        self.process_readies(id);
        self.reads.iter().find(|read| read.request_ctx == context).unwrap().index
    }
}

#[test]
fn a_demoted_leader_answers_a_stale_read() {
    let mut cluster = Cluster::new(&[1, 2], &[]);
    cluster.elect(1, &[1, 2]);
    cluster.change_leader(1, ConfChangeType::AddLearnerNode);
    cluster.settle(&[1, 2]);
    cluster.elect(2, &[2]);
    let written = cluster.write(2, &[2]);
    cluster.node(1).read_index(b"read".to_vec());
    assert!(cluster.index_of_read(1, b"read") < written);
}

#[test]
#[should_panic(expected = "called `Option::unwrap()` on a `None` value")]
fn a_removed_leader_panics_when_it_commits() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.elect(1, &[1, 2, 3]);
    cluster.change_leader(1, ConfChangeType::RemoveNode);
    cluster.write(1, &[1, 2, 3]);
}

#[test]
fn a_repeated_read_request_confirms_a_newer_read() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.elect(1, &[1, 2, 3]);
    cluster.node(2).read_index(b"old".to_vec());
    let request = cluster.last_from(2);
    cluster.settle(&[1, 2]);
    let heartbeat = cluster.in_flight.pop().unwrap();
    cluster.node(3).step(heartbeat).unwrap();
    let late_answer = cluster.last_from(3);

    cluster.elect(2, &[2, 3]);
    let written = cluster.write(2, &[2, 3]);
    cluster.node(1).read_index(b"new".to_vec());
    cluster.node(1).step(request).unwrap();
    cluster.node(1).step(late_answer).unwrap();
    assert!(cluster.index_of_read(1, b"new") < written);
}

#[test]
fn a_learner_applies_a_command_that_its_sole_voter_has_lost() {
    let mut cluster = Cluster::new(&[1], &[2]);
    cluster.stalled_disk = Some(1);
    cluster.elect(1, &[1, 2]);
    cluster.node(1).propose(vec![], b"lost".to_vec()).unwrap();
    cluster.settle(&[1, 2]);

    // Server 1 crashes with nothing on its disk.
    *cluster.node(1) = start(1, MemStorage::new_with_conf_state(([1], [2])));
    cluster.stalled_disk = None;
    cluster.elect(1, &[1, 2]);
    let index = cluster.write(1, &[1, 2]);
    for (id, command) in [(1, "kept"), (2, "lost")] {
        let log = &cluster.node(id).raft.raft_log;
        assert_eq!(log.applied, index);
        assert_eq!(log.all_entries()[index as usize - 1].data, command);
    }
}

#[test]
fn a_lease_outlasts_the_next_election() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    let read_only_option = raft::ReadOnlyOption::LeaseBased;
    let config = Config { check_quorum: true, read_only_option, ..Config::default() };
    for (id, node) in (1..).zip(&mut cluster.nodes) {
        let min_election_tick = config.election_tick + id as usize;
        let max_election_tick = min_election_tick + 1;
        let config = Config { id, min_election_tick, max_election_tick, ..config };
        *node = start_with(&config, node.store().clone());
    }
    cluster.elect(1, &[1, 2, 3]);

    // All clocks run at the same rate, until server 2 times out.
    for _ in 0..config.election_tick + 2 {
        cluster.nodes.iter_mut().for_each(|node| _ = node.tick());
        cluster.settle(&[2, 3]);
    }
    let written = cluster.write(2, &[2, 3]);
    cluster.node(1).read_index(b"read".to_vec());
    assert!(cluster.index_of_read(1, b"read") < written);
}

#[test]
fn an_old_snapshot_discards_a_committed_entry() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.elect(1, &[1, 2, 3]);
    cluster.node(2).request_snapshot().unwrap();
    let request = cluster.last_from(2);
    cluster.node(1).step(request).unwrap();
    let old_snapshot = cluster.last_from(1);

    // Server 2 forgets its request in a restart. The snapshot is late, and reported as failed.
    cluster.in_flight.clear();
    *cluster.node(2) = start(2, cluster.node(2).store().clone());
    cluster.node(1).report_snapshot(2, SnapshotStatus::Failure);
    cluster.node(1).ping();
    cluster.node(1).skip_bcast_commit(true);
    let written = cluster.write(1, &[1, 2]);
    cluster.node(2).request_snapshot().unwrap();
    cluster.node(2).step(old_snapshot).unwrap();
    assert!(cluster.loses_entry(written));
}

/// A storage that cannot give the term of one entry.
struct UnavailableTerm(MemStorage, u64);

impl Storage for UnavailableTerm {
    fn term(&self, index: u64) -> raft::Result<u64> {
        if index == self.1 {
            return Err(raft::StorageError::Unavailable.into());
        }
        self.0.term(index)
    }

    fn initial_state(&self) -> raft::Result<RaftState> {
        self.0.initial_state()
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: raft::GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        self.0.entries(low, high, max_size, context)
    }

    fn first_index(&self) -> raft::Result<u64> {
        self.0.first_index()
    }

    fn last_index(&self) -> raft::Result<u64> {
        self.0.last_index()
    }

    fn snapshot(&self, request_index: u64, to: u64) -> raft::Result<Snapshot> {
        self.0.snapshot(request_index, to)
    }
}

#[test]
fn an_unavailable_term_discards_a_committed_entry() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.elect(1, &[1, 2, 3]);
    cluster.node(1).skip_bcast_commit(true);
    cluster.node(1).propose(vec![], b"first".to_vec()).unwrap();
    cluster.process_readies(1);
    let copy = cluster.in_flight.iter().find(|m| m.to == 2).unwrap().clone();
    cluster.deliver_from(1);
    let written = cluster.write(1, &[1, 2]);
    cluster.process_readies(3);
    cluster.in_flight.clear();

    let storage = cluster.node(2).store().clone();
    let failing = UnavailableTerm(storage.clone(), written - 1);
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    let mut node = RawNode::new(&Config::new(2), failing, &logger).unwrap();
    node.step(copy).unwrap();
    let ready = node.ready();
    storage.wl().append(ready.entries()).unwrap();
    *cluster.node(2) = start(2, storage);
    assert!(cluster.loses_entry(written));
}

#[test]
fn a_batch_commits_an_entry_that_only_the_leader_has() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.node(1).set_batch_append(true);
    cluster.elect(1, &[1, 2, 3]);
    cluster.node(1).propose(vec![], b"kept".to_vec()).unwrap();
    cluster.node(1).ping();
    cluster.deliver_from(1);
    cluster.process_readies(3);
    let heartbeat_answer = cluster.last_from(2);
    cluster.in_flight.clear();

    // These three calls share one Ready.
    cluster.node(1).step(heartbeat_answer).unwrap();
    cluster.node(1).report_unreachable(2);
    cluster.node(1).propose(vec![], b"lost".to_vec()).unwrap();
    cluster.settle(&[1, 2]);
    assert!(cluster.loses_entry(3));
}

#[test]
fn an_old_change_alters_the_members_of_a_snapshot() {
    let mut node = start(2, MemStorage::new_with_conf_state(([1, 2], [])));
    let change_type = ConfChangeType::AddLearnerNode;
    let change = ConfChange { node_id: 3, change_type, ..Default::default() };
    let (entry_type, data) = (EntryType::EntryConfChange, change.write_to_bytes().unwrap().into());
    let from_leader =
        |msg_type| Message { msg_type, from: 1, to: 2, term: 1, ..Default::default() };
    let entries = vec![Entry { index: 1, term: 1, entry_type, data, ..Default::default() }].into();
    node.step(Message { entries, commit: 1, ..from_leader(MessageType::MsgAppend) }).unwrap();
    let ready = node.ready();
    node.store().wl().append(ready.entries()).unwrap();
    assert_eq!(node.advance_append(ready).committed_entries().len(), 1);

    // Before the apply thread has its turn, a snapshot arrives in which server 3 is a voter.
    let mut message = from_leader(MessageType::MsgSnapshot);
    let snapshot = message.mut_snapshot().mut_metadata();
    (snapshot.index, snapshot.term) = (2, 1);
    snapshot.set_conf_state(([1, 2, 3], []).into());
    node.step(message).unwrap();
    assert!(node.raft.prs().conf().voters().contains(3));
    assert_eq!(node.apply_conf_change(&change).unwrap().learners, [3]);
}

#[test]
fn a_crash_before_the_hard_state_loses_a_committed_entry() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.elect(1, &[1, 2, 3]);
    for node_id in [3, 2] {
        let change_type = ConfChangeType::AddLearnerNode;
        let change = ConfChange { node_id, change_type, ..Default::default() };
        cluster.node(1).propose_conf_change(vec![], change).unwrap();
        cluster.settle(&[1, 2]);
    }
    cluster.crash_before_hard_state(3);

    let index = cluster.write(1, &[1]);
    cluster.elect(3, &[2, 3]);
    let [old, new] = [0, 2].map(|slot| &cluster.nodes[slot].raft.raft_log);
    assert!(old.applied.min(new.applied) >= index);
    assert_ne!(old.term(index), new.term(index));
}

#[test]
fn a_committed_empty_change_cannot_be_applied() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.elect(1, &[1, 2, 3]);
    let empty = ConfChangeV2 { transition: ConfChangeTransition::Explicit, ..Default::default() };
    let mut joint = empty.clone();
    joint.changes.push(ConfChangeSingle { node_id: 4, ..Default::default() });
    for (change, is_valid) in [(joint, true), (empty, false)] {
        cluster.node(1).propose_conf_change(vec![], change.clone()).unwrap();
        cluster.settle(&[1, 2, 3]);
        for node in &mut cluster.nodes {
            let last = node.raft.raft_log.all_entries().pop().unwrap();
            assert_eq!(last.index, node.raft.raft_log.committed);
            assert_eq!(last.data, change.write_to_bytes().unwrap());
            assert_eq!(node.apply_conf_change(&change).is_ok(), is_valid);
        }
    }
}

#[test]
fn a_transfer_to_a_lower_priority_leaves_no_leader() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.node(3).set_priority(-1);
    cluster.elect(1, &[1, 2, 3]);
    cluster.node(1).transfer_leader(3);
    cluster.settle(&[1, 2, 3]);
    assert!(cluster.nodes.iter().all(|node| node.raft.state == raft::StateRole::Follower));
}

#[test]
fn a_late_rejection_moves_the_next_index_below_the_matched_index() {
    let mut cluster = Cluster::new(&[1, 2], &[]);
    cluster.elect(1, &[1, 2]);
    (0..3).for_each(|_| cluster.node(1).propose(vec![], vec![1]).unwrap());
    cluster.process_readies(1);
    cluster.in_flight.rotate_right(1);
    cluster.deliver_from(1);
    let (acknowledgement, rejection) = (cluster.last_from(2), cluster.in_flight.remove(0));
    cluster.node(1).step(acknowledgement).unwrap();
    cluster.node(1).report_unreachable(2);
    cluster.node(1).step(rejection).unwrap();
    let progress = cluster.node(1).raft.prs().get(2).unwrap();
    assert_eq!((progress.matched, progress.next_idx), (3, 2));
}

#[test]
fn a_follower_with_the_whole_log_stays_in_probe() {
    let mut cluster = Cluster::new(&[1, 2], &[]);
    cluster.elect(1, &[1, 2]);
    cluster.node(1).report_unreachable(2);
    for _ in 0..100 {
        cluster.node(1).tick();
        cluster.settle(&[1, 2]);
    }
    let progress = cluster.node(1).raft.prs().get(2).unwrap();
    assert_eq!((progress.matched, progress.state), (1, raft::ProgressState::Probe));

    (0..2).for_each(|_| cluster.node(1).propose(vec![], vec![1]).unwrap());
    cluster.deliver_from(1);
    assert_eq!([1, 2].map(|id| cluster.node(id).raft.raft_log.last_index()), [3, 2]);
}

#[test]
fn a_read_without_a_context_waits_for_the_next_read() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.elect(1, &[1, 2, 3]);
    for (context, answered) in [(vec![], 0), (vec![1], 2)] {
        cluster.node(1).read_index(context);
        for _ in 0..100 {
            cluster.node(1).tick();
            cluster.settle(&[1, 2, 3]);
        }
        assert_eq!(cluster.reads.len(), answered);
    }
}

#[test]
fn a_batch_exceeds_max_size_per_msg() {
    let mut cluster = Cluster::new(&[1, 2], &[]);
    let config = Config { batch_append: true, max_size_per_msg: 100, ..Config::new(1) };
    *cluster.node(1) = start_with(&config, cluster.node(1).store().clone());
    cluster.elect(1, &[1, 2]);
    (0..100).for_each(|_| cluster.node(1).propose(vec![], vec![1; 40]).unwrap());
    assert!(cluster.last_from(1).compute_size() > 4000);
}

#[test]
#[should_panic(expected = "term should be set when sending MsgRequestPreVoteResponse")]
fn a_server_with_entries_but_no_term_panics_on_a_pre_vote() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    let config = Config { pre_vote: true, ..Config::new(2) };
    *cluster.node(2) = start_with(&config, cluster.node(2).store().clone());
    cluster.node(2).campaign().unwrap();
    cluster.process_readies(2);
    let late_request = cluster.in_flight.drain(..).find(|m| m.to == 3).unwrap();
    cluster.elect(1, &[1, 2]);
    cluster.crash_before_hard_state(3);
    cluster.node(3).step(late_request).unwrap();
}

#[test]
fn a_refused_candidate_with_a_fast_clock_keeps_a_voter_from_campaigning() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.elect(1, &[1, 2, 3]);
    cluster.write(1, &[1, 2]);
    for id in [3, 3, 3, 2].repeat(100 * Config::default().election_tick) {
        cluster.node(id).tick();
        assert_eq!(cluster.node(2).raft.state, raft::StateRole::Follower);
        cluster.settle(&[2, 3]);
    }
    let voter = &cluster.node(2).raft;
    assert!(voter.term > 100 && voter.leader_id == raft::INVALID_ID);
}
