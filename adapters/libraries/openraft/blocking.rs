//! Tells a wait of openraft's main task, `RaftCore`, from a deadlock.
//!
//! After each event of the checker raft-ref, the adapter asks that task of the server (`Node`) for
//! its state. If it does not answer, this module ends in turn whatever it may wait for: the state
//! machine, a read of the log, an RPC, a timer. Waiting for either of the last two is reported as a
//! broken promise. If nothing helps, the caller reports a deadlock.

use crate::network::Failure;
use crate::promises::NO_WAIT_FOR_A_PEER;
use crate::runtime::LONG_TIME;
use crate::{Node, api::RaftState, read_core};

/// How many calls and timers in a row a wait may last.
const MAX_WAITS: usize = 20;

impl Node {
    /// Ends one wait after another, and returns the main task's state once it answers.
    pub fn unblock(&mut self) -> Option<RaftState> {
        // It may wait for its own storage, as when the state machine's queue is full.
        self.core_after(Self::catch_up)
            .or_else(|| self.core_after(|node| node.host.get().slow_reads.delayed = None))
            .or_else(|| {
                self.wait_for("an unanswered call to a peer times out", |node| {
                    node.host.get().calls.fail(None, Failure::Network)
                })
            })
            .or_else(|| {
                self.wait_for("a timer fires", |node| {
                    node.pass_time(LONG_TIME);
                })
            })
    }

    fn wait_for(&mut self, end: &str, action: fn(&mut Self)) -> Option<RaftState> {
        let core = (0..MAX_WAITS).find_map(|_| self.core_after(action))?;
        self.host.get().expect(NO_WAIT_FOR_A_PEER, false, || {
            format!("the main task takes no request until {end}")
        });
        Some(core)
    }

    fn core_after(&mut self, action: fn(&mut Self)) -> Option<RaftState> {
        action(self);
        self.run();
        read_core(&mut self.executor, &self.raft)
    }
}
