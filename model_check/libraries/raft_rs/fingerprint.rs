//! A digest of all that influences a server, apart from its reported state.

use crate::Peer;
use raft::Progress;
use std::collections::{hash_map::DefaultHasher, BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::io::Write;

impl Peer {
    pub fn digest(&self) -> u64 {
        let (raft, log) = (&self.node.raft, &self.node.raft.raft_log);
        let hasher = &mut DefaultHasher::new();
        for (id, progress) in BTreeMap::from_iter(raft.prs().iter().filter(|_| self.leads())) {
            id.hash(hasher);
            hash_progress(progress, hasher);
        }
        BTreeMap::from_iter(raft.prs().votes()).hash(hasher);
        self.hash_reads(hasher);
        for write in &self.writes {
            (write.image.hard_state.commit, write.snapshot.map(|last| last.index)).hash(hasher);
        }
        [log.persisted, log.applied, log.unstable.offset, raft.store().applied].hash(hasher);
        [self.durable.hard_state.commit, raft.pending_conf_index, raft.leader_id].hash(hasher);
        [raft.heartbeat_elapsed(), raft.msgs.len(), raft.uncommitted_size()].hash(hasher);
        raft.promotable().hash(hasher);
        hasher.finish()
    }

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
        Vec::from_iter(raft.read_states.iter().map(|it| (it.index, &it.request_ctx))).hash(hasher);
        (&self.reads, self.checked_round).hash(hasher);
    }
}

fn hash_progress(it: &Progress, hasher: &mut DefaultHasher) {
    [it.matched, it.next_idx, it.committed_index, it.commit_group_id].hash(hasher);
    [it.pending_snapshot, it.pending_request_snapshot].hash(hasher);
    [it.state as u8, it.paused.into(), it.recent_active.into()].hash(hasher);
    // Only `Debug` shows the window. A wide one counts by its bounds and its first slots.
    let mut window = [0; 192];
    let _ = write!(&mut window[..], "{:?}", it.ins);
    window.hash(hasher);
}
