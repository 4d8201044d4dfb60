import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * A guarantee of a library's documentation, as a constant of its adapter's enum. The first breach
 * of each guarantee in a step is reported to the checker raft-ref.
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
