//! What openraft's documentation promises beyond the rules of Raft. The adapter, the program through
//! which the checker raft-ref drives openraft, checks these itself.

use crate::host::Host;
use crate::protocol::{BrokenPromise, Harm, Promise};

impl Host {
    /// Reports `promise` as broken in this event, unless it `holds`.
    pub fn expect(&mut self, promise: Promise, holds: bool, details: impl FnOnce() -> String) {
        if !holds {
            self.effects.broken.push(BrokenPromise { promise: promise.name, details: details() });
        }
    }
}

macro_rules! promises {
    ($($constant:ident = $name:literal, $harm:ident, $source:literal, $text:literal;)*) => {
        $(pub const $constant: Promise =
            Promise { name: $name, harm: Harm::$harm, source: $source, text: $text };)*
        pub const ALL: &[Promise] = &[$($constant),*];
    };
}

promises! {
    WRITE_ENDS = "write-ends", Progress,
        "Raft::client_write, Raft::change_membership",
        "A write or a change of members returns once its entry is applied or discarded.";
    CALL_ENDS = "call-ends", Progress,
        "Raft::append_entries, vote, install_full_snapshot, get_snapshot, with_state_machine",
        "A running server answers each RPC, and each request to its state machine.";
    NO_WAIT_FOR_A_PEER = "no-wait-for-a-peer", Minor,
        "the paper, section 2: a minority of slow servers",
        "A server takes requests while a peer is slow or silent.";
    WRITE_RESPONSE = "write-response", Safety,
        "Raft::client_write",
        "A write returns the result of applying its own entry.";
    CHANGE_RESULT = "change-result", Minor,
        "Raft::change_membership",
        "A change of voters ends with those voters, and keeps the others only with retain.";
    LEARNER_UP_TO_DATE = "learner-up-to-date", Minor,
        "Raft::add_learner, Config::replication_lag_threshold",
        "A blocking add_learner returns at a running leader only once the learner is up to date.";
    INVALID_REQUEST = "invalid-request", Minor,
        "ChangeMembers, Raft::initialize, Precondition",
        "An invalid change of members or initialization is refused.";
    INVALID_CONFIG = "invalid-config", Minor,
        "ConfigError",
        "Config::validate refuses contradictory timeouts, and empty payloads.";
    ELECT_AT_LEADER = "elect-at-leader", Minor,
        "Trigger::elect",
        "Triggering an election at a leader does nothing.";
    LEADER_LEASE = "leader-lease", Minor,
        "docs::protocol::replication::leader_lease",
        "A follower grants no vote to a rival while its leader's lease runs.";
    PRE_VOTE = "pre-vote", Minor,
        "Config::enable_pre_vote, Raft::pre_vote",
        "A pre-vote changes no vote, and is granted only to an up-to-date log.";
    ELECTION_TIMEOUT = "election-timeout", Minor,
        "Config::election_timeout_min",
        "A follower waits for at least election_timeout_min before it campaigns.";
    ELECTIONS_DISABLED = "elections-disabled", Minor,
        "Config::enable_elect",
        "A server does not campaign on a timeout while elections are disabled.";
    MAX_PAYLOAD_ENTRIES = "max-payload-entries", Minor,
        "Config::max_payload_entries",
        "An AppendEntries has at most max_payload_entries entries.";
    MAX_CHUNK_SIZE = "max-chunk-size", Minor,
        "Config::snapshot_max_chunk_size",
        "A chunk of a snapshot has at most snapshot_max_chunk_size bytes.";
    SNAPSHOT_POLICY = "snapshot-policy", Minor,
        "SnapshotPolicy::LogsSinceLast",
        "A snapshot is built once the log has grown by the configured number of entries.";
    SNAPSHOT_AFTER_BUILD = "snapshot-after-a-build", Minor,
        "SnapshotPolicy::LogsSinceLast",
        "If the log grows by the configured number while a snapshot is built, a further snapshot follows.";
    PURGE_LIMIT = "purge-limit", Minor,
        "Config::max_in_snapshot_log_to_keep, Trigger::purge_log",
        "Only entries of a snapshot are purged, and only as configured or requested.";
    PURGE_HAPPENS = "purge-happens", Minor,
        "Config::max_in_snapshot_log_to_keep, Trigger::purge_log",
        "A configured or requested purge happens once no follower needs the entries.";
    SNAPSHOT_COVERS_PURGE = "snapshot-covers-purge", Minor,
        "docs::data::log_pointers",
        "After a restart, the snapshot covers all purged entries.";
    POSTPONED_PURGE = "postponed-purge", Minor,
        "Trigger::purge_log",
        "A purge that waits for a replication task also happens if that task is closed.";
    METRICS_OF_SERVER = "metrics-of-server", Minor,
        "RaftMetrics",
        "The metrics show the server's vote, role, leader and members.";
    METRICS_OF_STORAGE = "metrics-of-storage", Minor,
        "RaftMetrics, Raft::watch_apply_progress",
        "The metrics show the last stored, applied and purged entries, and the snapshot.";
    METRICS_OF_REPLICATION = "metrics-of-replication", Minor,
        "RaftMetrics::replication",
        "Only a leader has replication metrics, and they list its members.";
    METRICS_SUBSETS = "metrics-subsets", Minor,
        "RaftDataMetrics, RaftServerMetrics",
        "The data and server metrics are subsets of the metrics.";
    WAIT = "wait", Minor,
        "metrics::Wait",
        "A wait returns if, and only if, its condition holds.";
    STORAGE_ERROR_STOPS = "storage-error-stops", Minor,
        "Fatal::StorageError, Raft::new, Raft::with_raft_state",
        "A storage error stops the server, which reports it as Fatal.";
    FAILED_WRITE_REFUSED = "failed-write-refused", Safety,
        "RaftLogStorage::save_vote, RaftLogStorage::append",
        "A server does not acknowledge a vote, entry or snapshot that it failed to store.";
    STOP_ENDS_CALLS = "stop-ends-calls", Progress,
        "Raft, Shutting down; Raft::shutdown",
        "Shutdown returns, and all calls at a stopped server end.";
    STOP_IS_REPORTED = "stop-is-reported", Minor,
        "Raft, Shutting down; RaftMetrics::running_state",
        "A stopped server says so in its metrics, and refuses calls with Fatal.";
}
