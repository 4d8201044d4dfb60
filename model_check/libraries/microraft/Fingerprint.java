import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.task.RaftNodeStatusAwareTask;
import io.microraft.impl.util.ArrayRingbuffer;
import io.microraft.model.RaftModel;
import io.microraft.report.RaftGroupMembers;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A hash of all state that is reachable from a MicroRaft node. The checker raft-ref uses it to
 * recognize a state that it has explored before. The objects are traversed by reflection.
 */
final class Fingerprint {
  /** The fields that are left out: constants, statistics, and second references to an object. */
  private static final Set<String> IGNORED = Set.of("groupId", "localEndpointStr",
      "config", "transport", "modelFactory", "raftNodeReportListener", "clock", "random",
      "leaderHeartbeatTimeoutMillis", "commitCountToTakeSnapshot", "appendEntriesRequestBatchSize",
      "maxPendingLogEntryCount", "maxLogEntryCountToKeepAfterSnapshot", "maxBackoffRounds",
      "terminalReport", "takeSnapshotCount", "installSnapshotCount", "lifecycleAwareComponents",
      "startedLifecycleAwareComponents");
  private static final Map<Class<?>, Layout> LAYOUTS = new HashMap<>();

  private enum Kind { IMMUTABLE, COLLECTION, MAP, ARRAY, OTHER }

  /** The facts about a class that are slow to look up. */
  private record Layout(Kind kind, Field[] fields, Field[] timestamps) {}

  private final RaftNodeImpl node;
  /** The cached hashes of immutable objects, such as log entries. */
  private final Map<Object, Long> immutables = new IdentityHashMap<>();
  /** The mutable objects that this traversal has reached, so that it ends on cycles. */
  private final Set<Object> visited = Collections.newSetFromMap(new IdentityHashMap<>());

  Fingerprint(RaftNodeImpl node) {
    this.node = node;
  }

  /** Returns the hash of the node's current state, combined with further values. */
  String with(Object... more) {
    visited.clear();
    return Long.toHexString(mix(hash(node), hashItems(List.of(more))));
  }

  private long hash(Object value) {
    if (value == null) return -1;
    if (value instanceof Number number) return number.longValue();
    if (value instanceof Endpoint || value instanceof Boolean) return value.hashCode();
    if (value instanceof Enum<?> constant) return constant.ordinal();
    if (value instanceof String text) return hashText(text);
    if (value instanceof ArrayRingbuffer<?> ring) return hashRing(ring);
    Layout layout = LAYOUTS.computeIfAbsent(value.getClass(), Fingerprint::layoutOf);
    return switch (layout.kind) {
      case IMMUTABLE -> hashImmutable(value, layout);
      case COLLECTION -> hashItems((Collection<?>) value);
      case MAP -> hashMap((Map<?, ?>) value);
      case ARRAY -> hashArray(value);
      case OTHER -> visited.add(value) ? hashFields(value, layout) : 0;
    };
  }

  private long hashImmutable(Object value, Layout layout) {
    Long hash = immutables.get(value);
    if (hash == null) immutables.put(value, hash = hashFields(value, layout));
    return hash;
  }

  /**
   * Hashes an object's fields. A timestamp counts by its age, capped at the heartbeat timeout: with
   * a timeout of 10 s, the ages 10 s and 60 s are the same state.
   */
  private long hashFields(Object object, Layout layout) {
    long hash = 0;
    for (Field field : layout.fields) hash = mix(hash, hash(Fields.read(field, object)));
    for (Field field : layout.timestamps) {
      long age = node.getClock().millis() - (Long) Fields.read(field, object);
      hash = mix(hash, Math.min(age, 1000 * node.getConfig().getLeaderHeartbeatTimeoutSecs()));
    }
    return hash;
  }

  private long hashItems(Collection<?> items) {
    long hash = 0;
    for (Object item : items) hash = mix(hash, hash(item));
    return hash;
  }

  private long hashMap(Map<?, ?> map) {
    long hash = 0;
    for (var entry : map.entrySet()) {
      hash = mix(mix(hash, hash(entry.getKey())), hash(entry.getValue()));
    }
    return hash;
  }

  private long hashArray(Object array) {
    long hash = 0;
    for (int i = 0; i < Array.getLength(array); i++) hash = mix(hash, hash(Array.get(array, i)));
    return hash;
  }

  private long hashRing(ArrayRingbuffer<?> ring) {
    long head = ring.headSequence(), tail = ring.tailSequence(), hash = mix(head, tail);
    for (long i = head; i <= tail; i++) hash = mix(hash, hash(ring.read(i)));
    return hash;
  }

  private static long hashText(String text) {
    long hash = 0;
    for (int i = 0; i < text.length(); i++) hash = mix(hash, text.charAt(i));
    return hash;
  }

  /** Returns a hash extended by a number. The large odd factors spread the bits. */
  private static long mix(long hash, long number) {
    long product = ((hash + 1) * 0xff51afd7ed558ccdL + number) * 0x9e3779b97f4a7c15L;
    return product ^ product >>> 32;
  }

  private static Layout layoutOf(Class<?> type) {
    List<Field> fields = new ArrayList<>(), timestamps = new ArrayList<>();
    for (Field field : Fields.of(type)) {
      // All tasks inherit references to the node and its state.
      if (field.getDeclaringClass() == RaftNodeStatusAwareTask.class) continue;
      boolean isTime = field.getType() == long.class && field.getName().endsWith("Timestamp");
      if (!IGNORED.contains(field.getName())) (isTime ? timestamps : fields).add(field);
    }
    return new Layout(kindOf(type), fields.toArray(new Field[0]), timestamps.toArray(new Field[0]));
  }

  private static Kind kindOf(Class<?> type) {
    for (Class<?> base : List.of(RaftModel.class, RaftGroupMembers.class, Protocol.Base.class)) {
      if (base.isAssignableFrom(type)) return Kind.IMMUTABLE;
    }
    if (Collection.class.isAssignableFrom(type)) return Kind.COLLECTION;
    if (Map.class.isAssignableFrom(type)) return Kind.MAP;
    return type.isArray() ? Kind.ARRAY : Kind.OTHER;
  }
}
