import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonDeserializer;
import com.google.gson.JsonObject;
import io.microraft.RaftEndpoint;
import io.microraft.model.impl.groupop.DefaultUpdateRaftGroupMembersOpOrBuilder;
import io.microraft.model.impl.log.DefaultLogEntryOrBuilder;
import io.microraft.model.impl.log.DefaultRaftGroupMembersViewOrBuilder;
import io.microraft.model.impl.log.DefaultSnapshotChunkOrBuilder;
import io.microraft.model.log.LogEntry;
import io.microraft.model.log.RaftGroupMembersView;
import io.microraft.model.log.SnapshotChunk;
import io.microraft.model.message.RaftMessage;

/** A payload is the name of a class of MicroRaft's default model, and its fields in JSON. */
final class Codec {
  private static final String PACKAGE = "io.microraft.model.impl.message.";
  private static final Gson ENCODER = new Gson();
  private static final Gson DECODER = new GsonBuilder()
      .registerTypeAdapter(RaftEndpoint.class, as(Endpoint.class))
      .registerTypeAdapter(SnapshotChunk.class, as(DefaultSnapshotChunkOrBuilder.class))
      .registerTypeAdapter(
          RaftGroupMembersView.class, as(DefaultRaftGroupMembersViewOrBuilder.class))
      .registerTypeAdapter(LogEntry.class,
          (JsonDeserializer<?>) (json, type, context) -> entry(json.getAsJsonObject()))
      .create();

  private Codec() {}

  static String encode(RaftMessage message) {
    var payload = new StringBuilder(message.getClass().getSimpleName()).append(' ');
    ENCODER.toJson(message, payload);
    return payload.toString();
  }

  static RaftMessage decode(String payload) {
    String[] parts = payload.split(" ", 2);
    try {
      var type = Class.forName(PACKAGE + parts[0]).asSubclass(RaftMessage.class);
      return DECODER.fromJson(parts[1], type);
    } catch (ClassNotFoundException | RuntimeException cause) {
      throw new Protocol.Failure(Protocol.Failure.MALFORMED, "cannot read the payload: " + cause);
    }
  }

  private static JsonDeserializer<?> as(Class<?> implementation) {
    return (json, type, context) -> context.deserialize(json, implementation);
  }

  private static LogEntry entry(JsonObject json) {
    var operation = json.get("operation");
    Class<?> type =
        operation.isJsonObject() ? DefaultUpdateRaftGroupMembersOpOrBuilder.class : Object.class;
    return new DefaultLogEntryOrBuilder().setIndex(json.get("index").getAsLong())
        .setTerm(json.get("term").getAsInt()).setOperation(DECODER.fromJson(operation, type)).build();
  }
}
