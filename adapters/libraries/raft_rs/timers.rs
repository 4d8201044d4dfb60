//! Fires the timers of raft-rs for the checker raft-ref, which decides when each one expires.
//!
//! One `tick` drives all timers. So the adapter sets the public counter of the election timer
//! before it ticks, which keeps that timer apart from the heartbeats.

use crate::Peer;
use crate::calls::Call;
use crate::settings::{CAMPAIGN_TICKS, ELECTION_TICKS, HEARTBEAT_TICKS};
use raft::{SnapshotStatus, eraftpb::MessageType::MsgHeartbeat};
use std::collections::BTreeSet;

impl Peer {
    /// Makes the tick with which the election timer reaches `elapsed`.
    fn tick_to(&mut self, elapsed: usize) {
        self.node.raft.election_elapsed = elapsed - 1;
        let work = |peer: &Self| (peer.node.raft.msgs.len(), peer.node.raft.state);
        let before = work(self);
        let has_work = self.call(Call::Tick, |node| node.tick());
        require!(TICK_RESULT, has_work || work(self) == before, "tick() is false");
    }

    /// Fires a non-leader's election timer. The tick before must do nothing.
    pub fn election_timeout(&mut self) {
        self.tick_to(CAMPAIGN_TICKS - 1);
        if self.node.raft.election_elapsed > 0 {
            self.tick_to(CAMPAIGN_TICKS);
        }
    }

    /// Fires the heartbeat timer, after ending the leader's wait for unanswered snapshots.
    pub fn heartbeat(&mut self) {
        self.round += u64::from(self.settings.has("lease_reads"));
        self.report_snapshots();
        self.expect_heartbeats(|peer| {
            for _ in peer.node.raft.heartbeat_elapsed()..HEARTBEAT_TICKS {
                peer.tick_to(2); // far below the election timeout
            }
        });
    }

    fn report_snapshots(&mut self) {
        // A snapshot that was sent in full may still be lost, so either report is true.
        let is_sent = self.settings.application.snapshot_finish.at(self.node.raft.id);
        let status = if is_sent { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
        for id in self.followers(|_| true) {
            self.report_snapshot(id, status);
        }
    }

    /// Makes a tick that drives all timers. `random`, from 0 to 999, selects the election timeout
    /// from the default range, since the library's own choice cannot be seeded.
    pub fn real_tick(&mut self, random: usize) {
        self.has_real_ticks = true;
        let timeout = ELECTION_TICKS + ELECTION_TICKS * random / 1000;
        if self.leads() {
            self.report_snapshots();
        } else if self.node.raft.election_elapsed + 1 >= timeout {
            self.node.raft.election_elapsed = CAMPAIGN_TICKS - 1;
        }
        self.call(Call::Tick, |node| node.tick());
    }

    /// Runs an action with which a leader must send a heartbeat to each other member.
    pub fn expect_heartbeats(&mut self, action: fn(&mut Self)) {
        let waiting = self.node.raft.msgs.len();
        action(self);
        let made = self.node.raft.msgs.iter().skip(waiting);
        let receivers = made.filter(|it| it.msg_type == MsgHeartbeat).map(|it| it.to);
        let expected = if self.leads() { self.followers(|_| true) } else { BTreeSet::new() };
        require_eq!(HEARTBEAT, BTreeSet::from_iter(receivers), expected, "the set of receivers");
    }

    /// Fires a leader's election timer, which checks the quorum and ends a transfer. Silent
    /// followers are first reported as unreachable, unless the transport does not report.
    pub fn leader_timeout(&mut self) {
        if !self.settings.application.silent_transport {
            for peer in self.followers(|progress| !progress.recent_active) {
                self.report_unreachable(peer);
            }
        }
        if self.settings.has("lease_reads") {
            self.checked_round = self.round;
        }
        self.tick_to(ELECTION_TICKS);
    }

    /// Lets the read lease from `round` run out. The library has no timer for a lease, but one
    /// quorum check falls into that time.
    pub fn expire_lease(&mut self, round: u64) {
        self.expired_round = round;
        if self.checked_round < round {
            self.leader_timeout();
        }
    }
}
