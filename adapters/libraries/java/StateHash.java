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
 * A hash of all state that is reachable from a server of a Raft library under test. The checker
 * raft-ref uses it to recognize a state that it has explored before.
 *
 * <p>The objects are traversed by reflection. Each adapter's subclass says which fields do not
 * matter. A timestamp counts by its capped age, or else no state would ever recur.
 */
abstract class StateHash {
  private static final Map<Class<?>, Layout> LAYOUTS = new HashMap<>();

  private enum Kind { IMMUTABLE, COLLECTION, MAP, ARRAY, OTHER }

  /** The facts about a class that are slow to look up. */
  private record Layout(Kind kind, Field[] fields, Field[] timestamps) {}

  /** The cached hashes of immutable objects, such as log entries. */
  private final Map<Object, Long> immutables = new IdentityHashMap<>();
  /** The mutable objects that this traversal has reached, so that it ends on cycles. */
  private final Set<Object> visited = Collections.newSetFromMap(new IdentityHashMap<>());

  /** Returns whether a field is left out, as constants and statistics are. */
  abstract boolean isIgnored(Field field);

  abstract boolean isImmutable(Class<?> type);

  /** Returns the age of a timestamp, capped where a greater age makes no difference. */
  abstract long age(long timestamp);

  /** Returns the hash of the current state of these objects. */
  final String of(Object... roots) {
    visited.clear();
    return Long.toHexString(hashArray(roots));
  }

  /** Returns the hash of one value. A subclass adds the types that need their own treatment. */
  long hash(Object value) {
    if (value == null) return -1;
    if (value instanceof Number number) return number.longValue();
    if (value instanceof Boolean) return value.hashCode();
    if (value instanceof Enum<?> constant) return constant.ordinal();
    if (value instanceof String text) return hashText(text);
    Layout layout = LAYOUTS.computeIfAbsent(value.getClass(), this::layoutOf);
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
    if (hash == null) {
      hash = hashFields(value, layout);
      immutables.put(value, hash);
    }
    return hash;
  }

  private long hashFields(Object object, Layout layout) {
    long hash = 0;
    for (Field field : layout.fields) hash = mix(hash, hash(Fields.read(field, object)));
    for (Field field : layout.timestamps) {
      hash = mix(hash, age((Long) Fields.read(field, object)));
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

  private static long hashText(String text) {
    long hash = 0;
    for (int i = 0; i < text.length(); i++) hash = mix(hash, text.charAt(i));
    return hash;
  }

  /** Returns a hash extended by a number. The large odd factors spread the bits. */
  static long mix(long hash, long number) {
    long product = ((hash + 1) * 0xff51afd7ed558ccdL + number) * 0x9e3779b97f4a7c15L;
    return product ^ product >>> 32;
  }

  private Layout layoutOf(Class<?> type) {
    List<Field> fields = new ArrayList<>();
    List<Field> timestamps = new ArrayList<>();
    for (Field field : Fields.of(type)) {
      boolean isTime = field.getType() == long.class && field.getName().endsWith("Timestamp");
      if (!isIgnored(field)) (isTime ? timestamps : fields).add(field);
    }
    return new Layout(kindOf(type), fields.toArray(new Field[0]), timestamps.toArray(new Field[0]));
  }

  private Kind kindOf(Class<?> type) {
    if (isImmutable(type)) return Kind.IMMUTABLE;
    if (Collection.class.isAssignableFrom(type)) return Kind.COLLECTION;
    if (Map.class.isAssignableFrom(type)) return Kind.MAP;
    return type.isArray() ? Kind.ARRAY : Kind.OTHER;
  }
}
