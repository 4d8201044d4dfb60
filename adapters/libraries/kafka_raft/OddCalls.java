import java.util.List;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.message.DescribeQuorumResponseData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.raft.EpochState;
import org.apache.kafka.raft.RaftUtil;
import org.apache.kafka.raft.ReplicaKey;
import org.apache.kafka.raft.errors.NotLeaderException;
import org.apache.kafka.server.common.KRaftVersion;

/**
 * Sends a server of Kafka's KRaft calls that are empty, repeated or at a boundary, such as a fetch
 * of zero bytes. None of them may change the log or the role.
 *
 * <p>The checker raft-ref causes this as an event, in any state of a run. Each outcome is compared
 * with a {@link Promise}, a guarantee of Kafka's documentation.
 */
final class OddCalls extends InvalidCalls {
  OddCalls(Driver driver) {
    super(driver);
  }

  @Override
  void makeAll() {
    if (!hasKnownAnswers()) return;
    EpochState before = driver.role();
    long end = log.end();
    driver.client.register(driver.machine);
    driver.client.unregister(new Machine(driver, false));
    expect(IllegalArgumentException.class, "resign", () -> driver.client.resign(-1));
    if (driver.quorum.isResigned()) driver.client.resign(epoch);
    if (driver.quorum.isLeader()) {
      fetchAtBoundaries();
      changeNothing();
    } else {
      expect(NotLeaderException.class, "scheduling", driver.client::schedulePreparedAppend);
    }
    driver.run();
    Promise.REFUSES.check(driver.role() == before && log.end() == end, "an odd call has an effect");
  }

  /** Tries two details in which the releases differ from their documentation. */
  void checkDocumentedDetails() {
    if (driver.isStopping() || !driver.quorum.isLeader()) return;
    RuntimeException thrown = thrownBy(() -> driver.client.prepareAppend(epoch + 1, List.of("x")));
    Promise.REFUSES.check(thrown != null, "prepareAppend accepts a later epoch");
    Promise.LATER_EPOCH.check(
        thrown == null || thrown instanceof NotLeaderException, "it throws %s", thrown);
    var call = driver.call(RaftUtil.singletonDescribeQuorumRequest(Addresses.PARTITION));
    if (!(call.getNow(null) instanceof DescribeQuorumResponseData response)) return;
    for (var voter : response.topics().get(0).partitions().get(0).currentVoters()) {
      Promise.LEADER_FETCH_TIME.check(
          voter.replicaId() != id || voter.lastFetchTimestamp() == -1, "it reports a time");
    }
  }

  private void fetchAtBoundaries() {
    var withoutId = ReplicaKey.of(-1, stranger.directoryId().orElseThrow());
    for (long offset : List.of(0L, log.startOffset(), log.end(), log.end() + 1, Long.MAX_VALUE)) {
      Promise.VALID_REQUESTS.checkEqual("the error of a fetch without a replica id",
          errorOf(fetch(withoutId, offset).setMaxBytes(0)), Errors.NONE);
    }
    log.latestSnapshot().filter(file -> file.snapshotId().offset() > 0).ifPresent(file -> {
      for (int limit : List.of(0, Integer.MAX_VALUE)) {
        var request = fetchSnapshot(file.snapshotId(), file.sizeInBytes() - 1).setMaxBytes(limit);
        Promise.VALID_REQUESTS.checkEqual(
            "the error of a fetch of a snapshot's last byte", errorOf(request), Errors.NONE);
      }
    });
  }

  private void changeNothing() {
    var client = driver.client;
    expect(IllegalArgumentException.class, "an empty prepareAppend",
        () -> client.prepareAppend(epoch, List.of()));
    expectRefusal(RaftUtil.removeVoterRequest(Addresses.CLUSTER, stranger));
    for (int voter : driver.voters().voterIds()) {
      expectRefusal(Admin.addition(Addresses.CLUSTER, Addresses.key(voter)));
    }
    client.upgradeKRaftVersion(epoch, client.kraftVersion(), false);
    if (client.kraftVersion().isReconfigSupported()) {
      expect(ApiException.class, "a downgrade",
          () -> client.upgradeKRaftVersion(epoch, KRaftVersion.KRAFT_VERSION_0, false));
    }
  }
}
