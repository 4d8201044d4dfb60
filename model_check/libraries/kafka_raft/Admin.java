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

/** The operator's requests: voter changes, the upgrade to dynamic voters, and the status. */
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
    int id = changed.get(0);
    boolean adds = !voters.contains(id);
    ApiMessage request = adds ? addition(Addresses.CLUSTER, Addresses.key(id))
        : RaftUtil.removeVoterRequest(Addresses.CLUSTER, Addresses.key(id));
    changes.add(new Change(id, adds, driver.call(request)));
  }

  static ApiMessage addition(String cluster, ReplicaKey voter) {
    return RaftUtil.addVoterRequest(cluster, QuorumConfig.DEFAULT_QUORUM_REQUEST_TIMEOUT_MS, voter,
        Addresses.endpoints(voter.id(), false), true);
  }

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
    MemoryLog log = driver.host.log;
    for (long index = log.committed(); log.entry(index) != null; index--) {
      if (log.entry(index).members() != null) return log.entry(index).members().voters();
    }
    return log.votersIn(log.base());
  }

  List<Protocol.OpenCall> openCalls() {
    if (changes.isEmpty()) return List.of();
    String call = changes.get(0).adds ? "AddRaftVoter" : "RemoveRaftVoter";
    return List.of(new Protocol.OpenCall(Promise.CHANGE_ENDS.key(), call));
  }

  /** Returns whether a leader of static voters knows that all of them could be dynamic. */
  boolean canUpgrade() {
    return driver.quorum.maybeLeaderState().flatMap(LeaderState::volatileVoters)
        .filter(known -> known.voters().supportsVersion(KRaftVersion.KRAFT_VERSION_1)).isPresent();
  }

  void upgrade() {
    var client = driver.client;
    KRaftVersion before = client.kraftVersion(), dynamic = KRaftVersion.KRAFT_VERSION_1;
    try {
      client.upgradeKRaftVersion(driver.quorum.epoch(), dynamic, true);
    } catch (NotLeaderException | ApiException refusal) {
      return; // a leader first needs an UpdateRaftVoter from each voter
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
    var voters = new TreeSet<Integer>();
    for (var voter : part.currentVoters()) {
      voters.add(voter.replicaId());
      boolean isAtEnd = voter.logEndOffset() == driver.host.log.end();
      Promise.STATUS.check(isAtEnd || voter.replicaId() != driver.host.id, "the leader lags");
      Promise.STATUS.check(
          !isAtEnd || voter.lastFetchTimestamp() > 0 && voter.lastCaughtUpTimestamp() > 0,
          "voter %s has the whole log, but has never caught up", voter.replicaId());
      Promise.STATUS.check(response.nodes().find(voter.replicaId()) != null,
          "voter %s has no endpoints", voter.replicaId());
    }
    Promise.STATUS.checkEqual("the set of voters", voters, driver.voters().voterIds());
    for (var observer : part.observers()) {
      var key = ReplicaKey.of(observer.replicaId(), observer.replicaDirectoryId());
      Promise.STATUS.check(!driver.voters().isVoter(key), "voter %s is an observer", key.id());
    }
    checkMetric("number-of-observers", part.observers().size());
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
