//! Fires the timers of a Raft library under test.
//!
//! The checker raft-ref has no clock. It decides which timer expires next, and the adapter's
//! `Node::timeout` acts as if that much time had passed. raft-ref also checks which events reset
//! the election timer, so the kit reads the library's counter before and after an event.

use crate::protocol::Event;
use crate::server::Server;
use crate::{Host, Node, Role};
use std::mem;

/// A timeout. The kit fires each timer only in the roles that have it.
///
/// If one tick drives all timers, keep them apart: set the library's counters before you tick. If
/// they are private, see [`Host::tick_until_it_acts`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timer {
    /// Lets the longest election timeout pass at a non-leader.
    Election,
    /// Makes a leader send heartbeats, and repeat what was lost.
    Heartbeat,
    /// Lets the shortest election timeout pass at a non-leader, without an election. It comes only
    /// with [`crate::Features::sticky`].
    Contact,
    /// Lets an election timeout pass at a leader, which checks its quorum and gives up a transfer.
    /// It comes only with those features.
    Leader,
}

impl<N: Node> Host<N> {
    /// Ticks until the node sends, saves or changes its status, but at most `limit` times. This
    /// fires [`Timer::Election`] and [`Timer::Heartbeat`] in a library with private timers, even
    /// if its timeouts are random. `limit` must cover the longest timeout.
    ///
    /// ```ignore
    /// self.host.clone().tick_until_it_acts(self, 20, |node| node.raft.tick());
    /// ```
    pub fn tick_until_it_acts(&self, node: &mut N, limit: usize, mut tick: impl FnMut(&mut N)) {
        let library = &self.setup.library;
        let observe = |node: &N| {
            let was_acting = mem::take(&mut self.world().is_acting);
            let unflushed = library.unflushed.map(|unflushed| unflushed(node));
            let unsent = unflushed.map(|(_snapshot, _entries, messages)| messages.len());
            let (status, mut world) = (node.status(), self.world());
            world.is_acting = was_acting;
            (unsent, status, world.actions, world.recovery.errors)
        };
        let before = observe(node);
        for _ in 0..limit {
            tick(node);
            if let (Some(flush), None) = (library.flush, library.unflushed) {
                while flush(node) && observe(node) == before {}
            }
            if observe(node) != before {
                return;
            }
        }
    }
}

impl<N: Node> Server<N> {
    fn swap_elapsed(&mut self, elapsed: u64) -> Option<u64> {
        let swap = self.library().swap_elapsed?;
        Some(swap(self.node.as_mut()?, elapsed))
    }

    /// Returns the elapsed time before an event, or `None` if a reset cannot be observed.
    pub fn watch_timer(&mut self, event: &Event) -> Option<u64> {
        use Event::{ContactLost, Custom, ElectionTimeout};
        if matches!(event, ElectionTimeout | ContactLost | Custom { .. }) {
            return None; // the node itself may set the counter
        }
        let before = self.swap_elapsed(0)?;
        self.swap_elapsed(before.max(1)); // a counter at 0 would hide a reset
        Some(before)
    }

    /// Returns what the event since `watch_timer` has done to the election timer, in the protocol's
    /// words: "reset", "unknown", or "" if it has left the timer alone.
    pub fn timer_effect(&mut self, before: Option<u64>) -> &'static str {
        let Some(before) = before else { return "unknown" };
        // An untouched counter gets its old value back. One that has changed keeps the new value.
        let after = self.swap_elapsed(before).filter(|&after| after != before.max(1));
        let Some(after) = after else { return "" };
        self.swap_elapsed(after);
        match after {
            0 => "reset",
            _ => "unknown",
        }
    }

    /// Fires a timer, if the server's role has it.
    pub fn timeout(&mut self, mut timer: Timer) {
        if timer == Timer::Election && self.leads() && self.memory().status.role != Role::Leader {
            // raft-ref sees a candidate, and would never fire the leader's timer.
            timer = Timer::Heartbeat;
        }
        if self.leads() != matches!(timer, Timer::Heartbeat | Timer::Leader) {
            return;
        }
        self.act(|node| node.timeout(timer));
        if timer == Timer::Heartbeat {
            self.report_snapshots();
        }
    }

    /// Ends the wait for all snapshots. Either report is valid, since a snapshot that was sent in
    /// full may still be lost.
    pub fn report_snapshots(&mut self) {
        let peers = self.world().snapshots_to.clone();
        for peer in peers {
            self.report_snapshot(peer, self.host.id().is_multiple_of(2));
        }
    }
}
