import io.microraft.Ordered;
import io.microraft.RaftNode;
import io.microraft.RaftNodeStatus;
import io.microraft.exception.IndeterminateStateException;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;

/**
 * Checks that the futures of a MicroRaft node under test end, and fail only as its documentation
 * says. A breach is reported to the checker raft-ref as a broken {@link Promise}.
 *
 * <p>Before each call, the caller derives the expected outcome from the node's state:
 * {@code call(name, promise).refusedIf(!leads, NotLeaderException.class).check(future, onSuccess)}.
 * raft-ref also learns which futures are open, and requires them to end once its faults have ended.
 */
final class Futures {
  private final RaftNode node;
  /** The number of incomplete futures, by the name of their call. */
  private final TreeMap<String, Integer> open = new TreeMap<>();

  Futures(RaftNode node) {
    this.node = node;
  }

  /** The expected outcome of a call, derived from the state before it. */
  final class Call {
    private final String name;
    private final Promise refusals;
    private final List<Class<?>> required = new ArrayList<>(), allowed = new ArrayList<>();
    private List<Class<?>> later = List.of();

    private Call(String name, Promise refusals) {
      this.name = name;
      this.refusals = refusals;
    }

    /** Requires a refusal. If several reasons apply, the node may give any of them. */
    Call refusedIf(boolean applies, Class<?> exception) {
      if (applies) required.add(exception);
      return maybeRefusedIf(applies, exception);
    }

    Call maybeRefusedIf(boolean applies, Class<?> exception) {
      if (applies) allowed.add(exception);
      return this;
    }

    Call mayFailLater(Class<?>... exceptions) {
      later = List.of(exceptions);
      return this;
    }

    /** Checks the future that the call has just returned, and passes on its result. */
    <T> CompletableFuture<Ordered<T>> check(
        CompletableFuture<Ordered<T>> future, Consumer<Ordered<T>> onSuccess) {
      if (future.isCompletedExceptionally()) {
        checkFailure(refusals, failureOf(future), allowed);
        return future;
      }
      for (Class<?> exception : required) {
        refusals.check(false, "%s is not refused with %s", name, exception.getSimpleName());
      }
      open.merge(name, 1, Integer::sum);
      future.whenComplete((result, failure) -> TaskFailures.catching(() -> {
        open.compute(name, (key, count) -> count == 1 ? null : count - 1);
        if (failure == null) onSuccess.accept(result);
        else checkFailure(Promise.EXCEPTIONS, failureOf(future), later);
      }));
      return future;
    }

    private void checkFailure(Promise promise, Throwable failure, List<Class<?>> expected) {
      boolean isAborted = failure instanceof IndeterminateStateException
          && RaftNodeStatus.isTerminal(node.getStatus());
      promise.check(isAborted || expected.contains(failure.getClass()),
          "%s fails with %s", name, failure.getClass().getSimpleName());
    }
  }

  Call call(String name, Promise refusals) {
    return new Call(name, refusals);
  }

  /** Returns the exception of a future, or null if it has not failed. */
  static Throwable failureOf(CompletableFuture<?> future) {
    Throwable failure = future.handle((result, thrown) -> thrown).getNow(null);
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }

  static boolean hasSucceeded(CompletableFuture<?> future) {
    return future.isDone() && !future.isCompletedExceptionally();
  }

  /** Returns one open call, if there is any. A burst has thousands, and one shows a stall. */
  List<Protocol.OpenCall> openCalls() {
    if (open.isEmpty()) return List.of();
    return List.of(new Protocol.OpenCall(Promise.FUTURES_END.key(), open.firstKey()));
  }

  void checkAllEnded() {
    for (var call : openCalls()) {
      Promise.FUTURES_END.check(false, "%s is still open at the terminated node", call.call());
    }
  }

  Object fingerprint() {
    return open.keySet().hashCode();
  }
}
