//! Stands in for a setting that raft-rs 0.7.0 lacks: it applies only persisted entries.
//!
//! The adapter through which the checker raft-ref drives raft-rs is built with this file, or with
//! its namesake in ../unreleased, so that its other files compile with both versions.

use crate::{protocol::Init, storage::Store};
use raft::Raft;

/// How many entries a leader may apply before they are on its disk.
pub struct UnpersistedLimit(pub u64);

impl UnpersistedLimit {
    pub fn read(_: &mut Init) -> Result<Self, String> {
        Ok(Self(0))
    }

    pub fn configure_leader(&self, _: &mut Raft<Store>) {}
}
