//! Computes what a crash can leave on the simulated disk of a raft-rs server while a `Ready` is
//! stored, so that the checker raft-ref can crash it at each such point. An `Image` is the whole
//! content of a disk.
//!
//! The library's guide (lib.rs, "Processing the Ready State") stores the snapshot, the entries and
//! the hard state in this order, and does not ask for an atomic write.

use crate::storage::Image;
use raft::{INVALID_ID, prelude::*};

/// The parts of a `Ready` that precede its hard state.
pub struct Parts {
    has_snapshot: bool,
    first_entry: Option<u64>,
}

impl Parts {
    pub fn of(ready: &Ready) -> Self {
        let first_entry = ready.entries().first().map(|entry| entry.index);
        Self { has_snapshot: !ready.snapshot().is_empty(), first_entry }
    }

    /// Returns the contents between `old` and `new`: after the snapshot or the removal of
    /// conflicting entries, after half of the new entries, and after all of them.
    pub fn between(&self, old: &Image, new: &Image) -> Vec<Image> {
        // `ends` gets the last index of the log in each of those contents.
        let (mut hard_state, mut ends) = (old.hard_state.clone(), Vec::new());
        let (base, last) = (new.log_view.base(), new.last_index());
        if self.has_snapshot {
            // The guide's `apply_snapshot` stores a commit index and a term, too.
            hard_state.commit = base.index;
            if base.term > hard_state.term {
                (hard_state.term, hard_state.vote) = (base.term, INVALID_ID);
            }
            ends.push(base.index);
        }
        if let Some(first) = self.first_entry {
            ends.extend((first <= old.last_index()).then(|| first - 1));
            ends.extend([first + (last - first) / 2, last]);
        }
        ends.dedup();
        // With no hard state left to store, the last content is `new` itself.
        if hard_state == new.hard_state {
            ends.pop();
        }
        ends.into_iter()
            .map(|end| Image { hard_state: hard_state.clone(), ..new.up_to(end) })
            .collect()
    }
}
