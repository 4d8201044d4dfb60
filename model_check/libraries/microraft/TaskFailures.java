import io.microraft.exception.RaftNodeFatalException;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/**
 * The exceptions of MicroRaft's tasks, which it logs or leaves to its executor. The node survives
 * most of them, but the task is left half done, so the step fails.
 */
final class TaskFailures extends Handler {
  private static final Logger LIBRARY = Logger.getLogger("io.microraft");
  private static Throwable first;

  static void install() {
    LIBRARY.setLevel(Level.SEVERE);
    LIBRARY.setUseParentHandlers(false);
    LIBRARY.addHandler(new TaskFailures());
  }

  static void rethrowAfter(Runnable step) {
    first = null;
    step.run();
    if (first == null) return;
    if (first instanceof Protocol.Failure ofAdapter) throw ofAdapter;
    first.printStackTrace();
    throw new Protocol.Failure(Protocol.Failure.CRASH, describe(first));
  }

  static void add(Throwable thrown) {
    if (first == null) first = thrown;
  }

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
