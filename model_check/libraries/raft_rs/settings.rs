//! Reads the options of the adapter, the program through which the checker raft-ref drives raft-rs
//! one event at a time.
//!
//! The options turn named switches on and off, as in `without=pre_vote,lag`; library.toml describes
//! them. From the switches follow each server's `Config`, and the capabilities that the adapter
//! declares. With the switch `mixed`, settings differ by server, so that one cluster tests several
//! configurations.

use crate::messages::{FORWARDED_COMMAND, FORWARDED_TRANSFER};
use crate::protocol::{About, Id, Init};
use raft::{Config, ReadOnlyOption, NO_LIMIT};
use std::collections::BTreeSet;

pub const HEARTBEAT_TICKS: usize = 2;
/// The ticks after which a follower may vote against its leader, and a leader checks its quorum.
pub const ELECTION_TICKS: usize = 10;
/// The only value that the randomized election timeout can take.
pub const CAMPAIGN_TICKS: usize = 2 * ELECTION_TICKS;

/// The switches that are on by default. Each has a name, the extensions of Raft that it turns on
/// (`features`), and the optional events and fields that it adds (`reports`).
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
/// The switches that are off by default. Leases replace ReadIndex, and the others work around known
/// bugs of the library.
const EXTRAS: [&str; 3] = ["lease_reads", "step_down", "strip"];

type Switches = BTreeSet<&'static str>;

/// The settings of a cluster: its initial voters, and the switches that are on.
#[derive(Clone)]
pub struct Settings {
    pub voters: BTreeSet<Id>,
    switches: Vec<&'static str>,
    has_wide_limits: bool,
}

impl Settings {
    /// Parses the options in raft-ref's first request.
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

    /// Returns the capabilities that the adapter declares to raft-ref.
    pub fn about(&self) -> About {
        let mut features = vec!["noop"];
        let mut reports = vec!["applied", "redirect", "answers", "initial_snapshot", "wide_limits"];
        for (_, more_features, more_reports) in SWITCHES.iter().filter(|(name, ..)| self.has(name))
        {
            features.extend(more_features.split_whitespace());
            reports.extend(more_reports.split_whitespace());
        }
        if self.has("lease_reads") {
            features.retain(|&feature| feature != "read_index");
            features.push("lease_reads");
            reports.push("lease_expired");
        }
        let harmless_kinds = vec![FORWARDED_COMMAND, FORWARDED_TRANSFER];
        About { name: "raft-rs", features, reports, harmless_kinds, ..About::default() }
    }

    /// Returns whether a server takes further `Ready`s while its disk writes. A mixed cluster has
    /// one server that does not.
    pub fn is_asynchronous(&self, id: Id) -> bool {
        // The synchronous server's messages wait for the disk, so it is a server with a small
        // window.
        let synchronous = if self.has_wide_limits { 2 } else { 3 };
        self.has("disk") && !(self.has("mixed") && id == synchronous)
    }

    /// Returns the number of outstanding writes at which further writes are merged into the last.
    pub fn max_writes(&self) -> usize {
        if self.has_wide_limits {
            3
        } else {
            16
        }
    }

    /// Returns the maximum number of entries in one turn of the apply thread.
    pub fn apply_batch(&self) -> usize {
        if self.has_wide_limits {
            usize::MAX
        } else {
            1
        }
    }

    /// Returns whether a server takes the second way where the API offers two, such as `ConfChange`
    /// in place of `ConfChangeV2`. In a mixed cluster, the servers with even ids do.
    pub fn uses_alternative_api(&self, id: Id) -> bool {
        self.has("mixed") && id & 1 == 0
    }

    /// Returns the library's configuration for a server that starts with `applied` applied.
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

    /// Adds limits that suit bursts of thousands of commands. Sizes are in bytes.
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

    /// Adds limits that are small enough for a short run to reach them.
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

/// Returns the switches that an option lists, or `None` if the option is not given.
fn listed(init: &mut Init, option: &'static str) -> Result<Option<Switches>, String> {
    let known = [&SWITCHES.map(|(name, ..)| name)[..], &EXTRAS].concat();
    let switch = |name: &str| {
        let error = || format!("option {option}: no switch {name}; use {}", known.join(", "));
        known.iter().copied().find(|&candidate| candidate == name).ok_or_else(error)
    };
    let list = init.option::<String>(option)?;
    list.map(|list| list.split_terminator(',').map(str::trim).map(switch).collect()).transpose()
}
