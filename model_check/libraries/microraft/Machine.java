import io.microraft.impl.statemachine.InternalCommitAware;
import io.microraft.statemachine.StateMachine;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/** A state machine whose state is the index of the last entry that it has applied. */
final class Machine implements StateMachine, InternalCommitAware {
  /** Commands are strings, so none equals these operations. */
  static final Object NEW_TERM = Boolean.TRUE, QUERY = Boolean.FALSE;

  private final transient BiConsumer<Long, Object> onApply;
  private final transient LongConsumer onRestore;
  private long lastApplied;

  /** For a change of members, onApply gets no operation. */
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

  /** With two chunks, a follower can fetch one of them from another follower. */
  static List<Object> chunks(long index) {
    return List.of(index + "a", index + "b");
  }
}
