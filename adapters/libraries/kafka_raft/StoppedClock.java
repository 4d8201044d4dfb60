import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.raft.ExpirationService;

/**
 * The clock and the expiration service that Kafka's KRaft gets when the checker raft-ref tests it.
 *
 * <p>raft-ref decides which timer expires next, so the clock stands still. {@link Timers} moves the
 * chosen timer's timestamps into the past instead. The futures of {@link #failAfter}, by which a
 * leader holds a fetch, fail only when {@link #expire} is called.
 */
final class StoppedClock implements Time, ExpirationService {
  static final long NOW = 1_000_000_000_000L;
  /** The time for which a leader holds a Fetch, as in KafkaRaftClient's public constructor. */
  static final int FETCH_WAIT_MS = 500;

  private record Wait(long timeoutMs, CompletableFuture<?> future) {}

  private final List<Wait> waits = new ArrayList<>();

  @Override
  public long milliseconds() {
    return NOW;
  }

  @Override
  public long nanoseconds() {
    return TimeUnit.MILLISECONDS.toNanos(NOW);
  }

  @Override
  public void sleep(long ms) {
    throw new IllegalStateException("the I/O thread sleeps outside its message queue");
  }

  @Override
  public void waitObject(Object monitor, Supplier<Boolean> condition, long deadlineMs) {
    sleep(deadlineMs - NOW);
  }

  @Override
  public <T> CompletableFuture<T> failAfter(long timeoutMs) {
    var future = new CompletableFuture<T>();
    waits.add(new Wait(timeoutMs, future));
    return future;
  }

  /** Shortens all waits. */
  void pass(long ms) {
    waits.replaceAll(wait -> new Wait(wait.timeoutMs - ms, wait.future));
  }

  List<Long> remainingWaits() {
    return waits.stream().filter(wait -> !wait.future.isDone()).map(Wait::timeoutMs).toList();
  }

  /** Fails the futures that wait for at most this long. */
  void expire(long ms) {
    waits.removeIf(wait -> wait.future.isDone());
    for (Wait wait : List.copyOf(waits)) {
      if (wait.timeoutMs <= ms) wait.future.completeExceptionally(new TimeoutException());
    }
  }
}
