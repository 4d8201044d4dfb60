//! The part of the adapter that depends on the version of raft-rs. This is for 0.7.0, which has
//! none of master's later settings.

use crate::protocol::{Id, Init};
use crate::storage::Store;
use raft::{Config, Raft};

/// The settings that only later versions have.
pub struct LaterSettings;

impl LaterSettings {
    pub fn read(_: &mut Init) -> Result<Self, String> {
        Ok(Self)
    }

    pub fn added_to(&self, config: Config) -> Config {
        config
    }

    pub fn configure_leader(&self, _: &mut Raft<Store>) {}

    pub fn forwards_proposals(&self, _: Id) -> bool {
        true
    }

    /// Returns how many entries a leader may apply before they are on its disk.
    pub fn unpersisted_limit(&self) -> u64 {
        0
    }
}
