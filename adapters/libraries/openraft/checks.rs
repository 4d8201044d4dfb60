//! Checks the promises of openraft's documentation that hold in every step: limits, metrics, leases
//! and compaction. This is part of the adapter, the program through which the checker raft-ref
//! drives openraft.
//!
//! A `Node` is one running server, and its `Host` is the simulated storage and network around it.
//! `expect(PROMISE, holds, ...)` reports a breach to raft-ref.

use crate::Node;
use crate::api::{self, LogId};
use crate::disk::Contents;
use crate::host::Host;
use crate::messages::{Request, Response};
use crate::promises::*;
use crate::protocol::Promise;
use openraft::{LogIdOptionExt, SnapshotPolicy};
use std::fmt::Debug;

/// The compactions that were called for since the server's start. A purge is given by the first
/// index that it keeps.
#[derive(Default, Hash)]
pub struct Compactions {
    /// The furthest purge that is allowed.
    allowed: u64,
    /// The purge that the application has requested.
    requested: u64,
    /// Whether a new snapshot calls for the configured purge.
    follows_snapshot: bool,
    /// The purge that was outstanding when replication tasks were last closed.
    postponed: u64,
    due_snapshot: Option<DueSnapshot>,
}

/// The last commit at which the snapshot policy has called for a snapshot.
#[derive(Clone, Copy, Hash)]
struct DueSnapshot {
    /// The number of entries that a snapshot must cover to satisfy the policy.
    end: u64,
    /// Whether a build has ended since, which may have begun before that commit.
    has_met_a_build: bool,
}

impl Compactions {
    pub fn at_start(stored: &Contents) -> Self {
        let recovered = stored.recovered().and_then(|meta| meta.last_log_id);
        let last = if recovered > stored.last_log_id() { recovered } else { stored.purged };
        Self { allowed: last.next_index(), ..Self::default() }
    }

    pub fn allow_purge(&mut self, end: u64) {
        self.allowed = self.allowed.max(end);
    }

    /// Notes a call of `purge_log`, unless it adds nothing to the purges that may be scheduled.
    pub fn request_purge(&mut self, end: u64) {
        if end > self.allowed {
            (self.requested, self.allowed) = (end, end);
        }
    }
}

impl Host {
    pub fn check_limits(&mut self, request: &Request) {
        let config = self.settings.config(self.id);
        let (promise, size, limit) = match request {
            Request::Append(it) => {
                (MAX_PAYLOAD_ENTRIES, it.entries.len(), config.max_payload_entries)
            }
            Request::Snapshot(it) => {
                (MAX_CHUNK_SIZE, it.data.len(), config.snapshot_max_chunk_size)
            }
            _ => return,
        };
        self.expect(promise, size as u64 <= limit, || {
            format!("it has {size}, the limit is {limit}")
        });
    }

    /// Returns the purge that the `Config` calls for with a snapshot up to `last`, or 0.
    fn configured_purge(&self, last: Option<LogId>) -> u64 {
        let (config, first) = (self.settings.config(self.id), self.disk.cached.purged.next_index());
        let end = last.next_index().saturating_sub(config.max_in_snapshot_log_to_keep);
        if end >= first.saturating_add(config.purge_batch_size) { end } else { 0 }
    }

    /// Returns the furthest purge that is requested, or configured for a new snapshot.
    fn due_purge(&self) -> u64 {
        let snapshot =
            self.disk.cached.snapshot_end().filter(|_| self.compactions.follows_snapshot);
        self.compactions.requested.max(self.configured_purge(snapshot))
    }

    /// Notes that a leader has stepped down, or that the members have changed.
    pub fn note_closed_tasks(&mut self) {
        let (end, due) = (self.due_purge(), &mut self.compactions);
        (due.postponed, due.requested, due.follows_snapshot) = (due.postponed.max(end), 0, false);
    }

    pub fn note_built_snapshot(&mut self, last: Option<LogId>) {
        self.machine.has_built = true;
        if let Some(due) = &mut self.compactions.due_snapshot {
            due.has_met_a_build = true;
        }
        let end = self.configured_purge(last);
        if end > self.compactions.allowed && last > self.disk.cached.snapshot_end() {
            (self.compactions.allowed, self.compactions.follows_snapshot) = (end, true);
        }
    }

    /// Notes that a purge begins. The configured one is allowed at any time.
    pub fn note_purge(&mut self, last: LogId) {
        if last.index < self.configured_purge(self.disk.cached.snapshot_end()) {
            self.compactions.allow_purge(last.index + 1);
        }
    }

    /// Checks a granted vote or pre-vote. `leased_to` is the leader whose lease ran before it.
    pub fn check_grant(&mut self, request: &Request, response: &Response, leased_to: Option<u64>) {
        let (Request::Vote(asked) | Request::PreVote(asked)) = request else { return };
        if !matches!(response, Response::Vote(it) if it.vote_granted) {
            return;
        }
        let candidate = asked.vote.leader_id.node_id;
        let is_free = leased_to.is_none_or(|it| it == candidate) || api::is_by_transfer(asked);
        self.expect(LEADER_LEASE, is_free, || format!("it grants the request of S{candidate}"));
        if matches!(request, Request::PreVote(_)) {
            let is_up_to_date = asked.last_log_id >= self.disk.cached.last_log_id();
            self.expect(PRE_VOTE, is_up_to_date, || format!("the log of S{candidate} is behind"));
        }
    }

    pub fn compare<T: Debug + PartialEq>(&mut self, promise: Promise, name: &str, is: T, due: T) {
        self.expect(promise, is == due, || format!("{name} is {is:?}, not {due:?}"));
    }
}

impl Node {
    /// Compares the metrics with the storage and the main task's state, while all tasks wait.
    pub fn check_metrics(&self) {
        let channels = (self.raft.metrics(), self.raft.data_metrics(), self.raft.server_metrics());
        let (all, data, server) = (channels.0.borrow(), channels.1.borrow(), channels.2.borrow());
        let (host, core) = (&mut *self.host.get(), &self.core);
        let stored = &host.disk.cached;
        let (vote, last) = (stored.vote, stored.last_log_id());
        let applied = host.machine.due_in_metrics(all.last_applied);
        for (name, shown, in_subset, due) in [
            ("last_applied", all.last_applied, data.last_applied, applied),
            ("snapshot", all.snapshot, data.snapshot, stored.snapshot_end()),
            ("purged", all.purged, data.purged, stored.purged),
        ] {
            host.compare(METRICS_OF_STORAGE, name, shown.index(), due.index());
            host.compare(METRICS_SUBSETS, name, in_subset, shown);
        }
        host.compare(METRICS_OF_STORAGE, "last_log_index", all.last_log_index, last.index());

        let (own, membership) = (core.vote_ref(), core.membership_state.effective().membership());
        let leader = own.committed.then_some(own.leader_id.node_id);
        if vote.leader_id.term > 0 {
            host.compare(METRICS_OF_SERVER, "vote", all.vote.leader_id, vote.leader_id);
        }
        host.compare(METRICS_OF_SERVER, "current_term", all.current_term, vote.leader_id.term);
        host.compare(METRICS_OF_SERVER, "state", all.state, core.server_state);
        host.compare(METRICS_OF_SERVER, "current_leader", all.current_leader, leader);
        host.compare(
            METRICS_OF_SERVER,
            "membership",
            all.membership_config.membership(),
            membership,
        );

        let listed = all.replication.as_ref().map(|it| Vec::from_iter(it.keys()));
        let due = self.leads().then(|| Vec::from_iter(membership.nodes().map(|(id, _)| id)));
        host.compare(METRICS_OF_REPLICATION, "the list", listed, due);

        host.compare(METRICS_SUBSETS, "last_log", data.last_log.index(), all.last_log_index);
        host.compare(METRICS_SUBSETS, "replication", &data.replication, &all.replication);
        host.compare(METRICS_SUBSETS, "vote", server.vote, all.vote);
        host.compare(METRICS_SUBSETS, "state", server.state, all.state);
        host.compare(METRICS_SUBSETS, "current_leader", server.current_leader, all.current_leader);
        host.compare(
            METRICS_SUBSETS,
            "membership",
            &server.membership_config,
            &all.membership_config,
        );
    }

    /// Checks that the log is not purged too far, and reports each breach once.
    pub fn check_purge_limit(&self) {
        let host = &mut *self.host.get();
        let (first, allowed) = (host.disk.cached.purged.next_index(), host.compactions.allowed);
        host.expect(PURGE_LIMIT, first <= allowed, || format!("entry {allowed} is purged"));
        if first >= allowed {
            // All purges are done.
            let due_snapshot = host.compactions.due_snapshot;
            host.compactions =
                Compactions { allowed: first, due_snapshot, ..Compactions::default() };
        }
    }

    /// Returns the last entry that is still to be purged, although no follower needs it, with the
    /// promise that demands it.
    pub fn unpurged_entry(&self) -> Option<(Promise, u64)> {
        let (is_unused, host) = (self.is_replicated(), self.host.get());
        let first = host.disk.cached.purged.next_index();
        let due =
            [(PURGE_HAPPENS, host.due_purge()), (POSTPONED_PURGE, host.compactions.postponed)];
        due.into_iter()
            .find_map(|(promise, end)| (is_unused && end > first).then(|| (promise, end - 1)))
    }

    /// Notes whether a step that has committed entries leaves a snapshot to be built.
    pub fn note_commit(&self) {
        let host = &mut *self.host.get();
        let SnapshotPolicy::LogsSinceLast(limit) = self.raft.config().snapshot_policy else {
            return;
        };
        // The snapshot must cover this many entries to leave fewer than `limit` committed ones.
        let end = (api::committed(&self.core).next_index() + 1).saturating_sub(limit);
        let is_due = host.disk.cached.snapshot_end().next_index() < end;
        let has_met_a_build = host.machine.has_built;
        host.compactions.due_snapshot = is_due.then_some(DueSnapshot { end, has_met_a_build });
    }

    /// Returns the promise that demands a further snapshot, if the policy has called for one that is
    /// still missing.
    pub fn missing_snapshot(&self) -> Option<Promise> {
        let host = self.host.get();
        let covered = host.disk.cached.snapshot_end().next_index();
        let due = host.compactions.due_snapshot.filter(|due| covered < due.end)?;
        Some(if due.has_met_a_build { SNAPSHOT_AFTER_BUILD } else { SNAPSHOT_POLICY })
    }
}
