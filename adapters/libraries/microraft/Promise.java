/**
 * The guarantees of MicroRaft's Javadoc that go beyond the rules of Raft. The adapter checks them,
 * and reports a breach to the checker raft-ref.
 *
 * <p>Each has the harm of a breach ("minor" unless given), the place in MicroRaft that makes the
 * promise, and its text. Users' baselines, their lists of accepted findings, store the names.
 */
enum Promise implements Guarantee {
  FUTURES_END("progress", "RaftNode, the returned futures",
      "Every future completes, at the latest when its node terminates."),
  RESULTS("safety", "Ordered; RaftNode.replicate, query and changeMembership",
      "A future has the result of its own operation, and the index at which that ran."),
  EXCEPTIONS("RaftNode, the returned futures",
      "A call that was accepted fails only with a documented exception."),
  REPLICATE_REFUSALS("RaftNode.replicate and transferLeadership; CannotReplicateException",
      "A command is refused by a non-leader, at the limit of pending entries, and in a transfer."),
  CHANGE_REFUSALS("RaftNode.changeMembership",
      "A change is refused for the documented reasons, each with its exception."),
  TRANSFER_REFUSALS("RaftNode.transferLeadership",
      "A transfer is refused for the documented reasons, each with its exception."),
  QUERY_REFUSALS("RaftNode.query; CannotReplicateException; LaggingStateMachineException",
      "A query is refused for the documented reasons, each with its exception."),
  TRANSFER_COMPLETES("RaftNode.transferLeadership",
      "A transfer to another server succeeds only once the node has become a follower."),
  MIN_COMMIT_INDEX("safety", "RaftNode.query",
      "A query does not run before its minimum commit index is applied."),
  WAIT_ENDS("RaftNode.waitFor", "A wait ends when its index is applied, or else at its timeout."),
  LEASE_BEGINS("QueryPolicy.LEADER_LEASE",
      "A leader runs a lease query only after a majority has answered its appends."),
  LEASE_EXPIRES("QueryPolicy.LEADER_LEASE",
      "The answers that allow a lease query are younger than the heartbeat timeout."),
  BATCH_SIZE("RaftConfig.appendEntriesRequestBatchSize",
      "An append has at most appendEntriesRequestBatchSize entries."),
  /** Apart from BATCH_SIZE, so that a known off-by-one does not hide a limit that is ignored. */
  BATCH_SPLIT("RaftConfig.appendEntriesRequestBatchSize",
      "Entries that exceed appendEntriesRequestBatchSize by two or more take several appends."),
  BACKOFF("FollowerState.setRequestBackoff",
      "After sending entries, a leader waits for the answer or the end of its backoff."),
  FOLLOWER_INDEXES("FollowerState, matchIndex and nextIndex",
      "A match index never falls, and the next index lies between it and the end of the log."),
  ACCEPTS_APPENDS("AppendEntriesRequestHandler",
      "A node accepts an append of the current leader if it has the previous entry."),
  GRANTS_VOTES("VoteRequestHandler",
      "A node without a live leader votes for an up-to-date candidate of a later term."),
  SNAPSHOT_INTERVAL("RaftStore.persistSnapshotChunk",
      "A node takes a snapshot at each multiple of commitCountToTakeSnapshot."),
  SNAPSHOT_ON_REQUEST("RaftNode.takeSnapshot",
      "takeSnapshot leaves a snapshot at the commit index, and returns a report if it is new."),
  SNAPSHOT_SOURCES("RaftConfig.transferSnapshotsFromFollowersEnabled",
      "Followers are sources of a snapshot only if that is enabled."),
  LEARNERS_ARE_PASSIVE("RaftRole.LEARNER", "A learner sends no requests of its own."),
  LEARNERS_ARE_NOT_ASKED("RaftRole.LEARNER", "A candidate asks only voters for their votes."),
  NAMED_LEADER("RaftTerm.getLeaderEndpoint", "A node names the leader that it knows in its term."),
  STATUS("RaftNodeStatus; RaftNode.getCommittedMembers",
      "The status and the committed members show whether a change is still uncommitted."),
  LISTENER("RaftNodeReportListener",
      "The listener learns of each new term, role, status, leader and member list."),
  REPORT("RaftNodeReport; RaftLogStats", "A report describes the node's current state."),
  TIMERS("RaftConfig, the durations",
      "Timers have the configured durations, and start no election without a timeout."),
  STORE_APPENDS("RaftStore.persistLogEntries", "Entries are stored with consecutive indexes."),
  STORE_COMPACTION("RaftStore.truncateLogEntriesUntil",
      "Old entries are deleted only after their snapshot is flushed."),
  STORE_TRUNCATION("RaftStore.truncateLogEntriesFrom",
      "A call truncates at most one entry more than maxPendingLogEntryCount."),
  STORE_CHUNKS("RaftStore.deleteSnapshotChunks", "Only a partial snapshot is abandoned."),
  STORE_FAILURE("RaftStoreException; RaftNodeReportReason.FATAL_FAILURE",
      "A node that cannot persist its state terminates, and reports a fatal failure."),
  LIFECYCLE("RaftNode.start and terminate; RaftNodeLifecycleAware",
      "A node starts and terminates once, tells its components, and serves only in between."),
  SILENT_AFTER_TERMINATION("RaftNodeLifecycleAware.onRaftNodeTerminate",
      "A component gets no call after onRaftNodeTerminate."),
  VALIDATION("RaftConfigBuilder; RaftNodeBuilder; RaftNode.handle",
      "Valid settings are kept, and invalid settings and messages are refused.");

  final Protocol.Promise declaration;

  Promise(String source, String text) {
    this("minor", source, text);
  }

  Promise(String harm, String source, String text) {
    declaration = new Protocol.Promise(key(), text, source, harm);
  }
}
