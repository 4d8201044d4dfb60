//! Reads the options of the adapter, the program through which the checker raft-ref drives openraft
//! one event at a time. From the options follow each server's `Config`, and the capabilities that
//! the adapter declares. library.toml describes the options.

use crate::machine::SNAPSHOT_BYTES;
use crate::protocol::{About, Id, Init};
use crate::types::{Membership, Terms};
use openraft::{Config, SnapshotPolicy};
use std::num::NonZeroU64;

/// The settings of a cluster. Where an option is `None`, its default differs by server.
#[derive(Clone)]
pub struct Settings {
    pub terms: Terms,
    pub initial_members: Membership,
    pub membership: bool,
    pub slow_disk: bool,
    pub apply_thread: bool,
    pub save_committed: bool,
    snapshots: bool,
    reads: bool,
    wide_limits: bool,
    max_payload_entries: Option<NonZeroU64>,
    max_in_snapshot_log_to_keep: Option<u64>,
    chunked_snapshots: Option<bool>,
    /// A cached `Config::default()`, which runs a command-line parser and is too slow to repeat.
    defaults: Config,
}

impl Settings {
    /// Parses the options in raft-ref's first request.
    pub fn read(init: &mut Init) -> Result<Self, String> {
        Ok(Self {
            terms: Terms { servers: init.nodes.len() as u64, first: 0 },
            initial_members: Membership::new(vec![init.voters()], ()),
            membership: init.option("membership")?.unwrap_or(true),
            slow_disk: init.option("slow_disk")?.unwrap_or(true),
            apply_thread: init.option("apply_thread")?.unwrap_or(true),
            save_committed: init.option("save_committed")?.unwrap_or(true),
            snapshots: init.option("snapshots")?.unwrap_or(true),
            reads: init.option("reads")?.unwrap_or(true),
            wide_limits: init.option("wide_limits")?.unwrap_or(false),
            max_payload_entries: init.option("max_payload_entries")?,
            max_in_snapshot_log_to_keep: init.option("max_in_snapshot_log_to_keep")?,
            chunked_snapshots: init.option("chunked_snapshots")?,
            defaults: Config::default(),
        })
    }

    /// Returns the adapter's capabilities: the extensions of Raft that are on (`features`), and the
    /// optional events and fields that it supports (`reports`).
    ///
    /// The feature `sticky` is left out: followers refuse votes while they hear from a leader, but
    /// a leader does not.
    pub fn about(&self) -> About {
        let mut about = About { name: "openraft", ..About::default() };
        let mut declare = |is_on, features: &[_], reports: &[_]| {
            if is_on {
                about.features.extend(features);
                about.reports.extend(reports);
            }
        };
        declare(true, &["noop"], &["applied", "redirect", "contact_lost", "in_contact"]);
        declare(true, &[], &["answers", "initial_snapshot", "wide_limits"]);
        declare(self.snapshots, &["snapshots"], &["compact"]);
        declare(self.reads, &["read_index"], &["read"]);
        declare(self.membership, &["joint_consensus"], &["change", "members"]);
        declare(self.slow_disk, &[], &["disk", "sole_voter_waits"]);
        declare(self.apply_thread, &[], &["apply_turn"]);
        about
    }

    /// Returns a server's configuration. The limits differ by id, so that one cluster tests
    /// several. A short run reaches the small limits, and `wide_limits` suits thousands of
    /// commands.
    pub fn config(&self, id: Id) -> Config {
        let (batch, kept, is_chunked, policy) = match id % 3 {
            1 if self.wide_limits => (8192, 1000, false, SnapshotPolicy::Never),
            2 if self.wide_limits => (8192, 0, true, SnapshotPolicy::Never),
            _ if self.wide_limits => (300, 100, false, SnapshotPolicy::LogsSinceLast(500)),
            1 => (300, 1000, false, SnapshotPolicy::Never),
            2 => (2, 0, true, SnapshotPolicy::Never),
            _ => (3, 1, false, SnapshotPolicy::LogsSinceLast(6)),
        };
        let chunks = if self.chunked_snapshots.unwrap_or(is_chunked) { 2 } else { 1 };
        let config = Config {
            max_payload_entries: self.max_payload_entries.map_or(batch, NonZeroU64::get),
            max_in_snapshot_log_to_keep: self.max_in_snapshot_log_to_keep.unwrap_or(kept),
            snapshot_max_chunk_size: SNAPSHOT_BYTES / chunks,
            snapshot_policy: if self.snapshots { policy } else { SnapshotPolicy::Never },
            ..self.defaults.clone()
        };
        config.validate().expect("the configuration is valid")
    }
}
