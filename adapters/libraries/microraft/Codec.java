import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonDeserializer;
import com.google.gson.JsonObject;
import io.microraft.RaftEndpoint;
import io.microraft.model.RaftModel;
import io.microraft.model.impl.groupop.DefaultUpdateRaftGroupMembersOpOrBuilder;
import io.microraft.model.impl.log.DefaultLogEntryOrBuilder;
import io.microraft.model.impl.log.DefaultRaftGroupMembersViewOrBuilder;
import io.microraft.model.impl.log.DefaultSnapshotChunkOrBuilder;
import io.microraft.model.log.LogEntry;
import io.microraft.model.log.RaftGroupMembersView;
import io.microraft.model.log.SnapshotChunk;
import io.microraft.model.message.RaftMessage;
import java.lang.reflect.Field;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * Converts MicroRaft's messages to and from payloads: the strings that the checker raft-ref, which
 * acts as the network, holds until it delivers them.
 *
 * <p>A payload is the name of a class of MicroRaft's default model, a space, and its fields in
 * Gson's lenient JSON, such as <code>{term:2,groupId:'g'}</code>. That form has no double quotes,
 * which would have to be escaped inside the JSON that is exchanged with raft-ref.
 */
final class Codec {
  private static final String PACKAGE = "io.microraft.model.impl.message.";
  private static final Gson GSON = new GsonBuilder()
      .registerTypeAdapter(RaftEndpoint.class, new Gson().getAdapter(Endpoint.class))
      .registerTypeAdapter(SnapshotChunk.class, as(DefaultSnapshotChunkOrBuilder.class))
      .registerTypeAdapter(
          RaftGroupMembersView.class, as(DefaultRaftGroupMembersViewOrBuilder.class))
      .registerTypeAdapter(LogEntry.class,
          (JsonDeserializer<?>) (json, type, context) -> entry(json.getAsJsonObject()))
      .create();
  /** A cache by payload. Runs deliver the same messages often, and messages are immutable. */
  private static final Map<String, RaftMessage> DECODED = new HashMap<>();
  private static final int MAX_DECODED = 4096;
  private static final Map<String, Class<?>> TYPES = new HashMap<>();

  private Codec() {}

  static String encode(RaftMessage message) {
    var payload = new StringBuilder(256).append(message.getClass().getSimpleName()).append(' ');
    write(message, payload);
    return payload.toString();
  }

  /** Appends a value as lenient JSON, with bare field names and single quotes. */
  private static void write(Object value, StringBuilder out) {
    if (value == null || value instanceof Number || value instanceof Boolean) {
      out.append(value);
    } else if (value instanceof String text) {
      out.append('\'').append(text.replace("\\", "\\\\").replace("'", "\\'")).append('\'');
    } else if (value instanceof Endpoint || value instanceof RaftModel) {
      int start = out.append('{').length();
      for (Field field : Fields.of(value.getClass())) {
        if (out.length() > start) out.append(',');
        write(Fields.read(field, value), out.append(field.getName()).append(':'));
      }
      out.append('}');
    } else if (value instanceof Collection<?> items) {
      int start = out.append('[').length();
      for (Object item : items) write(item, out.length() > start ? out.append(',') : out);
      out.append(']');
    } else {
      GSON.toJson(value, out);
    }
  }

  static RaftMessage decode(String payload) {
    if (DECODED.size() == MAX_DECODED) DECODED.clear();
    return DECODED.computeIfAbsent(payload, Codec::parse);
  }

  private static RaftMessage parse(String payload) {
    String[] parts = payload.split(" ", 2);
    try {
      if (!TYPES.containsKey(parts[0])) TYPES.put(parts[0], Class.forName(PACKAGE + parts[0]));
      return (RaftMessage) GSON.fromJson(parts[1], TYPES.get(parts[0]));
    } catch (ClassNotFoundException | RuntimeException cause) {
      throw new Protocol.Failure(Protocol.Failure.MALFORMED, "cannot read the payload: " + cause);
    }
  }

  /** Returns a deserializer that reads an interface as the given class. */
  private static JsonDeserializer<?> as(Class<?> implementation) {
    return (json, type, context) -> context.deserialize(json, implementation);
  }

  /** Reads a log entry. An operation that is a JSON object is a membership change. */
  private static LogEntry entry(JsonObject json) {
    var operation = json.get("operation");
    Class<?> type =
        operation.isJsonObject() ? DefaultUpdateRaftGroupMembersOpOrBuilder.class : Object.class;
    return new DefaultLogEntryOrBuilder().setIndex(json.get("index").getAsLong())
        .setTerm(json.get("term").getAsInt()).setOperation(GSON.fromJson(operation, type)).build();
  }
}
