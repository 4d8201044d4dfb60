import java.nio.ByteBuffer;
import java.util.Arrays;
import org.apache.kafka.common.memory.MemoryPool;

/**
 * The memory pool that Kafka's KRaft gets when the checker raft-ref tests it.
 *
 * <p>The library asks for 8 MiB for each batch, which would make simulated runs slow. It gets a
 * small buffer instead, and grows that on demand. The pool counts the buffers that it has lent, so
 * that {@link StepChecks} finds a leak.
 */
final class Buffers implements MemoryPool {
  private static final int BUFFER_BYTES = 512;

  private int lent;

  int lent() {
    return lent;
  }

  @Override
  public ByteBuffer tryAllocate(int size) {
    lent++;
    return ByteBuffer.allocate(BUFFER_BYTES);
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
