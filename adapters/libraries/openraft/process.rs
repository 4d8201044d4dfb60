//! The application's process around a `Raft`: it starts the server, and outlives its stop after a
//! storage error. This is the part of the adapter for openraft to which the checker raft-ref sends
//! its events, such as a timeout or a restart. A `Node` is the running `Raft`, and its `Host` is
//! the simulated storage and network, which outlive it.
//!
//! A stop has two steps, so that raft-ref checks all that the server still does. The first ends
//! when the main task has ended and all other tasks wait. In the second, the due event `SHUTDOWN`,
//! those tasks get their turn. A restart may come between them.

use crate::api::{self, Vote};
use crate::disk::is_replication;
use crate::events::listed_if;
use crate::fingerprint::digest;
use crate::host::{Host, SharedHost};
use crate::protocol::{self, About, Body, Effects, Event, Id, Init, ListedEvent, Message};
use crate::protocol::{DiskHealth, Position, Role, Server, State};
use crate::settings::Settings;
use crate::storage_errors::{DISK_RECOVERS, Operation, START};
use crate::{Node, types::index};
use std::mem;

pub const SHUTDOWN: &str = "Raft.shutdown";
pub const REORDER_WRITES: &str = "raft.reorder_writes";

pub struct Process {
    host: SharedHost,
    /// `None` after a failed start, a panic or `SHUTDOWN`.
    node: Option<Node>,
    stop: Option<Stop>,
}

/// The memory of a server when it stopped. The main task no longer shows it, so it is inferred.
struct Stop {
    role: Role,
    commit_index: u64,
}

impl Server for Process {
    type Settings = Settings;

    const SIMULATION_SPEED: u32 = 35_000;

    fn configure(init: &mut Init) -> Result<(About, Settings), String> {
        let settings = Settings::read(init)?;
        Ok((settings.about(), settings))
    }

    fn new(id: Id, settings: &Settings, snapshot: Position) -> Self {
        let host = SharedHost::new(id, settings.clone(), snapshot);
        let mut process = Self { host, node: None, stop: None };
        process.start(Role::Follower);
        process.host.get().errors.is_paused = false;
        process
    }

    fn handle(&mut self, event: Event) -> Effects {
        self.host.get().errors.just_failed.clear();
        let effects = match &event {
            Event::Restart => self.restart("", 0),
            Event::Custom { name, argument, like }
                if matches!(like.as_deref(), Some(Event::Restart)) =>
            {
                self.restart(name, *argument)
            }
            Event::Custom { name, argument, .. }
                if self.host.get().errors.cause(name, *argument) =>
            {
                Effects::default()
            }
            _ if self.stop.is_some() => self.handle_after_stop(event),
            _ => self.handle_while_running(event),
        };
        self.host.get().errors.is_paused = false;
        effects
    }

    fn state(&self) -> State {
        let mut state = match (&self.stop, &self.node) {
            (Some(stop), _) => self.state_after(stop),
            (None, node) => node.as_ref().expect("a server that has not stopped").state(),
        };
        if self.host.get().errors.awaits_recovery() {
            state.due.insert(0, ListedEvent { name: DISK_RECOVERS, argument: 0 });
        }
        state
    }

    fn disk_health(&self) -> DiskHealth {
        let host = self.host.get();
        DiskHealth {
            disk_error: host.errors.has_failed(),
            fault_armed: host.errors.is_armed(),
            resumed_at: Some(host.machine.resumed_at),
            ..DiskHealth::default()
        }
    }

    fn event_notes(&self) -> Vec<String> {
        let failed = &self.host.get().errors.just_failed;
        failed.iter().map(|operation| format!("the operation {operation:?} fails")).collect()
    }

    fn fingerprint(&self) -> String {
        let (host, node) = (self.host.get(), self.node.as_ref());
        let since_stop = self
            .stop
            .as_ref()
            .map(|_| (host.disk.digest(), host.calls.digest(), index(host.machine.applied)));
        digest((node.map(|it| (it.visible, it.history)), since_stop, host.errors.digest()))
            .to_string()
    }
}

impl Process {
    /// Starts the server. If that fails, it is reported as stopped in `role`.
    fn start(&mut self, role: Role) -> Effects {
        (self.node, self.stop) = (None, None);
        self.node =
            unless_stopped_by_panic(&self.host, || Node::start(self.host.clone())).flatten();
        match &mut self.node {
            Some(node) => node.finish_event(),
            None => self.note_stop(Stop { role, commit_index: 0 }),
        }
    }

    /// Runs the event of this name that is like a restart.
    fn restart(&mut self, name: &str, argument: u64) -> Effects {
        // A leader that has lost nothing may go on leading, also after starts that fail.
        let State { role, stored, disk, .. } = self.state();
        let may_lead = role == Role::Leader && stored == disk.durable;
        if name == REORDER_WRITES {
            self.host.get().disk.let_machine_overtake(argument as usize);
        } else if let (Some(node), None) = (&mut self.node, &self.stop) {
            unless_stopped_by_panic(&self.host, || node.before_restart(name, argument));
        }
        self.host.get().crash();
        self.start(if may_lead { Role::Leader } else { Role::Follower })
    }

    fn handle_while_running(&mut self, event: Event) -> Effects {
        let node = self.node.as_mut().expect("a server that has not stopped");
        let (vote, role) = (self.host.get().disk.cached.vote, node.role());
        let commit_index = index(api::committed(&node.core));
        // The outer `None` means a panic, the inner one an orderly stop.
        match unless_stopped_by_panic(&self.host, || node.handle(event)) {
            Some(Some(effects)) => return effects,
            Some(None) => {}
            None => self.node = None,
        }
        let role = self.host.get().role_at_stop(vote, role);
        self.note_stop(Stop { role, commit_index })
    }

    fn handle_after_stop(&mut self, event: Event) -> Effects {
        match event {
            Event::Persist => self.host.get().complete_write(),
            Event::Custom { name, .. } if name == SHUTDOWN => {
                if let Some(mut node) = self.node.take() {
                    unless_stopped_by_panic(&self.host, || node.shut_down_after_error());
                }
            }
            _ => {}
        }
        self.host.get().take_effects()
    }

    /// Completes the memory in `stop` by what the step has revealed, and returns the step's effects.
    fn note_stop(&mut self, mut stop: Stop) -> Effects {
        let host = &mut *self.host.get();
        host.complete_fast_writes();
        let (cached, term) = (&host.disk.cached, host.term());
        let announced = host.disk.released.iter().filter_map(|it| match it.body {
            Body::AppendEntries { leader_commit, .. } if it.term == term => Some(leader_commit),
            _ => None,
        });
        let recovered = cached.recovered().and_then(|meta| meta.last_log_id);
        let machine = &host.machine;
        let known =
            [machine.committed, machine.applied, cached.committed, cached.purged, recovered];
        let highest =
            known.map(index).into_iter().chain(announced).fold(stop.commit_index, u64::max);
        stop.commit_index = highest.min(index(cached.last_log_id().max(recovered)));
        self.stop = Some(stop);
        Effects { election_timer: "unknown", ..host.take_effects() }
    }

    fn state_after(&self, stop: &Stop) -> State {
        let host = self.host.get();
        let state = host.state();
        let stored = &state.stored;
        let members = stored.log.members_within(u64::MAX).or(stored.snapshot_members.as_ref());
        let due = [(SHUTDOWN, self.node.is_some()), (START, host.errors.allows_start())];
        State {
            role: stop.role,
            commit_index: stop.commit_index,
            members: members.cloned().unwrap_or_default(),
            shut_down: true,
            due: listed_if(due),
            ..state
        }
    }
}

impl Host {
    /// Returns the role of a server that has stopped in this step, and that began the step with the
    /// stored `old_vote` and with `old_role`.
    fn role_at_stop(&mut self, old_vote: Vote, old_role: Role) -> Role {
        let vote = self.disk.cached.vote;
        let is_deposed = vote != old_vote || self.errors.failed.contains(&Operation::SaveVote);
        if old_role == Role::Leader && is_deposed {
            // Other tasks may have sent while it still led, but the rules see only the end of the step.
            self.disk.lose_requests(self.settings.terms.of(old_vote.leader_id));
        }
        let term = self.term();
        let is_of_leader = |it: &Message| it.term == term && is_replication(it);
        if vote.leader_id.node_id != self.id {
            Role::Follower
        } else if self.disk.released.iter().any(is_of_leader) {
            Role::Leader
        } else if vote == old_vote {
            old_role
        } else if vote.committed {
            Role::Leader
        } else {
            Role::Candidate
        }
    }

    /// Returns the outputs of this event.
    pub fn take_effects(&mut self) -> Effects {
        self.effects.read_ready.sort_by_key(|it| it.read); // tokio wakes watchers in random order
        Effects { messages: mem::take(&mut self.disk.released), ..mem::take(&mut self.effects) }
    }
}

/// Returns the result of `work`, or `None` if it panics after a storage error, which is a stop. Any
/// other panic fails the event.
fn unless_stopped_by_panic<T>(host: &SharedHost, work: impl FnOnce() -> T) -> Option<T> {
    let mut result = None;
    protocol::expected_panic(|| result = Some(work()), |_| host.get().errors.has_failed());
    result
}
