import java.nio.ByteBuffer;
import java.util.Arrays;
import org.apache.kafka.common.memory.MemoryPool;

/** A pool of small buffers, which grow on demand. The library asks for 8 MiB for each batch. */
final class Buffers implements MemoryPool {
  private int lent;

  int lent() {
    return lent;
  }

  @Override
  public ByteBuffer tryAllocate(int size) {
    lent++;
    return ByteBuffer.allocate(512);
  }

  /** Erases the buffer, so that a later use of it shows. */
  @Override
  public void release(ByteBuffer buffer) {
    lent--;
    Arrays.fill(buffer.array(), (byte) 0);
  }

  @Override
  public long size() {
    return Long.MAX_VALUE;
  }

  @Override
  public long availableMemory() {
    return Long.MAX_VALUE;
  }

  @Override
  public boolean isOutOfMemory() {
    return false;
  }
}
