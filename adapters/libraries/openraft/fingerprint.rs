//! Fingerprints of an openraft server: hashes by which the checker raft-ref recognizes a state that
//! it has explored before.
//!
//! Part of the state is private: counted votes, the ranges in flight and the queues of tasks. A
//! hash of the events that led to that state stands in for it. The caller resets that hash whenever
//! the server is at rest. It stops changing while a leader only repeats itself, so heartbeats lead
//! to finitely many fingerprints. Neither shortcut is taken once backoffs or short timers matter.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

/// The number of timer ticks that flush a replication task. It holds one request in flight and one
/// in its queue, and each tick ends one request.
const TICKS_TO_DRAIN: u8 = 2;

/// Hashes of the readable state: of the server itself, and of its unanswered RPCs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash)]
pub struct Visible {
    pub server: u64,
    pub calls: u64,
}

/// The way in which an event may change the private state, even if the visible state stays the
/// same.
#[derive(Clone, Copy, PartialEq)]
pub enum Activity {
    None,
    /// A leader repeats its requests.
    Tick,
    HeartbeatAnswered,
    Other,
}

/// A hash of the events that may have changed the private state.
#[derive(Clone, Copy, Default, Hash)]
pub struct History {
    events: u64,
    /// The ticks since anything but heartbeats has happened, up to `TICKS_TO_DRAIN`.
    ticks: u8,
}

impl History {
    /// Adds an event, unless it has had no effect or only repeats heartbeats. For example, an idle
    /// leader's first two ticks change the hash, and further ticks do not.
    pub fn record(&mut self, event: u64, activity: Activity, before: Visible, after: Visible) {
        if activity == Activity::None && before == after {
            return;
        }
        let repeats = matches!(activity, Activity::Tick | Activity::HeartbeatAnswered)
            && before.server == after.server;
        if repeats && self.ticks == TICKS_TO_DRAIN {
            return; // the queues now follow from the visible calls
        }
        self.events = digest((*self, before, event));
        self.ticks = if repeats { self.ticks + u8::from(activity == Activity::Tick) } else { 0 };
    }
}

/// Returns a hash that is the same in every process.
pub fn digest(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}
