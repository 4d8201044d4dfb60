package raftref;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/** Records which blocks of a library have run, in a file with a byte for each. */
public final class Probes {
  private static final ByteBuffer HITS = map(System.getenv("RAFT_REF_PROBES"));

  private Probes() {}

  /** Records that a block runs. */
  public static void hit(int block) {
    if (HITS != null) {
      HITS.put(block, (byte) 1);
    }
  }

  private static ByteBuffer map(String path) {
    if (path == null) {
      return null;
    }
    try (RandomAccessFile file = new RandomAccessFile(path, "rw")) {
      return file.getChannel().map(FileChannel.MapMode.READ_WRITE, 0, file.length());
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
