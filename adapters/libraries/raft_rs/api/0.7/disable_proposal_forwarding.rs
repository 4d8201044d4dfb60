//! Stands in for a setting that raft-rs 0.7.0 lacks: its followers always forward proposals.
//!
//! The adapter through which the checker raft-ref drives raft-rs is built with this file, or with
//! its namesake in ../unreleased, so that its other files compile with both versions.

use crate::protocol::{Id, Init};
use raft::Config;

/// Which servers forward proposals to the leader.
pub struct Forwarding;

impl Forwarding {
    pub fn read(_: &mut Init) -> Result<Self, String> {
        Ok(Self)
    }

    pub fn added_to(&self, config: Config) -> Config {
        config
    }

    pub fn is_on(&self, _: Id) -> bool {
        true
    }
}
