import java.util.List;
import java.util.Map;

/**
 * One move of a random run inside an adapter: an event at a Raft server, such as a timeout, or the
 * delivery or loss of a message.
 *
 * <p>An unusual run is returned to the checker raft-ref as a list of {@link #encoded} moves.
 * raft-ref replays them, and uses {@code after} to verify that it has got the same run.
 */
final class SimulationMove {
  final int node;
  final Protocol.Event event; // null for a loss
  final SimulationMessage message; // null for an event
  final boolean isRepeated;
  /** The term, last index, commit index and number of messages; null if the step has not ended. */
  List<Long> after;

  private SimulationMove(
      int node, Protocol.Event event, SimulationMessage message, boolean isRepeated) {
    this.node = node;
    this.event = event;
    this.message = message;
    this.isRepeated = isRepeated;
  }

  static SimulationMove of(int node, Protocol.Event event) {
    return new SimulationMove(node, event, null, false);
  }

  static SimulationMove delivery(SimulationMessage message, boolean isRepeated) {
    Protocol.Event event = newEvent("deliver");
    event.from = message.from;
    event.payload = message.payload;
    return new SimulationMove(message.to, event, message, isRepeated);
  }

  static SimulationMove loss(SimulationMessage message) {
    return new SimulationMove(message.to, null, message, false);
  }

  static Protocol.Event newEvent(String type) {
    var event = new Protocol.Event();
    event.type = type;
    return event;
  }

  boolean isLoss() {
    return event == null;
  }

  boolean isCustom() {
    return event.type.equals("custom");
  }

  /** Returns the standard event whose rules apply. */
  Protocol.Event standard() {
    return event.like == null ? event : event.like;
  }

  boolean isLike(String type) {
    return standard().type.equals(type);
  }

  Map<String, Object> encoded() {
    var fields = Protocol.fields("node", node);
    if (message == null) fields.put("event", fieldsOf(event));
    else fields.put(isLoss() ? "lose" : "deliver", message.number);
    if (after != null) fields.put("after", after);
    return fields;
  }

  /** Returns an event as the request "repeat" writes it. */
  private static Map<String, Object> fieldsOf(Protocol.Event event) {
    var fields = Protocol.fields("type", event.type);
    switch (event.type) {
      case "propose" -> fields.put("command", event.command);
      case "transfer" -> fields.put("target", event.target);
      case "compact" -> fields.put("index", event.index);
      case "read" -> fields.put("read", event.read);
      case "lease_expired" -> fields.put("round", event.round);
      case "change" -> fields.put("members", event.members);
      case "custom" -> {
        fields.put("name", event.name);
        fields.put("argument", event.argument);
        if (event.like != null) fields.put("like", fieldsOf(event.like));
      }
      default -> {}
    }
    return fields;
  }
}
