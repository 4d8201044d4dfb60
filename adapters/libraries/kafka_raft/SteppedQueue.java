import org.apache.kafka.raft.RaftMessageQueue;
import org.apache.kafka.raft.internals.BlockingMessageQueue;

/** The library's message queue, except that it notes how long a poll would sleep, and returns. */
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
