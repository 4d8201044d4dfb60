/**
 * The guarantees of KRaft's Javadoc, comments and configuration that go beyond the rules of Raft.
 * The adapter checks them, and reports a breach to the checker raft-ref.
 *
 * <p>Each has the harm of a breach ("minor" unless given), the place in Kafka that makes the
 * promise, and its text. Users' baselines, their lists of accepted findings, store the names.
 */
enum Promise implements Guarantee {
  LEADER_CAUGHT_UP("safety", "RaftClient.Listener.handleLeaderChange",
      "A listener learns of its own leadership only after all records of earlier epochs."),
  TRUE_LEADERSHIP("RaftClient.Listener.handleLeaderChange; KafkaRaftClient.pollListeners",
      "A listener learns of its own leadership only while the server leads."),
  LEADER_ORDER("RaftClient.Listener.handleLeaderChange",
      "Each notification has a later epoch, or names the leader that was unknown."),
  LEADER_TOLD("RaftClient.Listener.handleLeaderChange",
      "A listener learns of each epoch and leader at once, and of itself once it has caught up."),
  COMMITS_TOLD("RaftClient.Listener.handleCommit", "An idle listener gets all committed records."),
  LATE_LISTENER("safety", "RaftClient.register; RaftClient.Listener.handleCommit",
      "A listener that registers late gets exactly the committed records, in order."),
  UNREGISTERS("RaftClient.unregister", "A listener that is unregistered gets no further calls."),
  SNAPSHOT_CONTENT("safety", "RaftClient.Listener.handleLoadSnapshot and handleLoadBootstrap",
      "A snapshot is read as it was written, and a bootstrap snapshot never passes as committed."),
  APPENDS("RaftClient.prepareAppend; controller.quorum.append.linger.ms",
      "A record is appended only once it is scheduled, and then within the linger time."),
  SOLE_VOTER_FLUSHES("safety", "RaftClient.Listener.handleCommit; RaftLog.flush",
      "A record that the only voter has committed is durable."),
  RESIGNS("RaftClient.resign and shutdown", "A leader resigns on request, and on a shutdown."),
  HANDS_OVER("KafkaRaftClient, EndQuorumEpoch; ResignedState",
      "A leader that resigns tells all voters, which then do not wait for the fetch timeout."),
  SHUTS_DOWN("RaftClient.shutdown; RaftLog.flush",
      "A shutdown ends once another server leads or its time is up, and close flushes the log."),
  SECOND_SHUTDOWN("progress", "RaftClient.shutdown",
      "The future of a shutdown completes, even if shutdown is called again."),
  ANNOUNCES("KafkaRaftClient, BeginQuorumEpoch; LeaderState.needToSendBeginQuorumRequests",
      "A leader announces itself to all voters, and again to those that do not fetch."),
  KEEPS_LEADING("controller.quorum.fetch.timeout.ms",
      "A leader stays while a majority fetches records or snapshots."),
  ELECTION_TIMER("controller.quorum.fetch.timeout.ms; QuorumState.transitionToUnattached",
      "A voter's timer ends in time. A successful fetch resets it, and a refusal does not."),
  WAKES("KafkaRaftClient.poll; QuorumConfig, the durations",
      "An idle thread sleeps, but not beyond its next timer."),
  /** Apart from WAKES, so that a known busy loop hides no other. */
  OBSERVER_SLEEPS("KafkaRaftClient.poll", "An idle observer also sleeps once its timer has expired."),
  PRE_VOTES("EpochState.canGrantVote; FollowerState.hasFetchedFromLeader",
      "Exactly the leader and the followers that have fetched refuse an up-to-date pre-vote."),
  VOTES("EpochState.canGrantVote",
      "An up-to-date candidate is refused only for another vote or a leader in its epoch."),
  FETCH_SIZE("controller.quorum.fetch.max.bytes and fetch.snapshot.max.bytes",
      "A fetch asks for the configured size, and only a single batch may exceed it."),
  ONE_FETCH("RequestManager.hasAnyInflightRequest", "A server has at most one pending fetch."),
  ANSWERS_FETCHES("KafkaRaftClient.handleFetchRequest and onBecomeFollower",
      "A fetch is held only while there is nothing new for its sender."),
  OBSERVES("progress", "KafkaRaftClient, Fetch; controller.quorum.bootstrap.servers",
      "An observer finds the leader, and fetches from it."),
  CHANGE_COMMITTED("safety", "AddVoterHandler; RemoveVoterHandler",
      "A voter change succeeds only once it is committed."),
  CHANGE_ENDS("progress", "AddVoterHandler; RemoveVoterHandler",
      "A voter change is answered, at the latest when it times out."),
  VALID_REQUESTS("KafkaRaftClient, the errors of each request",
      "A valid request fails neither as invalid nor with an unexpected exception."),
  ENCODABLE("FetchSnapshotResponse.json, UnalignedRecords",
      "A response fits its schema, so that it can be sent."),
  REFUSES("KafkaRaftClient, the errors of each request; RaftClient.resign and prepareAppend",
      "A call with a wrong cluster, directory, epoch or position is refused, and has no effect."),
  STATUS("RaftClient.highWatermark and kraftVersion; KafkaRaftMetrics; DescribeQuorum",
      "The reported status is that of the server."),
  LATER_EPOCH("RaftClient.prepareAppend", "A write for a later epoch throws NotLeaderException."),
  LEADER_FETCH_TIME("DescribeQuorumResponse.json, LastFetchTimestamp",
      "The leader reports -1 as the time of its own last fetch."),
  RELEASES("MemoryPool.tryAllocate; RaftLog.createNewSnapshotUnchecked",
      "Buffers are released, and unfinished snapshots are closed.");

  final Protocol.Promise declaration;

  Promise(String source, String text) {
    this("minor", source, text);
  }

  Promise(String harm, String source, String text) {
    declaration = new Protocol.Promise(key(), text, source, harm);
  }
}
