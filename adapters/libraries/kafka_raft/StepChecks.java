import org.apache.kafka.common.message.EndQuorumEpochRequestData;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.VoteRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.raft.EpochState;
import org.apache.kafka.raft.FollowerState;
import org.apache.kafka.raft.LeaderState;
import org.apache.kafka.raft.ResignedState;
import org.apache.kafka.raft.UnattachedState;
import org.apache.kafka.server.common.OffsetAndEpoch;

/**
 * Checks one server of Kafka's KRaft against the guarantees of its documentation ({@link Promise})
 * on votes, timers, held fetches and resources.
 *
 * <p>The checker raft-ref sends the server one event at a time, and handling it is a step.
 * {@link Adapter} calls {@link #aroundDelivery} to check the reaction to a message, and
 * {@link #afterStep} to check the resulting state. raft-ref reports each breach.
 */
final class StepChecks {
  private final Driver driver;
  private final MemoryLog log;
  /** The library's state object after the previous step. Each transition replaces it. */
  private transient EpochState role;
  /** Whether a follower has had a successful response from its leader since that transition. */
  private boolean hasFetched;
  /** Whether the leader has accepted a fetch since then, and since the last election timeout. */
  private boolean isServed;

  StepChecks(Driver driver) {
    this.driver = driver;
    log = driver.host.log;
    role = driver.role();
  }

  void aroundDelivery(Packet packet, Runnable delivery) {
    EpochState before = driver.role();
    long timerMs = driver.electionTimerMs();
    boolean isAwaited = !packet.isRequest() && driver.network.awaits(packet);
    delivery.run();
    if (driver.isStopping()) return;
    noteTransition();
    if (packet.data() instanceof EndQuorumEpochRequestData request) {
      checkSuccession(request.topics().get(0).partitions().get(0), before);
    } else if (isAwaited && packet.showsContact() && isFromLeader(packet.data(), before)) {
      hasFetched = true;
      isServed = Responses.acceptsFollower(packet.data());
      Promise.ELECTION_TIMER.checkEqual("the fetch timer after a successful response",
          driver.electionTimerMs(), (long) driver.config.fetchTimeoutMs());
    } else if (role == before && !packet.isRequest() || isRefusedCandidacy(packet, before)) {
      Promise.ELECTION_TIMER.check(driver.electionTimerMs() <= timerMs,
          "%s resets it in the state %s", ApiKeys.forId(packet.data().apiKey()), role.name());
    }
    if (packet.data() instanceof VoteRequestData request) {
      checkVote(request.topics().get(0).partitions().get(0));
    }
  }

  private boolean isFromLeader(ApiMessage response, EpochState before) {
    Responses.Status status = Responses.status(response);
    return role instanceof FollowerState && status.epoch() == before.epoch()
        && (status.isSuccess() || status.error() == Errors.SNAPSHOT_NOT_FOUND);
  }

  /** Returns whether a voter without a leader has entered the epoch of a server that it refuses. */
  private boolean isRefusedCandidacy(Packet packet, EpochState before) {
    return packet.data() instanceof VoteRequestData && before instanceof UnattachedState
        && driver.quorum.isUnattachedNotVoted() && driver.quorum.isVoter();
  }

  private void checkVote(VoteRequestData.PartitionData request) {
    if (request.replicaEpoch() != role.epoch()) return;
    boolean isGranted = Responses.grantsVote(driver.network.lastResponse());
    var end = new OffsetAndEpoch(request.lastOffset(), request.lastOffsetEpoch());
    // Only a candidate whose log is up to date is owed a vote.
    if (end.compareTo(log.batchEndUpTo(log.end())) < 0) return;
    if (request.preVote()) {
      boolean hasLeader = hasFetched || role instanceof LeaderState;
      boolean hasTimedOut = hasFetched && driver.electionTimerMs() == 0; // only an observer
      Promise.PRE_VOTES.check(hasTimedOut || isGranted != hasLeader,
          "it %s one in the state %s", isGranted ? "grants" : "refuses", role.name());
    } else if (!isGranted && !role.election().hasLeader()) {
      var vote = role.election().optionalVotedKey();
      Promise.VOTES.check(vote.isPresent() && vote.get().id() != request.replicaId(),
          "it refuses server %s in the state %s", request.replicaId(), role.name());
    }
  }

  private void checkSuccession(EndQuorumEpochRequestData.PartitionData request, EpochState before) {
    var successors = request.preferredCandidates();
    if (!(role instanceof FollowerState) || request.leaderEpoch() < before.epoch()
        || driver.quorum.isObserver()) return;
    boolean isFirst = !successors.isEmpty() && successors.get(0).candidateId() == driver.host.id;
    long ms = driver.electionTimerMs();
    Promise.HANDS_OVER.check(!isFirst && ms <= driver.config.electionBackoffMaxMs(),
        "a successor waits for %s ms", ms);
  }

  private void noteTransition() {
    if (role == driver.role()) return;
    role = driver.role();
    hasFetched = isServed = false;
    if (role instanceof ResignedState) {
      Promise.HANDS_OVER.check(driver.network.isBusyWithAllVoters(), "a voter is not told");
    } else if (role instanceof LeaderState) {
      Promise.ANNOUNCES.check(driver.network.isBusyWithAllVoters(), "a voter is not told");
    }
  }

  void onFailedFetch() {
    isServed = false;
  }

  /** Returns whether an observer has yet to reach a leader. raft-ref's goals are about members. */
  boolean isLostObserver() {
    return !isServed && driver.quorum.isObserver() && !driver.quorum.isLeader();
  }

  void afterStep() {
    noteTransition();
    isServed &= driver.electionTimerMs() > 0;
    for (Machine listener : driver.listeners()) listener.checkIsInformed();
    for (Packet request : driver.network.unanswered()) {
      if (request.data() instanceof FetchRequestData fetch) {
        checkHeld(fetch.topics().get(0).partitions().get(0));
      }
    }
    driver.client.highWatermark().ifPresent(offset -> Promise.STATUS.checkEqual(
        "the high watermark", Math.max(offset, log.startOffset()), log.highWatermark().offset()));
    Promise.SHUTS_DOWN.check(!driver.isStopping() || !driver.quorum.hasRemoteLeader(),
        "it goes on although another server leads");
    Promise.RELEASES.check(role instanceof LeaderState || driver.buffers.lent() == 0,
        "a non-leader holds %s buffers", driver.buffers.lent());
    boolean isLoading = role instanceof FollowerState state && state.fetchingSnapshot().isPresent();
    Promise.RELEASES.check(log.openWriters <= (isLoading ? 1 : 0), "a snapshot is left open");
  }

  void afterStop() {
    Promise.SOLE_VOTER_FLUSHES.check(!driver.quorum.isOnlyVoter() || !log.hasUnflushedCommit(),
        "it stops with %s committed records, and has not flushed the last", log.committed());
  }

  private void checkHeld(FetchRequestData.FetchPartition fetch) {
    if (role instanceof LeaderState) {
      boolean isAtEnd =
          fetch.fetchOffset() == log.end() && fetch.lastFetchedEpoch() == log.lastFetchedEpoch();
      Promise.ANSWERS_FETCHES.check(isAtEnd, "it holds a fetch from a different log");
      Promise.ANSWERS_FETCHES.check(
          fetch.highWatermark() >= driver.client.highWatermark().orElse(-1),
          "it holds a fetch with an older high watermark");
    } else if (role instanceof ResignedState || role instanceof FollowerState) {
      Promise.ANSWERS_FETCHES.check(false, "it holds a fetch in the state %s", role.name());
    }
  }
}
