import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * A guarantee that a Raft library's documentation gives beyond the rules of Raft.
 *
 * <p>The checker raft-ref cannot know these, so the library's adapter checks them itself. It lists
 * them in an enum {@code Promise} that implements this interface, and calls {@link #check} where it
 * can observe one. The first breach of each guarantee in a step, which is the handling of one
 * event, is reported to raft-ref.
 */
interface Guarantee {
  /** The breaches of the current step, in the order of the constants. */
  Map<Guarantee, Protocol.BrokenPromise> BREACHES = new TreeMap<>();

  String name();

  /** Runs a step, and returns its breaches. */
  static List<Protocol.BrokenPromise> brokenBy(Runnable step) {
    BREACHES.clear();
    step.run();
    return List.copyOf(BREACHES.values());
  }

  /** Returns the name that reports and baselines have. */
  default String key() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Records a breach unless the condition holds. The details are a format with %s. */
  default void check(boolean holds, String details, Object... values) {
    if (holds || BREACHES.containsKey(this)) return;
    BREACHES.put(this, new Protocol.BrokenPromise(key(), details.formatted(values)));
  }

  default void checkEqual(String what, Object actual, Object expected) {
    check(expected.equals(actual), "%s is %s, not %s", what, actual, expected);
  }
}
