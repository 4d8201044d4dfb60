//! Fingerprints of a server whose state is partly private.
//!
//! Counted votes, the ranges in flight and the queues of tasks cannot be read. A digest of the events
//! that led to them stands in. It is dropped whenever the server is at rest, and stops growing while
//! a leader only repeats itself, so heartbeats lead to finitely many fingerprints.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

/// A replication task holds one request in flight and one in its queue. Each tick ends one of them.
const TICKS_TO_DRAIN: u8 = 2;

/// Digests of the state that the adapter can read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash)]
pub struct Visible {
    pub server: u64,
    pub calls: u64,
}

/// What an event may do to the private state, even if the visible state stays the same.
#[derive(Clone, Copy, PartialEq)]
pub enum Activity {
    None,
    /// A leader repeats its requests.
    Tick,
    HeartbeatAnswered,
    Other,
}

#[derive(Clone, Copy, Default, Hash)]
pub struct History {
    events: u64,
    /// The ticks since anything but heartbeats has happened, up to `TICKS_TO_DRAIN`.
    ticks: u8,
}

impl History {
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

pub fn digest(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}
