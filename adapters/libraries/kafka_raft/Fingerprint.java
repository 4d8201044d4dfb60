import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.utils.Timer;
import org.apache.kafka.raft.Endpoints;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.ReplicaKey;
import org.apache.kafka.raft.VoterSet;
import org.apache.kafka.raft.internals.BatchBuilder;
import org.apache.kafka.server.common.OffsetAndEpoch;

/**
 * Hashes a server of Kafka's KRaft, so that the checker raft-ref recognizes a state that it has
 * explored before.
 *
 * <p>{@link StateHash} walks the fields of the library and of the simulation around it by
 * reflection, and skips transient fields. This class names the further types to skip, and hashes
 * those that reflection cannot open, or whose fields would tell equal states apart.
 */
final class Fingerprint extends StateHash {
  /** The types that are constant, are statistics, or lead to state that is hashed elsewhere. */
  private static final Set<String> IGNORED = Set.of("Logger", "LogContext", "Time", "MemoryPool",
      "KafkaRaftMetrics", "ExternalKRaftMetrics", "RecordSerde", "BufferSupplier", "Compression",
      "KafkaRaftClient", "BatchReader", "Runnable");

  private final long oldestMs;

  /** Apart from a tick, any event that ages a timestamp takes it past its only limit. */
  Fingerprint(Driver driver) {
    oldestMs = driver.ticks.haveBegun() ? driver.config.fetchTimeoutMs() : 1;
  }

  @Override
  boolean isIgnored(Field field) {
    return IGNORED.contains(field.getType().getSimpleName());
  }

  @Override
  boolean isImmutable(Class<?> type) {
    return false;
  }

  @Override
  long age(long timestamp) {
    return timestamp < 0 ? -1 : Math.min(StoppedClock.NOW - timestamp, oldestMs);
  }

  @Override
  long hash(Object value) {
    if (value instanceof Number number) return number.longValue();
    if (value instanceof Optional<?> optional) return hash(optional.orElse(null));
    if (value instanceof OptionalInt optional) return optional.orElse(-1);
    if (value instanceof OptionalLong optional) return optional.orElse(-1);
    if (value instanceof AtomicReference<?> reference) return hash(reference.get());
    if (value instanceof CompletableFuture<?> future) return hash(future.isDone());
    if (value instanceof Timer timer) return Internals.remainingMs(timer);
    if (value instanceof byte[] bytes) return Arrays.hashCode(bytes);
    if (value instanceof Node node) return node.id();
    if (value instanceof OffsetAndEpoch end) return mix(end.offset(), end.epoch());
    if (value instanceof LogOffsetMetadata position) return position.offset();
    if (value instanceof BatchBuilder<?> batch) return hash(batch.records());
    boolean isValue = value instanceof VoterSet || value instanceof Endpoints
        || value instanceof ReplicaKey || value instanceof Uuid || value instanceof MemoryRecords
        || value instanceof ApiMessage;
    return isValue ? value.hashCode() : super.hash(value);
  }
}
