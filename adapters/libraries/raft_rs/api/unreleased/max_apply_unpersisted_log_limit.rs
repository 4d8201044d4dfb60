//! Lets the checker raft-ref vary `max_apply_unpersisted_log_limit`, with which a leader of raft-rs
//! applies committed entries before it has stored them, as in TiKV. Only the branch master has that
//! setting. For 0.7.0, the adapter is built with this file's namesake in ../0.7.

use crate::{protocol::Init, settings::field, storage::Store};
use raft::{Config, Raft};

/// How many entries a leader may apply before they are on its disk.
pub struct UnpersistedLimit(pub u64);

impl UnpersistedLimit {
    pub fn read(init: &mut Init) -> Result<Self, String> {
        let default = Config::default().max_apply_unpersisted_log_limit;
        let limit = field("max_apply_unpersisted_log_limit", default);
        Ok(Self(init.setting(limit.draw([0, 1, 1024]).preset("tikv", 1024))?.at(1)))
    }

    /// Sets the limit that the library clears whenever it becomes a follower.
    pub fn configure_leader(&self, raft: &mut Raft<Store>) {
        raft.set_max_apply_unpersisted_log_limit(self.0);
    }
}
