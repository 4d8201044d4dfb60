//! The setting `disable_proposal_forwarding` of the branch master.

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
