//! The part of the adapter that depends on the version of raft-rs. This is for the branch master,
//! which TiKV uses. It still has the number 0.7.0, but two more settings.

use crate::protocol::{Id, Init, PerServer};
use crate::{settings::field, storage::Store};
use raft::{Config, Raft};

/// The settings that 0.7.0 lacks.
pub struct LaterSettings {
    disable_forwarding: PerServer<bool>,
    unpersisted_limit: u64,
}

impl LaterSettings {
    pub fn read(init: &mut Init) -> Result<Self, String> {
        let default = Config::default();
        let disable = field("disable_proposal_forwarding", default.disable_proposal_forwarding);
        let limit =
            field("max_apply_unpersisted_log_limit", default.max_apply_unpersisted_log_limit);
        Ok(Self {
            disable_forwarding: init.setting(disable.draw([false, false, true]).per_server())?,
            unpersisted_limit: init.setting(limit.draw([0, 1, 1024]).preset("tikv", 1024))?.at(1),
        })
    }

    pub fn added_to(&self, config: Config) -> Config {
        Config { disable_proposal_forwarding: !self.forwards_proposals(config.id), ..config }
    }

    /// Sets the limit that the library clears whenever it becomes a follower.
    pub fn configure_leader(&self, raft: &mut Raft<Store>) {
        raft.set_max_apply_unpersisted_log_limit(self.unpersisted_limit);
    }

    pub fn forwards_proposals(&self, id: Id) -> bool {
        !self.disable_forwarding.at(id)
    }

    /// Returns how many entries a leader may apply before they are on its disk.
    pub fn unpersisted_limit(&self) -> u64 {
        self.unpersisted_limit
    }
}
