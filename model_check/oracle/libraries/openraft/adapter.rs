//! An adapter for openraft 0.9: the unchanged `Raft` with all its tasks, on a stepped runtime.

mod clients;
mod disk;
mod host;
mod log_store;
mod machine;
mod messages;
mod network;
mod protocol;
mod runtime;
mod settings;
mod types;

use futures::future::RemoteHandle;
use host::SharedHost;
use messages::{Payload, Request};
use openraft::ServerState;
use protocol::{About, Disk, Effects, Event, Id, Init, PendingWrite, Role, Server, State};
use runtime::Executor;
use settings::Settings;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::{io, mem, rc::Rc, sync::Arc};
use types::{index, members, Raft, RaftState};

fn main() -> io::Result<()> {
    protocol::serve::<Node>()
}

struct Node {
    raft: Raft,
    executor: Executor,
    host: SharedHost,
    /// The clients that read. Dropping a handle cancels its read.
    readers: BTreeMap<u64, RemoteHandle<()>>,
    /// A copy of the core's state after the last event.
    core: RaftState,
    /// A digest of all state that the adapter can see.
    visible: u64,
    /// A digest of the events that may have changed the rest: see `has_hidden_state`.
    history: u64,
    has_received_chunks: bool,
}

impl Server for Node {
    type Settings = Rc<Settings>;

    fn configure(init: &mut Init) -> Result<(About, Rc<Settings>), String> {
        let settings = Settings::read(init)?;
        Ok((settings.about(), Rc::new(settings)))
    }

    fn new(id: Id, settings: &Rc<Settings>) -> Self {
        let mut node = Self::start(SharedHost::new(id, settings.clone()));
        node.finish_event();
        node
    }

    fn handle(&mut self, event: Event) -> Effects {
        let (before, event_text) = (self.visible, format!("{event:?}"));
        match event {
            Event::HeartbeatTimeout if !self.core.server_state.is_leader() => {}
            Event::ElectionTimeout | Event::HeartbeatTimeout => self.executor.fire_timers(),
            Event::ContactLost => self.executor.advance_clock(),
            Event::Deliver { from, payload } => self.deliver(from, &payload),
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
        if !self.has_hidden_state() {
            self.history = 0;
        } else if self.visible != before {
            self.history = digest((self.history, before, event_text));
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
        format!("{} {}", self.visible, self.history)
    }
}

impl Node {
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
            readers: BTreeMap::new(),
            visible: 0,
            history: 0,
            has_received_chunks: false,
        }
    }

    fn deliver(&mut self, from: Id, payload: &str) {
        match serde_json::from_str(payload).expect("the payload is one of this adapter") {
            Payload::Response { call, response } => {
                self.host.get().calls.resolve(from, call, response)
            }
            Payload::Request { call, round, request } => {
                if let Request::Snapshot(chunk) = &request {
                    self.catch_up();
                    self.host.get().machine.arriving = Some(chunk.meta.clone());
                    self.has_received_chunks |= !chunk.done;
                    self.history = digest((self.history, payload));
                }
                let (raft, host) = (self.raft.clone(), self.host.clone());
                self.executor.start(async move {
                    if let Some(response) = network::respond(&raft, request.clone()).await {
                        let meaning = host.get().describe_response(&request, round, &response);
                        host.get().send(from, meaning, &Payload::Response { call, response });
                    }
                });
            }
        }
    }

    /// Empties the state machine's queue, behind which an arriving snapshot would wait.
    fn catch_up(&mut self) {
        self.host.get().machine.lags = false;
        self.host.get().machine.take_turn();
        self.executor.run();
    }

    fn finish_event(&mut self) -> Effects {
        self.executor.run();
        let raft = self.raft.clone();
        let core = self
            .executor
            .attempt(async move { raft.with_raft_state(RaftState::clone).await })
            .expect("RaftCore answers")
            .unwrap_or_else(|error| panic!("RaftCore has stopped: {error}"));
        let before = mem::replace(&mut self.core, core);
        self.cancel_outdated_reads(&before);

        let host = &mut *self.host.get();
        host.machine.lags = host.settings.apply_thread;
        host.machine.arriving = None;
        host.calls.waiting.retain(|_, caller| !caller.is_canceled());
        host.complete_fast_writes();
        let messages = mem::take(&mut host.disk.released);
        let calls = (&host.calls.count, Vec::from_iter(host.calls.waiting.keys()));
        let stored = serde_json::to_vec(&(&host.disk, &host.reads)).expect("it can be encoded");
        self.visible = digest((format!("{:?}", self.core), self.refuses_votes(), calls, stored));
        Effects { messages, ..mem::take(&mut host.effects) }
    }

    /// Whether the lease of the known leader runs. Every advance of the clock outlasts it.
    fn refuses_votes(&self) -> bool {
        self.core.vote_ref().committed
            && self.core.vote_last_modified() == Some(self.executor.now())
    }

    /// Counted votes, the progress of followers and the queues of tasks are private.
    fn has_hidden_state(&self) -> bool {
        let host = self.host.get();
        self.core.vote_ref().leader_id.node_id == host.id
            || !host.calls.waiting.is_empty()
            || !host.reads.pending.is_empty()
            || host.machine.is_waiting()
            || self.has_received_chunks
    }
}

fn digest(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}
