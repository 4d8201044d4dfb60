import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Lists and reads the fields of objects by reflection. An adapter that encodes messages or hashes
 * a state in this way also covers the fields that a fork of its library adds.
 */
final class Fields {
  private static final Map<Class<?>, Field[]> BY_CLASS = new HashMap<>();

  private Fields() {}

  /**
   * Returns the instance fields of a class and its superclasses, apart from transient fields. It
   * skips the JDK's classes, such as futures, which are closed to reflection and hold no Raft
   * state.
   */
  static Field[] of(Class<?> type) {
    Field[] known = BY_CLASS.get(type);
    if (known != null) return known;
    List<Field> fields = new ArrayList<>();
    for (Class<?> owner = type; !owner.getModule().isNamed(); owner = owner.getSuperclass()) {
      for (Field field : owner.getDeclaredFields()) {
        boolean isState = (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0;
        if (!isState || field.getName().equals("builder")) continue; // null once it is built
        field.setAccessible(true);
        fields.add(field);
      }
    }
    BY_CLASS.put(type, fields.toArray(new Field[0]));
    return BY_CLASS.get(type);
  }

  static void write(Field field, Object owner, long value) {
    try {
      field.setLong(owner, value);
    } catch (IllegalAccessException cause) {
      throw new Protocol.Failure(Protocol.Failure.MALFORMED, "cannot set a field: " + cause);
    }
  }

  static Object read(Field field, Object owner) {
    try {
      return field.get(owner);
    } catch (IllegalAccessException cause) {
      throw new Protocol.Failure(Protocol.Failure.MALFORMED, "cannot read a field: " + cause);
    }
  }
}
