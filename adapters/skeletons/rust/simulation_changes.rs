//! Draws the membership changes of a simulated run, one of the random runs that the adapter makes
//! in its own process. Most are changes that an operator would make, and some are invalid.

use super::protocol::{Event, Id};
use super::run::Run;
use super::view::{Members, Set};

impl Run<'_> {
    /// Leaves a joint configuration, or adds, removes, promotes or demotes the chosen server and
    /// perhaps others. One change in ten need not be valid.
    pub fn change(&self, old: Members) -> Members {
        let (sim, is_careless) = (self.sim, self.deviates(0.1));
        let mut next = Members { outgoing: Set::EMPTY, learners: old.learners - old.voters, ..old };
        if old.is_joint() && !is_careless {
            return next;
        }
        let has_single = sim.has_feature("single_server_changes");
        let is_joint = self.draws_joint();
        let mut moved = Set::of(self.choices.chosen);
        if (is_joint || is_careless) && sim.chance(0.6) {
            moved = sim.everyone & (sim.random.half() | sim.random.half());
        }
        // A moved voter leaves or becomes a learner, a moved learner is promoted or dropped, and a
        // moved non-member joins as a voter or a learner.
        let to_learners =
            (moved & sim.random.half() & (old.voters | sim.random.half())) - old.learners;
        let dropped = moved & old.learners & sim.random.half() & sim.random.half();
        next.voters = (old.voters ^ moved) - to_learners - dropped;
        next.learners = (next.learners - moved) | to_learners;
        if next.voters.is_empty() {
            next.voters = Set::of(self.choices.chosen);
            next.learners = next.learners - next.voters;
        }
        if is_joint && (next.voters != old.voters || has_single) {
            next.outgoing = old.voters;
        }
        next
    }

    fn draws_joint(&self) -> bool {
        let has_single = self.sim.has_feature("single_server_changes");
        self.sim.has_feature("joint_consensus") && (!has_single || self.sim.chance(0.4))
    }

    /// Changes the members, as an operator does, until one server is the only voter or, if it adds
    /// servers, the only voter that remains. The messages of the last change are left in flight.
    pub fn reconfigure(&mut self, kept: Id, adds_servers: bool) {
        let sim = self.sim;
        let leader = match self.leader() {
            Some(leader) => leader,
            None => return,
        };
        let others = sim.everyone - self.views[leader].latest.voters;
        let goal = Set::of(kept) | if adds_servers { others } else { Set::EMPTY };
        for _ in 0..=sim.everyone.size() {
            let old = self.views[leader].latest;
            let next = self.change_towards(goal, old, leader);
            if next == old || !self.views[leader].leads {
                return;
            }
            self.cause(leader, Event::Change { members: next.listed() });
            let is_last =
                next.voters == goal && (!next.is_joint() || sim.has_feature("auto_leave"));
            if is_last || self.views[leader].latest == old {
                return;
            }
            self.exchange(1.0, false);
        }
    }

    /// Returns the next configuration on the way to these voters. The leader leaves last.
    fn change_towards(&self, goal: Set, old: Members, leader: Id) -> Members {
        let mut next = Members { outgoing: Set::EMPTY, learners: old.learners - old.voters, ..old };
        let (joining, leaving) = (goal - old.voters, old.voters - goal - Set::of(leader));
        if old.is_joint() || old.voters == goal {
            return next;
        }
        next.voters = if self.draws_joint() {
            next.outgoing = old.voters;
            goal
        } else if !joining.is_empty() {
            old.voters | Set::of(self.sim.one_of(joining))
        } else if !leaving.is_empty() {
            old.voters - Set::of(self.sim.one_of(leaving))
        } else {
            goal
        };
        // A machine that is replaced does not stay as a learner.
        let demoted = if goal.size() == 1 { self.sim.random.half() } else { Set::EMPTY };
        next.learners = (next.learners | (old.voters & demoted)) - next.voters;
        next
    }
}
