import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.task.RaftNodeStatusAwareTask;
import io.microraft.impl.util.ArrayRingbuffer;
import io.microraft.model.RaftModel;
import io.microraft.report.RaftGroupMembers;
import java.lang.reflect.Field;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Hashes a MicroRaft node, so that the checker raft-ref recognizes a state that it has explored
 * before.
 *
 * <p>{@link StateHash} walks all reachable fields by reflection. This class names the fields that
 * do not influence later steps, and the types whose hash can be cached. A timestamp counts by its
 * age, up to the heartbeat timeout.
 */
final class Fingerprint extends StateHash {
  /** The fields that are left out: constants, statistics, and second references to an object. */
  private static final Set<String> IGNORED = Set.of("groupId", "localEndpointStr",
      "config", "transport", "modelFactory", "raftNodeReportListener", "clock",
      "leaderHeartbeatTimeoutMillis", "commitCountToTakeSnapshot", "appendEntriesRequestBatchSize",
      "maxPendingLogEntryCount", "maxLogEntryCountToKeepAfterSnapshot", "maxBackoffRounds",
      "terminalReport", "takeSnapshotCount", "installSnapshotCount", "lifecycleAwareComponents",
      "startedLifecycleAwareComponents");

  private final RaftNodeImpl node;

  Fingerprint(RaftNodeImpl node) {
    this.node = node;
  }

  @Override
  boolean isIgnored(Field field) {
    // All tasks inherit references to the node and its state.
    return field.getDeclaringClass() == RaftNodeStatusAwareTask.class
        || IGNORED.contains(field.getName());
  }

  @Override
  boolean isImmutable(Class<?> type) {
    return Stream.of(RaftModel.class, RaftGroupMembers.class, Protocol.Base.class)
        .anyMatch(base -> base.isAssignableFrom(type));
  }

  @Override
  long age(long timestamp) {
    long timeout = 1000 * node.getConfig().getLeaderHeartbeatTimeoutSecs();
    return Math.min(node.getClock().millis() - timestamp, timeout);
  }

  @Override
  long hash(Object value) {
    if (value instanceof Endpoint) return value.hashCode();
    return value instanceof ArrayRingbuffer<?> ring ? hashRing(ring) : super.hash(value);
  }

  private long hashRing(ArrayRingbuffer<?> ring) {
    long head = ring.headSequence(), tail = ring.tailSequence(), hash = mix(head, tail);
    for (long i = head; i <= tail; i++) hash = mix(hash, hash(ring.read(i)));
    return hash;
  }
}
