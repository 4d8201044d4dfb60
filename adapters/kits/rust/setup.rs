//! Answers `init`, the first request of the checker raft-ref to an adapter.
//!
//! The request names the servers and the values of the settings. The answer (`About`) declares what
//! the Raft library under test can do: its *features*, which select the rules to check, and its
//! *reports*, the optional events and fields of the adapter protocol that it supports. Both follow
//! from the adapter's `Library` and `Features`. Combinations that cannot work are refused here.

use crate::DiskFault::{BadRecords, SyncErrors, TornRecords, WriteErrors};
use crate::disk_events::{self, DiskEvent};
use crate::messages::{FORWARDED, TERMLESS_HEARTBEAT};
use crate::protocol::{About, CustomEvent, Init};
use crate::settings::WIDE_LIMITS;
use crate::{Features, Id, Library, Node, Settings, events};
use std::{collections::BTreeSet, rc::Rc, sync::Arc};

/// The number of election timeouts that raft-ref needs of each server.
const TIMEOUT_SAMPLES: usize = 20;

/// The part of a server that is the same in all runs with the same settings.
pub struct Setup<N: Node> {
    pub id: Id,
    pub voters: BTreeSet<Id>,
    pub library: Library<N>,
    pub features: Features,
    pub disk_events: Vec<(CustomEvent, DiskEvent)>,
    /// Whether other servers use pre-votes, but this one does not.
    pub skips_pre_vote: bool,
    /// Whether a write waits for raft-ref's event `persist`, so that a crash can come before it.
    pub has_slow_disk: bool,
    /// Whether each save of an event is a write of its own.
    pub splits_writes: bool,
    /// Whether the apply thread waits for raft-ref's event `apply_turn`.
    pub has_slow_apply: bool,
    /// Whether the library's work of several events gathers in one write.
    pub flushes_late: bool,
    /// Whether `Host::after_save` waits even if nothing is being written.
    pub calls_back_late: bool,
}

/// The setup and the configuration of each server, by rising id.
pub type Cluster<N> = Vec<(Arc<Setup<N>>, Rc<<N as Node>::Config>)>;

/// Answers the request `init`.
pub fn configure<N: Node>(init: &mut Init) -> Result<(About, Cluster<N>), String> {
    let ids = init.nodes.clone();
    let voters = init.voters();
    let mut settings = Settings::new(init);
    let mut servers = Vec::new();
    for id in ids {
        settings.id = id;
        let (config, features) = N::configure(&mut settings);
        servers.push((Setup::new(&mut settings, features, voters.clone()), config));
    }
    settings.error.map_or(Ok(()), Err)?;
    let pre_vote = servers.iter().any(|(setup, _)| setup.features.pre_vote);
    for (setup, _) in &mut servers {
        setup.skips_pre_vote = pre_vote && !setup.features.pre_vote;
        setup.features.pre_vote = pre_vote;
    }
    let (first, _) = servers.first().ok_or("a cluster needs a server")?;
    if let Some(name) = servers.iter().find_map(|(it, _)| difference(it.features, first.features)) {
        return Err(format!("the servers differ in {name}: declare its setting as shared()"));
    }
    first.check_functions()?;
    let mut about = first.declarations();
    if let Some(draw) = first.library.draw_timeout {
        let sample = |config| (0..TIMEOUT_SAMPLES).map(|_| draw(config)).collect();
        about.election_timeouts = servers.iter().map(|(_, config)| sample(config)).collect();
    }
    about.reports.extend(settings.has_wide_limits.then_some(WIDE_LIMITS));
    Ok((about, servers.into_iter().map(|(setup, config)| (setup.into(), config.into())).collect()))
}

/// Returns the name of a feature that only one of two servers has.
fn difference(one: Features, other: Features) -> Option<String> {
    // The pretty `Debug` form has a line "name: value" for each field.
    let (one, other) = (one != other).then(|| (format!("{one:#?}"), format!("{other:#?}")))?;
    let (line, _) = one.lines().zip(other.lines()).find(|(one, other)| one != other)?;
    Some(line.split_once(':')?.0.trim().into())
}

impl<N: Node> Setup<N> {
    fn new(settings: &mut Settings, mut features: Features, voters: BTreeSet<Id>) -> Self {
        let library = N::library();
        // A feature counts once it has its functions, so that an adapter can grow in steps.
        features.follower_reads &= library.read.is_some();
        features.read_retries &= library.read.is_some();
        features.auto_leave &= library.joint.is_some();
        features.concurrent_compaction &= library.compact.is_some();
        features.stops_when_removed &= library.has_membership();

        // A fault is drawn from its list and one more `false`, so `seldom` means one run in four.
        let seldom = &[false, false, true];
        let mut shared =
            |name, about, draw: &[bool]| settings.fault(name, about, draw).shared().get();
        // If memory and disk can differ, raft-ref must always see both.
        let has_slow_disk = library.last_index.is_some()
            || shared("slow_disk", "a crash can come before a write", &[true; 4]);
        let splits =
            shared("split_writes", "a crash can come between two writes of one event", seldom);
        let lags = shared("slow_apply", "the apply thread lags", &[true; 2]);
        let about = "the work of several events gathers in one write";
        let flushes_late =
            library.unflushed.is_some() && settings.fault("late_flush", about, seldom).get();
        let about = "even an idle disk calls back late";
        let is_late = settings.fault("slow_callbacks", about, &[true]).fixed(false).get();
        Self {
            id: settings.id,
            voters,
            disk_events: disk_events::declared(&library),
            library,
            features,
            skips_pre_vote: false,
            has_slow_disk,
            splits_writes: splits && has_slow_disk,
            has_slow_apply: lags && !features.applies_at_once,
            flushes_late,
            calls_back_late: is_late && has_slow_disk,
        }
    }

    pub fn disk_event(&self, name: &str) -> Option<DiskEvent> {
        self.disk_events.iter().find(|(event, _)| event.name == name).map(|&(_, event)| event)
    }

    /// Returns whether the disk can differ from the memory.
    pub fn shows_disk(&self) -> bool {
        self.has_slow_disk
            || self.library.has_any(&[WriteErrors, SyncErrors, TornRecords, BadRecords])
    }

    /// Refuses functions that cannot work as they are given.
    fn check_functions(&self) -> Result<(), String> {
        if self.library.unflushed.is_some() && self.library.flush.is_none() {
            return Err("the Library has `unflushed`, but no `flush`: add that function".into());
        }
        let library = &self.library;
        let shows_log = library.log.is_some() || library.unflushed.is_some();
        if library.has_any(&[WriteErrors, SyncErrors]) && !shows_log {
            return Err("after a failed write or sync, the disk does not show the log in memory: \
                        give Library::log"
                .into());
        }
        if library.backlog.is_some() != library.apply_next.is_some() {
            return Err("the Library has only one of `backlog` and `apply_next`: give both".into());
        }
        if library.backlog.is_some() && self.features.applies_at_once {
            return Err(
                "a library with a `backlog` does not apply at once: unset applies_at_once".into()
            );
        }
        if library.change_learner.is_some() && (library.change.is_some() || library.joint.is_none())
        {
            return Err("`change_learner` is for a library that changes its voters only jointly: \
                        give the Library `joint`, and no `change`"
                .into());
        }
        Ok(())
    }

    /// Returns the features, events and fields that the servers provide.
    fn declarations(&self) -> About {
        let Self { library, features, .. } = self;
        let (has_membership, has_reads) = (library.has_membership(), library.read.is_some());
        let mut about = About {
            name: library.name,
            harmless_kinds: vec![FORWARDED, TERMLESS_HEARTBEAT],
            left_out: library.left_out.clone(),
            events: events::declarations(self),
            promises: [&library.promises[..], &[crate::writes::DURABLE_LEADER]].concat(),
            ..About::default()
        };
        let mut declare = |is_on: bool, features: &'static str, reports: &'static str| {
            if is_on {
                about.features.extend(features.split_whitespace());
                about.reports.extend(reports.split_whitespace());
            }
        };
        declare(true, "", "applied redirect answers no_unknown_fetches decode");
        declare(!features.own_answers, "", "assumed_answers");
        declare(library.fingerprint.is_none(), "", "partial_fingerprints");
        declare(!features.new_clusters_only, "", "initial_snapshot");
        declare(self.shows_disk(), "", "disk sole_voter_waits");
        declare(!library.disk_faults.is_empty(), "", "restored");
        declare(library.recovers_from_errors, "", "recovers_from_errors");
        declare(library.repairs_damage, "", "repairs_damage");
        declare(self.splits_writes, "", "split_writes");
        declare(self.has_slow_apply, "", "apply_turn");
        declare(library.swap_elapsed.is_some(), "", "election_timer");
        declare(features.no_op, "noop", "");
        declare(features.pre_vote, "pre_vote", "");
        declare(features.sticky, "sticky", "contact_lost");
        declare(features.check_quorum, "check_quorum", "quorum_check");
        declare(library.transfer.is_some(), "transfer", "transfer transfer_timeout transferee");
        declare(library.compact.is_some(), "snapshots", "compact");
        declare(library.snapshot_sent.is_some(), "", "resends_snapshots");
        declare(has_reads, "read_index", "read");
        declare(has_reads && !features.may_lose_reads, "", "answers_every_read");
        declare(features.follower_reads, "follower_reads", "");
        declare(has_membership, "", "change");
        declare(has_membership && library.members.is_some(), "", "members");
        declare(has_membership && features.members_on_apply, "members_on_apply", "");
        declare(library.change.is_some(), "single_server_changes", "");
        declare(library.joint.is_some(), "joint_consensus", "");
        declare(features.auto_leave, "auto_leave", "");
        if has_membership && (features.unique_ids || features.stops_when_removed) {
            about.requires.push("unique_ids");
        }
        about
    }
}
