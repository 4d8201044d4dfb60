import io.microraft.executor.RaftNodeExecutor;
import io.microraft.impl.task.RaftNodeStatusAwareTask;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * An executor without a thread, which lets the checker raft-ref decide when a MicroRaft node's
 * tasks run. Submitted tasks wait for runSubmitted. Scheduled tasks wait for fire, which ignores
 * their delay, or for pass.
 */
final class SteppedExecutor implements RaftNodeExecutor {
  private record Timer(Runnable task, long remainingMillis) {}

  private final List<Runnable> submitted = new ArrayList<>();
  /** The timer tasks, by the name of their class, or of the class that has made the lambda. */
  private final Map<String, List<Timer>> scheduled = new TreeMap<>();
  private final transient Map<Class<?>, Long> lastDelays = new HashMap<>();
  /** The tasks that wait while the thread is busy; null while it is not. */
  private transient List<Runnable> queued;

  /** Runs a task at once. As in the default executor, an exception does not reach the caller. */
  @Override
  public void execute(Runnable task) {
    if (queued == null) TaskFailures.catching(task);
    else queued.add(task);
  }

  /** Queues the tasks of execute until resume. */
  void pause() {
    queued = new ArrayList<>();
  }

  void resume() {
    var tasks = queued;
    queued = null;
    tasks.forEach(this::execute);
  }

  /** Queues a task. MicroRaft submits only the tasks that flush its store. */
  @Override
  public void submit(Runnable task) {
    submitted.add(task);
  }

  @Override
  public void schedule(Runnable task, long delay, TimeUnit unit) {
    Class<?> kind = task.getClass().getNestHost();
    var tasks = scheduled.computeIfAbsent(kind.getSimpleName(), _ -> new ArrayList<>());
    // The timer of an earlier election or leadership can only do what the new one does.
    if (task instanceof RaftNodeStatusAwareTask) tasks.clear();
    tasks.add(new Timer(task, unit.toMillis(delay)));
    lastDelays.put(kind, unit.toMillis(delay));
  }

  boolean isScheduled(Class<?> kind) {
    return scheduled.containsKey(kind.getSimpleName());
  }

  long lastDelayMillis(Class<?> kind) {
    return lastDelays.getOrDefault(kind, 0L);
  }

  boolean hasSubmitted() {
    return !submitted.isEmpty();
  }

  void runSubmitted() {
    var tasks = List.copyOf(submitted);
    submitted.clear();
    tasks.forEach(this::execute);
  }

  /** Runs each scheduled task once. */
  void fireAll() {
    var tasks = scheduled.values().stream().flatMap(List::stream).map(Timer::task).toList();
    scheduled.clear();
    tasks.forEach(this::execute);
  }

  /** Runs the scheduled tasks of one class, as if their delay had passed. */
  void fire(Class<?> kind) {
    var tasks = scheduled.remove(kind.getSimpleName());
    if (tasks != null) tasks.forEach(timer -> execute(timer.task));
  }

  /** Lets time pass, and runs the scheduled tasks that are then due. */
  void pass(long millis) {
    var due = new ArrayList<Runnable>();
    for (List<Timer> timers : scheduled.values()) {
      timers.replaceAll(timer -> new Timer(timer.task, timer.remainingMillis - millis));
      timers.stream().filter(timer -> timer.remainingMillis <= 0).map(Timer::task).forEach(due::add);
      timers.removeIf(timer -> timer.remainingMillis <= 0);
    }
    scheduled.values().removeIf(List::isEmpty);
    due.forEach(this::execute);
  }
}
