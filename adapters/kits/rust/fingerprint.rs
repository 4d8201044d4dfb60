//! Hashes a server, so that the checker raft-ref recognizes a state that it has explored before.
//!
//! The hash covers the library's node and its `World`: the simulated disk, apply thread and
//! clients. It omits what the server reports anyway, such as its log, since the protocol adds that.
//!
//! Without `Library::fingerprint`, the library's private state is missing. The adapter then
//! declares `partial_fingerprints`, and raft-ref never takes one state for another.

use crate::Node;
use crate::disk::Save;
use crate::server::Server;
use crate::world::{Callback, World};
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};

impl<N: Node> Server<N> {
    pub fn digest(&self) -> u64 {
        let hasher = &mut DefaultHasher::new();
        (self.node.is_some(), self.status()).hash(hasher);
        match self.library().fingerprint.zip(self.node.as_ref()) {
            Some((fingerprint, node)) => fingerprint(node).hash(hasher),
            // The searches prefer steps that change a state, and messages show a leader's progress.
            None => self.world().last_sent.hash(hasher),
        }
        self.world().hash(hasher);
        hasher.finish()
    }
}

impl<N: Node> Hash for World<N> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.lasting, self.blocking, self.race, &self.machine).hash(hasher);
        (self.has_revealed_term, self.has_revealed_commit).hash(hasher);
        (&self.clients, &self.reads, &self.rounds).hash(hasher);
        (self.out.applied.len(), self.out.messages.len()).hash(hasher);
        for disk in [&self.durable, &self.saved] {
            (disk.term, disk.vote, disk.commit, &disk.snapshot, &disk.data).hash(hasher);
            (disk.damage, &disk.machine).hash(hasher);
        }
        (self.ordered, self.recovery.stale, self.recovery.hole).hash(hasher);
        let last = self.saved.last_index(); // behind a hole, no write shows it
        self.recovery.hole.map(|_| (last, self.saved.term_at(last))).hash(hasher);
        for write in &self.writes {
            (write.is_pause, write.from, write.follows, &write.callbacks).hash(hasher);
            for save in &write.saves {
                match save {
                    Save::State { commit, .. } | Save::Commit(commit) => commit.hash(hasher),
                    Save::Snapshot(it) | Save::Machine(it) => it.hash(hasher),
                    Save::Data(data) => data.hash(hasher),
                    _ => {} // the state shows the log
                }
            }
        }
        for task in &self.tasks {
            (&task.snapshot, task.entries.len(), task.after_sync, &task.callbacks).hash(hasher);
            if self.setup.library.fingerprint.is_some() {
                for entry in &task.entries {
                    N::describe_entry(entry, &self.machine.members).hash(hasher);
                }
            }
        }
    }
}

impl<N> Hash for Callback<N> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        match self {
            Self::Message(bytes) => bytes.hash(hasher),
            Self::Closure(_) => hasher.write_u8(0),
        }
    }
}
