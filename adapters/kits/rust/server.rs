//! One server of a Raft library under test, as the checker raft-ref sees it.
//!
//! raft-ref sends one event at a time, such as a timeout, a message or a restart. `handle` carries
//! it out on the *node*, the adapter's wrapper around the library. `settle` then does all work that
//! follows, except the writes and applies that wait for events of their own. Finally `state`
//! reports the result. A crash drops the node and its `World`, the simulated environment, and keeps
//! only the durable disk and `Lasting`.
//!
//! The *origin* is the index and term at which a cluster begins: zeros, or those of a snapshot, so
//! that runs can test large numbers.

use crate::disk_events::DiskEvent;
use crate::protocol::{self, About, DiskHealth, Effects, Event, Init, State};
use crate::setup::{self, Cluster, Setup};
use crate::stop::Memory;
use crate::world::{Callback, Lasting, World};
use crate::{Disk, Features, Host, Id, Library, Members, Node, Position, Role};
use crate::{Snapshot, Status, Timer, Unflushed};
use std::sync::{Arc, MutexGuard};
use std::{mem, rc::Rc};

/// The number of calls in a row without progress that count as a livelock.
const MAX_IDLE_CALLS: usize = 50_000;
/// The number of messages at which a batch ends, so that bursts stay cheap.
const MAX_UNFLUSHED: usize = 64;
/// The text of a livelock, which is no stop even after an error.
pub const NEVER_RESTS: &str = "the server never comes to rest";
/// The argument of `start` for a server that has run before.
const AGAIN: bool = false;

/// A node with its host.
pub struct Server<N: Node> {
    /// `None` until a server with `Features::starts_on_join` has joined, and after a stop.
    pub node: Option<N>,
    pub host: Host<N>,
    config: Rc<N::Config>,
    /// The position at which the cluster begins, if the server's first work has panicked.
    failed_origin: Option<Position>,
}

impl<N: Node> protocol::Server for Server<N> {
    type Settings = Cluster<N>;

    const SIMULATION_SPEED: u32 = N::STEPS_PER_SECOND;

    fn configure(init: &mut Init) -> Result<(About, Cluster<N>), String> {
        setup::configure(init)
    }

    /// A panic in `Node::start` is an error of the adapter or of its settings. A panic in the work
    /// after that is a finding, which needs a step: the server repeats it at its first event.
    fn new(id: Id, cluster: &Cluster<N>, origin: Position) -> Self {
        let (setup, config) = &cluster[id as usize - 1];
        let mut server = Self::started(setup, config, origin);
        if protocol::panics(|| server.begin(origin)) {
            let has_members = true;
            let mut disk = first_disk(setup, origin, has_members);
            disk.term = origin.term;
            server = Self::on(disk, setup, config, Lasting::default());
            server.failed_origin = Some(origin);
        }
        server // its first event has the outputs so far
    }

    fn handle(&mut self, event: Event) -> Effects {
        if let Some(origin) = self.failed_origin {
            let mut server = Self::started(&self.host.setup, &self.config, origin);
            server.begin(origin);
            *self = server;
        }
        let mut world = self.world();
        let applied = world.machine.index;
        // Where the state machine resumed after a restart is reported only until it moves on.
        world.recovery.resumed_at = world.recovery.resumed_at.filter(|&index| index == applied);
        world.recovery.reason = None;
        let (is_stopped, is_shut_down) = (world.is_stopped(), world.is_shut_down);
        drop(world);
        let has_joined = self.node.is_some() || is_stopped;
        let disk_event = match &event {
            Event::Custom { name, argument, .. } => {
                self.host.setup.disk_event(name).zip(Some(*argument))
            }
            _ => None,
        };
        match (event, disk_event) {
            (event, _) if !has_joined && !matches!(event, Event::Deliver { .. }) => {}
            (Event::Restart, _) => self.restart(),
            (_, Some((DiskEvent::Crash(crash), argument))) => {
                self.world().prepare_crash(crash, argument);
                self.restart();
            }
            (_, Some((DiskEvent::Health(change), argument))) => {
                self.world().change_health(change, argument)
            }
            (Event::Persist, _) if is_stopped => _ = self.world().complete_write(),
            _ if is_stopped || is_shut_down => {}
            (event, _) => self.until_stop(|server| server.run(event)),
        }
        self.finish_event();
        mem::take(&mut self.world().out)
    }

    fn state(&self) -> State {
        let Memory { status, log, members } = self.memory();
        let library = self.library();
        let node = self.node.as_ref();
        let transferee = library.transferee.and_then(|transferee| transferee(node?));
        let members =
            library.members.map(|_| members.unwrap_or_else(|| self.host.machine().members));
        let backlog = self.backlog();
        let flushed = self.flushed_log();
        let world = self.world();
        let disk = world.setup.shows_disk().then(|| world.report_disk(status, &flushed));
        State {
            stored: log.report(status.term, status.vote, library.has_membership()),
            role: status.role,
            commit_index: status.commit,
            disk: disk.unwrap_or_default(),
            transferee: transferee.filter(|&id| id != 0),
            reads: protocol::Reads {
                pending: world.reads.numbers(),
                round: world.rounds.begun,
                expired: 0,
            },
            members: members.unwrap_or_default(),
            backlog,
            shut_down: world.is_shut_down || world.is_stopped(),
            skips_pre_vote: world.setup.skips_pre_vote,
            due: world.due_events(),
            offered: world.offered_events(),
            ..State::default()
        }
    }

    fn disk_health(&self) -> DiskHealth {
        let world = self.world();
        DiskHealth {
            disk_error: world.recovery.has_error,
            fault_armed: world.lasting.health.faults.iter().any(|fault| fault.armed.is_some()),
            damaged_from: world.lasting.health.damaged_from,
            resumed_at: world.recovery.resumed_at,
        }
    }

    fn event_notes(&self) -> Vec<String> {
        self.world().recovery.reason.iter().map(|reason| format!("stops: {reason}")).collect()
    }

    fn fingerprint(&self) -> String {
        self.digest().to_string()
    }

    fn decode_payload(payload: &str) -> serde_json::Value {
        crate::messages::readable(payload)
    }
}

/// Panics if this number of calls without progress counts as a livelock.
fn require_rest(calls: usize) {
    assert!(calls < MAX_IDLE_CALLS, "{NEVER_RESTS}: it still has work after {calls} calls");
}

/// Returns the disk of a server whose log begins after `origin`.
fn first_disk<N: Node>(setup: &Setup<N>, origin: Position, has_members: bool) -> Disk<N::Entry> {
    let members = Members::new(&setup.voters, [], []);
    let mut disk = Disk::new(match origin.index {
        0 if has_members => Snapshot::new(0, 0, members),
        0 => Snapshot::default(),
        index => Snapshot::new(index, origin.term, members),
    });
    disk.machine = setup.library.durable_machine.then(|| disk.snapshot.clone());
    disk
}

impl<N: Node> Server<N> {
    /// Returns a server that has no node yet.
    fn on(
        disk: Disk<N::Entry>,
        setup: &Arc<Setup<N>>,
        config: &Rc<N::Config>,
        lasting: Lasting,
    ) -> Self {
        let host = Host::new(World::new(setup.clone(), disk, lasting));
        Self { node: None, host, config: config.clone(), failed_origin: None }
    }

    /// Returns this server in another world, and without a node.
    pub fn with_world(&self, world: World<N>) -> Self {
        Self {
            node: None,
            host: Host::new(world),
            config: self.config.clone(),
            failed_origin: None,
        }
    }

    /// Returns a new server, whose node has started unless it waits to join.
    fn started(setup: &Arc<Setup<N>>, config: &Rc<N::Config>, origin: Position) -> Self {
        let mut disk = first_disk(setup, origin, !setup.features.bootstraps);
        let waits_to_join = setup.features.starts_on_join && !setup.voters.contains(&setup.id);
        if waits_to_join {
            disk.term = origin.term;
        }
        let mut server = Self::on(disk, setup, config, Lasting::default());
        if !waits_to_join {
            server.start(origin.index == 0);
        }
        server
    }

    /// Does the first work of a new server, and brings it to the term of `origin`.
    fn begin(&mut self, origin: Position) {
        if self.node.is_some() {
            self.finish_work();
        }
        if origin.term > self.world().durable.term {
            self.host.save_state(origin.term, None, self.host.disk().commit);
            self.world().complete_write();
            self.crash();
            self.start(AGAIN);
            self.finish_work();
        }
        self.finish_event();
    }

    pub fn world(&self) -> MutexGuard<'_, World<N>> {
        self.host.world()
    }

    pub fn library(&self) -> &Library<N> {
        &self.host.setup.library
    }

    pub fn features(&self) -> &Features {
        &self.host.setup.features
    }

    pub fn status(&self) -> Status {
        let Some(status) = self.node.as_ref().map(N::status) else {
            let disk = self.host.disk();
            return Status { term: disk.term, commit: disk.commit, ..Status::default() };
        };
        let server = |id: Option<Id>| id.filter(|&id| id != 0);
        Status { vote: server(status.vote), leader: server(status.leader), ..status }
    }

    pub fn leads(&self) -> bool {
        self.status().role == Role::Leader
    }

    pub fn unflushed(&self) -> Unflushed<'_, N> {
        self.library().unflushed.and_then(|show| self.node.as_ref().map(show)).unwrap_or_default()
    }

    /// Lets the node act. Only then can a call fail or a compaction race with it, and not while the
    /// node is observed.
    pub fn act<T>(&mut self, action: impl FnOnce(&mut N) -> T) -> T {
        self.act_racing(self.features().concurrent_compaction, action)
    }

    /// Lets the node act, and says whether a compaction may come between its reads of the log.
    pub fn act_racing<T>(&mut self, may_race: bool, action: impl FnOnce(&mut N) -> T) -> T {
        let is_watched = may_race || self.library().can_stop();
        let set_acting = |is_acting| {
            if is_watched {
                let mut world = self.host.world();
                (world.is_acting, world.may_race) = (is_acting, is_acting && may_race);
            }
        };
        set_acting(true);
        let result = action(self.node.as_mut().expect("the server has joined"));
        set_acting(false);
        result
    }

    /// Calls an optional function of the node.
    pub fn call<A>(&mut self, function: Option<fn(&mut N, A)>, argument: A) {
        if let Some(function) = function {
            self.act(|node| function(node, argument));
        }
    }

    fn start(&mut self, is_new: bool) {
        let set_starting = |is_starting| {
            let mut world = self.host.world();
            (world.is_starting, world.is_acting) = (is_starting, is_starting);
            world.is_new = is_starting && is_new;
        };
        set_starting(true);
        self.node = Some(N::start(self.host.clone(), &self.config));
        set_starting(false);
    }

    /// Drops the node, and moves the server to a new world with the durable state.
    fn crash(&mut self) {
        let old = self.world();
        let new = self.with_world(World::new(old.setup.clone(), old.durable.clone(), old.lasting));
        drop(old);
        *self = new;
    }

    /// Starts a server again, after a crash or a stop.
    fn restart(&mut self) {
        let can_stop = self.library().can_stop();
        let commit = if can_stop { self.durable_commit() } else { 0 };
        self.crash();
        let mut world = self.world();
        world.out.election_timer = "unknown";
        world.recovery.commit_at_crash = commit;
        // raft-ref takes the base of the log for the state machine, unless it is told otherwise.
        let held = world.machine.index;
        let library = self.library();
        let is_apart = !library.disk_faults.is_empty() && held != world.durable.base().index;
        world.recovery.resumed_at = (library.durable_machine || is_apart).then_some(held);
        drop(world);
        self.until_stop(|server| {
            server.start(AGAIN);
            if can_stop {
                server.note_memory();
            }
            server.settle();
        });
    }

    /// Handles an event at a running server.
    fn run(&mut self, event: Event) {
        let elapsed = self.watch_timer(&event);
        match event {
            Event::Persist => self.persist(),
            Event::ApplyTurn => {
                while self.world().apply_is_blocked() {
                    self.world().complete_write();
                }
                self.take_apply_turn()
            }
            input => self.dispatch(input),
        }
        self.settle();
        let effect = self.timer_effect(elapsed);
        self.world().out.election_timer = effect;
    }

    /// Starts a server to which the cluster has sent its first message.
    pub fn join(&mut self) {
        let is_learner = self.world().lasting.learners >> self.host.id() & 1 == 1;
        self.world().lasting.joined_as_learner = is_learner;
        self.start(self.status().term == 0);
    }

    /// Stops a removed server, after its outstanding work.
    pub fn shut_down(&mut self) {
        if self.world().lasting.is_removed {
            self.finish_work();
            let world = &mut *self.world();
            world.is_shut_down = true;
            (world.reads, world.clients, world.snapshots_to) = Default::default();
        }
    }

    /// Completes all writes and applies all entries.
    fn finish_work(&mut self) {
        self.settle();
        let mut turns = 0;
        while self.backlog() > 0 || !self.world().writes.is_empty() {
            turns += 1;
            require_rest(turns);
            self.persist();
            self.settle();
        }
        self.world().close_write();
    }

    /// Handles an event that a server takes only after its sync.
    fn dispatch(&mut self, event: Event) {
        self.world().complete_sync();
        match event {
            Event::Deliver { from, payload } => self.deliver(from, &payload),
            Event::Propose { command } => self.propose(command),
            Event::Read { read } => self.read(read),
            Event::Change { members } => self.change(&members),
            Event::Transfer { target } => self.call(self.library().transfer, target),
            Event::Compact { index } => self.compact(index),
            Event::ElectionTimeout => self.timeout(Timer::Election),
            Event::ContactLost => self.timeout(Timer::Contact),
            Event::HeartbeatTimeout => self.timeout(Timer::Heartbeat),
            Event::QuorumCheck | Event::TransferTimeout => self.timeout(Timer::Leader),
            Event::Custom { name, argument, like } => {
                self.run_custom(&name, argument, like.map(|event| *event))
            }
            _ => {}
        }
        if self.host.setup.flushes_late && self.has_unflushed_state() && !self.world().is_shut_down
        {
            self.world().pause();
        }
    }

    /// Completes the oldest write. A node without a write waits for its apply thread instead.
    fn persist(&mut self) {
        let had_write = self.world().complete_write();
        if !had_write {
            let host = self.host.clone();
            self.act(|node| host.wait_for_apply(node));
            (0..self.backlog()).for_each(|_| self.take_apply_turn());
            return;
        }
        let is_blocked = self.world().blocking > 0;
        if is_blocked && self.runs_ahead() {
            // The leader was not ahead before this write, so the write has undone an earlier one.
            self.world().has_revealed_commit = true;
        }
    }

    /// Does all work that need not wait for the events `persist` and `apply_turn`.
    fn settle(&mut self) {
        let (mut idle, mut applied) = (0, 0);
        while self.work_once() {
            let index = self.world().machine.index;
            (idle, applied) = if index > applied { (0, index) } else { (idle + 1, applied) };
            require_rest(idle);
        }
    }

    /// Does the most urgent work of `settle`, and returns whether there was any.
    fn work_once(&mut self) -> bool {
        let id = self.host.id();
        let has_slow_disk = self.host.setup.has_slow_disk;
        let mut world = self.world();
        let callback = world.callbacks.pop_front();
        if callback.is_none() && !has_slow_disk && !world.writes.is_empty() {
            world.complete_write();
            return true;
        }
        // Beside the library's own queue, a task waits only until the node is free.
        let is_overdue = !world.tasks.is_empty() && self.library().backlog.is_some();
        let flush = self.library().flush.filter(|_| !world.is_paused());
        drop(world);
        let applies = is_overdue || !self.host.setup.has_slow_apply && self.backlog() > 0;
        match callback {
            Some(Callback::Message(bytes)) => self.act(|node| node.step(id, N::decode(&bytes))),
            Some(Callback::Closure(done)) => self.act(done),
            None if applies => self.take_apply_turn(),
            None => return flush.is_some_and(|flush| self.flush(flush)) || self.end_wait(),
        }
        true
    }

    /// Calls `flush`, and returns whether it had work, even if it does not say so.
    fn flush(&mut self, flush: fn(&mut N) -> bool) -> bool {
        let work = |world: &World<N>| (world.actions, world.tasks.len(), world.callbacks.len());
        let (before, errors) = {
            let world = self.world();
            (work(&world), world.recovery.errors)
        };
        let has_work = self.act(flush);
        let world = self.world();
        // After an error, it may put off its retry.
        has_work || work(&world) != before && world.recovery.errors == errors
    }

    /// Ends a wait that must not outlast the event, and returns whether there was one.
    fn end_wait(&mut self) -> bool {
        let world = self.world();
        let has_writes = !world.writes.is_empty();
        // Three waits end here: a batch has too many messages, a sole voter leads or commits in
        // memory only, or the library holds work back for the apply thread.
        let is_full = world.unflushed.len() > MAX_UNFLUSHED;
        let is_unseen = !world.setup.has_slow_disk && world.awaits_apply(); // no disk shows it
        drop(world);
        if has_writes && is_full {
            return self.world().complete_write();
        }
        if has_writes && self.runs_ahead() {
            return self.world().complete_early();
        }
        let has_messages = || matches!(self.unflushed(), (_, _, messages) if !messages.is_empty());
        let applies = is_unseen && (has_messages() || self.has_unflushed_state());
        if applies {
            self.take_apply_turn();
        }
        applies
    }

    /// Collects the outputs of an event.
    fn finish_event(&self) {
        let stopped = self.world().recovery.stopped.clone().map(|it| (it.status, it.log));
        let (status, log) = stopped.unwrap_or_else(|| (self.status(), self.log()));
        let (_, _, unflushed) = self.unflushed();
        let world = &mut *self.world();
        world.is_write_open = false;
        world.has_synced = false;
        world.is_first_event = false;
        world.recovery.errors = 0;
        // Once the disk has caught up, it no longer matters what others learned before its writes.
        let may_be_ahead = !world.writes.is_empty() || world.recovery.has_error;
        world.has_revealed_term &= may_be_ahead;
        world.has_revealed_commit &= may_be_ahead;
        world.rounds.track(status.term);
        world.finish_messages(unflushed, &log);
        world.sort_answers();
        world.out.read_ready = world.reads.answer(world.machine.index);
    }
}

impl<N: Node> Drop for Server<N> {
    /// Stops the node, and frees the waiting closures, since one that holds a host would keep its
    /// world alive.
    fn drop(&mut self) {
        let mut world = self.world();
        (world.is_acting, world.is_atomic) = (false, false); // a panic may have left them set
        drop(world);
        // A second panic would abort the process.
        let stop = self.library().stop.filter(|_| !std::thread::panicking());
        if let (Some(stop), Some(node)) = (stop, &mut self.node) {
            protocol::panics(|| stop(node)); // the node may have failed already
        }
        self.node = None;
        let mut world = self.world();
        (world.blocking, world.ordered) = (0, 0);
        let _dropped_after_the_lock = (
            mem::take(&mut world.writes),
            mem::take(&mut world.tasks),
            mem::take(&mut world.callbacks),
        );
        drop(world);
    }
}
