import io.microraft.executor.RaftNodeExecutor;
import io.microraft.impl.task.RaftNodeStatusAwareTask;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/** An executor without a thread. Submitted and scheduled tasks wait until an event runs them. */
final class SteppedExecutor implements RaftNodeExecutor {
  private final List<Runnable> submitted = new ArrayList<>();
  /** By the name of the task's class, or of the class that has made the lambda. */
  private final Map<String, List<Runnable>> scheduled = new TreeMap<>();

  /** As in the default executor, an exception ends the task, and does not reach the caller. */
  @Override
  public void execute(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException | AssertionError thrown) {
      TaskFailures.add(thrown);
    }
  }

  /** MicroRaft submits only flush tasks. */
  @Override
  public void submit(Runnable task) {
    submitted.add(task);
  }

  @Override
  public void schedule(Runnable task, long delay, TimeUnit unit) {
    Class<?> kind = task.getClass().getNestHost();
    var tasks = scheduled.computeIfAbsent(kind.getSimpleName(), name -> new ArrayList<>());
    // The timer of an earlier election or leadership can only do what the new one does.
    if (task instanceof RaftNodeStatusAwareTask) tasks.clear();
    tasks.add(task);
  }

  boolean hasSubmitted() {
    return !submitted.isEmpty();
  }

  void runSubmitted() {
    var tasks = List.copyOf(submitted);
    submitted.clear();
    tasks.forEach(this::execute);
  }

  void fire(Class<?> kind) {
    var tasks = scheduled.remove(kind.getSimpleName());
    if (tasks != null) tasks.forEach(this::execute);
  }
}
