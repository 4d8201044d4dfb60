//! The options, the capabilities that follow from them, and each server's `Config`.

use crate::messages::{FORWARDED_COMMAND, FORWARDED_TRANSFER};
use crate::protocol::{About, Id, Init};
use raft::{Config, ReadOnlyOption, NO_LIMIT};
use std::collections::BTreeSet;

pub const HEARTBEAT_TICKS: usize = 2;
/// After this time, a follower's contact ends, and a leader checks its quorum.
pub const ELECTION_TICKS: usize = 10;
/// The only value that the randomized election timeout can take.
pub const CAMPAIGN_TICKS: usize = 2 * ELECTION_TICKS;

/// The switches that are on by default, each with its `features` and its `reports`.
const SWITCHES: [(&str, &str, &str); 12] = [
    ("pre_vote", "pre_vote", ""),
    ("check_quorum", "check_quorum sticky", "quorum_check contact_lost in_contact"),
    ("transfer", "transfer", "transfer transfer_timeout transferee"),
    ("snapshots", "snapshots", "compact"),
    ("reads", "read_index", "read"),
    ("follower_reads", "follower_reads", ""),
    ("members", "single_server_changes joint_consensus members_on_apply", "change members"),
    ("auto_leave", "auto_leave", ""),
    ("batch", "", ""),
    ("disk", "", "disk sole_voter_waits"),
    ("lag", "", "apply_turn"),
    ("mixed", "", ""),
];
/// These are off by default: leases replace ReadIndex, and the others work around known bugs.
const EXTRAS: [&str; 3] = ["lease_reads", "step_down", "strip"];

type Switches = BTreeSet<&'static str>;

#[derive(Clone)]
pub struct Settings {
    pub voters: BTreeSet<Id>,
    switches: Vec<&'static str>,
    has_wide_limits: bool,
}

impl Settings {
    pub fn read(init: &mut Init) -> Result<Self, String> {
        let only = listed(init, "only")?.unwrap_or(SWITCHES.map(|(name, ..)| name).into());
        let asked = &only | &listed(init, "with")?.unwrap_or_default();
        let mut switches = &asked - &listed(init, "without")?.unwrap_or_default();
        for (switch, needed) in [("follower_reads", "reads"), ("auto_leave", "members")] {
            if !switches.contains(needed) {
                switches.remove(switch);
            }
        }
        if switches.contains("lease_reads")
            && !switches.is_superset(&["check_quorum", "reads"].into())
        {
            return Err("the switch lease_reads needs check_quorum and reads".into());
        }
        let has_wide_limits = init.option("wide_limits")?.unwrap_or(false);
        Ok(Self { voters: init.voters(), switches: Vec::from_iter(switches), has_wide_limits })
    }

    pub fn has(&self, switch: &str) -> bool {
        self.switches.contains(&switch)
    }

    pub fn about(&self) -> About {
        let mut features = vec!["noop"];
        let mut reports = vec!["applied", "redirect", "answers", "initial_snapshot", "wide_limits"];
        for (_, more_features, more_reports) in SWITCHES.iter().filter(|each| self.has(each.0)) {
            features.extend(more_features.split_whitespace());
            reports.extend(more_reports.split_whitespace());
        }
        if self.has("lease_reads") {
            features.retain(|&each| each != "read_index");
            features.push("lease_reads");
            reports.push("lease_expired");
        }
        let harmless_kinds = vec![FORWARDED_COMMAND, FORWARDED_TRANSFER];
        About { name: "raft-rs", features, reports, harmless_kinds, ..About::default() }
    }

    /// Whether the server goes on while its disk writes. In a mixed cluster, one does not.
    pub fn is_asynchronous(&self, id: Id) -> bool {
        // Its messages wait for the disk, so it has a small window.
        let synchronous = if self.has_wide_limits { 2 } else { 3 };
        self.has("disk") && !(self.has("mixed") && id == synchronous)
    }

    /// Further writes join the last one.
    pub fn most_writes(&self) -> usize {
        if self.has_wide_limits {
            3
        } else {
            16
        }
    }

    /// The most entries in one turn of the apply thread.
    pub fn apply_batch(&self) -> usize {
        if self.has_wide_limits {
            usize::MAX
        } else {
            1
        }
    }

    /// Where the API offers two ways, a mixed cluster has servers of either kind.
    pub fn is_second_kind(&self, id: Id) -> bool {
        self.has("mixed") && id & 1 == 0
    }

    pub fn config(&self, id: Id, applied: u64) -> Config {
        let config = Config {
            applied,
            heartbeat_tick: HEARTBEAT_TICKS,
            election_tick: ELECTION_TICKS,
            min_election_tick: CAMPAIGN_TICKS,
            max_election_tick: CAMPAIGN_TICKS + 1,
            max_inflight_msgs: 4,
            pre_vote: self.has("pre_vote"),
            check_quorum: self.has("check_quorum"),
            read_only_option: match self.has("lease_reads") {
                true => ReadOnlyOption::LeaseBased,
                false => ReadOnlyOption::Safe,
            },
            batch_append: self.has("batch"),
            ..Config::new(id) // one entry in a message
        };
        if self.has_wide_limits {
            self.wide(config)
        } else {
            self.narrow(config)
        }
    }

    /// Limits for bursts of thousands of commands. Sizes are in bytes.
    fn wide(&self, config: Config) -> Config {
        let (size, max_inflight_msgs, max_uncommitted_size) = match config.id % 3 {
            2 if self.has("mixed") => (NO_LIMIT, 2, NO_LIMIT),
            0 if self.has("mixed") => (4096, 300, 1 << 20),
            _ => (NO_LIMIT, 8192, NO_LIMIT),
        };
        Config {
            max_size_per_msg: size,
            max_committed_size_per_ready: size,
            max_inflight_msgs,
            max_uncommitted_size,
            ..config
        }
    }

    /// Limits that a short run reaches.
    fn narrow(&self, config: Config) -> Config {
        match config.id % 4 {
            _ if !self.has("mixed") => config,
            1 => Config { max_size_per_msg: NO_LIMIT, ..config },
            2 => Config { max_inflight_msgs: 2, max_committed_size_per_ready: 1, ..config },
            3 => Config { max_size_per_msg: 20, ..config },
            _ => Config {
                pre_vote: false,
                skip_bcast_commit: true,
                max_uncommitted_size: 6,
                batch_append: false,
                ..config
            },
        }
    }
}

/// The switches in the value of an option, if it is given.
fn listed(init: &mut Init, option: &'static str) -> Result<Option<Switches>, String> {
    let known = [&SWITCHES.map(|(name, ..)| name)[..], &EXTRAS].concat();
    let switch = |name: &str| {
        let error = || format!("option {option}: no switch {name}; use {}", known.join(", "));
        known.iter().copied().find(|&each| each == name).ok_or_else(error)
    };
    let list = init.option::<String>(option)?;
    list.map(|list| list.split_terminator(',').map(str::trim).map(switch).collect()).transpose()
}
