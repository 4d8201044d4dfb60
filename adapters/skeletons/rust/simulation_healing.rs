//! The fault-free end of a simulated run. It only guesses whether the cluster has stalled: raft-ref
//! then heals the run itself, with more time and with the exemptions that a correct Raft needs.

use super::kinds::{bits, hash, membership, order, text};
use super::protocol::{Id, Role};
use super::run::{ByServer, Run};
use super::{Returned, view::Set};
use serde::{Deserialize, Serialize};

/// What a cluster is asked to do once it has recovered.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Workload {
    None,
    Wait,
    All,
    Command,
    Change,
    Transfer,
}

/// Says how raft-ref is to heal a returned run.
#[derive(Clone, Serialize)]
pub struct Healing {
    without: Vec<Id>,
    workload: Workload,
}

impl Run<'_> {
    /// Ends the faults, perhaps with a minority left down, and lets the cluster recover and serve
    /// the workload. A *symptom* is a hash of how it falls short. A new symptom makes the run
    /// before this phase a candidate for the reply.
    pub fn heal(&mut self, workload: Workload) {
        let (length, everyone, down) = (self.moves.len(), self.sim.everyone, self.draw_down());
        self.choices.is_healing = true;
        self.pause(down);
        self.cut = ByServer::new(everyone, |id| if down.has(id) { everyone } else { down });
        if !self.is_fifo() {
            self.delayed.append(&mut self.pending);
        }
        let (workload, symptom) = match self.recover(everyone - down) {
            None => (workload, self.serve(everyone - down, workload)),
            symptom => (Workload::None, symptom),
        };
        let symptom = match symptom.filter(|_| !self.has_ended) {
            Some(symptom) => symptom,
            None => return,
        };
        let symptom = hash([workload as u64, symptom]);
        let surprise = self.sim.counts.borrow_mut().of_suspect(symptom) / 2.0;
        if surprise > self.best.surprise {
            let heal = Some(Healing { without: down.list().collect(), workload });
            self.best = Returned { reason: "stall", surprise, heal, moves: Vec::new() };
            self.best_length = length;
        }
    }

    /// Returns no server, or servers without which every configuration still has a quorum.
    fn draw_down(&self) -> Set {
        let mut down = Set::EMPTY;
        for _ in 0..self.sim.random.below(2) * (self.sim.everyone.size() + 1) {
            let more = down | Set::of(self.sim.anyone());
            if self.has_quorums(!more) {
                down = more;
            }
        }
        down
    }

    fn has_quorums(&self, up: Set) -> bool {
        self.sim.everyone.list().map(|id| &self.views[id]).all(|view| {
            view.latest.is_quorum(up) && view.committed.is_quorum(up) && view.in_force.is_quorum(up)
        })
    }

    /// Causes an event at some servers, each time with all that follows from it.
    fn settle(&mut self, servers: Set, name: &str) {
        for id in servers.list() {
            self.request(id, name);
            self.exchange(1.0, false);
        }
    }

    /// Fires timers until the servers that are up have caught up with a leader. Returns the symptom
    /// if they do not.
    fn recover(&mut self, up: Set) -> Option<u64> {
        self.exchange(1.0, false);
        let (mut progress, mut idle) = (0, 0);
        // Each turn is one round of timers, and `idle` counts those in a row without progress. More
        // than 8 are a stall. After 30, a cluster that still makes progress is not suspected.
        for _ in 0..30 {
            let symptom = self.symptom(up).filter(|_| !self.has_ended)?;
            if self.sim.declares("request_timeout") {
                self.settle(up, "request_timeout");
            }
            let (leader, start, earlier) = (self.leader(), self.moves.len(), progress);
            if let Some(leader) = leader {
                self.heartbeats(leader, up, idle);
            } else {
                let winners = up.filter(|id| self.can_win(id));
                if winners.is_empty() {
                    return None;
                }
                // Old leaders get time to step down, and the possible winners take turns of three
                // rounds.
                let timer = ["heartbeat_timeout", "quorum_check", "quorum_check"][idle % 3];
                self.settle(self.leaders() & up, timer);
                self.settle(up - self.leaders(), "contact_lost");
                self.settle(Set::of(winners.nth(idle / 3 % winners.size())), "election_timeout");
            }
            progress = up.list().fold(leader.unwrap_or(0), |progress, id| {
                hash([progress, self.views[id].commit, self.views[id].last.index])
            });
            idle = if progress == earlier { idle + 1 } else { 0 };
            if idle > 8 && self.has_quorums(up) {
                return Some(hash([symptom, self.last_arrival(start)]));
            }
        }
        None
    }

    /// Lets time pass at a leader. The longer the cluster is idle, the more timers fire.
    fn heartbeats(&mut self, leader: Id, up: Set, idle: usize) {
        let (view, leader) = (self.views[leader].clone(), Set::of(leader));
        self.settle(leader, "heartbeat_timeout");
        if view.transferee.is_some() {
            self.settle(leader, "transfer_timeout");
        }
        if view.last.term != view.term && !self.sim.has_feature("noop") {
            self.settle(leader, "propose");
        }
        if idle == 3 && view.snapshot.index > 0 && view.first_members != view.in_force {
            self.settle(leader, "compact"); // a new member may refuse a snapshot that lacks it
        }
        if idle > 0 {
            let ahead = self.whose(|other| other.term > view.term);
            self.settle(up & view.in_force.voting() & ahead, "election_timeout");
        }
        if idle > 1 && self.sim.declares("request_timeout") {
            // Heartbeats need not reset these timers.
            let lost = self.whose(|other| other.role != Role::Follower || other.term < view.term);
            self.settle((up & lost) - leader, "election_timeout");
        }
    }

    /// Returns the kind of the last message that has arrived since the run had this length.
    fn last_arrival(&self, length: usize) -> u64 {
        let last = self.moves[length..].iter().rev().find_map(|each| each.input.message());
        last.map_or(0, |message| message.kind)
    }

    /// Returns a hash of how the servers that are up fall short of an idle cluster.
    fn symptom(&self, up: Set) -> Option<u64> {
        let leader = match self.leader() {
            Some(leader) => leader,
            None => {
                let state = bits([self.leaders().meets(up), up == self.sim.everyone]);
                return Some(hash([text("no leader"), state]));
            }
        };
        let view = &self.views[leader];
        let members = view.in_force;
        for id in ((members.voting() | members.learners) & up).list() {
            let other = &self.views[id];
            if !other.is_shut_down && (other.last != view.last || other.commit < view.commit) {
                let lag = bits([
                    members.voting().has(id),
                    other.last == view.last,
                    other.last.index < view.snapshot.index,
                ]);
                let term = order(other.term, view.term);
                return Some(hash([text("lagging"), other.role as u64, term, lag]));
            }
        }
        let waits = bits([
            view.commit < view.last.index,
            view.transferee.is_some(),
            self.owes_read(leader),
            members.is_joint() && self.sim.has_feature("auto_leave"),
            up.meets(self.whose(|other| other.open_calls > 0)),
        ]);
        (waits != 0)
            .then(|| hash([waits, bits([members.is_joint(), members.voting().size() == 1])]))
    }

    /// Gives a recovered cluster the request of a workload. Returns a symptom if it is not served.
    fn serve(&mut self, up: Set, workload: Workload) -> Option<u64> {
        let (sim, leader) = (self.sim, self.leader()?);
        let (before, answered) = (self.views[leader].clone(), self.history.answered_reads);
        let (members, length) = (before.in_force, self.moves.len());
        let others = (members.voters & up) - Set::of(leader);
        self.choices.chosen = sim.one_of(others);
        let (name, node) = match workload {
            Workload::All if sim.has_feature("follower_reads") => {
                ("read", sim.one_of(members.staying() & up))
            }
            Workload::All => ("read", leader),
            Workload::Command => ("propose", leader),
            Workload::Change => ("change", leader),
            Workload::Transfer if !others.is_empty() => ("transfer", leader),
            Workload::Transfer | Workload::None | Workload::Wait => return None,
        };
        self.settle(Set::of(node), name);
        if self.moves.len() == length {
            return None;
        }
        if let Some(symptom) = self.recover(up) {
            return Some(symptom);
        }
        let misses = |id| self.misses_command(id, before.last.index);
        if name == "propose" && (members.staying() & up).list().any(misses) {
            return Some(text("not applied"));
        }
        let is_served = self.history.answered_reads > answered
            || self.views[leader].last != before.last
            || name == "transfer" && self.leader() == Some(self.choices.chosen);
        if is_served {
            return None;
        }
        let place = bits([node == leader, members.voting().size() == 1]);
        Some(hash([self.last_arrival(length), membership(members, node), place]))
    }
}
