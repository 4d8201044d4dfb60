//! The adapter for openraft: the program through which the checker raft-ref drives the
//! unchanged library and compares it with the rules of Raft.
//!
//! raft-ref sends one event at a time to one server, such as a timeout, a message or a restart. The
//! adapter runs the server's async tasks on its own executor until all of them wait, and answers
//! with the server's effects and its new state. Clock, network and disk are simulated. The module
//! `protocol`, which the build adds, implements this exchange. The module `api` comes from the
//! folder in api/ for the library's version.

mod api;
mod blocking;
mod checks;
mod clients;
mod design;
mod disk;
mod events;
mod fingerprint;
mod host;
mod log_store;
mod machine;
mod messages;
mod network;
mod odd_requests;
mod process;
mod promises;
mod protocol;
mod runtime;
mod settings;
mod split_writes;
mod stopping;
mod storage_errors;
mod storage_traits;
mod timers;
mod types;

use api::{Raft, RaftState};
use clients::Ends;
use fingerprint::{Activity, History, Visible, digest};
use futures::FutureExt;
use host::SharedHost;
use messages::{Payload, Request};
use network::Transport;
use openraft::ServerState;
use protocol::{Effects, Event, Id, Members, Promise, Role, State};
use runtime::Executor;
use std::{future::Future, io, mem};
use types::{index, members};

/// The failure of a main task that waits for ever. Baselines know it by its first line.
const BLOCKED: &str = concat!(
    "RaftCore answers",
    "\nopenraft's main task is deadlocked: it answers no call, and no other task can run"
);

fn main() -> io::Result<()> {
    protocol::serve::<process::Process>()
}

/// One server: a `Raft`, the executor of its tasks, and its simulated environment.
struct Node {
    raft: Raft,
    executor: Executor,
    host: SharedHost,
    /// A copy of the state of openraft's main task, `RaftCore`, after the last event.
    core: RaftState,
    core_digest: u64,
    /// Hashes of the readable state. With `history`, they form the fingerprint by which raft-ref
    /// recognizes a state that it has explored.
    visible: Visible,
    /// A hash of recent events, which stands in for the state that openraft keeps private.
    history: History,
    /// Whether private state may outlast all work, such as a backoff or the chunks of a snapshot.
    keeps_history: bool,
    /// False between `Raft::build` and `Raft::run`, when the application serves no requests yet.
    is_running: bool,
    /// Whether a heartbeat timer has fired during this leader's transfer.
    is_transfer_overdue: bool,
    /// Whether the main task has ended after a storage error. `core` is then out of date.
    has_stopped: bool,
}

impl Node {
    /// Handles any event but a restart. Returns `None` if the server stops in it.
    fn handle(&mut self, event: Event) -> Option<Effects> {
        // `activity` tells the fingerprint how far the event may have changed private state.
        let (before, mut activity) = (self.visible, Activity::None);
        let event_digest = match &event {
            Event::Deliver { from, payload } => digest((from, payload)),
            other => digest(format!("{other:?}")),
        };
        let committed = api::committed(&self.core);
        let timer = self.watch_election_timer(&event);
        match event {
            Event::Persist => self.host.get().complete_write(),
            Event::Custom { name, argument, like } if self.is_running || name == "Raft.run" => {
                self.custom(&name, argument, like.map(|event| *event));
                (self.keeps_history, activity) = (true, Activity::Other);
            }
            // A server that is not running yet ignores the standard events, except this one.
            Event::ElectionTimeout if !self.is_running => self.custom("Raft.run", 0, None),
            _ if !self.is_running => {}
            Event::HeartbeatTimeout if !self.leads() => {}
            Event::HeartbeatTimeout => activity = self.heartbeat(),
            Event::ElectionTimeout => activity = self.time_out(),
            Event::ContactLost => self.lose_contact(),
            Event::Deliver { from, payload } => activity = self.deliver(from, &payload),
            Event::Propose { command } => self.propose(command),
            Event::Read { read } => self.read(read),
            Event::Compact { index } => {
                self.take_snapshot();
                self.purge(index);
            }
            Event::Change { members } => self.change(&members),
            Event::ApplyTurn if !self.host.get().machine.is_waiting() => {}
            Event::ApplyTurn => {
                self.host.get().machine.take_turn();
                activity = Activity::Other;
            }
            other => unreachable!("{other:?} is not among the declared events"),
        }
        self.observe();
        if self.has_stopped {
            self.history.record(event_digest, Activity::Other, before, before);
            return None;
        }
        if api::committed(&self.core) > committed {
            self.note_commit();
        }
        let effects = Effects { election_timer: timer(self), ..self.finish_event() };
        if self.keeps_history && activity != Activity::None {
            activity = Activity::Other;
        }
        if self.has_hidden_state() {
            self.history.record(event_digest, activity, before, self.visible);
        } else {
            self.history = History::default();
        }
        Some(effects)
    }

    fn state(&self) -> State {
        let (members, due, offered) = (self.members(), self.due(), self.offered());
        let open_calls = Vec::from_iter(self.overdue_call());
        let (host, role) = (self.host.get(), self.role());
        State {
            role,
            commit_index: index(api::committed(&self.core)),
            in_contact: role == Role::Follower && (self.refuses_votes() || !self.is_running),
            members,
            due,
            offered,
            open_calls,
            backlog: host.machine.is_waiting().into(), // the rest of the queue is private
            ..host.state()
        }
    }

    fn role(&self) -> Role {
        match self.core.server_state {
            ServerState::Leader => Role::Leader,
            ServerState::Candidate => Role::Candidate,
            _ => Role::Follower,
        }
    }

    /// Starts a `Raft` from the disk of `host`. Returns `None` if a storage error prevents that.
    fn start(host: SharedHost) -> Option<Self> {
        let id = host.get().id;
        let config = host.get().settings.config(id).clone();
        let mut executor = Executor::new();
        let own = host.clone();
        let start = api::start(id, config, host.clone()).inspect(move |_| {
            let host = &mut *own.get();
            // The rules would judge a stop in this event as a failed start, which sends nothing.
            (host.machine.has_started, host.errors.is_paused) = (true, true);
        });
        let result = executor.attempt(start).expect("Raft::new returns");
        let failed = host.get().errors.failed.first().copied();
        if let Some(operation) = failed {
            host.get().expect_failed_start(operation, result.is_err());
        }
        let (raft, paused) = match result {
            Ok(started) => started,
            Err(_) if failed.is_some() => return None,
            Err(error) => panic!("Raft::new fails: {error}"),
        };
        let is_running = paused.is_none();
        let core = paused.or_else(|| read_core(&mut executor, &raft)).expect(BLOCKED);
        let mut node = Self {
            raft,
            executor,
            host,
            core_digest: digest(format!("{core:?}")),
            core,
            visible: Visible::default(),
            history: History::default(),
            keeps_history: false,
            is_running,
            is_transfer_overdue: false,
            has_stopped: false,
        };
        node.observe();
        Some(node)
    }

    /// Makes a call, and cancels it if it does not return in this event.
    fn attempt<F: Future<Output = bool> + 'static>(
        &mut self,
        call: impl FnOnce(Raft) -> F,
    ) -> Option<bool> {
        self.executor.attempt(call(self.raft.clone()).boxed_local())
    }

    /// Passes a response to the call that awaits it, or starts a task that answers a request.
    fn deliver(&mut self, from: Id, payload: &str) -> Activity {
        let (round, request) =
            match serde_json::from_str(payload).expect("a payload of this adapter") {
                Payload::Response { call, response } => {
                    return self.host.get().calls.resolve(from, call, response);
                }
                Payload::Request { round, request, .. } => (round, request.into_owned()),
            };
        match &request {
            Request::Snapshot(chunk) => {
                // The rules let a stop interrupt a handler only if its step has applied nothing.
                let applies = self.host.get().machine.is_waiting();
                self.host.get().errors.is_paused = applies;
                if !self.host.get().settings.transport.snapshot_overtakes {
                    self.catch_up();
                }
                self.host.get().machine.arriving = Some(chunk.meta.clone());
                self.keeps_history |= !chunk.done;
                self.answer(from, digest(payload), round, request);
                self.catch_up(); // the rules expect a snapshot's effects in the step of its arrival
                return Activity::Other;
            }
            Request::Transfer { vote, .. } => {
                if vote == self.core.vote_ref() {
                    self.host.get().transfer_from = Some(*vote);
                }
                // A target that lags would campaign later, as it does if the request comes later.
                self.attempt(|raft| api::respond(raft, request, Transport::PLAIN).map(|_| true));
            }
            Request::PreVote(_) => {
                self.answer(from, digest(payload), round, request);
                self.expect_same_vote(promises::PRE_VOTE);
            }
            _ => self.answer(from, digest(payload), round, request),
        }
        Activity::None
    }

    fn answer(&mut self, from: Id, call: u64, round: u64, request: Request) {
        let (raft, host, leased_to) = (self.raft.clone(), self.host.clone(), self.leased_to());
        let task = async move {
            let (arrived, transport) = {
                let host = host.get();
                (host.term(), host.settings.transport)
            };
            let Some(response) = api::respond(raft, request.clone(), transport).await else {
                return;
            };
            let host = &mut *host.get();
            host.check_grant(&request, &response, leased_to);
            let description = host.describe_response(&request, round, &response);
            // A reply that has waited for a flush until a later term is lost: the rules would judge it by
            // the log of that term.
            let term = host.settings.terms.of(description.0.leader_id);
            if !(arrived..host.term()).contains(&term) || api::DESIGN.awaits_appends {
                host.send(from, description, Payload::Response { call, response }.encoded());
            }
        };
        self.call(format!("a request of S{from}"), Ends::Always, task.boxed_local());
    }

    /// Empties the state machine's queue.
    fn catch_up(&mut self) {
        self.host.get().machine.lags = false;
        self.host.get().machine.take_turn();
        self.executor.run();
    }

    /// Runs the tasks and the fast writes until all wait.
    fn run(&mut self) {
        self.executor.run();
        while self.host.get().complete_fast_writes() {
            self.executor.run();
        }
    }

    /// Lets the server finish its work, and copies the state of its main task.
    fn observe(&mut self) {
        self.run();
        self.has_stopped = self.host.get().errors.has_failed() && self.has_ended();
        if !self.is_running || self.has_stopped {
            return;
        }
        let core = read_core(&mut self.executor, &self.raft).or_else(|| self.unblock());
        if core.is_none() && self.host.get().errors.has_failed() {
            self.has_stopped = true; // `shut_down_after_error` reports that it does not end
            return;
        }
        let core = core.expect(BLOCKED);
        if core == self.core {
            return;
        }
        self.core_digest = digest(format!("{core:?}")); // some fields have no getter
        let old = mem::replace(&mut self.core, core);
        let goes_on = self.leads() && old.vote_ref() == self.core.vote_ref();
        let has_stepped_down = old.server_state.is_leader() && !goes_on;
        if has_stepped_down && !api::DESIGN.heartbeats_share_a_task {
            // Other tasks may have sent while it still led, but the rules see only the end of the step.
            let host = &mut *self.host.get();
            host.disk.lose_requests(host.settings.terms.of(old.vote_ref().leader_id));
        }
        if has_stepped_down
            || old.membership_state.effective() != self.core.membership_state.effective()
        {
            self.host.get().note_closed_tasks();
            // The main task would put off its writes behind a closed task's read.
            if api::DESIGN.awaits_readers && self.host.get().slow_reads.delayed.take().is_some() {
                self.observe();
            }
        }
    }

    /// Checks the promises, updates the fingerprint, and returns the effects of the event.
    fn finish_event(&mut self) -> Effects {
        if self.is_running && !self.host.get().errors.has_failed() {
            self.check_metrics();
            self.check_purge_limit();
        }
        self.is_transfer_overdue &= self.leads() && self.knows_of_transfer();
        let core =
            (self.core_digest, self.refuses_votes(), self.knows_of_transfer(), self.matching());
        let host = &mut *self.host.get();
        host.machine.may_compact = true;
        host.machine.lags = host.settings.apply_thread;
        (host.machine.arriving, host.machine.has_built) = (None, false);
        host.calls.forget_ended();
        self.keeps_history |=
            api::DESIGN.has_deadlines && (self.leads() || !host.calls.waiting.is_empty());
        let clients = (host.clients.digest, &host.reads.pending, host.reads.round);
        let server = digest((core, host.disk.digest(), clients, &host.compactions));
        self.visible = Visible { server, calls: host.calls.digest() };
        host.take_effects()
    }

    /// Returns whether the main task has ended.
    fn has_ended(&mut self) -> bool {
        self.attempt(|raft| async move { raft.with_raft_state(|_| ()).await.is_err() })
            == Some(true)
    }

    fn leads(&self) -> bool {
        self.core.server_state.is_leader()
    }

    /// Returns the members in force. An empty server has none, and counts as having the first ones.
    fn members(&self) -> Members {
        let (stored, effective) =
            (&self.host.get().disk.cached, self.core.membership_state.effective());
        if stored.last_log_id().is_none() && effective.log_id().is_none() {
            return stored.base_members.clone();
        }
        members(effective.membership())
    }

    fn may_initialize(&self) -> bool {
        let host = self.host.get();
        host.disk.cached.is_pristine() && host.disk.cached.base_members.voters.contains(&host.id)
    }

    /// Reports `promise` as broken if this event has changed the stored term.
    fn expect_same_vote(&self, promise: Promise) {
        let host = &mut *self.host.get();
        let (old, new) = (host.settings.terms.of(self.core.vote_ref().leader_id), host.term());
        host.compare(promise, "the term", new, old);
    }

    /// Returns the last index that each member is known to hold, if the server leads.
    fn matching(&self) -> Option<Vec<Option<u64>>> {
        let metrics = self.raft.metrics();
        let followers = &metrics.borrow().replication;
        Some(followers.as_ref()?.values().map(|id| id.map(|id| id.index)).collect())
    }

    /// Returns whether the server has no entries to replicate.
    fn is_replicated(&self) -> bool {
        let last = self.host.get().disk.cached.last_log_id().map(|id| id.index);
        self.matching().iter().flatten().all(|index| *index == last)
    }

    /// Returns whether a task waits in the middle of some work, with state that cannot be read.
    /// Otherwise, all queues are empty and nothing is in flight.
    fn has_hidden_state(&self) -> bool {
        let host = self.host.get();
        !host.calls.waiting.is_empty()
            || !host.reads.pending.is_empty()
            || host.clients.has_hidden_state()
            || !host.machine.is_idle()
            || self.keeps_history
    }
}

/// Returns a copy of the main task's state, or `None` if that task is blocked.
fn read_core(executor: &mut Executor, raft: &Raft) -> Option<RaftState> {
    let raft = raft.clone();
    let core = executor.attempt(async move { raft.with_raft_state(RaftState::clone).await })?;
    Some(core.unwrap_or_else(|error| panic!("RaftCore has stopped: {error}")))
}
