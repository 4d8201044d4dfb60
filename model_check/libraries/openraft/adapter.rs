//! The adapter for openraft 0.9: the program through which the checker raft-ref drives the
//! unchanged library and compares it with the rules of Raft.
//!
//! raft-ref sends one event at a time to one server, such as a timeout, a message or a restart. The
//! adapter runs the server's async tasks on its own executor until all of them wait, and answers
//! with the server's effects and its new state. Clock, network and disk are simulated. The module
//! `protocol`, which the build adds, implements this exchange.

mod clients;
mod disk;
mod fingerprint;
mod host;
mod log_store;
mod machine;
mod messages;
mod network;
mod protocol;
mod runtime;
mod settings;
mod types;

use fingerprint::{digest, Activity, History, Visible};
use host::SharedHost;
use messages::{Payload, Request};
use openraft::ServerState;
use protocol::{
    About, Disk, Effects, Event, Id, Init, PendingWrite, Position, Role, Server, State,
};
use runtime::Executor;
use settings::Settings;
use std::{io, mem, sync::Arc};
use types::{index, members, Raft, RaftState};

fn main() -> io::Result<()> {
    protocol::serve::<Node>()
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
    has_received_chunks: bool,
}

impl Server for Node {
    type Settings = Settings;

    fn configure(init: &mut Init) -> Result<(About, Settings), String> {
        let settings = Settings::read(init)?;
        Ok((settings.about(), settings))
    }

    fn new(id: Id, settings: &Settings, snapshot: Position) -> Self {
        let mut node = Self::start(SharedHost::new(id, settings.clone(), snapshot));
        node.finish_event();
        node
    }

    fn handle(&mut self, event: Event) -> Effects {
        let (before, mut activity) = (self.visible, Activity::None);
        let event_digest = match &event {
            Event::Deliver { from, payload } => digest((from, payload)),
            other => digest(format!("{other:?}")),
        };
        match event {
            Event::HeartbeatTimeout if !self.core.server_state.is_leader() => {}
            Event::ElectionTimeout | Event::HeartbeatTimeout => activity = self.fire_timers(),
            Event::ContactLost => self.executor.advance_clock(),
            Event::Deliver { from, payload } => activity = self.deliver(from, &payload),
            Event::Propose { command } => self.propose(command),
            Event::Read { read } => self.read(read),
            Event::Compact { index } => self.compact(index),
            Event::Change { members } => self.change(&members),
            Event::Persist => self.host.get().disk.complete_write(),
            Event::ApplyTurn => self.host.get().machine.take_turn(),
            Event::Restart => {
                self.host.get().crash();
                *self = Self::start(self.host.clone());
                return self.finish_event();
            }
            other => unreachable!("{other:?} is not among the declared events"),
        }
        let effects = self.finish_event();
        if self.has_hidden_state() {
            self.history.record(event_digest, activity, before, self.visible);
        } else {
            self.history = History::default();
        }
        effects
    }

    fn state(&self) -> State {
        let host = self.host.get();
        let role = match self.core.server_state {
            ServerState::Leader => Role::Leader,
            ServerState::Candidate => Role::Candidate,
            _ => Role::Follower,
        };
        let writes = host.disk.writes.iter().map(|write| PendingWrite {
            durable: host.stored(&write.contents),
            messages: write.messages.clone(),
        });
        State {
            stored: host.stored(&host.disk.cached),
            role,
            commit_index: index(self.core.committed),
            disk: Disk { durable: host.stored(&host.disk.durable), writes: writes.collect() },
            in_contact: role == Role::Follower && self.refuses_votes(),
            reads: host.reads.clone(),
            members: members(self.core.membership_state.effective().membership()),
            backlog: host.machine.is_waiting().into(), // the rest of the queue is private
            ..State::default()
        }
    }

    fn fingerprint(&self) -> String {
        digest((self.visible, self.history)).to_string()
    }
}

impl Node {
    /// Starts a `Raft` from the disk of `host`.
    fn start(host: SharedHost) -> Self {
        let id = host.get().id;
        let config = Arc::new(host.get().settings.config(id));
        let mut executor = Executor::new();
        let raft = executor
            .attempt(Raft::new(id, config, host.clone(), host.clone(), host.clone()))
            .expect("Raft::new returns")
            .unwrap_or_else(|error| panic!("Raft::new fails: {error}"));
        let core = RaftState::default();
        Self {
            raft,
            executor,
            host,
            core,
            core_digest: 0,
            visible: Visible::default(),
            history: History::default(),
            has_received_chunks: false,
        }
    }

    /// Fires all timers, and returns how that may affect openraft's private state.
    fn fire_timers(&mut self) -> Activity {
        let had_chunk = self.host.get().calls.sends_snapshot(); // its timer fires after the tick
        self.executor.fire_timers(|| self.host.get().calls.note_timer());
        if had_chunk {
            Activity::Other
        } else {
            Activity::Tick
        }
    }

    /// Passes a response to the call that awaits it, or starts a task that answers a request.
    fn deliver(&mut self, from: Id, payload: &str) -> Activity {
        match serde_json::from_str(payload).expect("the payload is one of this adapter") {
            Payload::Response { call, response } => {
                self.host.get().calls.resolve(from, call, response)
            }
            Payload::Request { round, request, .. } => {
                let (call, request) = (digest(payload), request.into_owned());
                let mut activity = Activity::None;
                if let Request::Snapshot(chunk) = &request {
                    self.catch_up();
                    self.host.get().machine.arriving = Some(chunk.meta.clone());
                    self.has_received_chunks |= !chunk.done;
                    activity = Activity::Other;
                }
                let (raft, host) = (self.raft.clone(), self.host.clone());
                self.executor.start(async move {
                    if let Some(response) = network::respond(&raft, request.clone()).await {
                        let description = host.get().describe_response(&request, round, &response);
                        host.get().send(
                            from,
                            description,
                            Payload::Response { call, response }.encoded(),
                        );
                    }
                });
                activity
            }
        }
    }

    /// Empties the state machine's queue, behind which an arriving snapshot would wait.
    fn catch_up(&mut self) {
        self.host.get().machine.lags = false;
        self.host.get().machine.take_turn();
        self.executor.run();
    }

    /// Runs the tasks until all wait, reads the new state, and returns the effects of the event.
    fn finish_event(&mut self) -> Effects {
        self.executor.run();
        let raft = self.raft.clone();
        let core = self
            .executor
            .attempt(async move { raft.with_raft_state(RaftState::clone).await })
            .expect("RaftCore answers")
            .unwrap_or_else(|error| panic!("RaftCore has stopped: {error}"));
        if core != self.core {
            self.core_digest = digest(format!("{core:?}")); // some fields have no getter
            self.core = core;
        }

        let host = &mut *self.host.get();
        host.machine.lags = host.settings.apply_thread;
        host.machine.arriving = None;
        host.calls.forget_ended();
        host.complete_fast_writes();
        let messages = mem::take(&mut host.disk.released);
        let core = (self.core_digest, self.refuses_votes(), self.matching());
        let clients = (host.writers, &host.reads.pending, host.reads.round);
        let server = digest((core, host.disk.digest(), clients));
        self.visible = Visible { server, calls: host.calls.digest() };
        Effects { messages, ..mem::take(&mut host.effects) }
    }

    /// Returns whether the known leader's lease still runs. Every advance of the clock outlasts it.
    fn refuses_votes(&self) -> bool {
        self.core.vote_ref().committed
            && self.core.vote_last_modified() == Some(self.executor.now())
    }

    /// Returns the last index that each follower is known to hold, if the server leads.
    fn matching(&self) -> Option<Vec<Option<u64>>> {
        let metrics = self.raft.metrics();
        let followers = &metrics.borrow().replication;
        Some(followers.as_ref()?.values().map(|id| id.map(|id| id.index)).collect())
    }

    /// Returns whether a task waits in the middle of some work, with state that cannot be read.
    /// Otherwise, all queues are empty and nothing is in flight.
    fn has_hidden_state(&self) -> bool {
        let host = self.host.get();
        !host.calls.waiting.is_empty()
            || !host.reads.pending.is_empty()
            || host.machine.is_waiting()
            || self.has_received_chunks
    }
}
