import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.DescribeQuorumResponseData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.raft.LeaderState;
import org.apache.kafka.raft.QuorumConfig;
import org.apache.kafka.raft.RaftUtil;
import org.apache.kafka.raft.ReplicaKey;
import org.apache.kafka.raft.errors.NotLeaderException;
import org.apache.kafka.server.common.KRaftVersion;

/**
 * Plays the operator of one server of Kafka's KRaft, which the checker raft-ref tests: it changes
 * the voters, upgrades static voters to dynamic ones, and asks for the status.
 *
 * <p>Each request goes to the server's {@link Driver}, as it would come from Kafka's tools. The
 * response is compared with a {@link Promise}, a guarantee of Kafka's documentation, and a breach
 * is reported to raft-ref.
 */
final class Admin {
  private record Change(int voter, boolean adds, CompletableFuture<ApiMessage> response) {}

  private final Driver driver;
  private final List<Change> changes = new ArrayList<>();

  Admin(Driver driver) {
    this.driver = driver;
  }

  /** Adds or removes one voter. KRaft has no other change: observers need no configuration. */
  void change(Protocol.Members members) {
    Set<Integer> voters = driver.voters().voterIds();
    var changed = driver.host.settings.cluster.nodes().stream()
        .filter(id -> voters.contains(id) != members.voters().contains(id)).toList();
    boolean isJoint = members.outgoing() != null && !members.outgoing().isEmpty();
    if (changed.size() != 1 || isJoint) return;
    int id = changed.getFirst();
    boolean adds = !voters.contains(id);
    ApiMessage request = adds ? addition(Addresses.CLUSTER, Addresses.key(id))
        : RaftUtil.removeVoterRequest(Addresses.CLUSTER, Addresses.key(id));
    changes.add(new Change(id, adds, driver.call(request)));
  }

  static ApiMessage addition(String cluster, ReplicaKey voter) {
    return RaftUtil.addVoterRequest(cluster, QuorumConfig.DEFAULT_QUORUM_REQUEST_TIMEOUT_MS, voter,
        Addresses.endpoints(voter.id(), false), true);
  }

  /** Checks and forgets the voter changes that have been answered. */
  void afterStep() {
    for (Change change : List.copyOf(changes)) {
      if (!change.response.isDone()) continue;
      changes.remove(change);
      Errors error = Responses.status(change.response.join()).error();
      Promise.VALID_REQUESTS.check(
          error != Errors.UNKNOWN_SERVER_ERROR && error != Errors.INVALID_REQUEST,
          "a voter change fails with %s", error);
      Promise.CHANGE_COMMITTED.check(
          error != Errors.NONE || committedVoters().contains(change.voter) == change.adds,
          "the change of voter %s succeeds, but is not committed", change.voter);
    }
  }

  private List<Integer> committedVoters() {
    return driver.host.log.votersAt(driver.host.log.committed());
  }

  /**
   * Returns the oldest unanswered change, which raft-ref requires to end once faults have ended.
   */
  List<Protocol.OpenCall> openCalls() {
    if (changes.isEmpty()) return List.of();
    String call = changes.getFirst().adds ? "AddRaftVoter" : "RemoveRaftVoter";
    return List.of(new Protocol.OpenCall(Promise.CHANGE_ENDS.key(), call));
  }

  /** Returns whether a leader of static voters knows that all of them could be dynamic. */
  boolean canUpgrade() {
    return driver.quorum.maybeLeaderState().flatMap(LeaderState::volatileVoters)
        .filter(known -> known.voters().supportsVersion(KRaftVersion.KRAFT_VERSION_1)).isPresent();
  }

  void upgrade() {
    var client = driver.client;
    KRaftVersion before = client.kraftVersion();
    KRaftVersion dynamic = KRaftVersion.KRAFT_VERSION_1;
    try {
      client.upgradeKRaftVersion(driver.quorum.epoch(), dynamic, true);
    } catch (NotLeaderException | ApiException refusal) {
      Promise.VALID_REQUESTS.check(!canUpgrade(), "an upgrade fails with %s", refusal);
      return;
    }
    Promise.STATUS.checkEqual("kraft.version after a validation", client.kraftVersion(), before);
    client.upgradeKRaftVersion(driver.quorum.epoch(), dynamic, false);
    Promise.STATUS.checkEqual("kraft.version after an upgrade", client.kraftVersion(), dynamic);
    driver.run();
  }

  void describeQuorum() {
    var call = driver.call(RaftUtil.singletonDescribeQuorumRequest(Addresses.PARTITION));
    if (!(call.getNow(null) instanceof DescribeQuorumResponseData response)) return;
    checkMetrics();
    var part = response.topics().get(0).partitions().get(0);
    Errors expected = driver.quorum.isLeader() ? Errors.NONE : Errors.NOT_LEADER_OR_FOLLOWER;
    Promise.STATUS.checkEqual("the error", Errors.forCode(part.errorCode()), expected);
    if (!driver.quorum.isLeader()) return;
    Promise.STATUS.checkEqual("the epoch", part.leaderEpoch(), driver.quorum.epoch());
    Promise.STATUS.checkEqual(
        "the high watermark", part.highWatermark(), driver.client.highWatermark().orElse(-1));
    Promise.STATUS.checkEqual("the leader", part.leaderId(), driver.host.id);
    Promise.STATUS.checkEqual("the list of voters",
        part.currentVoters().stream().map(Admin::keyOf).sorted().toList(),
        driver.voters().voterKeys().stream().sorted().toList());
    for (var voter : part.currentVoters()) {
      checkProgress(voter);
      checkEndpoints(voter.replicaId(), response.nodes().find(voter.replicaId()));
      boolean lacksFetch = voter.replicaId() != driver.host.id && voter.lastFetchTimestamp() <= 0;
      Promise.STATUS.check(voter.logEndOffset() != driver.host.log.end()
              || !lacksFetch && voter.lastCaughtUpTimestamp() > 0,
          "voter %s has the whole log, but has never caught up", voter.replicaId());
    }
    for (var observer : part.observers()) {
      checkProgress(observer);
      Promise.STATUS.check(!driver.voters().isVoter(keyOf(observer)),
          "voter %s is an observer", observer.replicaId());
    }
    checkMetric("number-of-observers", part.observers().size());
  }

  private static ReplicaKey keyOf(DescribeQuorumResponseData.ReplicaState replica) {
    return ReplicaKey.of(replica.replicaId(), replica.replicaDirectoryId());
  }

  /** Compares a replica's reported progress with the leader's own record of it. */
  private void checkProgress(DescribeQuorumResponseData.ReplicaState reported) {
    int id = reported.replicaId();
    var known = driver.quorum.leaderStateOrThrow().getReplicaState(keyOf(reported)).orElse(null);
    Promise.STATUS.check(known != null, "the leader reports the unknown replica %s", id);
    if (known == null) return;
    boolean isLeader = id == driver.host.id;
    Promise.STATUS.checkEqual("the end offset of replica " + id, reported.logEndOffset(),
        isLeader ? driver.host.log.end() : known.endOffset().map(end -> end.offset()).orElse(-1L));
    if (isLeader) return; // see LEADER_FETCH_TIME
    Promise.STATUS.checkEqual("the time of the last fetch of replica " + id,
        reported.lastFetchTimestamp(), known.lastFetchTimestamp());
    Promise.STATUS.checkEqual("the time when replica " + id + " last caught up",
        reported.lastCaughtUpTimestamp(), known.lastCaughtUpTimestamp());
  }

  /** Compares a voter's reported endpoints with those in the leader's latest set of voters. */
  private void checkEndpoints(int id, DescribeQuorumResponseData.Node node) {
    List<String> reported = node == null ? List.of() : node.listeners().stream()
        .map(each -> url(each.name(), each.host(), each.port())).sorted().toList();
    var expected = new TreeSet<String>();
    driver.voters().listeners(id).votersRecordEndpoints()
        .forEachRemaining(each -> expected.add(url(each.name(), each.host(), each.port())));
    Promise.STATUS.checkEqual(
        "the list of endpoints of voter " + id, reported, List.copyOf(expected));
  }

  private static String url(String listener, String host, int port) {
    return listener + "://" + host + ":" + port;
  }

  private void checkMetrics() {
    checkMetric("current-epoch", driver.quorum.epoch());
    checkMetric("current-leader", driver.quorum.leaderIdOrSentinel());
    checkMetric("high-watermark", driver.client.highWatermark().orElse(-1));
    checkMetric("number-of-voters", driver.voters().size());
  }

  private void checkMetric(String name, long expected) {
    var metric = driver.metrics.metric(driver.metrics.metricName(name, "raft-metrics"));
    Long value = metric == null ? null : ((Number) metric.metricValue()).longValue();
    Promise.STATUS.checkEqual("the metric " + name, value, expected);
  }
}
