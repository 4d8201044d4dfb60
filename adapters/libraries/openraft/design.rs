//! The differences in behaviour between openraft's versions. The adapter, the program through which
//! the checker raft-ref drives openraft, gets their values from `api::DESIGN`.

use crate::protocol::Id;

pub struct Design {
    /// The kinds of membership changes.
    pub changes: &'static [&'static str],
    /// The node in the id of entry 0, if S1 calls `Raft::initialize`.
    pub first_entry_node: Id,
    /// Whether the main task waits until appended entries are durable.
    pub awaits_appends: bool,
    /// Whether a purge waits for the reads of closed replication tasks.
    pub awaits_readers: bool,
    /// Whether the amount of time matters between ticks, and the transport must time out its calls.
    pub has_deadlines: bool,
    /// Whether one task sends heartbeats to a peer, and handles the results of its snapshots.
    pub heartbeats_share_a_task: bool,
    /// Whether `Raft::new` loads the snapshot into a volatile state machine.
    pub loads_snapshot: bool,
    /// Whether the library splits a snapshot into chunks.
    pub sends_chunks: bool,
    /// Whether the transport gets the requests for a peer as a stream.
    pub streams_appends: bool,
}
