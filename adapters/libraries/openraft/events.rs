//! Declares and handles the calls and faults of openraft that the checker raft-ref may cause at a
//! server (`Node`), besides its standard events such as timeouts and messages.
//!
//! An event that is `like` a standard event is checked as that event. One that `arms` prepares a
//! later fault. A `listed` event comes only when the server lists it as due or offered. `expect`
//! reports a broken promise of openraft's documentation.

use crate::clients::Ends;
use crate::network::Failure;
use crate::odd_requests::REDUNDANT_CHANGES;
use crate::process::{REORDER_WRITES, SHUTDOWN};
use crate::promises::*;
use crate::protocol::{CustomEvent, Event, ListedEvent, Role};
use crate::settings::{DEFAULTS, Settings, validated};
use crate::stopping::OPERATIONS;
use crate::types::{index, nodes};
use crate::{Node, api, storage_errors};
use futures::FutureExt;
use openraft::{ChangeMembers, LogIdOptionExt};
use std::collections::BTreeSet;

pub const fn like(standard: &'static str, name: &'static str, text: &'static str) -> CustomEvent {
    CustomEvent { like: Some(standard), ..CustomEvent::new(name, text) }
}

pub const fn with_server(name: &'static str, text: &'static str) -> CustomEvent {
    CustomEvent { argument: Some("server"), ..CustomEvent::new(name, text) }
}

pub const fn fault_of_leader(name: &'static str, text: &'static str) -> CustomEvent {
    CustomEvent { arms: true, roles: &[Role::Leader], ..CustomEvent::new(name, text) }
}

pub const fn listed(event: CustomEvent) -> CustomEvent {
    CustomEvent { listed_only: true, ..event }
}

pub const fn numbered(max: u64, event: CustomEvent) -> CustomEvent {
    CustomEvent { argument: Some("number"), max, ..event }
}

/// Returns the events without an argument whose condition holds.
pub fn listed_if<const N: usize>(events: [(&'static str, bool); N]) -> Vec<ListedEvent> {
    events.iter().filter(|it| it.1).map(|&(name, _)| ListedEvent { name, argument: 0 }).collect()
}

pub fn declared(settings: &Settings) -> Vec<CustomEvent> {
    let plain = CustomEvent::new;
    let mut events = vec![
        like("election_timeout", "trigger.elect", "the application starts an election"),
        plain("trigger.heartbeat", "the application asks for heartbeats"),
        plain("invalid_requests", "the application makes requests that must be refused"),
        plain("wait", "the application waits for conditions on the metrics"),
        like("restart", "shutdown", "the application stops the server first"),
        like("restart", "timers", "first, time passes in which no election is due"),
        numbered(
            OPERATIONS.len() as u64 - 1,
            like("restart", "storage_error", "first, a storage operation fails"),
        ),
        listed(with_server("Unreachable", "the open calls to that server fail, with backoff")),
        listed(with_server("NetworkError", "the open calls to that server fail")),
        fault_of_leader("PartialSuccess", "the transport sends one entry of the next batch"),
        fault_of_leader("slow_read", "the next read of a replication task waits"),
        CustomEvent::TICK,
        listed(plain("read_returns", "a replication task reads its entries")),
    ];
    if settings.snapshots {
        events.extend([
            plain("trigger.snapshot", "the application asks for a snapshot"),
            numbered(3, plain("trigger.purge_log", "it may keep that many entries")),
            plain("purge_everything", "it asks for a purge up to the highest index"),
            CustomEvent {
                weight: 0.25,
                ..plain("crash_in_install", "a separate server restarts so")
            },
            plain("get_snapshot", "the application reads the snapshot"),
            listed(plain("build_snapshot", "the snapshot builder finishes")),
        ]);
    }
    if settings.membership {
        events.extend([
            like("change", "change_membership", "the call runs to its end"),
            numbered(
                REDUNDANT_CHANGES - 1,
                plain("redundant_change", "each server keeps its role"),
            ),
            with_server("add_learner", "the call waits until that server has caught up"),
        ]);
    }
    events.extend(api::EVENTS);
    events.extend(storage_errors::declared(settings));
    events.push(listed(plain(SHUTDOWN, "the other tasks of the stopped server run, and end")));
    if settings.slow_disk && !api::DESIGN.awaits_appends {
        let text = "the state machine and its snapshot are ahead of the log";
        events.push(numbered(1, like("restart", REORDER_WRITES, text)));
    }
    events
}

impl Node {
    /// Returns the work that is outstanding.
    pub fn due(&self) -> Vec<ListedEvent> {
        let host = self.host.get();
        listed_if([
            ("Raft.run", !self.is_running),
            ("transfer_expires", self.is_transfer_overdue),
            ("read_returns", host.slow_reads.delayed.is_some()),
            ("build_snapshot", host.machine.building.is_some()),
        ])
    }

    /// Returns the failures of the open calls.
    pub fn offered(&self) -> Vec<ListedEvent> {
        let host = self.host.get();
        let mut peers = BTreeSet::from_iter(host.calls.waiting.keys().map(|key| key.0));
        peers.retain(|&peer| peer <= host.settings.terms.servers); // a member need not exist
        let failures =
            |argument| ["Unreachable", "NetworkError"].map(|name| ListedEvent { name, argument });
        peers.into_iter().flat_map(failures).collect()
    }

    /// Causes a declared event that is not like a restart.
    pub fn custom(&mut self, name: &str, argument: u64, like: Option<Event>) {
        let (raft, host) = (self.raft.clone(), self.host.clone());
        match (name, like) {
            ("trigger.elect" | "trigger.pre_vote", _) => self.elect(name == "trigger.pre_vote"),
            ("trigger.heartbeat", _) => {
                self.attempt(|raft| async move { raft.trigger().heartbeat().await.is_ok() });
            }
            ("trigger.snapshot", _) => self.take_snapshot(),
            ("trigger.purge_log", _) => {
                let last = index(host.get().disk.cached.last_log_id());
                self.purge(last.saturating_sub(argument));
            }
            ("get_snapshot", _) => {
                let call = async move { drop(raft.get_snapshot().await) };
                self.call(name.into(), Ends::Always, call.boxed_local());
            }
            ("change_membership", Some(Event::Change { members })) => self.change_and_wait(members),
            ("purge_everything", _) => self.purge(u64::MAX),
            ("redundant_change", _) => self.request_redundant_change(argument),
            ("add_learner", _) => self.add_learner(argument),
            ("invalid_requests", _) => self.make_invalid_requests(),
            ("raft.tick", _) => self.tick(),
            ("crash_in_install", _) => host.get().crash_in_install(),
            ("wait", _) => self.wait_for_metrics(),
            ("Unreachable", _) => host.get().calls.fail(Some(argument), Failure::Unreachable),
            ("NetworkError", _) => host.get().calls.fail(Some(argument), Failure::Network),
            ("PartialSuccess", _) => host.get().calls.cuts_next_batch = true,
            ("PayloadTooLarge", _) => host.get().calls.refuses_next_batch = true,
            ("slow_read", _) => host.get().slow_reads.delays_next = true,
            ("read_returns", _) => host.get().slow_reads.delayed = None,
            ("build_snapshot", _) => host.get().machine.building = None,
            ("transfer_expires", _) if self.is_transfer_overdue => {
                self.time_out();
            }
            (_, like) => api::custom(self, name, argument, like),
        }
    }

    fn elect(&mut self, pre_vote: bool) {
        self.attempt(|raft| api::elect(raft, pre_vote));
        if self.leads() {
            self.expect_same_vote(ELECT_AT_LEADER);
        }
    }

    fn make_invalid_requests(&mut self) {
        // No server has the id 0.
        let (voters, unknown) = (self.members().voters, BTreeSet::from([0]));
        for change in [
            ChangeMembers::ReplaceAllVoters(BTreeSet::new()),
            ChangeMembers::RemoveVoters(voters.clone()),
            ChangeMembers::RemoveNodes(voters),
            ChangeMembers::ReplaceAllNodes(nodes(&unknown)),
            ChangeMembers::AddVoterIds(unknown),
        ] {
            let details = format!("{change:?} is not refused");
            let result = self
                .attempt(|raft| async move { raft.change_membership(change, true).await.is_ok() });
            self.host.get().expect(INVALID_REQUEST, result == Some(false), || details);
        }
        if !self.may_initialize() {
            let is_refused = self.initialize() == Some(false);
            self.host
                .get()
                .expect(INVALID_REQUEST, is_refused, || "initialize is not refused".into());
        }
        let config = self.raft.config();
        for (name, value) in [
            ("election_timeout_min", config.election_timeout_max),
            ("heartbeat_interval", config.election_timeout_min),
            ("max_payload_entries", 0),
        ] {
            let mut fields = DEFAULTS.clone();
            fields[name] = value.into();
            let is_refused = validated(fields).is_err();
            self.host
                .get()
                .expect(INVALID_CONFIG, is_refused, || format!("it accepts {name}={value}"));
        }
    }

    /// Begins waits for the present metrics, and for indexes next to them.
    fn wait_for_metrics(&mut self) {
        self.executor.run(); // a wait reads the clock of the server that ran last
        let (wait, now) = (self.raft.wait(None), self.raft.metrics().borrow().clone());
        let (last, applied) = (now.last_log_index, now.last_applied.index());
        let voters = now.membership_config.membership().voter_ids();
        let mut cases = vec![
            ("vote", wait.vote(now.vote, "").now_or_never(), true),
            ("state", wait.state(now.state, "").now_or_never(), true),
            ("purged", wait.purged(now.purged, "").now_or_never(), true),
            ("voter_ids", wait.voter_ids(voters, "").now_or_never(), true),
            (
                "current_leader",
                wait.current_leader(1, "").now_or_never(),
                now.current_leader == Some(1),
            ),
        ];
        for at in [None, applied, last, last.map(|index| index + 1)] {
            cases.extend([
                ("log_index", wait.log_index(at, "").now_or_never(), last == at),
                ("log_index_at_least", wait.log_index_at_least(at, "").now_or_never(), last >= at),
                ("applied_index", wait.applied_index(at, "").now_or_never(), applied == at),
                (
                    "applied_index_at_least",
                    wait.applied_index_at_least(at, "").now_or_never(),
                    applied >= at,
                ),
            ]);
        }
        for (name, result, holds) in cases {
            let is_right = matches!(result, Some(Ok(_))) == holds;
            self.host.get().expect(WAIT, is_right, || format!("{name} ignores that it is {holds}"));
        }
    }
}
