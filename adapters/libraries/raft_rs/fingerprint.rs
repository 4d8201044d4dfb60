//! A server's fingerprint, by which the checker raft-ref recognizes a state that it has explored.
//!
//! raft-ref already sees the term, the vote, the log and the role. The fingerprint hashes the
//! remaining state of raft-rs and of the application around it that affects later steps. Hash maps
//! are sorted first, so that equal states have equal hashes.

use crate::{Peer, settings::ELECTION_TICKS};
use raft::Progress;
use std::collections::{BTreeMap, BTreeSet, hash_map::DefaultHasher};
use std::hash::{Hash, Hasher};
use std::io::Write;

impl Peer {
    /// Returns the hash of the server's internal state.
    pub fn digest(&self) -> u64 {
        let (raft, log) = (&self.node.raft, &self.node.raft.raft_log);
        let hasher = &mut DefaultHasher::new();
        for (id, progress) in BTreeMap::from_iter(raft.prs().iter()) {
            id.hash(hasher);
            if self.leads() {
                hash_progress(progress, hasher);
            } else if *id != raft.id {
                // The next election resets the other fields, but not these.
                [progress.committed_index, progress.commit_group_id].hash(hasher);
            }
        }
        BTreeMap::from_iter(raft.prs().votes()).hash(hasher);
        self.hash_reads(hasher);
        for write in &self.writes {
            (write.image.hard_state.commit, write.snapshot.map(|last| last.index)).hash(hasher);
        }
        [log.persisted, log.applied, log.unstable.offset, raft.store().applied].hash(hasher);
        [self.durable.hard_state.commit, raft.pending_conf_index, raft.leader_id].hash(hasher);
        [raft.heartbeat_elapsed(), raft.msgs.len(), raft.uncommitted_size()].hash(hasher);
        (raft.promotable(), raft.pending_request_snapshot, self.window, &self.groups).hash(hasher);
        (&self.handed, raft.election_elapsed < ELECTION_TICKS).hash(hasher);
        self.has_real_ticks.then_some(raft.election_elapsed).hash(hasher);
        (&*raft.store().faults.borrow(), self.read_errors().armed()).hash(hasher);
        for (id, appends) in self.in_flight.iter().filter(|(_, appends)| !appends.is_empty()) {
            (id, appends.len(), appends.front()).hash(hasher);
        }
        self.probed.iter().for_each(|follower| follower.hash(hasher));
        hasher.finish()
    }

    /// Hashes the pending reads, with the acknowledgements that each has collected.
    fn hash_reads(&self, hasher: &mut DefaultHasher) {
        let raft = &self.node.raft;
        raft.read_only.read_index_queue.len().hash(hasher);
        for context in &raft.read_only.read_index_queue {
            context.hash(hasher);
            if let Some(read) = raft.read_only.pending_read_index.get(context) {
                let others = read.acks.iter().filter(|&&id| id != raft.id);
                (read.index, BTreeSet::from_iter(others)).hash(hasher);
            }
        }
        Vec::from_iter(raft.read_states.iter().map(|read| (read.index, &read.request_ctx)))
            .hash(hasher);
        (&self.reads, self.checked_round).hash(hasher);
    }
}

/// Hashes a leader's replication state for one follower.
fn hash_progress(progress: &Progress, hasher: &mut DefaultHasher) {
    [progress.matched, progress.next_idx, progress.committed_index, progress.commit_group_id]
        .hash(hasher);
    [progress.pending_snapshot, progress.pending_request_snapshot].hash(hasher);
    [progress.state as u8, progress.paused.into(), progress.recent_active.into()].hash(hasher);
    // Only `Debug` shows the window of messages in flight. The text of a wide window is cut off
    // after its bounds and its first slots.
    let mut window = [0; 192];
    let _ = write!(&mut window[..], "{:?}", progress.ins);
    window.hash(hasher);
}
