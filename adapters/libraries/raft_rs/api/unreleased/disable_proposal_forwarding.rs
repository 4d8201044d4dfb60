//! Lets the checker raft-ref vary `disable_proposal_forwarding`, with which a follower of raft-rs
//! drops proposals. Only the branch master has that setting. For 0.7.0, the adapter is built with
//! this file's namesake in ../0.7.

use crate::protocol::{Id, Init, PerServer};
use crate::settings::field;
use raft::Config;

/// Which servers forward proposals to the leader.
pub struct Forwarding {
    is_off: PerServer<bool>,
}

impl Forwarding {
    pub fn read(init: &mut Init) -> Result<Self, String> {
        let default = Config::default().disable_proposal_forwarding;
        let disable = field("disable_proposal_forwarding", default);
        Ok(Self { is_off: init.setting(disable.draw([false, false, true]).per_server())? })
    }

    pub fn added_to(&self, config: Config) -> Config {
        Config { disable_proposal_forwarding: !self.is_on(config.id), ..config }
    }

    pub fn is_on(&self, id: Id) -> bool {
        !self.is_off.at(id)
    }
}
