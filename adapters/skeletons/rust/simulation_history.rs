//! Compares a step of a simulated run with the other servers, and with the run's earlier steps.
//! That shows what no single step can, such as a contradiction between two servers, or a stale
//! read. The run then counts as surprising, and is returned to raft-ref for the verdict.

use super::commits::Commits;
use super::kinds::{Step, bits, hash, order};
use super::protocol::{Applied, Event, Id, Position};
use super::run::{ByServer, Run};
use super::view::{Members, Message, Set, command_number};
use std::rc::Rc;

/// A vector clock: for each server, the last of its moves that can have had an influence.
pub type Clock = Rc<ByServer<usize>>;

/// What a run remembers of one server.
#[derive(Clone)]
pub struct ServerHistory {
    past: Clock,
    pub applied: u64,
    /// A hash of its last custom event that has sent a message.
    pub last_custom: u64,
}

/// A read, with the length of the run and the highest applied index at its start.
#[derive(Clone, Copy)]
struct Read {
    node: Id,
    number: u64,
    applied: u64,
    length: usize,
    members: Members,
    /// Only if it was sent to a leader that had committed in its term.
    term: Option<u64>,
}

#[derive(Clone)]
pub struct History {
    pub servers: ByServer<ServerHistory>,
    reads: Vec<Read>,
    pub answered_reads: usize,
    pub commits: Commits,
    last_committed: Position,
    /// The highest index of a command that any server has applied.
    last_applied: u64,
    /// Indexes, with a hash of their entries.
    applied: Vec<(u64, u64)>,
    /// Terms, with their leaders.
    elections: Vec<(u64, Id)>,
}

impl History {
    pub fn new(everyone: Set) -> Self {
        let past = Rc::new(ByServer::new(everyone, |_| 0));
        Self {
            servers: ByServer::new(everyone, |_| ServerHistory {
                past: past.clone(),
                applied: 0,
                last_custom: 0,
            }),
            reads: Vec::new(),
            answered_reads: 0,
            commits: Commits::default(),
            last_committed: Position::default(),
            last_applied: 0,
            applied: Vec::new(),
            elections: Vec::new(),
        }
    }
}

/// Records the value of a key, and returns whether it had no other before.
fn agrees(pairs: &mut Vec<(u64, u64)>, key: u64, value: u64) -> bool {
    if let Some(pair) = pairs.iter().find(|pair| pair.0 == key) {
        return pair.1 == value;
    }
    pairs.push((key, value));
    true
}

impl Run<'_> {
    /// Ends a run in which servers disagree. All its later steps would seem surprising.
    fn contradiction(&mut self, reason: &'static str, step: &Step) {
        self.suspect(reason, 0, step.before);
        self.has_ended = true;
    }

    pub fn classify_in_cluster(&mut self, step: &Step) {
        let &Step { node, before, now, .. } = step;
        if now.leads && (!before.leads || before.term != now.term) {
            // A server in a later term may have voted for this leader before it moved on.
            let voters =
                self.whose(|it| it.term > now.term || it.term == now.term && it.vote == Some(node));
            let outcome = bits([
                now.in_force.is_quorum(voters),
                now.in_force.voting().has(node),
                now.holds(self.history.last_committed),
                now.durable().term == now.term,
            ]);
            self.observe(step, "election", 0, outcome);
            if !agrees(&mut self.history.elections, now.term, node) {
                self.contradiction("two leaders", step);
            }
        }
        if now.commit > before.commit && now.commit > self.history.last_committed.index {
            let entry = now.position_at(now.commit);
            let storing = self.whose(|view| view.durable().holds(entry));
            let outcome = bits([
                now.leads,
                entry.term == now.term,
                before.in_force.is_quorum(storing),
                now.in_force.is_quorum(storing),
            ]);
            self.observe(step, "commit", 0, outcome);
            self.history.last_committed = entry;
        }
        for (i, circumstance) in (0..).zip(now.circumstances(node)) {
            self.observe(step, "state", i, hash([now.leads.into(), circumstance]));
        }
        for id in (self.sim.everyone - Set::of(node)).list() {
            if now.leads {
                self.classify_pair(step, node, id);
            } else if self.views[id].leads {
                self.classify_pair(step, id, node);
            }
        }
        self.classify_applied(step);
        self.classify_reads(step);
        self.classify_redirect(step);
        self.compare_answers(step);
        self.compare_commits(step);
    }

    /// Observes how far a server has drifted from a leader, in its members and in its log.
    fn classify_pair(&mut self, step: &Step, leader: Id, id: Id) {
        let (ahead, behind) = (&self.views[leader], &self.views[id]);
        let (terms, new, old) =
            (order(behind.term, ahead.term), ahead.in_force.voting(), behind.in_force.voting());
        let is_sticky = self.sim.has_feature("pre_vote") || self.sim.has_feature("sticky");
        let of_members =
            bits([new.has(id), old.has(id), old.has(leader), !old.meets(new - Set::of(id))]);
        let of_log = bits([
            behind.leads,
            ahead.holds(behind.last),
            behind.last.index > ahead.last.index,
            behind.last.index < ahead.snapshot.index,
            behind.latest != behind.in_force,
        ]);
        // The contexts 0 to 2 of "state" are a single server's circumstances; 3 and 4 are of a
        // pair.
        self.observe(step, "state", 3, hash([terms, is_sticky.into(), of_members]));
        self.observe(step, "state", 4, hash([terms, of_log]));
    }

    /// Adds the last move to the clock of its server, and returns that clock.
    pub fn advance_clock(&mut self, node: Id, arrived: Option<&Message>) -> Clock {
        let clock = &mut self.history.servers[node].past;
        let past = Rc::make_mut(clock);
        if let Some(other) = arrived.and_then(|message| message.past.as_ref()) {
            for id in self.sim.everyone.list() {
                past[id] = past[id].max(other[id]);
            }
        }
        past[node] = self.moves.len();
        clock.clone()
    }

    fn classify_applied(&mut self, step: &Step) {
        let (now, mut applied) = (step.now, self.history.servers[step.node].applied);
        if step.input.is_restart() {
            applied = now.snapshot.index;
        }
        if let Some(restored) = step.out.restored {
            self.observe(step, "restore", 0, order(restored.index, applied));
            applied = restored.index;
        }
        // The entries of a step that restores a snapshot may have come before it.
        let restored = step.out.restored.map_or(0, |last| last.index);
        for &Applied { index, ref entry } in &step.out.applied {
            let place = bits([index > now.commit, applied <= now.snapshot.index]);
            let outcome = hash([order(index, applied.saturating_add(1)), place]);
            self.observe(step, "apply", bits([restored > 0]), outcome);
            applied = index;
            if entry.command.is_some() {
                self.history.last_applied = self.history.last_applied.max(index);
            }
            if !agrees(&mut self.history.applied, index, hash([entry.term, command_number(entry)]))
            {
                self.contradiction("different entries", step);
            }
        }
        self.history.servers[step.node].applied = applied.max(restored);
    }

    fn classify_reads(&mut self, step: &Step) {
        let (&Step { node, now, .. }, length) = (step, self.moves.len());
        let mut reads = std::mem::take(&mut self.history.reads);
        if let Some(&Event::Read { read: number }) = step.input.standard() {
            let term = (now.leads && now.is_settled()).then_some(now.term);
            let (applied, members) = (self.history.last_applied, step.before.in_force);
            reads.push(Read { node, number, applied, length, members, term });
        }
        for answer in &step.out.read_ready {
            for read in reads.iter().filter(|it| it.node == node && it.number == answer.read) {
                let past = &self.history.servers[node].past;
                // By the vector clock, these servers have influenced this one since the read began.
                let heard = self.sim.everyone.filter(|id| past[id] >= read.length);
                let outcome = bits([
                    now.leads,
                    now.is_settled(),
                    now.in_force.is_quorum(heard) || read.members.is_quorum(heard),
                    now.in_force.voting().has(node),
                    read.length == length,
                ]);
                self.observe(step, "read", self.sim.reports.leases.into(), outcome);
                self.history.answered_reads += 1;
                if answer.index < read.applied {
                    self.suspect("stale read", 0, step.before);
                }
            }
        }
        reads.retain(|read| read.node != node || now.has_read(read.number));
        self.history.reads = reads;
    }

    /// Suspects a step that sends a client to another server than its term's leader.
    fn classify_redirect(&mut self, step: &Step) {
        let named = match step.out.redirect {
            Some(named) => named,
            None => return,
        };
        let terms = self.history.elections.iter().filter(|it| it.1 == named).map(|it| it.0);
        let led = terms.filter(|&term| term <= step.now.term).max();
        if led != Some(step.now.term) {
            self.suspect("redirect", bits([named == step.node, led.is_some()]), step.before);
        }
    }

    /// Returns whether only other servers have applied a command after this index.
    pub fn misses_command(&self, id: Id, index: u64) -> bool {
        let applied = self.history.servers[id].applied.max(self.views[id].snapshot.index);
        self.history.last_applied > index && applied <= index && !self.views[id].is_shut_down
    }

    /// Returns whether a leader still has a read that it has accepted in its term.
    pub fn owes_read(&self, leader: Id) -> bool {
        let term = Some(self.views[leader].term);
        self.history.reads.iter().any(|read| read.node == leader && read.term == term)
    }
}
