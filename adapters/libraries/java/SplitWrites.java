import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * A simulated disk for a Raft library under test. It completes one storage operation at a time,
 * when the checker raft-ref says so, and therefore a crash can fall between any two. S is the
 * disk's content, which is never changed in place.
 *
 * <p>The libraries block their thread in a flush, but a step, the handling of one of raft-ref's
 * events, cannot end there. So the step runs on, and its later messages wait for the flushed
 * writes. Any other event first completes these writes.
 */
final class SplitWrites<S> {
  private final class Write {
    final transient UnaryOperator<S> operation;
    final transient List<Protocol.Message> messages = new ArrayList<>();
    /** The messages in a form that a fingerprint can hash. */
    final List<String> payloads = new ArrayList<>();
    S result;

    Write(UnaryOperator<S> operation) {
      this.operation = operation;
    }
  }

  private final List<Write> writes = new ArrayList<>();
  private S durable;
  /** The number of the oldest writes that the thread waits for. */
  private int awaited;

  /** The number of the oldest writes that no later write overtakes. */
  private int ordered;

  SplitWrites(S durable) {
    this.durable = durable;
  }

  /** Adds a write after all others. */
  void add(UnaryOperator<S> operation) {
    insert(writes.size(), operation);
  }

  /** Adds a write to another file, which overtakes the unflushed writes of {@link #add}. */
  void addAhead(UnaryOperator<S> operation) {
    insert(ordered++, operation);
  }

  private void insert(int position, UnaryOperator<S> operation) {
    writes.add(position, new Write(operation));
    S content = position == 0 ? durable : writes.get(position - 1).result;
    for (Write write : writes.subList(position, writes.size())) {
      content = write.operation.apply(content);
      write.result = content;
    }
  }

  /** Makes the thread wait for all writes so far, or for those that a failed flush completes. */
  void flush(DiskFaults.Effect effect) {
    awaited += effect.of(writes.size() - awaited);
    ordered = Math.max(ordered, awaited);
  }

  /** Makes the thread wait for the writes of {@link #addAhead}. */
  void flushAhead() {
    awaited = ordered;
  }

  int awaited() {
    return awaited;
  }

  /** Sends a message that the thread has made while it waited for that many writes. */
  void send(Protocol.Message message, int awaitedThen, List<Protocol.Message> sent) {
    if (awaitedThen == 0) {
      sent.add(message);
    } else {
      writes.get(awaitedThen - 1).messages.add(message);
      writes.get(awaitedThen - 1).payloads.add(message.to() + " " + message.payload());
    }
  }

  /** Makes the oldest write durable, and adds the messages that have waited for it to sent. */
  void completeNext(List<Protocol.Message> sent) {
    Write write = writes.removeFirst();
    durable = write.result;
    sent.addAll(write.messages);
    awaited = Math.max(0, awaited - 1);
    ordered = Math.max(0, ordered - 1);
  }

  void completeAwaited(List<Protocol.Message> sent) {
    while (awaited > 0) completeNext(sent);
  }

  boolean isIdle() {
    return writes.isEmpty();
  }

  /** Loses the outstanding writes with their messages, and returns what remains. */
  S crash() {
    writes.clear();
    awaited = ordered = 0;
    return durable;
  }

  Protocol.Disk view(Function<S, Protocol.Stored> viewOf) {
    var views = new ArrayList<Protocol.Write>();
    for (Write write : writes) {
      views.add(new Protocol.Write(viewOf.apply(write.result), List.copyOf(write.messages)));
    }
    return new Protocol.Disk(viewOf.apply(durable), views);
  }
}
