import io.microraft.impl.RaftNodeImpl;
import io.microraft.impl.util.ArrayRingbuffer;
import io.microraft.model.RaftModel;
import io.microraft.report.RaftGroupMembers;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** A hash of all that a node refers to. It uses reflection, so it covers the fields of a fork. */
final class Fingerprint {
  /** Constants, statistics, and second references to an object. */
  private static final Set<String> IGNORED = Set.of("builder", "groupId", "localEndpointStr",
      "config", "transport", "modelFactory", "raftNodeReportListener", "clock", "terminalReport",
      "takeSnapshotCount", "installSnapshotCount", "lifecycleAwareComponents",
      "startedLifecycleAwareComponents");
  private static final Map<Class<?>, List<Field>> FIELDS = new HashMap<>();

  private final Set<Object> visited = Collections.newSetFromMap(new IdentityHashMap<>());
  private final long now, timeout;
  private long hash;

  private Fingerprint(RaftNodeImpl node) {
    now = node.getClock().millis();
    timeout = 1000 * node.getConfig().getLeaderHeartbeatTimeoutSecs();
  }

  static String of(RaftNodeImpl node, Object... more) {
    var fingerprint = new Fingerprint(node);
    try {
      fingerprint.add(List.of(node, more));
    } catch (IllegalAccessException cause) {
      throw new Protocol.Failure(Protocol.Failure.MALFORMED, "no fingerprint: " + cause);
    }
    return Long.toHexString(fingerprint.hash);
  }

  private void add(Object value) throws IllegalAccessException {
    if (value == null) {
      mix(-1);
    } else if (value instanceof Number number) {
      mix(number.longValue());
    } else if (value instanceof Endpoint || value instanceof Boolean) {
      mix(value.hashCode());
    } else if (value instanceof Enum<?> constant) {
      mix(constant.ordinal());
    } else if (value instanceof String text) {
      mix(text.length());
      for (int i = 0; i < text.length(); i++) mix(text.charAt(i));
    } else if (value instanceof ArrayRingbuffer<?> ring) {
      mix(ring.headSequence());
      mix(ring.tailSequence());
      for (long i = ring.headSequence(); i <= ring.tailSequence(); i++) add(ring.read(i));
    } else if (value instanceof Collection<?> items) {
      mix(items.size());
      for (Object item : items) add(item);
    } else if (value instanceof Map<?, ?> map) {
      add(map.keySet());
      add(map.values());
    } else if (value.getClass().isArray()) {
      mix(Array.getLength(value));
      for (int i = 0; i < Array.getLength(value); i++) add(Array.get(value, i));
    } else if (isValue(value) || visited.add(value)) {
      addFields(value);
    }
  }

  /** Whether equal objects may or may not be shared, without any effect. */
  private static boolean isValue(Object object) {
    return object instanceof RaftModel || object instanceof RaftGroupMembers;
  }

  private void addFields(Object object) throws IllegalAccessException {
    for (Field field : FIELDS.computeIfAbsent(object.getClass(), Fingerprint::fieldsOf)) {
      Object value = field.get(object);
      if (value instanceof Long time && field.getName().endsWith("Timestamp")) {
        mix(Math.min(now - time, timeout));
      } else {
        add(value);
      }
    }
  }

  /** The JDK's classes, such as futures, are closed to reflection and have no state of Raft. */
  private static List<Field> fieldsOf(Class<?> type) {
    if (type.getModule().isNamed()) return List.of();
    List<Field> fields = new ArrayList<>(fieldsOf(type.getSuperclass()));
    for (Field field : type.getDeclaredFields()) {
      boolean isState = (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0;
      if (!isState || IGNORED.contains(field.getName())) continue;
      field.setAccessible(true);
      fields.add(field);
    }
    return fields;
  }

  private void mix(long number) {
    hash = (hash + number + 1) * 0x9e3779b97f4a7c15L;
    hash ^= hash >>> 32;
  }
}
