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

/**
 * The simulated disk of the adapter, the program through which the checker raft-ref drives
 * MicroRaft one event at a time.
 *
 * <p>Writes go to a buffered copy of the tables. A flush makes that copy durable, and a crash loses
 * it. As in MicroRaft's SQLite store, all writes share one transaction, which each flushing method
 * commits. A call that fails has no effect.
 */
final class Store extends Component implements RaftStore {
  static final RaftModelFactory MODELS = new DefaultRaftModelFactory();

  /** The log and the sorted snapshot chunks: the part of the store whose writes are buffered. */
  private record Tables(TreeMap<Long, LogEntry> entries, List<SnapshotChunk> chunks) {
    Tables copy() {
      return new Tables(new TreeMap<>(entries), new ArrayList<>(chunks));
    }

    /** Returns the latest snapshot that has all its chunks, or null. */
    SnapshotEntry snapshot() {
      for (int end = chunks.size(); end > 0; end--) {
        SnapshotChunk last = chunks.get(end - 1);
        int start = end - last.getSnapshotChunkCount();
        if (start < 0 || chunks.get(start).getIndex() != last.getIndex()) continue;
        return MODELS.createSnapshotEntryBuilder().setIndex(last.getIndex()).setTerm(last.getTerm())
            .setGroupMembersView(last.getGroupMembersView())
            .setSnapshotChunks(List.copyOf(chunks.subList(start, end))).build();
      }
      return null;
    }
  }

  private RaftEndpointPersistentState endpoint;
  private RaftGroupMembersView initialMembers;
  private RaftTermPersistentState term;
  private Tables durable = new Tables(new TreeMap<>(), new ArrayList<>());
  private Tables buffered = durable;
  /**
   * The last entry that compaction has discarded, which raft-ref needs. The node keeps some entries
   * before its snapshot, but not the term of this entry.
   */
  private Protocol.Base lastDiscarded;
  /** The number of calls that succeed before one fails, or -1 if none will fail. */
  private long callsBeforeFailure = -1;
  private boolean hasFailed;

  /** Simulates a crash: drops the unflushed writes, and returns the rest, if a term was stored. */
  Optional<RestoredRaftState> recover() {
    reopen();
    cancelFailure();
    hasFailed = false;
    buffered = durable;
    if (term == null) return Optional.empty();
    lastDiscarded = base(durable);
    var entries = List.copyOf(durable.entries.values());
    return Optional.of(
        new RestoredRaftState(endpoint, initialMembers, term, durable.snapshot(), entries));
  }

  @Override
  public void persistAndFlushLocalEndpoint(RaftEndpointPersistentState endpoint)
      throws IOException {
    begin("RaftStore.persistAndFlushLocalEndpoint");
    this.endpoint = endpoint;
    commit();
  }

  @Override
  public void persistAndFlushInitialGroupMembers(RaftGroupMembersView members) throws IOException {
    begin("RaftStore.persistAndFlushInitialGroupMembers");
    initialMembers = members;
    if (lastDiscarded == null) lastDiscarded = base(buffered);
    commit();
  }

  @Override
  public void persistAndFlushTerm(RaftTermPersistentState term) throws IOException {
    begin("RaftStore.persistAndFlushTerm");
    this.term = term;
    commit();
  }

  @Override
  public void persistLogEntries(List<LogEntry> entries) throws IOException {
    begin("RaftStore.persistLogEntries");
    long last = buffered.entries.isEmpty() ? 0 : buffered.entries.lastKey();
    last = Math.max(last, lastDiscarded.index());
    for (LogEntry entry : entries) {
      Promise.STORE_APPENDS.checkEqual("the next index", entry.getIndex(), ++last);
      writable().entries.putIfAbsent(entry.getIndex(), entry);
    }
  }

  @Override
  public void persistSnapshotChunk(SnapshotChunk chunk) throws IOException {
    begin("RaftStore.persistSnapshotChunk");
    var order = Comparator.comparingLong(SnapshotChunk::getIndex)
        .thenComparingInt(SnapshotChunk::getSnapshotChunkIndex);
    int place = Collections.binarySearch(buffered.chunks, chunk, order);
    if (place < 0) writable().chunks.add(-place - 1, chunk);
  }

  @Override
  public void truncateLogEntriesFrom(long index) throws IOException {
    begin("RaftStore.truncateLogEntriesFrom");
    writable().entries.tailMap(index, true).clear();
  }

  @Override
  public void truncateLogEntriesUntil(long index) throws IOException {
    checkRunning("RaftStore.truncateLogEntriesUntil");
    Promise.STORE_COMPACTION.check(index <= base(durable).index(), "none covers index %s", index);
    var discarded = writable().entries.headMap(index, true);
    for (LogEntry entry : discarded.values()) {
      if (entry.getIndex() > lastDiscarded.index()) lastDiscarded = Views.base(lastDiscarded, entry);
    }
    if (base(buffered).index() == index) lastDiscarded = base(buffered);
    if (failsNow()) throw new TaskFailures.Injected(); // only an optimization, so not fatal
    discarded.clear();
    writable().chunks.removeIf(chunk -> chunk.getIndex() < index);
  }

  @Override
  public void deleteSnapshotChunks(long index, int count) throws IOException {
    begin("RaftStore.deleteSnapshotChunks");
    Promise.STORE_CHUNKS.check(
        index != base(buffered).index(), "the latest complete snapshot, at %s, is deleted", index);
    writable().chunks.removeIf(chunk -> chunk.getIndex() == index);
  }

  @Override
  public void flush() throws IOException {
    begin("RaftStore.flush");
    commit();
  }

  /** Makes the buffered writes durable. */
  void commit() {
    durable = buffered;
  }

  /** Lets one call fail, after that many others. */
  void failAfter(long calls) {
    callsBeforeFailure = calls;
  }

  void cancelFailure() {
    callsBeforeFailure = -1;
  }

  boolean willFail() {
    return callsBeforeFailure >= 0;
  }

  /** Returns whether a call has failed that the current node cannot do without. */
  boolean hasFailed() {
    return hasFailed;
  }

  boolean isDirty() {
    return buffered != durable;
  }

  Protocol.Base lastDiscarded() {
    return lastDiscarded;
  }

  Protocol.Stored durable() {
    return view(durable);
  }

  Protocol.Stored buffered() {
    return view(buffered);
  }

  private void begin(String method) throws IOException {
    checkRunning(method);
    if (!failsNow()) return;
    hasFailed = true;
    throw new TaskFailures.Injected();
  }

  private boolean failsNow() {
    return willFail() && callsBeforeFailure-- == 0;
  }

  /** Returns the buffered tables, which are copied at the first write after a flush. */
  private Tables writable() {
    if (!isDirty()) buffered = durable.copy();
    return buffered;
  }

  /** Returns, in raft-ref's form, the state of a node that restarts from these tables. */
  private Protocol.Stored view(Tables tables) {
    Protocol.Base base = base(tables);
    var log = Views.entries(tables.entries.tailMap(base.index(), false).values());
    if (term == null) return new Protocol.Stored(0, null, base, log);
    return new Protocol.Stored(term.getTerm(), Endpoint.idOf(term.getVotedFor()), base, log);
  }

  /** Returns the index, term and members of the latest snapshot, or those of an empty log. */
  private Protocol.Base base(Tables tables) {
    SnapshotEntry snapshot = tables.snapshot();
    if (snapshot == null) return new Protocol.Base(0, 0, Views.members(initialMembers));
    var members = Views.members(snapshot.getGroupMembersView());
    return new Protocol.Base(snapshot.getIndex(), snapshot.getTerm(), members);
  }
}
