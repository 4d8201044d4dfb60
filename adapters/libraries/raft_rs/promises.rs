//! Declares what raft-rs documents about itself, beyond the rules of Raft, and collects the
//! breaches that the adapter sees during an event. The checker raft-ref reports them as findings.
//!
//! A source names a file in the library's `src/`, and the item whose comment makes the promise.
//! The modules `check_*` watch the servers of a run; `model_*` test separate objects.
//!
//! When a leader sends appends, and how many, is its own choice within the documented limits.

use crate::protocol::{BrokenPromise, Harm, Promise};
use std::{cell::RefCell, fmt};

macro_rules! declare {
    ($($constant:ident $name:literal $source:literal $text:literal)*) => {
        $(pub const $constant: &str = $name;)*
        pub const ALL: &[Promise] =
            &[$(Promise { name: $name, text: $text, source: $source, harm: Harm::Minor }),*];
    };
}

// A breach alone loses no data. If a loss or a stall follows, the rules of Raft report that.
declare! {
    MUST_SYNC "must-sync" "raw_node.rs, Ready::must_sync"
        "A Ready needs a sync exactly if it has a new term, a new vote, entries or a snapshot."
    READY_STATES "ready-states" "raw_node.rs, Ready::hs, Ready::ss and LightReady::commit_index"
        "A Ready has the hard state and the soft state exactly if they have changed."
    READY_CONTENTS "ready-contents" "raw_node.rs, RawNode::ready and Ready::number"
        "A Ready has a new number, and hands out all entries, messages and reads that wait, once."
    HAS_READY "has-ready" "raw_node.rs, RawNode::has_ready"
        "has_ready is true exactly if there is work for the application."
    COMMITTED_ONCE "committed-entries-in-order" "config.rs, Config::applied"
        "Committed entries follow those that were applied before the start, or handed out since."
    COMMITTED_DURABLE "committed-entries-durable" "raw_node.rs, Ready::committed_entries"
        "Only entries that the server has persisted are handed out as committed."
    COMMITTED_SIZE "max-committed-size-per-ready" "config.rs, Config::max_committed_size_per_ready"
        "Several committed entries in one Ready keep to max_committed_size_per_ready."
    PERSISTED "persisted-index" "raft_log.rs, RaftLog::persisted"
        "The persisted index is the last entry of the log that is known to be on the disk."
    APPLIED "applied-index" "raw_node.rs, RawNode::advance and RawNode::advance_apply_to"
        "The applied index is the last entry that the application has reported as applied."
    UNSTABLE_SIZE "unstable-size" "log_unstable.rs, Unstable::entries_size"
        "entries_size is the size of the unstable entries."
    OUTBOUND "outbound-messages" "raw_node.rs, Ready::messages"
        "A server sends messages only to other servers."
    MESSAGE_SIZE "max-size-per-msg" "config.rs, Config::max_size_per_msg"
        "Without batch_append, an append of several entries keeps to max_size_per_msg."
    BATCH_SIZE "batch-size" "config.rs, Config::max_size_per_msg"
        "With batch_append, too, an append of several entries keeps to max_size_per_msg."
    BATCH_APPEND "batch-append" "config.rs, Config::batch_append"
        "With batch_append, entries join the waiting append that they continue, if they fit."
    WINDOW "max-inflight-msgs" "config.rs, Config::max_inflight_msgs"
        "No more appends are in flight to a follower than its window holds."
    WINDOW_FREED "inflights-freed" "tracker/progress.rs, Progress::ins"
        "An acknowledged append leaves the window."
    BUFFERS "inflight-buffers" "raft.rs, Raft::maybe_free_inflight_buffers"
        "The buffer of an empty window can be freed."
    PROBE "one-probe" "tracker/progress.rs, Progress::state and Progress::paused"
        "After it sends entries to a probed follower, a leader waits for an answer or a heartbeat."
    PROBING_ENDS "probing-ends" "tracker/progress.rs, Progress::state"
        "Probing ends for a follower that has the whole log, and answers heartbeats and probes."
    NEW_PROGRESS "progress-of-a-new-leader" "raft.rs, Raft::reset and Raft::become_leader"
        "A new leader probes each follower afresh, and replicates to itself."
    ACKNOWLEDGEMENT "acknowledgement" "tracker/progress.rs, Progress::maybe_update"
        "A newer acknowledgement sets the matched index and ends probing; nothing else moves it."
    REJECTION "rejection" "tracker/progress.rs, Progress::maybe_decr_to"
        "A rejection moves the next index back to its hint, unless it is out of date."
    NEXT_INDEX "next-above-matched" "tracker/progress.rs, Progress::maybe_decr_to"
        "A follower's next index stays above its matched index, whatever the order of its answers."
    REJECT_HINT "reject-hint" "raft_log.rs, RaftLog::find_conflict_by_term"
        "A rejection names the follower's last entry that can still match the leader's log."
    SNAPSHOT_STATE "snapshot-state" "tracker/progress.rs, Progress::pending_snapshot"
        "Replication pauses from sending a snapshot until it is acknowledged or reported."
    SNAPSHOT_NEEDED "snapshot-needed" "storage.rs, Storage::entries; raft.rs, maybe_send_append"
        "A snapshot goes only to an active follower that asks for it or needs discarded entries."
    REPORTS "transport-reports" "raft.rs, handle_snapshot_status and handle_unreachable"
        "After a report of the transport, a leader probes from the last entry that has arrived."
    RECENT_ACTIVE "recent-active" "tracker/progress.rs, Progress::recent_active"
        "A follower that answers or joins is active until the next election timeout."
    FOLLOWER_COMMIT "committed-index-of-peers" "tracker/progress.rs, Progress::committed_index"
        "Answers carry a follower's commit index, and a leader keeps the highest of each member."
    COMMITS "commits-what-is-matched" "tracker.rs, ProgressTracker::maximal_committed_index"
        "A leader commits the last entry of its term that a quorum has."
    GROUP_COMMIT "group-commit" "raft.rs, Raft::enable_group_commit"
        "With group commit, an entry is committed only once two groups have it."
    GROUP_STATUS "group-commit-consistent" "raft.rs, Raft::check_group_commit_consistent"
        "A leader that has applied an entry of its term says whether two groups have its commits."
    SKIP_COMMIT "skip-bcast-commit" "config.rs, Config::skip_bcast_commit"
        "With skip_bcast_commit, a commit is broadcast only while a change of members is pending."
    LEARNS_COMMIT "learns-commit-index" "raft.rs, handle_append_entries and handle_heartbeat"
        "A follower commits the matching entries that an append or a heartbeat covers."
    ANSWERS "answers-its-leader" "raft.rs, handle_append_entries and handle_heartbeat"
        "A follower answers each request of its leader, and rejects only a mismatch."
    TELLS_TERM "tells-its-term" "raft.rs, Raft::step"
        "An old pre-vote is answered; so is an old leader, with check_quorum or pre_vote."
    PIPELINE "optimistic-next-index" "tracker/progress.rs, Progress::state"
        "While a leader replicates, the next index follows the last entry that it has sent."
    VOTE_REQUESTS "vote-requests" "raft.rs, Raft::campaign and step_follower"
        "A candidate asks exactly the other voters. A transfer is marked, and has no pre-vote."
    AUTO_LEAVE "auto-leave" "raft.rs, Raft::commit_apply"
        "With auto_leave, a leader that applies its pending change ends the joint configuration."
    STALE_FETCH "outdated-fetch" "raw_node.rs, RawNode::on_entries_fetched"
        "A fetch that returns at a deposed leader sends nothing."
    FETCH "asynchronous-fetch" "storage.rs, Storage::entries"
        "After an asynchronous fetch, a leader sends entries if it would have sent some at once."
    LEADER_ID "leader-id" "raft.rs, SoftState::leader_id and Raft::become_pre_candidate"
        "A leader names itself, a candidate nobody, and a follower the leader that it has heard."
    STATUS "status" "status.rs, Status; raft.rs, the getters of Raft"
        "The status and the getters show the node's current state."
    PROMOTABLE "promotable" "raft.rs, Raft::promotable"
        "Exactly the voters are promotable, and only they campaign by themselves."
    ELECTION_TIMER "election-timeout" "config.rs, Config::election_tick and min_election_tick"
        "A voter without a leader campaigns within its range of election timeouts, and not before."
    TIMER_RESET "election-timer-reset" "raft.rs, RaftCore::election_elapsed"
        "A leader's timer restarts with its term or a transfer. Other local calls restart no timer."
    HEARTBEAT "heartbeats" "config.rs, Config::heartbeat_tick; raw_node.rs, RawNode::ping"
        "A leader, and only a leader, sends heartbeats every heartbeat_tick ticks and on ping."
    LEADER_TIMER "leader-timeout" "config.rs, Config::check_quorum; raft.rs, handle_transfer_leader"
        "A leader checks its quorum, and gives up a transfer, after one election timeout."
    TICK_RESULT "tick-result" "raw_node.rs, RawNode::tick"
        "A tick that makes work returns true."
    CAMPAIGN "campaign" "raw_node.rs, RawNode::campaign; raft.rs, Raft::hup"
        "A voter campaigns on request, unless it leads or has a committed change to apply."
    VOTES "grants-votes" "raft.rs, Raft::step"
        "A server grants an up-to-date candidate's request exactly if it is free to vote."
    PRIORITY "priority" "config.rs, Config::priority"
        "Of two servers with equal logs, the one with the higher priority refuses the other."
    TRANSFER_VOTE "votes-for-its-transferee" "raw_node.rs, RawNode::transfer_leader"
        "A leader votes for the up-to-date server that it has told to campaign."
    LEADER_STAYS "leader-stays" "config.rs, Config::check_quorum; raft.rs, Raft::step"
        "A leader steps down only for a later term, an inactive quorum or the loss of its vote."
    COMMIT_BY_VOTE "commit-by-vote" "raft.rs, maybe_commit_by_vote"
        "Vote requests and refusals name a commit, which refusing servers and candidates adopt."
    ELECTION_RESULT "election-result" "quorum/joint.rs, vote_result; tracker.rs, reset_votes"
        "An election counts its own answers, and ends once a quorum has granted it, or none can."
    STEP_ERRORS "step-errors" "errors.rs, Error::StepLocalMsg and Error::StepPeerNotFound"
        "step refuses exactly the local messages, and the responses of non-members."
    REFUSAL "refusal-changes-nothing" "raw_node.rs, RawNode::step; confchange/changer.rs, Changer"
        "An invalid request is refused, and changes nothing."
    PROPOSAL "proposal-result" "errors.rs, Error::ProposalDropped; raft.rs, step_leader"
        "A proposal is appended or forwarded, or else dropped with an error and for a reason."
    FORWARDING "forwarding" "raft.rs, RaftCore::send and step_follower"
        "A follower passes proposals and reads to its leader, with their sender and without a term."
    UNCOMMITTED "max-uncommitted-size" "config.rs, Config::max_uncommitted_size"
        "A leader counts its uncommitted bytes, and drops further proposals beyond the limit."
    ONE_CHANGE "one-pending-change" "raft.rs, RaftCore::pending_conf_index"
        "A leader appends a change of members exactly if it fits, and no other may be pending."
    EMPTY_CHANGE "empty-change" "raft.rs, step_leader; raft-proto, ConfChangeV2::leave_joint"
        "In a joint configuration, a leader appends an empty change only if it leaves it."
    CHANGES "conf-changes" "confchange/changer.rs, Changer"
        "A valid change gives the members that it describes; an invalid one gives an error."
    TRANSFER "transfer" "raft.rs, RaftCore::lead_transferee and handle_transfer_leader"
        "A leader transfers to the voter that was last asked for, once that voter has its log."
    READ_STATE "read-state" "raw_node.rs, RawNode::read_index"
        "A leader keeps a read until it returns the index, with the context, to where it began."
    READ_CONTEXT "read-with-any-context" "raw_node.rs, RawNode::read_index"
        "A leader with a quorum confirms a read, whatever its context."
    READ_QUORUM "read-with-a-quorum" "read_only.rs, ReadOnlyOption::Safe; raft.rs, post_conf_change"
        "A read waits for a quorum, and for nobody else."
    PENDING_READS "pending-reads" "read_only.rs, ReadOnly::advance"
        "Only a leader keeps pending reads, each once."
    SNAPSHOT_REQUEST "request-snapshot" "raw_node.rs, RawNode::request_snapshot"
        "A follower asks for a snapshot that covers its log, until it gets one."
    RESTORE "restore" "raft.rs, Raft::restore"
        "A member takes a snapshot that is ahead of its commit index, with the snapshot's members."
    VALIDATION "config-validation" "config.rs, Config::validate"
        "A node starts exactly if its configuration is valid."
    MEM_STORAGE "mem-storage" "storage.rs, Storage and MemStorageCore"
        "MemStorage returns what was stored, within the requested range and size."
    RAFT_LOG "raft-log" "raft_log.rs, RaftLog"
        "RaftLog shows the stored and the unstable entries as one log."
    INFLIGHTS "inflights" "tracker/inflights.rs, Inflights"
        "Inflights is a queue whose capacity can change."
    QUORUMS "quorums" "quorum/majority.rs and quorum/joint.rs, Configuration"
        "Votes and commits need a majority of both sets of voters."
    PANICS "documented-panics" "storage.rs, raft_log.rs and log_unstable.rs, the sections Panics"
        "A call that would corrupt the log panics."
}

thread_local! {
    static BROKEN: RefCell<Vec<BrokenPromise>> = const { RefCell::new(Vec::new()) };
}

/// Reports a promise as broken, with formatted details, unless the condition holds.
macro_rules! require {
    ($promise:ident, $condition:expr, $($details:tt)+) => {{
        let is_kept: bool = $condition;
        if !is_kept {
            $crate::promises::report($crate::promises::$promise, format_args!($($details)+));
        }
    }};
}

/// Reports a promise as broken unless a value, which the last arguments name, is as expected.
macro_rules! require_eq {
    ($promise:ident, $found:expr, $expected:expr, $($name:tt)+) => {{
        let (found, expected) = (&$found, &$expected);
        let is_equal = found == expected;
        require!($promise, is_equal, "{} is {found:?}, not {expected:?}", format_args!($($name)+))
    }};
}

/// Notes a breach, unless this event has already broken the promise.
#[cold]
pub fn report(promise: &'static str, details: fmt::Arguments) {
    BROKEN.with_borrow_mut(|broken| {
        if broken.iter().all(|earlier| earlier.promise != promise) {
            broken.push(BrokenPromise { promise, details: details.to_string() });
        }
    });
}

/// Returns the breaches since the last call.
pub fn take_broken() -> Vec<BrokenPromise> {
    BROKEN.take()
}
