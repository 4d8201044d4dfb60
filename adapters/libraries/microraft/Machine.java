import io.microraft.impl.statemachine.InternalCommitAware;
import io.microraft.statemachine.StateMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * The state machine of the adapter, the program through which the checker raft-ref drives MicroRaft
 * one event at a time. Its only state is the last applied index, which a query returns. It passes
 * applied entries and installed snapshots to callbacks, so that raft-ref can check them.
 */
final class Machine extends Component implements StateMachine, InternalCommitAware {
  /** A new leader's no-op, and a read. Commands are strings, so none equals these operations. */
  static final Object NEW_TERM = Boolean.TRUE, QUERY = Boolean.FALSE;

  private final transient BiConsumer<Long, Object> onApply;
  private final transient LongConsumer onRestore;
  private final transient int chunkCount;
  private transient int taken, installed;
  private boolean failsSnapshots;
  private long lastApplied;

  /** Takes the callbacks. For a membership change, onApply gets null as the operation. */
  Machine(int chunkCount, BiConsumer<Long, Object> onApply, LongConsumer onRestore) {
    this.chunkCount = chunkCount;
    this.onApply = onApply;
    this.onRestore = onRestore;
  }

  @Override
  public Object runOperation(long index, Object operation) {
    checkRunning("StateMachine.runOperation");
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
    checkRunning("StateMachine.takeSnapshot");
    if (failsSnapshots) throw new IllegalStateException(new DiskFaults.Injected());
    taken++;
    chunks(lastApplied, chunkCount).forEach(consumer);
  }

  @Override
  public void installSnapshot(long index, List<Object> chunks) {
    checkRunning("StateMachine.installSnapshot");
    installed++;
    if (!chunks.equals(chunks(index, chunkCount))) {
      throw new IllegalStateException("the snapshot at " + index + " has wrong chunks: " + chunks);
    }
    lastApplied = index;
    onRestore.accept(index);
  }

  @Override
  public Object getNewTermOperation() {
    return NEW_TERM;
  }

  void failSnapshots() {
    failsSnapshots = true;
  }

  /** Resets the number of installed snapshots: a node does not count the one from its store. */
  void forgetInstalled() {
    installed = 0;
  }

  boolean hasCounts(int takenSnapshots, int installedSnapshots) {
    return taken == takenSnapshots && installed == installedSnapshots;
  }

  /** Returns the content of the snapshot at an index, such as 7a and 7b. */
  static List<Object> chunks(long index, int count) {
    List<Object> chunks = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      String letter = Integer.toString(10 + i, Character.MAX_RADIX); // the digit 10 is "a"
      chunks.add(index + letter);
    }
    return chunks;
  }
}
