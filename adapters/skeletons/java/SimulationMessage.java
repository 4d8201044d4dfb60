import com.google.gson.JsonElement;
import java.util.ArrayList;
import java.util.List;

/**
 * A message in flight in a random run inside an adapter.
 *
 * <p>The adapter describes each message by a name and a map of fields, for the checker raft-ref.
 * This class reads that map once, and gives similar fields one name: prev_log_index and match_index
 * both become {@code entry}. So the search for unusual steps can treat all kinds alike. Only the
 * receiver reads the {@code payload}, the library's own encoding.
 */
final class SimulationMessage extends SimulationHashes {
  final int from, to;
  final String name, payload;
  /** All of it, on a network that merges equal messages. */
  JsonElement content;
  /** A hash of the name, of whether it says yes, and of whether it has entries. */
  final long kind;
  final boolean asksForVote;
  /** Whether it answers or fetches, so that its round is not its sender's. */
  final boolean isAcknowledgement;
  /** The entry that it names. */
  final Protocol.Position entry;
  final List<Protocol.Entry> entries = new ArrayList<>();
  long term, commit, round;
  /** Among the messages that its run has put in flight. */
  int number;
  /** The vector clock of its sender: see SimulationHistory. */
  int[] past;

  SimulationMessage(Protocol.Message message) {
    from = message.from();
    to = message.to();
    name = message.kind();
    payload = message.payload();
    asksForVote = message.fields().containsKey("last_log_term") && !name.startsWith("raft.Fetch");
    isAcknowledgement = name.equals("AppendEntriesReply") || name.equals("raft.Fetch")
        || name.equals("raft.FetchSnapshot");
    long entryIndex = 0, entryTerm = 0; // sums do not depend on the order of the map
    boolean isYes = false;
    for (var field : message.fields().entrySet()) {
      long value = numberIn(field.getValue());
      switch (field.getKey()) {
        case "term" -> term = value;
        case "leader_commit" -> commit = value;
        case "round" -> round = value;
        case "prev_log_index", "last_log_index", "last_included_index", "match_index", "index" ->
            entryIndex += value;
        case "prev_log_term", "last_log_term", "last_included_term" -> entryTerm += value;
        case "success", "vote_granted", "by_transfer" ->
            isYes |= Boolean.TRUE.equals(field.getValue());
        case "entries" -> addEntries(field.getValue());
        default -> {}
      }
    }
    if (name.equals("raft.FetchDiverged")) { // its other entry is not its sender's
      entryIndex = numberIn(message.fields().get("end_index"));
      entryTerm = numberIn(message.fields().get("end_term"));
    }
    entry = new Protocol.Position(entryIndex, entryTerm);
    kind = hash(text(name), bits(isYes, !entries.isEmpty()));
  }

  private static long numberIn(Object value) {
    return value instanceof Number given ? given.longValue() : 0;
  }

  /** Returns whether it is a fetch, or an answer without entries. These may never come to rest. */
  boolean isPoll() {
    return name.equals("raft.Fetch") || name.equals("raft.FetchRefused")
        || name.equals("raft.FetchReply") && entries.isEmpty();
  }

  private void addEntries(Object value) {
    if (!(value instanceof Iterable<?> items)) return;
    for (Object item : items) {
      if (item instanceof Protocol.Entry each) entries.add(each);
    }
  }

  /** Returns whether it names this sender, and has numbers within the protocol's limits. */
  boolean isPossibleFrom(int sender) {
    long numbers = term | commit | round | entry.index() | entry.term();
    return from == sender && to > 0 && numbers >>> 53 == 0;
  }

  /** Returns the last entry that it carries or names. */
  Protocol.Position end() {
    int count = entries.size();
    if (count == 0) return entry;
    return new Protocol.Position(entry.index() + count, entries.get(count - 1).term());
  }
}
