import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The fields of objects, by reflection, so that those of a fork are covered. */
final class Fields {
  private static final Map<Class<?>, Field[]> BY_CLASS = new HashMap<>();

  private Fields() {}

  /** The JDK's classes, such as futures, are closed to reflection and have no state of Raft. */
  static Field[] of(Class<?> type) {
    Field[] known = BY_CLASS.get(type);
    if (known != null) return known;
    List<Field> fields = new ArrayList<>();
    for (Class<?> each = type; !each.getModule().isNamed(); each = each.getSuperclass()) {
      for (Field field : each.getDeclaredFields()) {
        boolean isState = (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0;
        if (!isState || field.getName().equals("builder")) continue; // null once it is built
        field.setAccessible(true);
        fields.add(field);
      }
    }
    BY_CLASS.put(type, fields.toArray(new Field[0]));
    return BY_CLASS.get(type);
  }

  static Object read(Field field, Object owner) {
    try {
      return field.get(owner);
    } catch (IllegalAccessException cause) {
      throw new Protocol.Failure(Protocol.Failure.MALFORMED, "cannot read a field: " + cause);
    }
  }
}
