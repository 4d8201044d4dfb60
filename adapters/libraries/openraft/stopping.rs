//! Checks the promises of openraft's documentation on shutdown, storage errors and timers. This is
//! part of the adapter, the program through which the checker raft-ref drives openraft.
//!
//! These checks leave a server (`Node`) unfit to go on. So each is the prelude to a restart: it
//! begins in whatever state the run has reached, and its messages and writes are discarded.
//! `expect` reports a breach. process.rs has the stops that raft-ref sees.

use crate::api::{self, AppendRequest, Entry, LogId, Vote, VoteRequest, errors::Fatal};
use crate::host::{Host, SharedHost};
use crate::messages::{Appended, Chunk, Request, Response};
use crate::network::Transport;
use crate::promises::*;
use crate::protocol::Position;
use crate::runtime::{Executor, LONG_TIME};
use crate::storage_errors::Operation::{self, *};
use crate::types::index;
use crate::{Node, machine};
use futures::FutureExt;
use openraft::{EntryPayload, LogIdOptionExt, ServerState};
use std::{mem, time::Duration};

/// The operations that the argument of the event `storage_error` selects.
pub const OPERATIONS: [Operation; 11] = [
    SaveVote,
    Append,
    Flush,
    Read,
    Truncate,
    Purge,
    SaveCommitted,
    Apply,
    BuildSnapshot,
    GetSnapshot,
    InstallSnapshot,
];

/// How often the timers fire before delayed work counts as left undone. 1,000 ticks take over a
/// minute, and the documentation allows a purge "several seconds".
const PATIENCE: usize = 1000;

impl Host {
    /// Checks that a start has failed, since `operation` has failed in it.
    pub fn expect_failed_start(&mut self, operation: Operation, has_failed: bool) {
        self.expect(STORAGE_ERROR_STOPS, has_failed, || {
            format!("{operation:?} fails, and Raft::new returns no error")
        });
    }
}

impl Node {
    /// Runs the check of this name, if any, and undoes its effects outside the library. A server
    /// that still runs after an error is only checked for its stop.
    pub fn before_restart(&mut self, name: &str, argument: u64) {
        let errors = self.host.get().errors.clone();
        let is_named = matches!(name, "shutdown" | "timers" | "storage_error");
        if !(errors.has_failed() || (is_named && self.is_running)) {
            return;
        }
        let saved = {
            let host = &mut *self.host.get();
            host.errors.is_paused = true;
            (
                host.disk.durable.clone(),
                host.settings.clone(),
                host.granted.clone(),
                host.reads.round,
            )
        };
        match name {
            _ if errors.has_failed() => {
                // A task that was closed meanwhile may drop the error of its read.
                if let Some(&operation) = errors.failed.iter().find(|it| !it.is_read()) {
                    self.expect_stop(operation);
                }
            }
            "shutdown" => self.shut_down(),
            "timers" => {
                self.check_timers();
                self.check_compactions();
            }
            _ => {
                let operation = OPERATIONS[argument as usize % OPERATIONS.len()];
                self.fail_start(operation);
                self.fail_storage(operation);
            }
        }
        let host = &mut *self.host.get();
        (host.disk.durable, host.settings, host.granted, host.reads.round) = saved;
        host.effects.broken = mem::take(&mut host.effects).broken;
    }

    /// Lets the tasks of a server that an error has stopped run to their end, and checks its stop.
    pub fn shut_down_after_error(&mut self) {
        let settings = self.host.get().settings.clone();
        self.finish_work();
        self.pass_time(LONG_TIME);
        let failed = self.host.get().errors.failed.last().copied();
        self.expect_stop(failed.expect("a failed operation"));
        self.shut_down();
        self.host.get().settings = settings;
    }

    /// Checks that the server stops, and names the error, after `operation` has failed.
    fn expect_stop(&mut self, operation: Operation) {
        self.eventually(|node| node.raft.metrics().borrow().running_state.is_err());
        let state = self.raft.metrics().borrow().running_state.clone();
        let is_fatal = matches!(state, Err(Fatal::StorageError(_)));
        self.host.get().expect(STORAGE_ERROR_STOPS, is_fatal, || {
            format!("{operation:?} fails, and running_state is {state:?}")
        });
    }

    /// Completes all work of the disk and the state machine, from now on without delay.
    fn finish_work(&mut self) {
        {
            let host = &mut *self.host.get();
            (host.settings.slow_disk, host.settings.slow_snapshots) = (false, false);
            (host.machine.building, host.slow_reads.delayed) = (None, None);
        }
        self.catch_up();
        self.run();
    }

    /// Lets time pass until `is_done`, and returns whether that happens.
    fn eventually(&mut self, mut is_done: impl FnMut(&Self) -> bool) -> bool {
        (0..PATIENCE).any(|_| {
            self.finish_work();
            is_done(self) || {
                self.pass_time(LONG_TIME);
                false
            }
        })
    }

    /// Checks that the outstanding snapshots and purges happen. Neither is promised at once.
    fn check_compactions(&mut self) {
        self.raft.runtime_config().elect(false);
        self.eventually(|node| node.missing_snapshot().is_none());
        if let Some(promise) = self.missing_snapshot() {
            let policy = &self.raft.config().snapshot_policy;
            let details = || format!("{policy:?} is reached, and no snapshot follows");
            self.host.get().expect(promise, false, details);
        }
        self.eventually(|node| node.unpurged_entry().is_none());
        self.observe(); // a leader may have stepped down
        if let Some((promise, entry)) = self.unpurged_entry() {
            self.host.get().expect(promise, false, || format!("entry {entry} stays"));
        }
    }

    fn shut_down(&mut self) {
        let raft = self.raft.clone();
        let (task, mut result) = async move { raft.shutdown().await.is_ok() }.remote_handle();
        self.executor.start(task);
        self.finish_work();
        self.pass_time(LONG_TIME);
        let has_returned = self.eventually(|_| (&mut result).now_or_never().is_some());
        let write = self.attempt(|raft| async move {
            raft.client_write(String::new()).await.is_err_and(|it| it.fatal().is_some())
        });
        let metrics = self.raft.metrics().borrow().clone();
        let host = &mut *self.host.get();
        let open = [
            (!has_returned).then_some("shutdown"),
            write.is_none().then_some("a later client_write"),
            host.clients.open.values().next().map(String::as_str),
            host.reads.pending.first().map(|_| "a read"),
        ];
        if let Some(details) = open.iter().flatten().next().map(|it| format!("{it} does not end")) {
            host.expect(STOP_ENDS_CALLS, false, || details);
        }
        host.expect(STOP_IS_REPORTED, write != Some(false), || "client_write is not Fatal".into());
        host.expect(STOP_IS_REPORTED, metrics.running_state.is_err(), || {
            "running_state is Ok".into()
        });
        host.compare(STOP_IS_REPORTED, "state", metrics.state, ServerState::Shutdown);
    }

    fn check_timers(&mut self) {
        let has_just_heard = self.vote_age().is_some_and(|age| age < Duration::from_millis(1));
        if has_just_heard && self.leased_to().is_some() && self.members().voters.len() > 1 {
            self.pass_time(Duration::from_millis(self.raft.config().election_timeout_min - 2));
            self.expect_same_vote(ELECTION_TIMEOUT);
        } else {
            self.raft.runtime_config().elect(false);
            self.pass_time(LONG_TIME);
            self.expect_same_vote(ELECTIONS_DISABLED);
        }
    }

    /// Starts a copy of the server from its disk, and lets an operation of the recovery fail.
    fn fail_start(&self, operation: Operation) {
        let host = &mut *self.host.get();
        let copy = SharedHost::new(host.id, host.settings.clone(), Position::default());
        {
            let copy = &mut *copy.get();
            (copy.settings.terms, copy.disk.durable) =
                (host.settings.terms, host.disk.durable.clone());
            copy.crash();
            copy.errors.in_prelude = Some(operation);
        }
        let start = api::start(host.id, host.settings.config(host.id).clone(), copy.clone());
        let is_ignored = start.map(move |it| it.is_ok() && copy.get().errors.in_prelude.is_none());
        host.expect_failed_start(operation, Executor::new().attempt(is_ignored) == Some(false));
    }

    /// Lets an operation fail once, and makes requests until the server has attempted it.
    fn fail_storage(&mut self, operation: Operation) {
        self.host.get().errors.in_prelude = Some(operation);
        let steps: [&dyn Fn(&mut Self); 6] = [
            &|_| (),
            &|node| node.propose(String::new()),
            &Self::take_snapshot,
            &|node| node.custom("get_snapshot", 0, None),
            &|node| node.purge(index(api::committed(&node.core))),
            &|node| node.follow_new_leader(operation),
        ];
        for step in steps {
            step(self);
            self.finish_work();
            // The store clears this once the operation has failed.
            if self.host.get().errors.in_prelude.is_none() {
                self.expect_stop(operation);
                return self.shut_down();
            }
        }
    }

    /// Plays a later leader that is elected, replaces the last entry, and sends a snapshot.
    fn follow_new_leader(&mut self, failing: Operation) {
        let (stored, membership) = {
            let host = self.host.get();
            (host.disk.cached.clone(), host.machine.membership.clone())
        };
        let (term, last) = (stored.vote.leader_id.term + 1, stored.last_log_id());
        // The made-up leader has the id 0, which no server has.
        let id =
            |term, offset| LogId::new(Vote::new(term, 0).leader_id, last.next_index() + offset);
        let append = |term, leader_commit| {
            Request::Append(AppendRequest {
                vote: Vote::new_committed(term, 0),
                prev_log_id: last,
                entries: vec![Entry { log_id: id(term, 0), payload: EntryPayload::Blank }],
                leader_commit,
            })
        };
        let meta = api::snapshot_meta(0, Some(id(term + 1, 2)), membership);
        let (vote, data) = (Vote::new_committed(term + 1, 0), machine::data(&meta));
        for request in [
            Request::Vote(VoteRequest::new(Vote::new(term, 0), last)),
            append(term, None),
            append(term + 1, Some(id(term + 1, 0))),
            Request::Snapshot(Chunk { vote, meta, offset: 0, data, done: true }),
        ] {
            let (task, response) =
                api::respond(self.raft.clone(), request, Transport::PLAIN).remote_handle();
            self.executor.start(task);
            self.finish_work();
            if self.host.get().errors.in_prelude.is_some() {
                continue;
            }
            let is_accepted = match response.now_or_never().flatten() {
                Some(Response::Vote(response)) => response.vote_granted,
                other => matches!(
                    other,
                    Some(
                        Response::Append(Appended::Success | Appended::UpTo(_))
                            | Response::Snapshot { .. }
                    )
                ),
            };
            let is_needed =
                matches!(failing, SaveVote | Append | Flush | Truncate | InstallSnapshot);
            return self.host.get().expect(
                FAILED_WRITE_REFUSED,
                !(is_accepted && is_needed),
                || format!("{failing:?} fails, and the request succeeds"),
            );
        }
    }
}
