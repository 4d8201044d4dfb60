//! Turns raft-ref's timeouts into the passing of time on a server's clock. This is part of the
//! adapter, the program through which the checker raft-ref drives openraft one event at a time.
//!
//! A `Node` is one running server. raft-ref says only which timeout is to occur, and the clock
//! advances far enough for it. The returned `Activity` tells the server's fingerprint whether
//! private state may have changed.

use crate::fingerprint::Activity;
use crate::network::Failure;
use crate::protocol::{Event, Id};
use crate::runtime::{LONG_TIME, SEED};
use crate::{Node, api};
use openraft::{Config, RaftTypeConfig};
use std::time::Duration;

/// Returns the election timeouts that openraft draws from different seeds.
pub fn sample_timeouts(config: &Config) -> Vec<u64> {
    let draw = |seed| {
        let usual = SEED.replace(seed);
        let timeout =
            config.new_rand_election_timeout::<<api::Types as RaftTypeConfig>::AsyncRuntime>();
        SEED.set(usual);
        timeout
    };
    (0..20).map(draw).collect()
}

impl Node {
    /// Lets time pass, in which all open RPCs time out. Returns how that may affect openraft's
    /// private state.
    pub fn pass_time(&mut self, time: Duration) -> Activity {
        let had_chunk = self.host.get().calls.sends_snapshot(); // its timer fires after the tick
        self.host.get().calls.note_timeouts();
        self.executor.advance_clock(time);
        if api::DESIGN.has_deadlines {
            self.host.get().calls.fail(None, Failure::Network);
            self.executor.run();
        }
        self.executor.fire_timers(|| self.host.get().calls.note_timer());
        if had_chunk { Activity::Other } else { Activity::Tick }
    }

    /// Lets a tenth of `election_timeout_min` pass, and fires the timers that are due.
    pub fn tick(&mut self) {
        self.executor
            .advance_clock(Duration::from_millis(self.raft.config().election_timeout_min / 10));
        if api::DESIGN.has_deadlines {
            self.host.get().calls.tick();
            self.executor.run();
        }
        self.executor.fire_timers(|| ());
    }

    pub fn time_out(&mut self) -> Activity {
        self.is_transfer_overdue = false;
        if self.may_initialize() {
            self.initialize();
            return Activity::Other;
        }
        self.pass_time(LONG_TIME)
    }

    pub fn heartbeat(&mut self) -> Activity {
        if !api::DESIGN.has_deadlines {
            return self.pass_time(LONG_TIME);
        }
        // The end of a transfer starts an election, so it needs an event of its own.
        self.is_transfer_overdue = self.knows_of_transfer();
        let interval = Duration::from_millis(self.raft.config().heartbeat_interval);
        // The ticker of the pre-releases has a period of at most 1.5 intervals.
        self.pass_time(if self.is_transfer_overdue { Duration::ZERO } else { interval * 8 / 5 })
    }

    /// Lets the leader's lease expire, without an election.
    pub fn lose_contact(&mut self) {
        if !api::DESIGN.has_deadlines {
            self.executor.advance_clock(LONG_TIME);
        } else if self.refuses_votes() && !self.leads() {
            let left = self.lease() - self.vote_age().unwrap_or_default();
            self.executor.advance_clock(left + Duration::from_millis(1));
        }
    }

    /// Returns a function that tells after `event` whether it has reset the election timer, which
    /// runs from the last update of the vote.
    pub fn watch_election_timer(
        &mut self,
        event: &Event,
    ) -> impl FnOnce(&Self) -> &'static str + use<> {
        self.executor.advance_clock(Duration::from_nanos(1)); // so that each update shows
        let before = self.core.vote_last_modified();
        // A round of pre-votes has a private timer.
        let is_visible =
            self.is_running && !matches!(event, Event::ElectionTimeout | Event::Custom { .. });
        move |node| match node.core.vote_last_modified() == before {
            false => "reset",
            true if is_visible => "",
            true => "unknown",
        }
    }

    fn lease(&self) -> Duration {
        Duration::from_millis(self.raft.config().election_timeout_max)
    }

    pub fn vote_age(&self) -> Option<Duration> {
        Some(self.executor.now() - self.core.vote_last_modified()?)
    }

    /// Returns whether the known leader's lease may still run.
    pub fn refuses_votes(&self) -> bool {
        self.core.vote_ref().committed && self.vote_age().is_some_and(|age| age <= self.lease())
    }

    /// Returns the other server whose lease certainly runs.
    pub fn leased_to(&self) -> Option<Id> {
        let leader = self.core.vote_ref().leader_id.node_id;
        let runs = self.refuses_votes() && !self.knows_of_transfer();
        (runs && leader != self.host.get().id).then_some(leader)
    }

    pub fn knows_of_transfer(&self) -> bool {
        self.host.get().transfer_from == Some(*self.core.vote_ref())
    }
}
