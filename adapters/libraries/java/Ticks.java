import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.ToLongFunction;

/**
 * The source of random timeouts for a Raft library under test, and the event that lets time pass.
 *
 * <p>Usually the checker raft-ref fires a library's timers one by one. To test progress under a
 * lasting fault, it sends ticks instead, each a tenth of an election timeout, and the library's own
 * timers run. So that such a run repeats, the tick's argument takes the place of randomness: with
 * the argument 250, each draw lies a quarter of the way through its range.
 */
class Ticks extends Random {
  static final String NAME = "raft.tick";
  static final int PER_TIMEOUT = 10;
  private static final long serialVersionUID = 1;
  private static final int RANGE = 1000;
  private static final int SAMPLE_SIZE = 20;
  private static final List<Long> SAMPLES = new ArrayList<>();

  private long argument;
  private boolean haveBegun;

  static Protocol.CustomEvent declaration() {
    var event = new Protocol.CustomEvent(NAME, "a tenth of an election timeout passes");
    event.argument = "number";
    event.max = RANGE - 1;
    event.listedOnly = true;
    return event;
  }

  /** Declares election timeouts for evenly spread random numbers. A process samples only once. */
  static void sample(Protocol.Description adapter, int servers, ToLongFunction<Ticks> timeoutWith) {
    while (SAMPLES.size() < SAMPLE_SIZE) {
      var random = new Ticks();
      random.begin(SAMPLES.size() * RANGE / SAMPLE_SIZE);
      try {
        SAMPLES.add(timeoutWith.applyAsLong(random));
      } catch (RuntimeException _) {
        return; // the runs report a server that cannot start
      }
    }
    adapter.electionTimeouts.addAll(Collections.nCopies(servers, SAMPLES));
  }

  void begin(long argument) {
    this.argument = argument % RANGE;
    haveBegun = true;
  }

  /** Returns whether there has been a tick. */
  boolean haveBegun() {
    return haveBegun;
  }

  @Override
  public long nextLong(long origin, long bound) {
    return origin + (bound - origin) * argument / RANGE;
  }

  @Override
  public long nextLong(long bound) {
    return nextLong(0, bound);
  }

  @Override
  public int nextInt(int origin, int bound) {
    return (int) nextLong(origin, bound);
  }

  @Override
  public int nextInt(int bound) {
    return nextInt(0, bound);
  }

  @Override
  public double nextDouble() {
    return (double) nextLong(RANGE) / RANGE;
  }
}
