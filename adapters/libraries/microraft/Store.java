import io.microraft.model.RaftModelFactory;
import io.microraft.model.impl.DefaultRaftModelFactory;
import io.microraft.model.log.LogEntry;
import io.microraft.model.log.RaftGroupMembersView;
import io.microraft.model.log.SnapshotChunk;
import io.microraft.model.log.SnapshotEntry;
import io.microraft.model.persistence.RaftEndpointPersistentState;
import io.microraft.model.persistence.RaftTermPersistentState;
import io.microraft.persistence.RaftStore;
import io.microraft.persistence.RestoredRaftState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The simulated disk of the adapter, the program through which the checker raft-ref drives
 * MicroRaft one event at a time.
 *
 * <p>Writes go to a buffered copy of the tables. A flush makes that copy durable, and a crash loses
 * it. As in MicroRaft's SQLite store, all writes share one transaction, which each flushing method
 * commits. With the setting split_writes, there is no transaction, and a crash can fall between any
 * two operations.
 *
 * <p>A failed flush drops no write, since RaftStore promises that the next flush makes all earlier
 * changes durable.
 */
final class Store extends Component implements RaftStore {
  static final RaftModelFactory MODELS = new DefaultRaftModelFactory();

  /** The number of parts in which a call's entries may reach the disk. */
  private static final int MOST_PARTS = 4;

  /** The content of the store. The chunks are sorted. */
  private static final class Tables {
    final TreeMap<Long, LogEntry> entries = new TreeMap<>();
    final List<SnapshotChunk> chunks = new ArrayList<>();
    RaftEndpointPersistentState endpoint;
    RaftGroupMembersView initialMembers;
    RaftTermPersistentState term;

    /** Returns a copy with one more write. */
    Tables with(Consumer<Tables> write) {
      var copy = new Tables();
      copy.entries.putAll(entries);
      copy.chunks.addAll(chunks);
      copy.endpoint = endpoint;
      copy.initialMembers = initialMembers;
      copy.term = term;
      write.accept(copy);
      return copy;
    }

    /** Returns the latest snapshot that has all its chunks, or null. */
    SnapshotEntry snapshot() {
      for (int end = chunks.size(); end > 0; end--) {
        SnapshotChunk last = chunks.get(end - 1);
        // The chunks are sorted, so a snapshot is complete if that many in a row share its index.
        int start = end - last.getSnapshotChunkCount();
        if (start < 0 || chunks.get(start).getIndex() != last.getIndex()) continue;
        return MODELS.createSnapshotEntryBuilder().setIndex(last.getIndex()).setTerm(last.getTerm())
            .setGroupMembersView(last.getGroupMembersView())
            .setSnapshotChunks(List.copyOf(chunks.subList(start, end))).build();
      }
      return null;
    }
  }

  final DiskFaults faults = new DiskFaults();
  /** The tables at the last flush, and with all writes. */
  private Tables flushed = new Tables(), buffered = flushed;
  /** The writes that have yet to reach the disk; null unless they are split. */
  private SplitWrites<Tables> split;
  private boolean hasSeparateFiles;
  /** The greatest number of entries that one call may truncate. */
  transient long mostTruncated = Long.MAX_VALUE;
  /**
   * The last entry that compaction has discarded, which raft-ref needs. The node keeps some entries
   * before its snapshot, but not the term of this entry.
   */
  private Protocol.Base lastDiscarded;
  /** The number of calls that succeed before the event storeFails strikes, or -1. */
  private long callsBeforeFailure = -1;
  private boolean hasFailed;
  /** Whether all calls fail, until the node is restarted. */
  boolean isBroken;
  transient boolean isStarting;

  /** Splits all later writes. In separate files, they overtake those of the unflushed log. */
  void splitWrites(boolean hasSeparateFiles) {
    this.hasSeparateFiles = hasSeparateFiles;
    split = new SplitWrites<>(flushed);
  }

  /** Simulates a crash: drops the unflushed writes, and returns the rest, if a term was stored. */
  Optional<RestoredRaftState> recover() {
    reopen();
    cancelFailure();
    faults.onStart();
    hasFailed = isBroken = false;
    Tables kept = split == null ? flushed : split.crash();
    buffered = flushed = kept;
    if (kept.term == null) return Optional.empty();
    lastDiscarded = base(kept);
    var entries = List.copyOf(kept.entries.values());
    return Optional.of(new RestoredRaftState(
        kept.endpoint, kept.initialMembers, kept.term, kept.snapshot(), entries));
  }

  @Override
  public void persistAndFlushLocalEndpoint(RaftEndpointPersistentState endpoint)
      throws IOException {
    begin("RaftStore.persistAndFlushLocalEndpoint");
    writeAndFlush(tables -> tables.endpoint = endpoint);
  }

  @Override
  public void persistAndFlushInitialGroupMembers(RaftGroupMembersView members) throws IOException {
    begin("RaftStore.persistAndFlushInitialGroupMembers");
    writeAndFlush(tables -> tables.initialMembers = members);
    if (lastDiscarded == null) lastDiscarded = base(buffered);
  }

  @Override
  public void persistAndFlushTerm(RaftTermPersistentState term) throws IOException {
    begin("RaftStore.persistAndFlushTerm");
    if (isStarting) cancelAllFailures(); // a sole voter elects itself
    writeAndFlush(tables -> tables.term = term);
  }

  @Override
  public void persistLogEntries(List<LogEntry> entries) throws IOException {
    begin("RaftStore.persistLogEntries");
    long last = buffered.entries.isEmpty() ? 0 : buffered.entries.lastKey();
    last = Math.max(last, lastDiscarded.index());
    for (LogEntry entry : entries) {
      Promise.STORE_APPENDS.checkEqual("the next index", entry.getIndex(), ++last);
    }
    call(DiskFaults.Call.WRITE, effect -> append(entries, effect.of(entries.size())));
  }

  private void append(List<LogEntry> entries, int size) {
    int parts = Math.min(size, MOST_PARTS);
    for (int i = 0; i < parts; i++) {
      var part = List.copyOf(entries.subList(i * size / parts, (i + 1) * size / parts));
      writeLog(tables -> part.forEach(entry -> tables.entries.putIfAbsent(entry.getIndex(), entry)));
    }
  }

  @Override
  public void persistSnapshotChunk(SnapshotChunk chunk) throws IOException {
    begin("RaftStore.persistSnapshotChunk");
    var order = Comparator.comparingLong(SnapshotChunk::getIndex)
        .thenComparingInt(SnapshotChunk::getSnapshotChunkIndex);
    call(DiskFaults.Call.WRITE, effect -> {
      boolean isStored = Collections.binarySearch(buffered.chunks, chunk, order) >= 0;
      if (isStored || effect != DiskFaults.Effect.ALL) return;
      writeBesideLog(tables -> {
        int place = Collections.binarySearch(tables.chunks, chunk, order);
        // For a missing chunk, binarySearch returns -(its place) - 1.
        if (place < 0) tables.chunks.add(-place - 1, chunk);
      });
    });
  }

  @Override
  public void truncateLogEntriesFrom(long index) throws IOException {
    begin("RaftStore.truncateLogEntriesFrom");
    int count = buffered.entries.tailMap(index, true).size();
    Promise.STORE_TRUNCATION.check(count <= mostTruncated,
        "%s entries are truncated, the bound is %s", count, mostTruncated);
    call(DiskFaults.Call.WRITE, effect -> {
      if (effect == DiskFaults.Effect.NONE) return;
      long first = index + count - effect.of(count); // from the end, so that no gap remains
      writeLog(tables -> tables.entries.tailMap(first).clear());
    });
  }

  @Override
  public void truncateLogEntriesUntil(long index) throws IOException {
    checkRunning("RaftStore.truncateLogEntriesUntil");
    Promise.STORE_COMPACTION.check(index <= base(flushed).index(), "none covers index %s", index);
    for (LogEntry entry : buffered.entries.headMap(index, true).values()) {
      if (entry.getIndex() > lastDiscarded.index()) lastDiscarded = Views.base(lastDiscarded, entry);
    }
    if (base(buffered).index() == index) lastDiscarded = base(buffered);
    // This call is only an optimization, so the node need not terminate if it fails.
    if (failsNow()) throw new DiskFaults.Injected();
    faults.call(DiskFaults.Call.WRITE, effect -> {
      if (effect == DiskFaults.Effect.NONE) return;
      writeLog(tables -> {
        tables.entries.headMap(index, true).clear();
        if (effect == DiskFaults.Effect.ALL) tables.chunks.removeIf(it -> it.getIndex() < index);
      });
    });
  }

  @Override
  public void deleteSnapshotChunks(long index, int count) throws IOException {
    begin("RaftStore.deleteSnapshotChunks");
    Promise.STORE_CHUNKS.check(
        index != base(buffered).index(), "the latest complete snapshot, at %s, is deleted", index);
    call(DiskFaults.Call.WRITE, effect -> {
      if (effect == DiskFaults.Effect.NONE) return;
      writeBesideLog(tables -> tables.chunks.removeIf(
          chunk -> chunk.getIndex() == index && chunk.getSnapshotChunkIndex() < effect.of(count)));
    });
  }

  @Override
  public void flush() throws IOException {
    begin("RaftStore.flush");
    call(DiskFaults.Call.SYNC, this::commit);
  }

  /** Makes the writes durable. Only split writes can become durable in part. */
  private void commit(DiskFaults.Effect effect) {
    if (effect == DiskFaults.Effect.ALL) flushed = buffered;
    if (split != null) split.flush(effect);
  }

  /** Completes the oldest outstanding write, and sends the messages that have waited for it. */
  void persist(List<Protocol.Message> sent) {
    if (hasSplitWrites()) split.completeNext(sent);
    else commit(DiskFaults.Effect.ALL);
  }

  /** Completes the split writes for which the node's thread waits. */
  void finishFlush(List<Protocol.Message> sent) {
    if (split != null) split.completeAwaited(sent);
  }

  /** Sends a message once the writes for which the node's thread waits are complete. */
  void sendAfterFlush(Protocol.Message message, List<Protocol.Message> sent) {
    if (split == null) sent.add(message);
    else split.send(message, split.awaited(), sent);
  }

  boolean hasSplitWrites() {
    return split != null && !split.isIdle();
  }

  /** Lets one call fail, after that many others. */
  void failAfter(long calls) {
    callsBeforeFailure = calls;
  }

  void cancelFailure() {
    callsBeforeFailure = -1;
  }

  /** Spares a sole voter's election: no rule could judge a part of it. SeparateNodes tries that. */
  void cancelAllFailures() {
    cancelFailure();
    faults.recover();
  }

  boolean willFail() {
    return callsBeforeFailure >= 0;
  }

  /** Returns whether a call has failed that the current node cannot do without. */
  boolean hasFailed() {
    return hasFailed;
  }

  boolean isDirty() {
    return split == null ? buffered != flushed : hasSplitWrites();
  }

  Protocol.Base lastDiscarded() {
    return lastDiscarded;
  }

  /** Returns the disk. A waiting flush task counts as the last write. */
  Protocol.Disk disk(boolean hasFlushTask) {
    var disk = split == null ? new Protocol.Disk(view(flushed), List.of()) : split.view(this::view);
    if (!hasFlushTask && (split != null || !isDirty())) return disk;
    var writes = new ArrayList<>(disk.writes());
    writes.add(new Protocol.Write(buffered(), List.of()));
    return new Protocol.Disk(disk.durable(), writes);
  }

  Protocol.Stored buffered() {
    return view(buffered);
  }

  private void begin(String method) throws IOException {
    checkRunning(method);
    if (!failsNow()) return;
    hasFailed = true;
    throw new DiskFaults.Injected();
  }

  /** Runs an operation that the node cannot do without. */
  private void call(DiskFaults.Call kind, Consumer<DiskFaults.Effect> operation) throws IOException {
    try {
      faults.call(kind, operation);
    } catch (DiskFaults.Injected error) {
      hasFailed = true;
      throw error;
    }
  }

  /** Counts a call, and returns whether it fails. */
  private boolean failsNow() {
    if (isBroken) return true;
    if (!willFail()) return false;
    callsBeforeFailure--;
    return callsBeforeFailure < 0;
  }

  private void writeLog(Consumer<Tables> write) {
    buffer(write);
    if (split != null) split.add(tables -> tables.with(write));
  }

  private void writeBesideLog(Consumer<Tables> write) {
    if (hasSeparateFiles) {
      buffer(write);
      split.addAhead(tables -> tables.with(write));
    } else {
      writeLog(write);
    }
  }

  /** RaftStore asks only that "the provided data" of such a call becomes durable. */
  private void writeAndFlush(Consumer<Tables> write) throws IOException {
    call(DiskFaults.Call.WRITE, effect -> {
      if (effect == DiskFaults.Effect.ALL) writeBesideLog(write);
    });
    call(DiskFaults.Call.SYNC, effect -> {
      if (!hasSeparateFiles) commit(effect);
      else if (effect == DiskFaults.Effect.ALL) split.flushAhead();
    });
  }

  /** Changes the buffered tables, which are copied at the first write after a flush. */
  private void buffer(Consumer<Tables> write) {
    if (buffered == flushed) buffered = flushed.with(write);
    else write.accept(buffered);
  }

  /** Returns, in raft-ref's form, the state of a node that restarts from these tables. */
  private Protocol.Stored view(Tables tables) {
    Protocol.Base base = base(tables);
    var log = Views.entries(tables.entries.tailMap(base.index(), false).values());
    RaftTermPersistentState term = tables.term;
    if (term == null) return new Protocol.Stored(0, null, base, log);
    return new Protocol.Stored(term.getTerm(), Endpoint.idOf(term.getVotedFor()), base, log);
  }

  /** Returns the index, term and members of the latest snapshot, or those of an empty log. */
  private Protocol.Base base(Tables tables) {
    SnapshotEntry snapshot = tables.snapshot();
    if (snapshot == null) return new Protocol.Base(0, 0, Views.members(buffered.initialMembers));
    var members = Views.members(snapshot.getGroupMembersView());
    return new Protocol.Base(snapshot.getIndex(), snapshot.getTerm(), members);
  }
}
