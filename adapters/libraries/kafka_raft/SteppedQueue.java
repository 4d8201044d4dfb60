import org.apache.kafka.raft.RaftMessageQueue;
import org.apache.kafka.raft.internals.BlockingMessageQueue;

/**
 * The message queue that Kafka's KRaft gets when the checker raft-ref tests it.
 *
 * <p>Kafka's thread sleeps in this queue until a message or a timer is due. A simulated server must
 * not sleep, so a poll only notes its timeout, and returns. From that, {@link Driver} tells when
 * the server is idle. {@code Api.Inbox} adds the methods that differ between Kafka's versions.
 */
abstract class SteppedQueue implements RaftMessageQueue {
  final BlockingMessageQueue queue = new BlockingMessageQueue();
  private boolean hasWakeup;
  private boolean hasWoken;
  private long timeoutMs;

  void beforePoll(long timeoutMs) {
    this.timeoutMs = timeoutMs;
    hasWoken = hasWork();
    hasWakeup = false;
  }

  /** Returns whether the next poll would return at once. */
  boolean hasWork() {
    return hasWakeup || !isEmpty();
  }

  /** Returns whether the last poll has found a message or a wakeup. */
  boolean hasWoken() {
    return hasWoken;
  }

  /** Returns the timeout of the last poll. */
  long timeoutMs() {
    return timeoutMs;
  }

  @Override
  public boolean isEmpty() {
    return queue.isEmpty();
  }

  @Override
  public void wakeup() {
    hasWakeup = true;
  }
}
