import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/** MicroRaft catches the exceptions of its tasks and logs them. This makes them failed steps. */
final class LoggedFailures extends Handler {
  private static final Logger LIBRARY = Logger.getLogger("io.microraft");
  private static Throwable first;

  static void install() {
    LIBRARY.setLevel(Level.SEVERE);
    LIBRARY.setUseParentHandlers(false);
    LIBRARY.addHandler(new LoggedFailures());
  }

  static void rethrowAfter(Runnable step) {
    first = null;
    step.run();
    if (first == null) return;
    first.printStackTrace();
    throw new Protocol.Failure(Protocol.Failure.CRASH, first.toString());
  }

  @Override
  public void publish(LogRecord record) {
    if (first == null) first = record.getThrown();
  }

  @Override
  public void flush() {}

  @Override
  public void close() {}
}
