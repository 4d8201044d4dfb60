import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import org.jacoco.agent.rt.RT;

/**
 * The standard output of an adapter under JaCoCo, which saves new execution data before each reply.
 * The agent would save it at the exit, but the checker kills its adapters.
 */
final class CoverageOutput extends FileOutputStream {
  private static final String DIRECTORY = System.getProperty("raftref.coverage");
  private final String name = UUID.randomUUID().toString();
  private byte[] saved = {};

  CoverageOutput() {
    super(FileDescriptor.out);
    var timer = new Thread(this::saveEachSecond); // for a step that hangs
    timer.setDaemon(true);
    timer.start();
  }

  @Override
  public void write(byte[] reply) throws IOException {
    write(reply, 0, reply.length);
  }

  @Override
  public void write(byte[] reply, int start, int length) throws IOException {
    save();
    super.write(reply, start, length);
  }

  private void saveEachSecond() {
    while (true) {
      LockSupport.parkNanos(1_000_000_000L);
      save();
    }
  }

  private synchronized void save() {
    if (DIRECTORY == null) return;
    byte[] data = RT.getAgent().getExecutionData(false);
    // The header has 24 bytes besides the session's name, and ends with the current time.
    int header = 24 + RT.getAgent().getSessionId().length(), end = data.length;
    if (end == saved.length && Arrays.equals(data, header, end, saved, header, end)) return;
    saved = data;
    try {
      Path draft = Files.write(Path.of(DIRECTORY, name), data);
      Files.move(draft, Path.of(DIRECTORY, name + ".exec"), StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
