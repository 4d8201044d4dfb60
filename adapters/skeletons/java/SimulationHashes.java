import java.util.Set;

/**
 * Hash functions for the random runs inside an adapter. Those runs reduce each step to a few hashed
 * facts, and count the hashes to find unusual steps for the checker raft-ref.
 *
 * <p>The hashes are the same in every process, so that a seed repeats its runs. Other classes
 * extend this one, since nothing can be imported from the unnamed package.
 */
abstract class SimulationHashes {
  /** The exceptions whose stack traces depend on what the JVM has compiled so far. */
  private static final Set<Class<?>> UNSTABLE = Set.of(NullPointerException.class,
      ArithmeticException.class, ArrayIndexOutOfBoundsException.class, ArrayStoreException.class,
      ClassCastException.class, StackOverflowError.class);

  /** Mixes numbers into one. */
  static long hash(long... numbers) {
    long hash = 1;
    for (long number : numbers) hash = mix(hash, number);
    return hash;
  }

  static long mix(long hash, long number) {
    return (Long.rotateLeft(hash, 23) + number) * 0x9e3779b97f4a7c15L;
  }

  static long text(String text) {
    return text == null ? 0 : text.hashCode();
  }

  /** Packs flags into a number, the last as its lowest bit. */
  static long bits(boolean... flags) {
    long bits = 0;
    for (boolean flag : flags) bits = bits << 1 | (flag ? 1 : 0);
    return bits;
  }

  /** Returns only which of two numbers is greater, so that steps with other numbers look alike. */
  static long order(long a, long b) {
    return Long.compare(a, b);
  }

  /**
   * Returns a hash of an exception's class and of its innermost line outside the JDK. Where that
   * line is unreliable, the trigger of the step takes its place. Messages are left out, since they
   * hold data.
   */
  static long crashSymptom(Throwable thrown, long trigger) {
    if (thrown.getCause() != null) return crashSymptom(thrown.getCause(), trigger);
    long type = text(thrown.getClass().getName());
    if (!UNSTABLE.contains(thrown.getClass()) && !(thrown instanceof Protocol.Failure)) {
      for (StackTraceElement frame : thrown.getStackTrace()) {
        if (frame.getModuleName() != null && frame.getModuleName().startsWith("java.")) continue;
        return hash(type, text(frame.getClassName()), frame.getLineNumber());
      }
    }
    return hash(type, trigger);
  }
}
