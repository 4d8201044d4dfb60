import java.nio.ByteBuffer;
import java.util.List;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.common.record.internal.UnalignedMemoryRecords;
import org.apache.kafka.common.record.internal.UnalignedRecords;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.RawSnapshotReader;
import org.apache.kafka.snapshot.RawSnapshotWriter;

/**
 * A snapshot file of Kafka's KRaft, kept in memory for the simulated runs of the checker raft-ref.
 *
 * <p>It is written, frozen, and then read. Freezing adds it to its {@link MemoryLog}, as Kafka's
 * rename of the file does. A write can fail halfway, if raft-ref has injected a disk error.
 */
final class MemorySnapshot implements RawSnapshotWriter, RawSnapshotReader {
  private final OffsetAndEpoch id;
  private final transient MemoryLog log;
  private byte[] bytes = {};
  private boolean isFrozen;
  private boolean isClosed;
  private transient List<Integer> voters;

  MemorySnapshot(OffsetAndEpoch id, MemoryLog log) {
    this.id = id;
    this.log = log;
  }

  /** Returns the voters that the library has written into the snapshot, if any. */
  List<Integer> voters() {
    if (voters != null) return voters;
    voters = List.of();
    for (Protocol.Entry entry : Entries.of(records().batches().iterator().next(), true)) {
      if (entry.members() != null) voters = entry.members().voters();
    }
    return voters;
  }

  @Override
  public OffsetAndEpoch snapshotId() {
    return id;
  }

  @Override
  public long sizeInBytes() {
    return bytes.length;
  }

  @Override
  public void append(MemoryRecords records) {
    write(records.buffer());
  }

  @Override
  public void append(UnalignedMemoryRecords records) {
    write(records.buffer());
  }

  private void write(ByteBuffer more) {
    requireWritable();
    log.faults.callUnchecked(DiskFaults.Call.WRITE, effect -> {
      var part = more.slice(more.position(), effect.of(more.remaining()));
      bytes = ByteBuffer.allocate(bytes.length + part.remaining()).put(bytes).put(part).array();
    });
  }

  private void requireWritable() {
    if (isFrozen || isClosed) throw new IllegalStateException("the snapshot is frozen or closed");
  }

  @Override
  public boolean isFrozen() {
    return isFrozen;
  }

  @Override
  public void freeze() {
    requireWritable();
    isFrozen = true;
    log.add(this);
  }

  @Override
  public void close() {
    if (!isClosed) log.openWriters--;
    isClosed = true;
  }

  @Override
  public UnalignedRecords slice(long position, int size) {
    int start = Math.toIntExact(position);
    int length = Math.min(size, bytes.length - start);
    return new UnalignedMemoryRecords(ByteBuffer.wrap(bytes, start, length).slice());
  }

  @Override
  public Records records() {
    return MemoryRecords.readableRecords(ByteBuffer.wrap(bytes));
  }
}
