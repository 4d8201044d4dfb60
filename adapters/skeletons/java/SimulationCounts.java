import java.util.HashMap;
import java.util.Map;

/**
 * Counts how often each kind of step has occurred in the random runs inside an adapter, so that the
 * runs with unusual steps can be returned to the checker raft-ref.
 *
 * <p>A <i>kind</i> is a context, such as "a leader commits", with an outcome, such as "a quorum
 * stores the entry". Both are hashes, which SimulationKinds computes. A <i>symptom</i> is the hash
 * of something that seems wrong, such as a crash. The counts outlast a request.
 */
final class SimulationCounts extends SimulationHashes {
  static final class Context {
    long steps, outcomes;
  }

  static final class Kind {
    final Context context;
    long count;
    private final long key;

    private Kind(long key, Context context) {
      this.key = key;
      this.context = context;
    }

    /** A kind may have two causes, so some of its later occurrences still surprise a little. */
    boolean isReported() {
      return Long.bitCount(count) == 1 && count % 3 == 1; // a power of four
    }
  }

  /** The surprise of a crash, a broken promise or a contradiction that is new. */
  private static final double SUSPECT = 1e12;

  /** The surprise of its 4th, 16th, 64th and such later occurrences. */
  private static final double REPEATED_SUSPECT = 3e3;
  /** A kind is rare if at most one step in this many has it. */
  private static final int RARITY = 1000;
  private static final int RECENT_BITS = 14;

  long steps;
  private final Map<Long, Context> contexts = new HashMap<>();
  private final Map<Long, Kind> kinds = new HashMap<>();
  /** A cache by the high bits of a key. A step looks up some twenty kinds, mostly common ones. */
  private final Kind[] recent = new Kind[1 << RECENT_BITS];

  /** Counts an outcome in a context, and returns their kind. */
  Kind count(String reason, long context, long outcome) {
    long contextKey = mix(text(reason), context);
    long key = mix(contextKey, outcome);
    int slot = (int) (key >>> Long.SIZE - RECENT_BITS);
    if (recent[slot] == null || recent[slot].key != key) recent[slot] = kinds.get(key);
    Kind kind = recent[slot];
    if (kind == null) {
      kind = new Kind(key, contexts.computeIfAbsent(contextKey, _ -> new Context()));
      kind.context.outcomes++;
      kinds.put(key, kind);
    }
    kind.count++;
    kind.context.steps++;
    return kind;
  }

  /** Counts a symptom, and returns its surprise. */
  double ofSuspect(long symptom) {
    Kind kind = count("suspect", 0, symptom);
    if (kind.count == 1) return SUSPECT;
    return kind.isReported() ? REPEATED_SUSPECT : 0;
  }

  long stepsIn(String reason, long context) {
    Context counted = contexts.get(mix(text(reason), context));
    return counted == null ? 0 : counted.steps;
  }

  boolean isRare(Kind kind) {
    return kind.count <= 1 + steps / RARITY;
  }
}
