//! Chooses the moves of a simulated run. Uniformly random moves seldom get far in Raft. So raft-ref
//! sends scripts, short lists of actions such as an election, a partition or a crash, with the
//! rates at which to draw them. This file follows them, and delivers messages in between.

use super::kinds::Step;
use super::protocol::{CustomEvent, Event, Id};
use super::run::{ByServer, Input, Run, type_of};
use super::view::{Message, Set};
use super::{Kept, LONGEST_KEPT, RARITY};
use serde::Deserialize;
use std::{collections::BTreeMap, rc::Rc};

/// The most moves for each server that follow one action.
const SETTLING: usize = 20;
/// The polls in a row, for each server, after which further polls stay in flight.
const POLLING: usize = 4;
/// The number of elections without a winner after which faults end; after twice as many, the run.
const FAILED_ELECTIONS: usize = 3;

/// One line of a script: what to do, at which server, and how many messages follow.
#[derive(Deserialize)]
pub struct Action {
    r#do: String,
    #[serde(default)]
    at: Target,
    #[serde(default)]
    then: Sequel,
}

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Target {
    #[default]
    Chosen,
    Other,
    Leader,
    AnyLeader,
    Follower,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Sequel {
    None,
    #[default]
    Some,
    All,
}

/// What the scripts of a run remember.
#[derive(Clone, Default)]
pub struct Choices {
    /// The server that the present script is about.
    pub chosen: Id,
    /// Whether the next script is about the last step's server.
    pub is_interrupted: bool,
    pub is_healing: bool,
    pub slow_disks: Set,
    pub slow_appliers: Set,
    commands: usize,
    failed_elections: usize,
}

impl Run<'_> {
    /// Draws and follows scripts until the run has this length.
    pub fn follow_scripts(&mut self, length: usize) {
        let (sim, mix) = (self.sim, self.mix);
        self.follow_up();
        for _ in 0..length {
            let is_stuck = self.choices.failed_elections >= 2 * FAILED_ELECTIONS;
            if is_stuck || self.moves.len() >= length || self.has_ended {
                return;
            }
            self.choices.chosen = match self.moves.last() {
                Some(last) if self.choices.is_interrupted => last.node,
                _ => sim.anyone(),
            };
            let drawn = sim.random.weighted(mix.scripts.len(), |i| mix.scripts[i]);
            for action in drawn.iter().flat_map(|&i| &sim.request.scripts[i]) {
                // An action at the leader mostly gets one first, unless it follows a rare step.
                let needs_leader = action.at == Target::Leader && !self.choices.is_interrupted;
                if needs_leader && self.leader().is_none() && sim.chance(0.8) {
                    self.elect(sim.everyone);
                    self.exchange(1.0, false);
                }
                self.perform(&action.r#do, self.servers_at(action.at));
                self.choices.is_interrupted = false;
                match action.then {
                    Sequel::All => self.exchange(1.0, false),
                    Sequel::Some => {
                        self.exchange(mix.delivery, true);
                        self.follow_up();
                    }
                    Sequel::None => {}
                }
            }
        }
    }

    /// May take a few rare steps at the server whose step has interrupted an exchange.
    fn follow_up(&mut self) {
        while self.choices.is_interrupted && self.sim.chance(0.5) {
            self.take_rarest(self.moves[self.moves.len() - 1].node);
        }
    }

    /// May interrupt the exchange of messages after a rare or critical step, and keeps a rare run.
    pub fn react(&mut self, step: &Step) {
        let (before, now, (kind, count)) = (step.before, step.now, step.rarest.get());
        if now.leads && (!before.leads || now.commit > before.commit) {
            self.choices.failed_elections = 0;
        }
        if let Some(Event::Propose { .. }) = step.input.standard() {
            self.choices.commands += 1;
        }
        let is_rare = count <= 1 + self.sim.counts.borrow().steps / RARITY;
        let is_critical = now.role != before.role
            || now.vote != before.vote
            || now.commit != before.commit
            || now.snapshot != before.snapshot
            || now.in_force != before.in_force
            || now.due.len() > before.due.len();
        self.choices.is_interrupted =
            (is_rare || is_critical) && self.sim.chance(self.mix.curiosity);
        let can_extend =
            !self.choices.is_healing && !self.has_ended && self.moves.len() < LONGEST_KEPT;
        if is_rare && can_extend && self.sim.last_kept.replace(kind) != kind {
            let mut kept = std::mem::take(&mut self.kept); // so that the copy has none
            kept.push(Kept { run: self.clone(), kind });
            self.kept = kept;
        }
    }

    pub fn leaders(&self) -> Set {
        self.whose(|view| view.leads)
    }

    /// Returns a leader that reaches a quorum in its term.
    pub fn leader(&self) -> Option<Id> {
        self.leaders().list().find(|&leader| {
            let view = &self.views[leader];
            let reached = self.whose(|other| other.term <= view.term) - self.cut[leader];
            view.in_force.is_quorum(reached)
                && (view.in_force.voting() | view.committed.voting()).has(leader)
        })
    }

    fn servers_at(&self, target: Target) -> Set {
        match target {
            Target::Leader => self.leader().map_or_else(|| self.leaders(), Set::of),
            Target::AnyLeader => self.leaders(),
            Target::Follower => self.sim.everyone - self.leaders(),
            Target::Other => self.sim.everyone - Set::of(self.choices.chosen),
            Target::Chosen => Set::of(self.choices.chosen),
        }
    }

    fn perform(&mut self, action: &str, among: Set) {
        let (sim, node) = (self.sim, self.sim.one_of(among));
        match action {
            "choose" => self.choices.chosen = node,
            "elect" => self.elect(among),
            "isolate" if sim.everyone.size() >= 5 && sim.chance(0.5) => {
                self.split(Set::of(node) | Set::of(sim.anyone()));
            }
            "isolate" => self.split(Set::of(node)),
            "partition" => {
                // Each direction of each link is cut with a chance of one in four.
                let unreachable = |id| (sim.random.half() & sim.random.half()) - Set::of(id);
                self.cut = ByServer::new(sim.everyone, unreachable);
            }
            "mute" => self.cut[node] = !Set::of(node),
            "connect" => self.split(Set::EMPTY),
            "pause_disk" => self.choices.slow_disks = Set::of(node),
            "pause_apply" => self.choices.slow_appliers = Set::of(node),
            "resume" => self.pause(Set::EMPTY),
            "release" => self.resend(addressed_to(node, &self.delayed)),
            "duplicate" => self.resend(addressed_to(node, &self.delivered)),
            "shrink" | "replace" => self.reconfigure(self.choices.chosen, action == "replace"),
            "crash_in_write" => self.crash_in_write(among),
            "rarest" => self.take_rarest(node),
            "custom" => _ = self.cause_custom(node, |_| true),
            _ => self.request(node, action),
        }
    }

    /// Exchanges messages until one of these servers crashes between two storage operations.
    /// That server becomes the chosen one.
    fn crash_in_write(&mut self, among: Set) {
        let sim = self.sim;
        for _ in 0..SETTLING * (sim.everyone.size() + 1) {
            let message = self.next_message(false);
            let may_work = message.is_none() || sim.chance(self.mix.writing);
            let writing = among & self.whose(|view| view.writes > 1);
            match message {
                _ if self.has_ended => return,
                _ if may_work && !writing.is_empty() => {
                    let (node, in_flight) = (sim.one_of(writing), self.pending.len());
                    self.cause(node, Event::Persist);
                    let is_silent = self.pending.len() == in_flight;
                    if is_silent && self.views[node].writes > 0 && sim.chance(0.5) {
                        self.choices.chosen = node;
                        return self.cause(node, Event::Restart);
                    }
                }
                _ if may_work && self.work() => {}
                None => return,
                Some(message) => self.deliver(message),
            }
        }
    }

    /// Holds back the pending work of exactly these servers.
    pub fn pause(&mut self, servers: Set) {
        (self.choices.slow_disks, self.choices.slow_appliers) = (servers, servers);
    }

    /// Cuts exactly the links between some servers and the others.
    fn split(&mut self, side: Set) {
        self.cut = ByServer::new(self.sim.everyone, |id| if side.has(id) { !side } else { side });
    }

    /// Returns whether a quorum that a server reaches has no newer log.
    pub fn can_win(&self, node: Id) -> bool {
        let view = &self.views[node];
        let willing = self.whose(|other| view.is_at_least(other) && !other.is_shut_down);
        view.in_force.voting().has(node) && view.in_force.is_quorum(willing - self.cut[node])
    }

    /// Starts an election, mostly at a server that can win, after its voters have lost contact.
    fn elect(&mut self, among: Set) {
        self.choices.failed_elections += 1;
        if self.choices.failed_elections >= FAILED_ELECTIONS {
            self.split(Set::EMPTY);
            self.pause(Set::EMPTY);
        }
        let (sim, among) = (self.sim, among - self.leaders());
        let winners = among.filter(|id| self.can_win(id));
        let candidate =
            sim.one_of(if !winners.is_empty() && sim.chance(0.85) { winners } else { among });
        for id in (sim.everyone - self.cut[candidate] - Set::of(candidate)).list() {
            let view = &self.views[id];
            if view.leads && sim.chance(0.3) {
                self.request(id, "quorum_check"); // the first check may still find a quorum
                self.request(id, "quorum_check");
            } else if !view.leads && (view.has_contact || sim.reports.leases) {
                self.request(id, "contact_lost");
            }
        }
        self.request(candidate, "election_timeout");
    }

    /// Takes the event or old message at a server whose situation is the least tried.
    fn take_rarest(&mut self, node: Id) {
        let (sim, view) = (self.sim, &self.views[node]);
        let mut names = vec!["election_timeout", "restart", "read", "request_timeout"];
        names.extend((view.commit > view.snapshot.index).then_some("compact"));
        if view.leads {
            names.extend(["propose", "change", "transfer", "heartbeat_timeout", "quorum_check"]);
        }
        names.retain(|name| sim.declares(name));
        let standard = names.iter().filter_map(|name| self.event(node, name));
        let weight = |i: usize| if sim.about.events[i].arms { 0.0 } else { 1.0 };
        let custom = (0..2).filter_map(|_| self.draw_custom(node, weight));
        let mut inputs = Vec::from_iter(standard.chain(custom).map(Input::Event));
        for (old, is_repeated) in [(&self.delayed, false), (&self.delivered, true)] {
            let current = old.iter().filter(|it| it.to == node && it.term >= view.term);
            inputs.extend(current.cloned().map(|message| Input::Deliver { message, is_repeated }));
        }
        let rarity = |i: usize| {
            let tries = 1.0 + self.frequency(node, &inputs[i]);
            1.0 / (tries * tries)
        };
        match sim.random.weighted(inputs.len(), rarity).map(|i| inputs.swap_remove(i)) {
            Some(Input::Deliver { message, .. }) => self.deliver(message),
            Some(Input::Event(event @ Event::Custom { .. })) => self.cause(node, event),
            Some(Input::Event(event)) => self.request(node, type_of(&event)),
            _ => {}
        }
    }

    /// Delivers a few consecutive old messages, as a transport that reconnects does.
    fn resend(&mut self, old: Vec<Rc<Message>>) {
        // A uniform draw would nearly always begin with one of the common kinds.
        let mut alike = BTreeMap::<u64, f64>::new();
        for message in &old {
            *alike.entry(message.kind).or_default() += 1.0;
        }
        let first = self.sim.random.weighted(old.len(), |i| (i + 1) as f64 / alike[&old[i].kind]);
        for message in old.into_iter().skip(first.unwrap_or(0)) {
            self.deliver(message);
            if self.sim.chance(0.4) {
                return;
            }
        }
    }

    /// Delivers messages and completes pending work, while a draw with this probability succeeds.
    pub fn exchange(&mut self, probability: f64, has_faults: bool) {
        let (sim, mix) = (self.sim, self.mix);
        let mut retried = Set::default();
        for _ in 0..SETTLING * (sim.everyone.size() + 1) {
            if self.has_ended || !sim.chance(probability) {
                return;
            }
            let message = self.next_message(has_faults).filter(|_| !self.only_polls());
            let may_work = message.is_none() || self.choices.is_healing || sim.chance(mix.writing);
            match message {
                _ if may_work && self.work() => {}
                None => {
                    let waiting = self.overdue() - retried;
                    if waiting.is_empty() {
                        return;
                    }
                    let node = sim.one_of(waiting);
                    retried = retried | Set::of(node);
                    self.request(node, "request_timeout");
                }
                Some(message) if has_faults && sim.chance(mix.delay) => self.delay(message),
                Some(message) => {
                    self.arm(message.to);
                    self.deliver(message);
                }
            }
            if has_faults && self.choices.is_interrupted {
                return;
            }
        }
    }

    /// Returns the servers of a quiet cluster whose lost request may hold up replication.
    fn overdue(&self) -> Set {
        let retries = !self.choices.is_healing && self.sim.declares("request_timeout");
        let leader = match retries.then(|| self.leader()).flatten() {
            Some(leader) => leader,
            None => return Set::default(),
        };
        let view = &self.views[leader];
        let linked = self.sim.everyone.filter(|id| !self.cut[id].has(leader)) - self.cut[leader];
        linked.filter(|id| {
            if id == leader {
                return linked.list().any(|other| self.views[other].term != view.term);
            }
            let other = &self.views[id];
            view.commit < view.last.index || other.commit < view.commit || other.last != view.last
        })
    }

    /// Returns whether only polls are in flight, and nothing else has happened for long.
    fn only_polls(&self) -> bool {
        let mut recent = self.moves.iter().rev().take(POLLING * self.sim.everyone.size());
        self.pending.iter().all(|message| message.is_poll)
            && recent.all(|each| matches!(each.input.message(), Some(message) if message.is_poll))
    }

    /// Returns a message that can arrive. It delays messages on links that are cut.
    fn next_message(&mut self, may_reorder: bool) -> Option<Rc<Message>> {
        loop {
            let mut message = self.pending.first()?;
            if may_reorder && self.sim.chance(self.mix.reordering) {
                message = self.sim.random.pick(&self.pending);
                if self.is_fifo() {
                    message = self.on_link(message).next()?;
                }
            }
            if !self.cut[message.from].has(message.to) {
                return Some(message.clone());
            }
            self.delay(message.clone());
        }
    }

    /// Completes a write, a turn of an apply thread or a due event, and returns whether any waited.
    fn work(&mut self) -> bool {
        let writing = self.whose(|view| view.writes > 0) - self.choices.slow_disks;
        let applying = self.whose(|view| view.backlog > 0) - self.choices.slow_appliers;
        let owing = self.whose(|view| !view.due.is_empty()) - self.choices.slow_appliers;
        let (sim, waiting) = (self.sim, [writing, applying, owing]);
        match sim.random.weighted(waiting.len(), |i| waiting[i].size() as f64) {
            Some(0) => self.request(sim.one_of(writing), "persist"),
            Some(1) => self.request(sim.one_of(applying), "apply_turn"),
            Some(_) => {
                let node = sim.one_of(owing);
                let due = *sim.random.pick(&self.views[node].due);
                if let Some(kind) = sim.about.events.iter().find(|kind| kind.name == due.name) {
                    let event = self.custom_event(node, kind, due.argument);
                    self.cause(node, event);
                }
            }
            None => return false,
        }
        true
    }

    /// Draws whether something unusual happens, which it never does in the fault-free phase.
    pub fn deviates(&self, probability: f64) -> bool {
        !self.choices.is_healing && self.sim.chance(probability)
    }

    /// Causes a standard event, or sometimes a custom event that is like it.
    pub fn request(&mut self, node: Id, name: &str) {
        self.arm(node);
        let is_replaced = self.deviates(4.0 * self.mix.custom);
        if is_replaced && self.cause_custom(node, |kind| kind.like == Some(name)) {
            return;
        }
        if let Some(event) = self.event(node, name) {
            self.cause(node, event);
        }
    }

    /// Sometimes prepares a fault for the next step of a server.
    fn arm(&mut self, node: Id) {
        if self.deviates(self.mix.custom) {
            self.cause_custom(node, |kind| kind.arms && kind.like.is_none());
        }
    }

    /// Draws one of the custom events that fit, and returns whether there was any.
    fn cause_custom(&mut self, node: Id, fits: impl Fn(&CustomEvent) -> bool) -> bool {
        let (kinds, weights) = (&self.sim.about.events, &self.mix.events);
        let event = self.draw_custom(node, |i| if fits(&kinds[i]) { weights[i] } else { 0.0 });
        event.map(|event| self.cause(node, event)).is_some()
    }

    /// Draws a custom event that a server's state allows, by these weights.
    fn draw_custom(&self, node: Id, weight: impl Fn(usize) -> f64) -> Option<Event> {
        let (sim, view, kinds) = (self.sim, &self.views[node], &self.sim.about.events);
        let offers = |name| view.offered.iter().filter(move |offer| offer.name == name);
        let is_possible = |kind: &CustomEvent| {
            let has_role = kind.roles.is_empty() || kind.roles.contains(&view.role);
            has_role && (!kind.listed_only || offers(kind.name).next().is_some())
        };
        let weight = |i: usize| match weight(i) {
            weight if weight > 0.0 && is_possible(&kinds[i]) => weight,
            _ => 0.0,
        };
        let kind = &kinds[sim.random.weighted(kinds.len(), weight)?];
        let argument = match &Vec::from_iter(offers(kind.name))[..] {
            [] if kind.argument == Some("server") => sim.anyone(),
            [] => sim.random.at_most(kind.max),
            offered => sim.random.pick(offered).argument,
        };
        Some(self.custom_event(node, kind, argument))
    }

    fn custom_event(&self, node: Id, kind: &CustomEvent, argument: u64) -> Event {
        let like = kind.like.and_then(|name| self.event(node, name)).map(Box::new);
        Event::Custom { name: kind.name.into(), argument, like }
    }

    /// Returns the standard event of a name, with a drawn argument that the server may refuse.
    fn event(&self, node: Id, name: &str) -> Option<Event> {
        let (sim, view) = (self.sim, &self.views[node]);
        Some(match name {
            "persist" => Event::Persist,
            "apply_turn" => Event::ApplyTurn,
            "election_timeout" => Event::ElectionTimeout,
            "heartbeat_timeout" => Event::HeartbeatTimeout,
            "contact_lost" => Event::ContactLost,
            "quorum_check" => Event::QuorumCheck,
            "transfer_timeout" => Event::TransferTimeout,
            "request_timeout" => Event::RequestTimeout,
            "restart" => Event::Restart,
            "propose" => Event::Propose { command: format!("v{}", self.choices.commands + 1) },
            "read" => Event::Read { read: (1..).find(|&number| !view.has_read(number))? },
            "compact" if self.deviates(0.25) => {
                let length = view.last.index - view.snapshot.index;
                Event::Compact { index: view.snapshot.index + sim.random.at_most(length) }
            }
            "compact" => Event::Compact { index: view.commit },
            "transfer" => {
                Event::Transfer { target: sim.one_of(Set::of(self.choices.chosen) - Set::of(node)) }
            }
            "lease_expired" => Event::LeaseExpired {
                round: view.reads.round.saturating_sub(sim.random.at_most(1)),
            },
            "change" => Event::Change { members: self.change(view.latest).listed() },
            _ => return None,
        })
    }
}

fn addressed_to(node: Id, messages: &[Rc<Message>]) -> Vec<Rc<Message>> {
    messages.iter().filter(|message| message.to == node).cloned().collect()
}
