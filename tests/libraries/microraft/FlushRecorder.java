import io.microraft.model.impl.DefaultRaftModelFactory;
import io.microraft.model.log.LogEntry;
import io.microraft.model.log.RaftGroupMembersView;
import io.microraft.model.log.SnapshotChunk;
import io.microraft.model.log.SnapshotEntry;
import io.microraft.model.persistence.RaftEndpointPersistentState;
import io.microraft.model.persistence.RaftTermPersistentState;
import io.microraft.persistence.RaftStore;
import io.microraft.persistence.RestoredRaftState;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** A store that tells at each flush and truncation what a crash would leave. A snapshot has one chunk. */
final class FlushRecorder implements RaftStore {
  /** The state after the last truncation, if that reaches the disk at once, and its size. */
  RestoredRaftState afterTruncation;
  int truncated;
  private final Consumer<RestoredRaftState> onFlush;
  private final List<LogEntry> log = new ArrayList<>();
  private RaftEndpointPersistentState endpoint;
  private RaftGroupMembersView members;
  private RaftTermPersistentState term;
  private SnapshotEntry snapshot;

  FlushRecorder(Consumer<RestoredRaftState> onFlush) {
    this.onFlush = onFlush;
  }

  @Override public void persistAndFlushLocalEndpoint(RaftEndpointPersistentState e) { endpoint = e; }
  @Override public void persistAndFlushInitialGroupMembers(RaftGroupMembersView m) { members = m; }
  @Override public void persistAndFlushTerm(RaftTermPersistentState t) { term = t; }
  @Override public void persistLogEntries(List<LogEntry> entries) { log.addAll(entries); }
  @Override public void truncateLogEntriesUntil(long i) { log.removeIf(e -> e.getIndex() <= i); }
  @Override public void deleteSnapshotChunks(long index, int count) {}

  @Override
  public void persistSnapshotChunk(SnapshotChunk chunk) {
    snapshot = new DefaultRaftModelFactory().createSnapshotEntryBuilder()
        .setIndex(chunk.getIndex()).setTerm(chunk.getTerm()).setSnapshotChunks(List.of(chunk))
        .setGroupMembersView(chunk.getGroupMembersView()).build();
  }

  @Override
  public void flush() {
    onFlush.accept(state());
  }

  @Override
  public void truncateLogEntriesFrom(long index) {
    int size = log.size();
    log.removeIf(entry -> entry.getIndex() >= index);
    truncated = size - log.size();
    afterTruncation = state();
  }

  RestoredRaftState state() {
    return new RestoredRaftState(endpoint, members, term, snapshot, List.copyOf(log));
  }
}
