//! Reads the options and settings of the adapter, the program through which the checker raft-ref
//! drives openraft one event at a time. From them follow each server's `Config`, and the
//! capabilities that the adapter declares. raft-ref draws the settings anew for each run.

use crate::machine::SNAPSHOT_BYTES;
use crate::network::Transport;
use crate::protocol::{About, Id, Init, PerServer, Setting};
use crate::timers::sample_timeouts;
use crate::types::{Membership, Terms, nodes};
use crate::{api, events, promises};
use openraft::Config;
use serde_json::{Value, json};
use std::str::FromStr;
use std::sync::{Arc, LazyLock};

/// `Config::default()`, which runs a slow command-line parser in 0.9. As JSON, it also tells which
/// fields this version has.
pub static DEFAULTS: LazyLock<Value> = LazyLock::new(|| json!(Config::default()));

/// What survives a crash, besides the log store.
#[derive(Clone, Copy, PartialEq)]
pub enum Durable {
    Snapshot,
    StateMachine,
    Both,
}

impl FromStr for Durable {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "snapshot" => Ok(Self::Snapshot),
            "state_machine" => Ok(Self::StateMachine),
            "both" => Ok(Self::Both),
            _ => Err("write snapshot, state_machine or both"),
        }
    }
}

/// The settings of a cluster. `read` describes the choices of the application.
#[derive(Clone)]
pub struct Settings {
    pub terms: Terms,
    pub initial_members: Membership,
    pub membership: bool,
    pub snapshots: bool,
    reads: bool,
    pub slow_disk: bool,
    pub split_writes: bool,
    pub split_installs: bool,
    pub reordered_completions: bool,
    pub apply_thread: bool,
    pub save_committed: bool,
    pub durable: Durable,
    pub slow_snapshots: bool,
    pub transport: Transport,
    pub short_reads: bool,
    pub initialize: bool,
    configs: Vec<Arc<Config>>,
}

impl Settings {
    /// Parses the options in raft-ref's first request.
    pub fn read(init: &mut Init) -> Result<Self, String> {
        let snapshots = init.option("snapshots")?.unwrap_or(true);
        let rare =
            |option, about| Setting::new(option, false).about(about).draw([false, false, true]);
        let usual = |option, about| rare(option, about).draw([true, true, false]).fixed([true]);
        let save_committed = Setting::new("save_committed", true)
            .about("the log store implements save_committed")
            .draw([true, true, true, false]);
        let durable = Setting::new("durable", "snapshot")
            .about("what survives a crash, besides the log")
            .draw(["snapshot", "snapshot", "state_machine", "both"]);
        let pipelines = rare("pipelines", "stream_append keeps several requests in flight")
            .preset(DATABEND, true);
        let split_writes = rare("split_writes", "a server may crash within a storage call")
            .draw([false, false, false, true]);
        let mut switch = |setting| init.setting(setting).map(|it: PerServer<bool>| it.at(1));
        Ok(Self {
            slow_disk: switch(usual("slow_disk", "a server may crash between two writes"))?,
            split_writes: switch(split_writes)?,
            split_installs: switch(
                Setting::new("split_installs", false)
                    .about("install_snapshot stores the state machine, and then the snapshot"),
            )?,
            reordered_completions: !api::DESIGN.awaits_appends
                && switch(rare(
                    "reordered_completions",
                    "an append reports its flush after a later append",
                ))?,
            apply_thread: switch(usual("apply_thread", "the state machine's task lags"))?,
            slow_snapshots: switch(rare("slow_snapshots", "build_snapshot takes time"))?,
            transport: Transport {
                snapshot_overtakes: switch(rare(
                    "snapshot_overtakes",
                    "a snapshot reaches the main task ahead of queued applies",
                ))?,
                pipelines: api::DESIGN.streams_appends && switch(pipelines)?,
            },
            short_reads: switch(rare("short_reads", "limited_get_log_entries returns half"))?,
            initialize: switch(rare("initialize", "S1 and the joining servers start empty"))?,
            save_committed: switch(save_committed)?,
            durable: init.setting(durable)?.at(1),
            terms: Terms { servers: init.nodes.len() as u64, first: 0 },
            initial_members: nodes(&init.voters()).into(),
            membership: init.option("membership")?.unwrap_or(true),
            reads: init.option("reads")?.unwrap_or(true),
            snapshots,
            configs: read_configs(init, snapshots)?,
        })
    }

    /// Returns the adapter's capabilities: the extensions of Raft that are on (`features`), and the
    /// optional events and fields that it supports (`reports`).
    ///
    /// The features `sticky`, `pre_vote` and `transfer` are left out, since their rules describe other
    /// designs. README.md has the differences; promises check openraft's own.
    pub fn about(&self) -> About {
        let mut about = About {
            name: "openraft",
            election_timeouts: self.configs.iter().map(|it| sample_timeouts(it)).collect(),
            events: events::declared(self),
            promises: promises::ALL.into(),
            ..About::default()
        };
        let mut declare = |is_on, features: &[_], reports: &[_]| {
            if is_on {
                about.features.extend(features);
                about.reports.extend(reports);
            }
        };
        declare(true, &["noop"], &["applied", "redirect", "contact_lost", "in_contact"]);
        declare(true, &[], &["answers", "initial_snapshot", "wide_limits", "election_timer"]);
        declare(true, &[], &["resends_snapshots", "answers_every_read", "no_unknown_fetches"]);
        declare(self.snapshots, &["snapshots"], &["compact", "restored"]);
        declare(self.reads, &["read_index"], &["read"]);
        declare(self.membership, api::DESIGN.changes, &["change", "members"]);
        declare(self.slow_disk, &[], &["disk", "sole_voter_waits"]);
        declare(self.slow_disk && self.split_writes, &[], &["split_writes"]);
        declare(!api::DESIGN.awaits_appends, &[], &["reordered_completions"]);
        // In 0.9, only the order of its tasks is open. 0.10 also has an event.
        declare(self.slow_disk, &[], &["reordered_writes"]);
        declare(self.apply_thread, &[], &["apply_turn"]);
        about
    }

    pub fn config(&self, id: Id) -> &Arc<Config> {
        &self.configs[id as usize - 1]
    }
}

/// A field of `Config`: its name, default, values to draw, and values in runs that draw none.
type Field = [&'static str; 4];

/// Limits that a short run reaches.
const NARROW: [Field; 3] = [
    ["max_payload_entries", "300", "1 2 3 300", "300 2 3"],
    ["max_in_snapshot_log_to_keep", "1000", "0 0 1 2 1000", "1000 0 1"],
    ["snapshot_policy", "5000", "never 2 4 6 5000", "never never 6"],
];
/// Limits for thousands of commands.
const WIDE: [Field; 3] = [
    ["max_payload_entries", "300", "300 8192", "8192 8192 300"],
    ["max_in_snapshot_log_to_keep", "1000", "0 100 1000", "1000 0 100"],
    ["snapshot_policy", "5000", "never 500 5000", "never never 500"],
];
const OTHERS: [Field; 11] = [
    ["purge_batch_size", "1", "1 1 2 3", ""],
    ["replication_lag_threshold", "5000", "0 1 5000", ""],
    ["enable_pre_vote", "false", "false false true", ""],
    ["enable_leader_restore", "true", "true false", ""],
    ["removed_leader_step_down", "150", "0 150 never", ""],
    ["allow_log_reversion", "false", "false false false true", ""],
    ["max_append_entries", "4096", "1 4096", ""],
    ["api_channel_size", "65536", "1 65536", ""],
    ["notification_channel_size", "65536", "2 65536 65536", ""],
    ["broadcast_submitted_on_append", "false", "false true", ""],
    ["enable_unbounded_state_machine_buffer", "false", "false true", ""],
];

/// The preset for Databend's meta service, and the fields that it changes, apart from timeouts.
const DATABEND: &str = "databend";
const OF_DATABEND: [(&str, &str); 2] =
    [("snapshot_policy", "1024"), ("allow_log_reversion", "true")];

/// Declares the fields that this version of `Config` has, and returns each server's `Config`.
fn read_configs(init: &mut Init, snapshots: bool) -> Result<Vec<Arc<Config>>, String> {
    let limits = if init.option("wide_limits")?.unwrap_or(false) { WIDE } else { NARROW };
    if !snapshots {
        init.set_option("snapshot_policy", "never");
    }
    let mut configs = vec![DEFAULTS.clone(); init.nodes.len()];
    for [name, default, drawn, fixed] in limits.into_iter().chain(OTHERS) {
        if DEFAULTS.get(name).is_none() {
            continue;
        }
        let mut setting =
            Setting::new(name, default).name(name).per_server().draw(drawn.split(' '));
        if let Some((_, value)) = OF_DATABEND.iter().find(|it| it.0 == name) {
            setting = setting.preset(DATABEND, value);
        }
        let values = init.setting::<String>(setting.fixed(fixed.split_whitespace()))?;
        for (id, config) in (1..).zip(&mut configs) {
            let text = values.at(id);
            if text != default {
                config[name] = field_value(name, default, &text).ok_or_else(|| {
                    format!("option {name}={text}: write a value like one of: {drawn}")
                })?;
            }
        }
    }
    if api::DESIGN.sends_chunks {
        let setting = Setting::new("chunked_snapshots", false)
            .about("a snapshot is twice as large as snapshot_max_chunk_size");
        let is_chunked = init.setting::<bool>(
            setting.per_server().draw([false, true]).fixed([false, true, false]),
        )?;
        for (id, config) in (1..).zip(&mut configs) {
            if is_chunked.at(id) {
                config["snapshot_max_chunk_size"] = (SNAPSHOT_BYTES / 2).into();
            }
        }
    }
    configs.into_iter().map(|fields| validated(fields).map(Arc::new)).collect()
}

/// Returns the JSON for the value of a setting. The two policies are a number, or `never`.
fn field_value(name: &str, default: &str, text: &str) -> Option<Value> {
    let number = text.parse::<u64>().ok();
    Some(match name {
        "snapshot_policy" | "removed_leader_step_down" if text == "never" => json!("Never"),
        "snapshot_policy" => json!({"LogsSinceLast": number?}),
        "removed_leader_step_down" => json!({"After": number?}),
        _ if default.parse::<bool>().is_ok() => json!(text.parse::<bool>().ok()?),
        _ => json!(number?),
    })
}

pub fn validated(fields: Value) -> Result<Config, String> {
    let config: Config = serde_json::from_value(fields).map_err(|error| error.to_string())?;
    config.validate().map_err(|error| format!("Config::validate: {error}"))
}
