import java.util.List;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FetchSnapshotRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.raft.EpochState;
import org.apache.kafka.raft.RaftUtil;
import org.apache.kafka.raft.ReplicaKey;
import org.apache.kafka.raft.errors.NotLeaderException;
import org.apache.kafka.server.common.OffsetAndEpoch;

/**
 * Sends a server of Kafka's KRaft calls and requests that it must refuse, such as those with a
 * wrong cluster, epoch or position.
 *
 * <p>The checker raft-ref causes this as an event, in any state of a run. Each error is compared
 * with {@code Promise.REFUSES}, a guarantee of Kafka's documentation. If a call changes the term or
 * the log after all, raft-ref's own rules see that.
 */
class InvalidCalls {
  private static final String OTHER_CLUSTER = "other";

  final Driver driver;
  final MemoryLog log;
  final int id;
  final int epoch;
  /** A server outside the cluster. */
  final ReplicaKey stranger;

  InvalidCalls(Driver driver) {
    driver.runIfWoken();
    this.driver = driver;
    log = driver.host.log;
    id = driver.host.id;
    epoch = driver.quorum.epoch();
    stranger = Addresses.key(driver.host.settings.cluster.nodes().size() + 1);
  }

  /** Fetches with a voter's id but another directory, which must count for no quorum. */
  void fetchFromNewDisk(int voter) {
    if (voter == id || !driver.host.settings.isDynamic) return;
    driver.call(fetch(Addresses.keyOnNewDisk(voter), log.end()));
  }

  void makeAll() {
    if (!hasKnownAnswers()) return;
    EpochState before = driver.role();
    callWithWrongEpochs();
    sendFromOtherCluster();
    expect(Errors.INVALID_REQUEST, fetch(stranger, -1));
    expect(Errors.INVALID_VOTER_KEY, RaftUtil.singletonVoteRequest(Addresses.PARTITION,
        Addresses.CLUSTER, epoch, stranger, Addresses.keyOnNewDisk(id), epoch, log.end(), true));
    if (driver.quorum.isLeader()) sendToLeader();
    Promise.REFUSES.check(driver.role() == before, "it becomes %s", driver.role().name());
  }

  /** Returns whether no shutdown and no failed read can change the answers. */
  boolean hasKnownAnswers() {
    return !driver.isStopping() && !driver.host.faults.mayFail(DiskFaults.Call.READ);
  }

  private void callWithWrongEpochs() {
    var client = driver.client;
    expect(IllegalArgumentException.class, "resign", () -> client.resign(epoch + 1));
    if (!client.leaderAndEpoch().isLeader(id)) {
      expect(IllegalArgumentException.class, "resign", () -> client.resign(epoch));
    }
    if (epoch == 0) return;
    client.resign(epoch - 1);
    expect(NotLeaderException.class, "prepareAppend",
        () -> client.prepareAppend(epoch - 1, List.of("stale")));
  }

  private void sendFromOtherCluster() {
    var partition = Addresses.PARTITION;
    ReplicaKey self = Addresses.key(id);
    int next = epoch + 1;
    List<ApiMessage> requests = List.of(
        fetch(stranger, log.end()).setClusterId(OTHER_CLUSTER),
        fetchSnapshot(log.base(), 0).setClusterId(OTHER_CLUSTER),
        RaftUtil.singletonVoteRequest(
            partition, OTHER_CLUSTER, next, stranger, self, epoch, log.end(), false),
        RaftUtil.singletonBeginQuorumEpochRequest(partition, OTHER_CLUSTER, next, stranger.id(),
            Addresses.endpoints(stranger.id(), false), self),
        RaftUtil.singletonEndQuorumEpochRequest(
            partition, OTHER_CLUSTER, next, stranger.id(), List.of(self)),
        Admin.addition(OTHER_CLUSTER, stranger),
        RaftUtil.removeVoterRequest(OTHER_CLUSTER, self));
    for (ApiMessage request : requests) expect(Errors.INCONSISTENT_CLUSTER_ID, request);
  }

  private void sendToLeader() {
    expect(Errors.SNAPSHOT_NOT_FOUND, fetchSnapshot(new OffsetAndEpoch(0, 0), 0));
    log.latestSnapshot().filter(file -> file.snapshotId().offset() > 0).ifPresent(file -> {
      expect(Errors.POSITION_OUT_OF_RANGE, fetchSnapshot(file.snapshotId(), -1));
      expect(Errors.POSITION_OUT_OF_RANGE, fetchSnapshot(file.snapshotId(), file.sizeInBytes()));
    });
    ReplicaKey newDisk = Addresses.keyOnNewDisk(id);
    expectRefusal(RaftUtil.removeVoterRequest(Addresses.CLUSTER, newDisk));
    if (driver.quorum.isVoter()) expectRefusal(Admin.addition(Addresses.CLUSTER, newDisk));
    if (driver.quorum.isOnlyVoter()) {
      expectRefusal(RaftUtil.removeVoterRequest(Addresses.CLUSTER, Addresses.key(id)));
    }
  }

  FetchRequestData fetch(ReplicaKey replica, long offset) {
    var request = RaftUtil.singletonFetchRequest(Addresses.PARTITION, log.topicId(),
        part -> part.setCurrentLeaderEpoch(epoch).setLastFetchedEpoch(log.lastFetchedEpoch())
            .setFetchOffset(offset).setReplicaDirectoryId(replica.directoryId().orElseThrow()));
    return request.setReplicaState(new FetchRequestData.ReplicaState().setReplicaId(replica.id()));
  }

  FetchSnapshotRequestData fetchSnapshot(OffsetAndEpoch snapshot, long position) {
    return RaftUtil.singletonFetchSnapshotRequest(
        Addresses.CLUSTER, stranger, Addresses.PARTITION, epoch, snapshot, 1, position);
  }

  /** Returns the error with which the request fails at once, if it does. */
  Errors errorOf(ApiMessage request) {
    ApiMessage response = driver.call(request).getNow(null);
    return response == null ? Errors.NONE : Responses.status(response).error();
  }

  private void expect(Errors error, ApiMessage request) {
    var api = ApiKeys.forId(request.apiKey());
    Promise.REFUSES.checkEqual("the error of an invalid " + api, errorOf(request), error);
  }

  void expectRefusal(ApiMessage request) {
    var api = ApiKeys.forId(request.apiKey());
    Promise.REFUSES.check(errorOf(request) != Errors.NONE, "an invalid %s is accepted", api);
  }

  static void expect(Class<?> exception, String name, Runnable call) {
    RuntimeException thrown = thrownBy(call);
    Promise.REFUSES.check(thrown != null, "%s is not refused", name);
    Promise.REFUSES.check(exception.isInstance(thrown), "%s throws %s", name, thrown);
  }

  /** Returns the exception of a call, or null. */
  static RuntimeException thrownBy(Runnable call) {
    try {
      call.run();
      return null;
    } catch (RuntimeException thrown) {
      return thrown;
    }
  }
}
