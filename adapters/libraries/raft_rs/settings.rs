//! Reads the options of the adapter, the program through which the checker raft-ref drives raft-rs
//! one event at a time.
//!
//! A *switch* limits what runs do, as in `without=reads`; library.toml lists the switches. A
//! *setting* is a field of the library's `Config` or a choice of the application, and raft-ref
//! draws it for each run. Runs that draw none, such as older saved runs, have the `fixed` values.

use crate::disable_proposal_forwarding::Forwarding;
use crate::max_apply_unpersisted_log_limit::UnpersistedLimit;
use crate::messages::{FORWARDED_COMMAND, FORWARDED_TRANSFER};
use crate::protocol::{About, Id, Init, PerServer, Setting};
use crate::{events, promises};
use raft::{Config, NO_LIMIT, ReadOnlyOption};
use std::{collections::BTreeSet, fmt, str::FromStr};

pub const HEARTBEAT_TICKS: usize = 2;
/// The ticks after which a follower may vote against its leader, and a leader checks its quorum.
pub const ELECTION_TICKS: usize = 10;
/// The only value that the randomized election timeout can take.
pub const CAMPAIGN_TICKS: usize = 2 * ELECTION_TICKS;
const TIKV: &str = "tikv";

/// The switches that are on by default. Each has a name, the extensions of Raft that it turns on
/// (`features`), and the optional events and fields that it adds (`reports`).
const SWITCHES: [(&str, &str, &str); 12] = [
    ("pre_vote", "pre_vote", ""),
    ("check_quorum", "check_quorum sticky", "quorum_check contact_lost in_contact"),
    ("transfer", "transfer", "transfer transfer_timeout transferee"),
    ("snapshots", "snapshots", "compact"),
    ("reads", "read_index", "read"),
    ("follower_reads", "follower_reads", ""),
    (
        "members",
        "single_server_changes joint_consensus members_on_apply",
        "change members members_on_arrival",
    ),
    ("auto_leave", "auto_leave", ""),
    ("batch", "", ""),
    ("disk", "", "disk sole_voter_waits"),
    ("lag", "", "apply_turn"),
    ("mixed", "", ""),
];
/// The switches that are off by default.
const EXTRAS: [&str; 3] = ["lease_reads", "step_down", "strip"];
/// Each switch that decides a setting when it is on (`true`) or off, and that setting's value.
const IMPLIED: [(&str, bool, &str, &str); 8] = [
    ("pre_vote", false, "pre_vote", "false"),
    ("check_quorum", false, "check_quorum", "false"),
    ("auto_leave", false, "auto_leave", "false"),
    ("batch", false, "batch_append", "false"),
    ("disk", false, "slow_disk", "false"),
    ("lag", false, "apply_thread", "false"),
    ("lease_reads", true, "read_only_option", "LeaseBased"),
    ("step_down", true, "step_down", "true"),
];

type Switches = BTreeSet<&'static str>;

/// The settings of a cluster.
pub struct Settings {
    pub voters: BTreeSet<Id>,
    /// The switches that are on, without those whose setting is off in this run.
    switches: Vec<&'static str>,
    has_wide_limits: bool,
    configs: Vec<Config>,
    pub application: Application,
    pub forwarding: Forwarding,
    pub unpersisted_limit: UnpersistedLimit,
}

/// The choices that the library leaves to an application. `Reader::application` describes them.
pub struct Application {
    async_ready: PerServer<bool>,
    pub busy_disk: &'static str,
    pub state_machine: &'static str,
    pub lazy_commit_index: bool,
    pub split_writes: bool,
    pub silent_transport: bool,
    pub late_ready: bool,
    pub advance_append: bool,
    pub async_fetch: PerServer<bool>,
    pub snapshot_source: &'static str,
    pub snapshot_finish: PerServer<bool>,
    pub conf_change_v1: PerServer<bool>,
    pub setters: bool,
    pub step_down: bool,
    pub drop_replaced_entries: bool,
}

impl Settings {
    /// Parses the options in raft-ref's request `init`.
    pub fn read(init: &mut Init) -> Result<Self, String> {
        let mut switches = switches(init)?;
        for (switch, is_on, option, value) in IMPLIED {
            if switches.contains(switch) == is_on {
                init.set_option(option, value);
            }
        }
        let has_wide_limits = init.option("wide_limits")?.unwrap_or(false);
        let forwarding = Forwarding::read(init)?;
        let unpersisted_limit = UnpersistedLimit::read(init)?;
        let mut reader = Reader { init, is_mixed: switches.contains("mixed"), has_wide_limits };
        let configs =
            Vec::from_iter(reader.configs()?.into_iter().map(|it| forwarding.added_to(it)));
        let application = reader.application()?;
        // `in_tikv` is the value in the preset that imitates the database TiKV.
        let mut usually = |option, about, in_tikv: bool| {
            let setting = choice(option, about).draw([true, true, true, false]);
            reader.common(setting.fixed([true]).preset(TIKV, in_tikv))
        };
        let in_this_run = [
            ("disk", usually("slow_disk", "events arrive before a Ready is written", true)?),
            ("lag", usually("apply_thread", "committed entries are applied later", true)?),
            ("auto_leave", usually("auto_leave", "the library ends a joint change", false)?),
            ("pre_vote", configs.iter().any(|config| config.pre_vote)),
            ("check_quorum", configs[0].check_quorum),
        ];
        switches.retain(|&switch| !in_this_run.contains(&(switch, false)));
        if configs[0].read_only_option == ReadOnlyOption::LeaseBased {
            if !switches.is_superset(&["check_quorum", "reads"].into()) {
                return Err("the switch lease_reads needs check_quorum and reads".into());
            }
            switches.insert("lease_reads");
        }
        for config in &configs {
            config.validate().map_err(|error| format!("server {}: {error}", config.id))?;
        }
        let (voters, switches) = (init.voters(), Vec::from_iter(switches));
        Ok(Self {
            voters,
            switches,
            has_wide_limits,
            configs,
            application,
            forwarding,
            unpersisted_limit,
        })
    }

    pub fn has(&self, switch: &str) -> bool {
        self.switches.contains(&switch)
    }

    /// Returns the capabilities that the adapter declares to raft-ref.
    pub fn about(&self) -> About {
        let mut features = vec!["noop"];
        let mut reports = vec!["applied", "redirect", "answers", "initial_snapshot", "wide_limits"];
        reports.extend(["election_timer", "strict_timer"]);
        reports.extend(["resends_snapshots", "answers_every_read", "no_unknown_fetches"]);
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
        if self.application.split_writes && self.servers().any(|id| self.is_asynchronous(id)) {
            reports.push("split_writes");
        }
        let timeouts: Option<_> = self.servers().map(crate::model_node::sample_timeouts).collect();
        About {
            name: "raft-rs",
            features,
            reports,
            harmless_kinds: vec![FORWARDED_COMMAND, FORWARDED_TRANSFER],
            election_timeouts: timeouts.unwrap_or_default(),
            events: events::declared(self),
            promises: promises::ALL.into(),
            ..About::default()
        }
    }

    pub fn config(&self, id: Id) -> &Config {
        &self.configs[id as usize - 1]
    }

    /// Returns the ids of all servers, whether they are members or not.
    pub fn servers(&self) -> impl Iterator<Item = Id> + use<> {
        1..=self.configs.len() as Id
    }

    /// Returns whether a server goes on while its disk writes a `Ready`.
    pub fn is_asynchronous(&self, id: Id) -> bool {
        self.has("disk") && self.application.async_ready.at(id)
    }

    /// Returns the number of outstanding writes at which further writes are merged into the last.
    pub fn max_writes(&self) -> usize {
        match (self.application.busy_disk, self.has_wide_limits) {
            ("merge", _) => 1,
            (_, true) => 3,
            _ => 16,
        }
    }

    /// Returns the maximum number of entries in one turn of the apply thread.
    pub fn apply_batch(&self) -> usize {
        if self.has_wide_limits { usize::MAX } else { 1 }
    }
}

/// Returns the setting for a field of the library's `Config`.
pub fn field(name: &'static str, default: impl ToString) -> Setting {
    Setting::new(name, default).name(name)
}

/// Returns the setting for something that the application in the library's guide does not do.
fn choice(option: &'static str, about: &'static str) -> Setting {
    Setting::new(option, false).about(about).draw([false, true])
}

/// Declares the settings, and reads their values.
struct Reader<'a> {
    init: &'a mut Init,
    is_mixed: bool,
    /// Whether limits suit bursts of thousands of commands, or are reached by short runs.
    has_wide_limits: bool,
}

impl Reader<'_> {
    /// Returns the library's configuration for each server.
    fn configs(&mut self) -> Result<Vec<Config>, String> {
        const ALL: u64 = NO_LIMIT;
        let (default, wide) = (Config::default(), self.has_wide_limits);
        // Each limit has the values to draw, the fixed values, and the fixed value without `mixed`.
        // The rows are for the four calls of `limit` below. Fixed values go to the servers in turn.
        let limits: [(&[u64], &[u64], u64); 4] = match wide {
            true => [
                (&[ALL, ALL, 4096], &[ALL, ALL, 4096], ALL),
                (&[8192, 8192, 300, 2], &[8192, 2, 300], 8192),
                (&[ALL, ALL, 4096], &[ALL, ALL, 4096], ALL),
                (&[ALL, ALL, ALL, 1 << 20], &[ALL, ALL, 1 << 20], ALL),
            ],
            false => [
                (&[0, 0, 20, ALL], &[ALL, 0, 20, 0], 0),
                (&[1, 2, 4, 256], &[4, 2, 4, 4], 4),
                (&[ALL, ALL, ALL, 0, 1, 20], &[ALL, 1, ALL, ALL], ALL),
                (&[ALL, ALL, ALL, 4, 24], &[ALL, ALL, ALL, 6], ALL),
            ],
        };
        let mut limit = |row: usize, name, default, in_tikv| {
            let (drawn, fixed, unmixed) = limits[row];
            let typed = |values: &[u64]| Vec::from_iter(values.iter().copied().map(Limit));
            let setting = field(name, Limit(default)).draw(typed(drawn));
            self.by_server(setting.preset(TIKV, Limit(in_tikv)), &typed(fixed), Limit(unmixed))
        };
        let size = limit(0, "max_size_per_msg", default.max_size_per_msg, 1 << 20)?;
        let window = limit(1, "max_inflight_msgs", default.max_inflight_msgs as u64, 256)?;
        let per_ready = default.max_committed_size_per_ready;
        let per_ready = limit(2, "max_committed_size_per_ready", per_ready, 16 << 20)?;
        let uncommitted = limit(3, "max_uncommitted_size", default.max_uncommitted_size, ALL)?;
        // With narrow limits, every fourth server has the unusual value.
        let mut flag = |name, default: bool, usual: bool, in_tikv: bool| {
            let setting = field(name, default).draw([usual, usual, !usual]).preset(TIKV, in_tikv);
            self.by_server(setting, &[usual, usual, usual, usual == wide], usual)
        };
        let pre_vote = flag("pre_vote", default.pre_vote, true, true)?;
        let batch_append = flag("batch_append", default.batch_append, true, false)?;
        let skip_commit = flag("skip_bcast_commit", default.skip_bcast_commit, false, true)?;
        let priority = field("priority", default.priority).draw([0, 0, -1]);
        let priority = self.by_server(priority, &[0], 0)?;
        let reads = self.one_of(field("read_only_option", "Safe"), &["Safe", "LeaseBased"])?;
        let has_lease = reads == "LeaseBased";
        let check_quorum = field("check_quorum", default.check_quorum || has_lease);
        let check_quorum = check_quorum.draw([true, true, has_lease]).preset(TIKV, true);
        let check_quorum = self.common(check_quorum.fixed([true]))?;
        let config = |&id: &Id| Config {
            heartbeat_tick: HEARTBEAT_TICKS,
            election_tick: ELECTION_TICKS,
            min_election_tick: CAMPAIGN_TICKS,
            max_election_tick: CAMPAIGN_TICKS + 1,
            max_size_per_msg: size.at(id).0,
            max_inflight_msgs: window.at(id).0 as usize,
            max_committed_size_per_ready: per_ready.at(id).0,
            max_uncommitted_size: uncommitted.at(id).0,
            pre_vote: pre_vote.at(id),
            batch_append: batch_append.at(id),
            skip_bcast_commit: skip_commit.at(id),
            priority: priority.at(id),
            check_quorum,
            read_only_option: match has_lease {
                true => ReadOnlyOption::LeaseBased,
                false => ReadOnlyOption::Safe,
            },
            ..Config::new(id)
        };
        Ok(self.init.nodes.iter().map(config).collect())
    }

    fn application(&mut self) -> Result<Application, String> {
        // The synchronous server's messages wait for the disk, so it is one with a small window.
        let synchronous = if self.has_wide_limits { 2 } else { 3 };
        let others = Vec::from_iter(self.init.nodes.iter().map(|&id| id != synchronous));
        let as_tikv = |option, about| choice(option, about).preset(TIKV, true);
        let named = |option, values: [&str; 3], about| {
            Setting::new(option, values[0]).about(about).draw(values)
        };
        let (disks, machines) = (["queue", "merge", "wait"], ["durable", "volatile", "rolls_back"]);
        let sources = ["current", "stored", "slow"];
        let async_ready = as_tikv("async_ready", "uses advance_append_async and on_persist_ready");
        let busy_disk = named("busy_disk", disks, "what an asynchronous Ready does during a write");
        let machine = named("state_machine", machines, "what a restart does to applied entries");
        let lazy = choice("lazy_commit_index", "a crash loses a write without must_sync");
        let split = choice("split_writes", "an asynchronous Ready is stored part by part");
        let silent = choice("silent_transport", "silent followers are not reported as unreachable");
        let late = as_tikv("late_ready", "several events may share a Ready that has no write");
        let append = as_tikv("advance_append", "uses advance_append in place of advance");
        let fetch = as_tikv("async_fetch", "the storage returns LogTemporarilyUnavailable");
        let source = named("snapshot_source", sources, "the snapshot that the storage returns");
        let finish = choice("snapshot_finish", "an unanswered snapshot is reported as finished");
        let v1 = choice("conf_change_v1", "proposes ConfChange, or else the transition Auto");
        let setters = choice("setters", "configures a node after its start, where it can");
        let step_down = as_tikv("step_down", "workaround: deposes a leader without a vote");
        let drop = as_tikv("drop_replaced_entries", "workaround: a snapshot ends older applies");
        Ok(Application {
            async_ready: self.by_server(async_ready.draw([true, true, false]), &others, true)?,
            busy_disk: self.one_of(busy_disk, &disks)?,
            state_machine: self.one_of(machine.fixed(["rolls_back"]), &machines)?,
            lazy_commit_index: self.common(lazy)?,
            split_writes: self.common(split.draw([false, false, false, true]))?,
            silent_transport: self.common(silent)?,
            late_ready: self.common(late.draw([false, false, true]))?,
            advance_append: self.common(append.fixed([true]))?,
            async_fetch: self.by_server(fetch.draw([false, false, true]), &[false], false)?,
            snapshot_source: self.one_of(source.preset(TIKV, "slow"), &sources)?,
            snapshot_finish: self.by_server(finish, &[false, true], false)?,
            conf_change_v1: self.by_server(v1, &[false, true], false)?,
            setters: self.common(setters)?,
            step_down: self.common(step_down)?,
            drop_replaced_entries: self.common(drop.fixed([true]))?,
        })
    }

    /// Reads a setting in which servers may differ, unless the switch `mixed` is off.
    fn by_server<T>(&mut self, it: Setting, fixed: &[T], unmixed: T) -> Result<PerServer<T>, String>
    where
        T: FromStr + fmt::Display,
        T::Err: fmt::Display,
    {
        let it = if self.is_mixed { it.per_server().fixed(fixed) } else { it.fixed([unmixed]) };
        self.init.setting(it)
    }

    /// Reads a flag that all servers share.
    fn common(&mut self, setting: Setting) -> Result<bool, String> {
        Ok(self.init.setting(setting)?.at(1))
    }

    /// Reads a word that all servers share.
    fn one_of(&mut self, setting: Setting, words: &[&'static str]) -> Result<&'static str, String> {
        let given = self.init.setting::<String>(setting)?.at(1);
        let error = || format!("no value {given} for its option; use {}", words.join(", "));
        words.iter().copied().find(|&word| word == given).ok_or_else(error)
    }
}

/// A number of bytes or messages, which is written as `NO_LIMIT` if it is that constant.
#[derive(Clone, Copy)]
struct Limit(u64);

impl fmt::Display for Limit {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        match self.0 {
            NO_LIMIT => out.write_str("NO_LIMIT"),
            number => number.fmt(out),
        }
    }
}

impl FromStr for Limit {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let number = if text == "NO_LIMIT" { Ok(NO_LIMIT) } else { text.parse() };
        number.map(Self).map_err(|_| "give a number, or NO_LIMIT")
    }
}

/// Returns the switches that the options leave on.
fn switches(init: &mut Init) -> Result<Switches, String> {
    let only = listed(init, "only")?.unwrap_or(SWITCHES.map(|(name, ..)| name).into());
    let asked = &only | &listed(init, "with")?.unwrap_or_default();
    let mut switches = &asked - &listed(init, "without")?.unwrap_or_default();
    for (switch, needed) in [("follower_reads", "reads"), ("auto_leave", "members")] {
        if !switches.contains(needed) {
            switches.remove(switch);
        }
    }
    Ok(switches)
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
