import io.microraft.exception.RaftNodeFatalException;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/**
 * Collects the exceptions of MicroRaft's tasks, and reports the first of each step to the checker
 * raft-ref as a crash. The library only logs them or leaves them to its executor, so this class is
 * a log handler. The node survives most exceptions, but the task is left half done.
 */
final class TaskFailures extends Handler {
  private static final Logger LIBRARY = Logger.getLogger("io.microraft");
  private static Throwable first;

  /** Routes the library's error log to this class. */
  static void install() {
    LIBRARY.setLevel(Level.SEVERE);
    LIBRARY.setUseParentHandlers(false);
    LIBRARY.addHandler(new TaskFailures());
  }

  /** Runs a step, and then throws if any task has failed during it. */
  static void rethrowAfter(Runnable step) {
    first = null;
    try {
      step.run();
    } catch (RaftNodeFatalException ofBuilder) {
      first = ofBuilder;
    }
    if (first == null) return;
    if (first instanceof Protocol.Failure ofAdapter) throw ofAdapter;
    var crash = new Protocol.Failure(Protocol.Failure.CRASH, describe(first));
    crash.initCause(first);
    throw crash;
  }

  /** Runs a task, and keeps its exception for the end of the step. */
  static void catching(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException | AssertionError thrown) {
      add(thrown);
    }
  }

  private static void add(Throwable thrown) {
    for (Throwable cause = thrown; cause != null; cause = cause.getCause()) {
      if (cause instanceof DiskFaults.Injected) return; // no crash
    }
    if (first == null) first = thrown;
  }

  /** Returns a text that names the exception, and the library's innermost method on its stack. */
  private static String describe(Throwable thrown) {
    String outcome = thrown instanceof RaftNodeFatalException ? "terminated by " : "survived ";
    String start = outcome + thrown.getClass().getSimpleName(), end = ": " + thrown.getMessage();
    for (StackTraceElement frame : thrown.getStackTrace()) {
      if (!frame.getClassName().startsWith(LIBRARY.getName())) continue;
      return start + " in " + frame.getMethodName() + end + "\n  at " + frame;
    }
    return start + end;
  }

  @Override
  public void publish(LogRecord record) {
    add(record.getThrown());
  }

  @Override
  public void flush() {}

  @Override
  public void close() {}
}
