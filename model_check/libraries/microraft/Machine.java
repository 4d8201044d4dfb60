import io.microraft.impl.statemachine.InternalCommitAware;
import io.microraft.statemachine.StateMachine;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * The state machine of the adapter, the program through which the checker raft-ref drives MicroRaft
 * one event at a time. Its only state is the last applied index, which a query returns. It passes
 * applied entries and installed snapshots to callbacks, so that raft-ref can check them.
 */
final class Machine implements StateMachine, InternalCommitAware {
  /** A new leader's no-op, and a read. Commands are strings, so none equals these operations. */
  static final Object NEW_TERM = Boolean.TRUE, QUERY = Boolean.FALSE;

  private final transient BiConsumer<Long, Object> onApply;
  private final transient LongConsumer onRestore;
  private long lastApplied;

  /** Takes the callbacks. For a membership change, onApply gets null as the operation. */
  Machine(BiConsumer<Long, Object> onApply, LongConsumer onRestore) {
    this.onApply = onApply;
    this.onRestore = onRestore;
  }

  @Override
  public Object runOperation(long index, Object operation) {
    if (!QUERY.equals(operation)) {
      lastApplied = index;
      onApply.accept(index, operation);
    }
    return lastApplied;
  }

  @Override
  public void onInternalCommit(long index) {
    runOperation(index, null);
  }

  @Override
  public void takeSnapshot(long index, Consumer<Object> consumer) {
    chunks(lastApplied).forEach(consumer);
  }

  @Override
  public void installSnapshot(long index, List<Object> chunks) {
    if (!chunks.equals(chunks(index))) {
      throw new IllegalStateException("the snapshot at " + index + " has wrong chunks: " + chunks);
    }
    lastApplied = index;
    onRestore.accept(index);
  }

  @Override
  public Object getNewTermOperation() {
    return NEW_TERM;
  }

  /**
   * Returns the content of the snapshot at an index. It has two chunks, so that a follower can
   * fetch a chunk from another follower.
   */
  static List<Object> chunks(long index) {
    return List.of(index + "a", index + "b");
  }
}
