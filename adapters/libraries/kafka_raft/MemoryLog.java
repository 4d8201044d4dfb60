import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.OffsetOutOfRangeException;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.raft.Isolation;
import org.apache.kafka.raft.LogAppendInfo;
import org.apache.kafka.raft.LogFetchInfo;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.RawSnapshotReader;
import org.apache.kafka.snapshot.RawSnapshotWriter;

/**
 * The log and the snapshots that Kafka's KRaft gets when the checker raft-ref tests it. They are in
 * memory, in place of KafkaRaftLog's files.
 *
 * <p>A crash loses unflushed records, and {@link DiskFaults} can make any operation fail. The
 * comparison of logs and the choice of where to truncate are the library's default methods, and so
 * are tested. The <i>base</i> is the end of the snapshot at which the log begins. raft-ref counts
 * entries from 1, so the record at offset n has the index n + 1.
 */
final class MemoryLog implements RaftLog {
  /** A batch with the offsets from start to before end. */
  private record StoredBatch(long start, long end, int epoch, byte[] bytes) {}

  /** The files below a log whose writes reach the disk one at a time. */
  interface Files {
    /** Follows each change of the records. */
    void onWrite();

    /** Lets the thread wait until the writes are durable. */
    void onFlush(DiskFaults.Effect effect);

    void onFreeze(MemorySnapshot snapshot);
  }

  int openWriters;
  /** Null in a log that no process has opened. */
  transient DiskFaults faults;
  /** Null unless the writes are split. */
  transient Files files;
  private final boolean withMembers;
  private final List<StoredBatch> batches = new ArrayList<>();
  private final TreeMap<OffsetAndEpoch, MemorySnapshot> snapshots = new TreeMap<>();
  /** The records as raft-ref sees them. States share the list, so a change replaces it. */
  private transient List<Protocol.Entry> entries = List.of();
  private OffsetAndEpoch base = new OffsetAndEpoch(0, 0);
  private long highWatermark;
  private long flushed;
  private boolean isFlushing;

  MemoryLog(boolean withMembers) {
    this.withMembers = withMembers;
  }

  OffsetAndEpoch base() {
    return base;
  }

  long end() {
    return base.offset() + entries.size();
  }

  /** Returns the commit index. The client itself forgets it whenever it leads or resigns. */
  long committed() {
    // A stop can leave a fetched snapshot ahead of the log.
    OffsetAndEpoch covered = snapshots.floorKey(batchEndUpTo(end()));
    return Math.max(highWatermark, covered == null ? 0 : covered.offset());
  }

  List<Protocol.Entry> entries() {
    return entries;
  }

  List<Protocol.Entry> flushedEntries() {
    return entries.subList(0, (int) (flushed - base.offset()));
  }

  /** Returns the entry with this index, or null if the log does not have it. */
  Protocol.Entry entry(long index) {
    boolean isHeld = index > base.offset() && index <= end();
    return isHeld ? entries.get((int) (index - base.offset() - 1)) : null;
  }

  /** Returns the end of the last batch that ends at or before the offset, or else the base. */
  OffsetAndEpoch batchEndUpTo(long offset) {
    return endOfLast(batch -> batch.end <= offset);
  }

  private OffsetAndEpoch endOfLast(Predicate<StoredBatch> fits) {
    for (int i = batches.size() - 1; i >= 0; i--) {
      StoredBatch batch = batches.get(i);
      if (fits.test(batch)) return new OffsetAndEpoch(batch.end, batch.epoch);
    }
    return base;
  }

  @Override
  public LogAppendInfo appendAsLeader(Records records, int epoch) {
    return appendAsFollower(records, epoch);
  }

  @Override
  public LogAppendInfo appendAsFollower(Records records, int epoch) {
    if (records.sizeInBytes() == 0) throw new IllegalArgumentException("an append of no records");
    finishFlush();
    long first = end();
    var given = new ArrayList<RecordBatch>();
    records.batches().forEach(given::add);
    write(effect -> append(given.subList(0, effect.of(given.size())), epoch));
    return new LogAppendInfo(first, end() - 1);
  }

  private void append(List<RecordBatch> given, int epoch) {
    entries = new ArrayList<>(entries);
    for (RecordBatch batch : given) {
      if (batch.partitionLeaderEpoch() > epoch) break;
      if (batch.baseOffset() != end()) throw new IllegalStateException("an append not at the end");
      var bytes = ByteBuffer.allocate(batch.sizeInBytes());
      batch.writeTo(bytes);
      batches.add(
          new StoredBatch(end(), batch.nextOffset(), batch.partitionLeaderEpoch(), bytes.array()));
      entries.addAll(Entries.of(batch, withMembers));
      onWrite();
    }
  }

  private void write(Consumer<DiskFaults.Effect> operation) {
    faults.callUnchecked(DiskFaults.Call.WRITE, operation);
  }

  private void onWrite() {
    if (files != null) files.onWrite();
  }

  @Override
  public LogFetchInfo read(long offset, Isolation isolation, int maxBytes) {
    if (offset < base.offset() || offset > end()) {
      throw new OffsetOutOfRangeException("a read outside the log, at offset " + offset);
    }
    faults.callUnchecked(DiskFaults.Call.READ);
    long limit = isolation == Isolation.COMMITTED ? highWatermark : end();
    int first = batches.size();
    while (first > 0 && batches.get(first - 1).end > offset) first--;
    var bytes = new ByteArrayOutputStream();
    for (StoredBatch batch : batches.subList(first, batches.size())) {
      boolean isFull = bytes.size() > 0 && bytes.size() + batch.bytes.length > maxBytes;
      if (isFull || batch.end > limit) break;
      bytes.writeBytes(batch.bytes);
    }
    return new LogFetchInfo(MemoryRecords.readableRecords(ByteBuffer.wrap(bytes.toByteArray())),
        new LogOffsetMetadata(first < batches.size() ? batches.get(first).start : offset));
  }

  @Override
  public void truncateTo(long offset) {
    if (offset < highWatermark) {
      throw new IllegalArgumentException("a truncation below the high watermark");
    }
    write(effect -> {
      if (effect == DiskFaults.Effect.ALL) cutAt(offset);
      else if (effect == DiskFaults.Effect.SOME) cutAt((offset + end() + 1) / 2); // halfway
    });
  }

  private void cutAt(long offset) {
    batches.removeIf(batch -> batch.end > offset);
    entries = entries.subList(0, (int) (batchEndUpTo(offset).offset() - base.offset()));
    flushed = Math.min(flushed, end());
    onWrite();
  }

  @Override
  public OffsetAndEpoch endOffsetForEpoch(int epoch) {
    return endOfLast(batch -> batch.epoch <= epoch);
  }

  @Override
  public int lastFetchedEpoch() {
    return batchEndUpTo(end()).epoch();
  }

  @Override
  public long startOffset() {
    return base.offset();
  }

  @Override
  public LogOffsetMetadata endOffset() {
    return new LogOffsetMetadata(end());
  }

  @Override
  public LogOffsetMetadata highWatermark() {
    return new LogOffsetMetadata(highWatermark);
  }

  @Override
  public void updateHighWatermark(LogOffsetMetadata mark) {
    highWatermark = Math.max(base.offset(), mark.offset());
  }

  @Override
  public void initializeLeaderEpoch(int epoch) {}

  @Override
  public TopicPartition topicPartition() {
    return Addresses.PARTITION;
  }

  @Override
  public Uuid topicId() {
    return Uuid.METADATA_TOPIC_ID;
  }

  /**
   * Begins a flush. It blocks Kafka's thread, so {@link #finishFlush} precedes that thread's next
   * effect. A crash before then loses records that a leader may already have sent.
   */
  @Override
  public void flush(boolean forceActiveSegment) {
    faults.callUnchecked(DiskFaults.Call.SYNC, effect -> {
      if (effect == DiskFaults.Effect.ALL) isFlushing = true;
      else flushed = batchEndUpTo(flushed + effect.of((int) (end() - flushed))).offset();
      if (files != null) files.onFlush(effect);
    });
  }

  void finishFlush() {
    if (isFlushing) sync();
  }

  /** Makes all records durable, as the operating system may do at any time. */
  void sync() {
    flushed = end();
    isFlushing = false;
  }

  boolean isFlushed() {
    return flushed == end();
  }

  boolean hasUnflushedCommit() {
    return flushed < highWatermark;
  }

  /** Opens the log after a crash. */
  void recover() {
    highWatermark = base.offset();
    openWriters = 0;
    isFlushing = false;
    cutAt(flushed);
    if (isBehindSnapshot()) startAtLatestSnapshot();
  }

  /** Returns the log that a process would open if all writes so far were durable. */
  MemoryLog reopened() {
    var copy = new MemoryLog(withMembers);
    copy.batches.addAll(batches);
    copy.snapshots.putAll(snapshots);
    copy.startAt(base, List.copyOf(entries));
    copy.sync();
    copy.recover();
    return copy;
  }

  /** Returns the log that a process would open if it also found this snapshot, which may be null. */
  MemoryLog with(MemorySnapshot snapshot) {
    if (snapshot == null || snapshot.snapshotId().compareTo(base) <= 0) return this;
    if (snapshots.containsKey(snapshot.snapshotId())) return this;
    MemoryLog copy = reopened();
    copy.snapshots.put(snapshot.snapshotId(), snapshot);
    copy.recover();
    return copy;
  }

  /** Syncs and renames a snapshot's file. After an error, only the next process can find it. */
  void add(MemorySnapshot snapshot) {
    faults.callUnchecked(DiskFaults.Call.SYNC, effect -> {
      if (files != null && effect == DiskFaults.Effect.ALL) files.onFreeze(snapshot);
    });
    snapshots.put(snapshot.snapshotId(), snapshot);
  }

  /** Returns the voters of the last configuration up to an index. */
  List<Integer> votersAt(long last) {
    for (long index = last; entry(index) != null; index--) {
      if (entry(index).members() != null) return entry(index).members().voters();
    }
    return votersIn(base);
  }

  List<Integer> votersIn(OffsetAndEpoch id) {
    MemorySnapshot snapshot = snapshots.get(id);
    return snapshot == null ? List.of() : snapshot.voters();
  }

  @Override
  public Optional<RawSnapshotWriter> createNewSnapshot(OffsetAndEpoch id) {
    if (id.offset() < base.offset()) return Optional.empty();
    if (id.offset() > highWatermark || !id.equals(batchEndUpTo(id.offset()))) {
      throw new IllegalArgumentException("a snapshot that ends with no committed batch");
    }
    return createNewSnapshotUnchecked(id);
  }

  @Override
  public Optional<RawSnapshotWriter> createNewSnapshotUnchecked(OffsetAndEpoch id) {
    if (snapshots.containsKey(id)) return Optional.empty();
    faults.callUnchecked(DiskFaults.Call.WRITE);
    openWriters++;
    return Optional.of(new MemorySnapshot(id, this));
  }

  @Override
  public boolean truncateToLatestSnapshot() {
    if (!isBehindSnapshot()) return false;
    // Unless writes are split, the snapshot and this truncation are one write.
    write(effect -> {
      if (files == null || effect == DiskFaults.Effect.ALL) startAtLatestSnapshot();
    });
    return true;
  }

  private boolean isBehindSnapshot() {
    return !snapshots.isEmpty() && snapshots.lastKey().compareTo(batchEndUpTo(end())) > 0;
  }

  private void startAtLatestSnapshot() {
    batches.clear();
    startAt(snapshots.lastKey(), List.of());
    highWatermark = flushed = base.offset();
  }

  @Override
  public boolean deleteBeforeSnapshot(OffsetAndEpoch id) {
    if (!snapshots.containsKey(id) || id.offset() <= base.offset()) return false;
    write(effect -> {
      if (effect != DiskFaults.Effect.ALL) return;
      batches.removeIf(batch -> batch.end <= id.offset());
      startAt(id, entries.subList((int) (id.offset() - base.offset()), entries.size()));
      flushed = Math.max(flushed, id.offset());
    });
    return true;
  }

  private void startAt(OffsetAndEpoch snapshot, List<Protocol.Entry> rest) {
    base = snapshot;
    entries = rest;
    snapshots.headMap(snapshot).clear();
    onWrite();
  }

  /** Deletes nothing: the event compact stands for the end of the retention. */
  @Override
  public boolean maybeClean() {
    return false;
  }

  @Override
  public Optional<RawSnapshotReader> readSnapshot(OffsetAndEpoch id) {
    if (snapshots.containsKey(id)) faults.callUnchecked(DiskFaults.Call.READ);
    return Optional.ofNullable(snapshots.get(id));
  }

  @Override
  public Optional<RawSnapshotReader> latestSnapshot() {
    return latestSnapshotId().flatMap(this::readSnapshot);
  }

  @Override
  public Optional<OffsetAndEpoch> latestSnapshotId() {
    return snapshots.isEmpty() ? Optional.empty() : Optional.of(snapshots.lastKey());
  }

  @Override
  public Optional<OffsetAndEpoch> earliestSnapshotId() {
    return snapshots.isEmpty() ? Optional.empty() : Optional.of(snapshots.firstKey());
  }

  @Override
  public void onSnapshotFrozen(OffsetAndEpoch id) {}
}
